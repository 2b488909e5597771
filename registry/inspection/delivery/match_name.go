package delivery

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// nameIndex finds files by the end of their paths. All keys are folded.
type nameIndex struct {
	files   map[string]int32   // the last parts of a path; -1 if several have them
	stems   map[string][]int32 // the same without the extension
	folders map[string][]int32 // the last parts of a folder's path → the first file of each such folder
	numbers map[string][]int32 // a name that is a number, without the zeros before it
}

// maxNameParts is how many parts at the end of a path are indexed. A longer path is found if it is whole.
const maxNameParts = 4

func nameKey(name string) string { return fold(typed.Code(name)) }

// endings returns the last part of a path, the last two, and so on.
func endings(p string) (all []string) {
	for at := len(p); at >= 0 && len(all) < maxNameParts; {
		at = strings.LastIndexByte(p[:at], '/')
		all = append(all, p[at+1:])
	}
	return all
}

func (m *matcher) indexNames() *nameIndex {
	x := &nameIndex{files: map[string]int32{}, stems: map[string][]int32{}, folders: map[string][]int32{}, numbers: map[string][]int32{}}
	seen := map[string]bool{} // folders
	for i := range m.files {
		p := nameKey(m.files[i].Path)
		for _, end := range endings(p) {
			if _, again := x.files[end]; again {
				x.files[end] = -1
			} else {
				x.files[end] = int32(i)
			}
			stem := strings.TrimSuffix(end, path.Ext(end))
			x.stems[stem] = append(x.stems[stem], int32(i))
			if strings.HasPrefix(stem, "0") && strings.Trim(stem, "0123456789") == "" {
				x.numbers[strings.TrimLeft(stem, "0")] = append(x.numbers[strings.TrimLeft(stem, "0")], int32(i))
			}
		}
		for dir := path.Dir(p); dir != "." && dir != "/" && !seen[dir]; dir = path.Dir(dir) {
			seen[dir] = true
			for _, end := range endings(dir) {
				x.folders[end] = append(x.folders[end], int32(i))
			}
		}
	}
	return x
}

// byName gives a row the files that its cell names, one or several.
func (m *matcher) byName(r *row) {
	if m.ctx.Err() == nil {
		r.missing = SplitNames(r.Value(table.FileName), func(name string) bool { return m.takeNamed(r, name) })
	}
}

// SplitNames offers take a cell that names files, and then ever smaller parts of what it does not take. It returns the names that are left.
func SplitNames(cell string, take func(name string) bool) (missing []string) {
	if cell == "" || take(cell) {
		return nil
	}
	seen := map[string]bool{} // a cell can name a document in many formats thousands of times
	for name := range strings.FieldsFuncSeq(cell, func(c rune) bool { return strings.ContainsRune(";；|\r\n", c) }) {
		if name = strings.TrimSpace(name); name == "" || seen[name] {
			continue
		}
		if seen[name] = true; take(name) {
			continue
		}
		// Commas may be part of a name, so they separate only names with extensions.
		parts := strings.FieldsFunc(name, func(c rune) bool { return strings.ContainsRune(",，、", c) })
		if len(parts) < 2 || slices.ContainsFunc(parts, func(p string) bool { return path.Ext(p) == "" }) {
			missing = append(missing, name)
			continue
		}
		for _, part := range parts {
			if !take(part) {
				missing = append(missing, part)
			}
		}
	}
	return missing
}

var absolutePath = regexp.MustCompile(`^(?:file:/*)?(?:[A-Za-z]:)?/+`)

func slashed(name string) string {
	return strings.TrimRight(strings.ReplaceAll(strings.Trim(name, ` "`), `\`, "/"), "/")
}

// NameKey returns a path, or a name in a cell, as the two are compared, and whether it is a path on another machine.
func NameKey(name string) (key string, absolute bool) {
	name = slashed(name)
	return nameKey(strings.TrimPrefix(name, "./")), absolutePath.MatchString(typed.Narrow(name))
}

// takeNamed finds a path from the catalogue or from the top, then the end of a path, and for a path on the sender's machine its longest end.
func (m *matcher) takeNamed(r *row, name string) bool {
	written := name
	name = slashed(name)
	beside := path.Join(path.Dir(m.name(r.catalogue.file)), name)
	for _, p := range []string{beside, strings.TrimPrefix(name, "./")} {
		if i, ok := m.alike(p); ok {
			m.take(r, i)
			return true
		}
	}
	if m.names == nil {
		m.names = m.indexNames()
	}
	key, absolute := NameKey(written)
	ends := []string{nameKey(m.base + beside), key}
	if absolute {
		ends = endings(key)
		slices.Reverse(ends)
	}
	for _, end := range ends {
		files := m.named(end)
		if absolute && slices.ContainsFunc(files, func(i int) bool { return m.listed[i] && !strings.HasSuffix(key, nameKey(m.name(i))) }) {
			return false // another row has the file of that name
		}
		for _, i := range files {
			m.take(r, i)
		}
		if len(files) > 0 {
			return true
		}
	}
	return false
}

// maxFormats is how many files may share a name but for the extension.
const maxFormats = 64

// named returns the file whose path ends so, or the same document in several formats, or all that is in such a folder.
func (m *matcher) named(end string) (files []int) {
	if i, ok := m.names.files[end]; ok {
		if i < 0 {
			return nil
		}
		return []int{int(i)}
	}
	formats := m.names.stems[end]
	if len(formats) == 0 {
		formats = m.names.numbers[strings.TrimLeft(end, "0")] // a number cell has lost its zeros
	}
	extensions := map[string]bool{}
	for _, i := range formats {
		ext := strings.ToLower(path.Ext(m.files[i].Path))
		if extensions[ext] || len(formats) > maxFormats {
			return nil
		}
		extensions[ext], files = true, append(files, int(i))
	}
	folders := m.names.folders[end]
	if len(folders) > maxFormats {
		return nil
	}
	for _, first := range folders {
		if m.listed[first] { // it belongs to the first row that names it, and there may be a million
			continue
		}
		dir := path.Dir(m.files[first].Path)
		for dir != "." && !strings.HasSuffix("/"+nameKey(dir), "/"+end) {
			dir = path.Dir(dir)
		}
		for i := int(first); i < len(m.files) && strings.HasPrefix(m.files[i].Path, dir+"/"); i++ {
			if !m.isLitter(i) {
				files = append(files, i)
			}
		}
	}
	return files
}
