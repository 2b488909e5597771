package importplan

import (
	"path"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/internal/accession/importfolder"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// A catalogue that a restore has written names each file of each item, so no rule is applied to its rows: no codes, volumes or page counts.

func (s *sheet) isExported() bool { return s != nil && s.Files != nil }

// restoreLists returns the paths of the lists that a restore writes beside its catalogue.
func (s *sheet) restoreLists() (paths []string) {
	if s.isExported() {
		for _, name := range []string{"restored.txt", "missing.txt", "destroyed.txt", "renamed.txt"} {
			paths = append(paths, filepath.Join(filepath.Dir(s.catalogue), name))
		}
	}
	return paths
}

// exportedFile is a file that such rows name.
type exportedFile struct {
	rows []int32
	seen bool // in the source
}

// exportedPaths returns where the files of a row lie in the source: below its catalogue, if that is in the source too.
func (m *matcher) exportedPaths(r *row) (paths []string) {
	if !r.sheet.isExported() {
		return nil
	}
	dir := ""
	if rel, ok := importfolder.Below(m.source.folder, r.sheet.catalogue); ok {
		dir = path.Dir(rel)
	}
	for _, name := range r.sheet.Files[r.entry] {
		paths = append(paths, path.Join(dir, name))
	}
	return paths
}

// orderName stands for an element's name before each stored path of [matcher.exportedOrder]. No heading has a NUL character.
const orderName = "\x00\x00"

// exportedOrder returns the files of a row in its order, if a page of a later record stands before one of an earlier record. Each
// record has a folder, so their paths would give another order.
func (m *matcher) exportedOrder(r *row) []string {
	if !r.sheet.isExported() {
		return nil
	}
	byRecord := func(a, b string) int {
		recordA, _, _ := strings.Cut(a, "/")
		recordB, _, _ := strings.Cut(b, "/")
		return strings.Compare(recordA, recordB)
	}
	if slices.IsSortedFunc(r.sheet.Files[r.entry], byRecord) {
		return nil
	}
	return m.exportedPaths(r)
}

// wantExported notes the files of a row. Rows come in ascending order.
func (m *matcher) wantExported(n int32) {
	for _, name := range m.exportedPaths(&m.rows[n]) {
		if f := m.exported[name]; f == nil {
			m.exported[name] = &exportedFile{rows: []int32{n}}
		} else if f.rows[len(f.rows)-1] != n {
			f.rows = append(f.rows, n)
		}
	}
}

// missingExported returns the files of a row that the source lacks.
func (m *matcher) missingExported(r *row) []string {
	return slices.DeleteFunc(m.exportedPaths(r), func(name string) bool { return m.exported[name].seen })
}

// sharingWith returns a row and those that shared files connect it with, as the items of a volume.
func (m *matcher) sharingWith(n int32) *volume {
	rows, taken, followed := []int32{n}, map[int32]bool{n: true}, map[string]bool{}
	for i := 0; i < len(rows); i++ {
		for _, name := range m.exportedPaths(&m.rows[rows[i]]) {
			if followed[name] {
				continue
			}
			followed[name] = true
			for _, other := range m.exported[name].rows {
				if !taken[other] {
					rows, taken[other] = append(rows, other), true
				}
			}
		}
	}

	v := &volume{}
	for _, row := range slices.Sorted(slices.Values(rows)) {
		v.items = append(v.items, volumeItem{row: row})
	}
	return v
}

// exportedMarks returns the elements that an imported item needs and its row lacks, as a unit has submitted it.
func (b *builder) exportedMarks(r *row) []intake.Element {
	switch {
	case r.shares && r.value(item.SharedPagesElement) == "":
		return []intake.Element{{Name: item.SharedPagesElement, Value: item.UnknownPages}}
	case b.isWithoutFiles(r) && r.value(item.DigitisationElement) != item.NotDigitised:
		return []intake.Element{{Name: item.DigitisationElement, Value: item.NotDigitised}}
	}
	return nil
}
