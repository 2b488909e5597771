package carryover

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/accession/importplan"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// mark is a digest by which an item is recognised.
type mark struct {
	Kind likeness `json:"kind"`
	Sum  uint64   `json:"sum,string"`
}

// likeness is what two items with one mark have in common, the most certain first. The numbers are stored.
type likeness int

const (
	sameInAll likeness = iota + 1
	sameKey            // only between imports: a unit may number its items anew
	sameTitleAndFiles
	sameCodeAndFiles
	sameCodeAndTitle
	correctedKey
)

// marker makes the marks of the items of one record.
type marker struct {
	source string // of an import; else empty
}

func markerOf(batch string) marker { return marker{importer.SourceOf(batch)} }

func markOf(kind likeness, parts ...string) mark {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return mark{kind, binary.BigEndian.Uint64(sum[:])}
}

func (m marker) of(it *item.Item) []mark {
	if it.Accompanying {
		return nil
	}

	code := typed.CodeKey(it.Code)
	if it.Code == "" {
		code = strings.Join([]string{m.source, it.Fonds, fmt.Sprint(it.Year), it.Volume, it.DocumentNumber, it.Date}, "\x00")
	}
	content, paths := filesOf(it)

	all := []mark{markOf(sameInAll, code, it.Title, content, paths), markOf(sameCodeAndTitle, code, it.Title)}
	if len(it.Files) > 0 {
		all = append(all, markOf(sameTitleAndFiles, it.Title, content), markOf(sameCodeAndFiles, code, content))
	}
	if m.source != "" {
		key, _ := importplan.Identify(it)
		tag := uint64(exclusion.TagOf(key))
		all = append(all, mark{sameKey, tag}, mark{correctedKey, tag})
	}
	return all
}

// ofVersions returns the marks of a registered item, whose source may or may not have followed its corrections.
func (m marker) ofVersions(first, now *item.Item) []mark {
	all := slices.DeleteFunc(m.of(first), func(x mark) bool { return x.Kind == correctedKey })
	for _, x := range m.of(now) {
		if x.Kind != sameKey && !slices.Contains(all, x) {
			all = append(all, x)
		}
	}
	return all
}

// filesOf returns texts for the content and the paths of an item's files. Members of a container have no digest before they are listed.
func filesOf(it *item.Item) (content, paths string) {
	var sums, names []string
	for _, f := range it.Files {
		if f.Container != "" {
			f.SHA256 = fmt.Sprint(path.Base(f.Path), " ", f.SizeBytes)
		}
		sums, names = append(sums, f.SHA256), append(names, f.Path)
	}
	for _, e := range it.Metadata {
		if e.Name == item.SharedPagesElement {
			sums = append(sums, e.Value)
		}
	}

	slices.Sort(sums)
	slices.Sort(names)
	return strings.Join(sums, "\n"), strings.Join(names, "\n")
}

// dropSharedMarks leaves each item the marks that tell it from the others of its record.
func (all works) dropSharedMarks() {
	count := map[mark]int{}
	for _, w := range all {
		for _, m := range w.Marks {
			count[m]++
		}
	}
	for _, w := range all {
		w.Marks = slices.DeleteFunc(w.Marks, func(m mark) bool { return count[m] > 1 })
	}
}
