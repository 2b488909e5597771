package importplan

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dengbei/node/internal/host/clip"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/item"
)

const (
	maxExamples   = 5
	examplesTried = 20 // items, for each example
)

// Examples returns some waiting items from all over the catalogues, with their first and last pages. They stay the same while nothing is settled.
func (p *Plan) Examples(ctx context.Context, source *Source) (all []*nodepb.ImportExample, _ error) {
	items, err := p.exampleItems()
	if err != nil {
		return nil, fmt.Errorf("read the plan: %w", err)
	}

	for _, it := range items {
		x, err := exampleOf(ctx, source, it)
		if err != nil {
			return nil, err
		}
		all = append(all, x)
	}
	return all, nil
}

func (p *Plan) exampleItems() (chosen []*Item, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	var first, last sql.NullInt64
	if err := each(p.db, "SELECT min(id), max(id) FROM item WHERE state = 0", nil, func(rows *sql.Rows) error { return rows.Scan(&first, &last) }); err != nil {
		return nil, err
	}

	next := first.Int64
	for n := int64(0); n < maxExamples && first.Valid; n++ {
		next = max(next, first.Int64+n*(last.Int64-first.Int64)/(maxExamples-1))
		found, err := items(p.db, "+state = 0 AND i.id >= ? ORDER BY i.id LIMIT ?", next, examplesTried)
		if err != nil {
			return nil, err
		}

		for _, it := range found {
			if err := readContent(p.db, it.id, it); err != nil {
				return nil, err
			}
			if next = it.id + 1; it.mayBeExample() {
				chosen = append(chosen, it)
				break
			}
		}
	}
	return chosen, nil
}

func (it *Item) sharedPages() string {
	for _, e := range it.Metadata {
		if e.Name == item.SharedPagesElement {
			return e.Value
		}
	}
	return ""
}

// mayBeExample reports an item that every officer may see, and whose pages are known.
func (it *Item) mayBeExample() bool {
	return len(it.Files) > 0 && it.sharedPages() != item.UnknownPages && !(&delivery.Item{Metadata: it.Metadata}).Fields().Restricted
}

func exampleOf(ctx context.Context, source *Source, it *Item) (*nodepb.ImportExample, error) {
	files := pageFiles(it.Files)
	x := &nodepb.ImportExample{
		Item: it.Key.String(), Row: uint32(it.line), Code: short(it.Code), Title: clip.Bytes(it.Title, 1000),
		FirstPath: files[0], FirstPage: 1, LastPath: files[len(files)-1],
	}

	switch kind := formatOf(x.LastPath); kind {
	case image:
		x.LastPage = 1
	case tiffFile, pdfFile:
		pages, err := pagesIn(ctx, source, x.LastPath, kind)
		if err != nil {
			return nil, err
		}
		x.LastPage = uint32(pages)
	}

	if len(files) == 1 && x.LastPage != 1 && it.Shares() { // the document of its volume
		if _, err := fmt.Sscanf(it.sharedPages(), "%d-%d", &x.FirstPage, &x.LastPage); err != nil {
			return nil, fmt.Errorf("pages of row %d: %w", it.line, err)
		}
	}
	return x, nil
}

var digitRun = regexp.MustCompile(`[0-9]+`)

// pageFiles returns the paths in the one format that shows pages best, with 2.jpg before 10.jpg.
func pageFiles(files []File) (paths []string) {
	best := formatOf(slices.MinFunc(files, func(a, b File) int { return cmp.Compare(formatOf(a.Path), formatOf(b.Path)) }).Path)
	order := map[string]string{}
	for _, f := range files {
		if formatOf(f.Path) == best {
			paths = append(paths, f.Path)
			order[f.Path] = digitRun.ReplaceAllStringFunc(strings.ReplaceAll(f.Path, ".", "\x00"), func(run string) string { return fmt.Sprintf("%012s", run) })
		}
	}

	slices.SortFunc(paths, func(a, b string) int { return strings.Compare(order[a], order[b]) })
	return paths
}
