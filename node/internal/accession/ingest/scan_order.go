package ingest

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

var digits = regexp.MustCompile(`[0-9]+`)

// laterFiles returns the files that follow the first two of their item. Each folder and each extension counts by itself, since an item may
// have attachments, or its pages in two formats. A volume is no item, and neither is anything in a catalogue that cannot be read.
func laterFiles(ctx context.Context, tree delivery.Tree, record *intake.Record) map[string]bool {
	const firstFiles = 2
	if record.Form == "" {
		return nil
	}
	later := map[string]bool{}
	visit := func(it *delivery.Item) error {
		type file struct{ name, order string }
		var files []file
		for _, name := range it.Files { // 2.jpg comes before 10.jpg
			files = append(files, file{name, digits.ReplaceAllStringFunc(name, func(n string) string { return strings.Repeat("0", max(20-len(n), 0)) + n })})
		}
		slices.SortFunc(files, func(a, b file) int { return strings.Compare(a.order, b.order) })
		counts, isItem := map[[2]string]int{}, !it.Fields().IsVolume
		for _, f := range files {
			group := [2]string{path.Dir(f.name), strings.ToLower(path.Ext(f.name))}
			counts[group]++
			if was, seen := later[f.name]; isItem && (was || !seen) { // two items may share a page
				later[f.name] = counts[group] > firstFiles
			}
		}
		return nil
	}
	options := delivery.Options{Form: record.Form, Columns: delivery.Columns(record.Metadata), Basic: record.BasicCatalogue, Skim: true, Item: visit}
	if _, err := delivery.Read(ctx, tree, options); err != nil { // the inspection reports it
		return nil
	}
	return later
}
