package delivery

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"unicode"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// matcher gives the rows of catalogues their files.
type matcher struct {
	*reading
	rows   []*row
	listed []bool // by file
	own    map[int]bool
	names  *nameIndex // made when a row first names a file

	identifiers bool // keys such as JS-01 count in the middle of a name
}

// match finds the files of each row: those that it names, those whose path has its 档号 (DA/T 31), and where neither leads anywhere those that
// are called by its number or title. It returns by file whether a row has it.
func (r *reading) match(all []*catalogue) []bool {
	m := &matcher{reading: r, listed: make([]bool, len(r.files)), own: map[int]bool{}}
	items := slices.ContainsFunc(all, func(c *catalogue) bool {
		return slices.ContainsFunc(c.sheets, func(s *catalogueSheet) bool { return !s.volumes })
	})
	var volumes []*row
	for _, c := range all {
		m.own[c.file] = true
		for _, row := range c.rows {
			row.identified, row.volume, row.paged, row.missingPage = false, "", false, 0
			if row.files, row.missing, row.certain = nil, nil, false; row.sheet.volumes && items {
				volumes = append(volumes, row)
			} else {
				m.rows = append(m.rows, row)
			}
		}
	}
	for _, row := range m.rows {
		m.byName(row)
	}
	code := func(r *row) string { return r.Value(table.Code) }
	if !r.opt.Basic {
		m.nameVolumes(slices.Concat(m.rows, volumes))
	}
	m.byPages(true)
	m.byCode(m.rows, code)
	m.byVolume()
	m.byPages(false)
	for _, row := range m.rows {
		row.certain = len(row.files) > 0 && row.volume == ""
	}
	m.byNumber(all, !items && !r.opt.Basic)
	m.byCode(volumes, func(r *row) string { return cmp.Or(code(r), r.volume) }) // covers and lists of contents
	for _, row := range m.rows {
		slices.Sort(row.files)
		row.files = slices.Compact(row.files)
	}
	return m.listed
}

func (m *matcher) take(r *row, file int) {
	if file != r.catalogue.file {
		r.files, m.listed[file] = append(r.files, file), true
	}
}

// byNumber serves rows that name no file and have no code, and catalogues none of whose codes leads to a file. Such keys are short, so they hold
// only below the catalogue's own folder if there are several, and only the first kind that fits any file is used.
func (m *matcher) byNumber(all []*catalogue, withVolumes bool) {
	within := func(element string) func(*row) string {
		return func(r *row) string { return joined(r.Value(element), r.number()) }
	}
	lastOfCode := func(r *row) string {
		code := typed.Code(r.Value(table.Code))
		return code[strings.LastIndexByte(code, '-')+1:]
	}
	element := func(name string) func(*row) string { return func(r *row) string { return r.Value(name) } }
	withoutCode := func(key func(*row) string) func(*row) string {
		return func(r *row) string {
			if r.Value(table.Code) != "" {
				return ""
			}
			return key(r)
		}
	}
	folders := map[string]bool{}
	for _, c := range all {
		folders[path.Dir(c.path)] = true
	}
	open := map[string][]*row{} // by folder
	for _, c := range all {
		folder, codesLead := "", slices.ContainsFunc(c.rows, func(r *row) bool { return len(r.files) > 0 && r.Value(table.FileName) == "" })
		if dir := path.Dir(c.path); len(folders) > 1 && dir != "." {
			folder = dir + "/"
		}
		for _, r := range c.rows {
			if len(r.files) == 0 && r.Value(table.FileName) == "" && (withVolumes || !r.sheet.volumes) && (!codesLead || r.Value(table.Code)+r.volume == "") {
				open[folder] = append(open[folder], r)
			}
		}
	}
	for _, c := range all { // in a fixed order
		for _, folder := range []string{path.Dir(c.path) + "/", ""} {
			here := open[folder]
			delete(open, folder)
			rows := m.byIdentifier(folder, here)
			for _, key := range []func(*row) string{
				within(table.VolumeCode), within(elementVolume), within("盒号"), within(table.Retention), within(table.Year), element(table.Number),
				element(table.Title), element(table.ItemNumber), lastOfCode, withoutCode(element(table.Sequence)),
			} {
				if len(rows) == 0 || m.byKey(folder, rows, key, false) {
					break
				}
			}
			m.byTitle(folder, here)
		}
	}
}

// isLitter reports a file that no row has unless it names it.
func (m *matcher) isLitter(file int) bool {
	p := m.files[file].Path
	return isSystemFile(p) && !(m.opt.Basic && intake.IsLockFile(p))
}

// words is a path or a key cut into letters, digits and Chinese, so that signs, case and width do not count.
type words struct {
	exact, loose []string // loose is without the zeros before numbers
	begins       []bool   // the word begins the name of a folder or file
}

// maxWords is more than a path of ten folders with codes has.
const maxWords = 96

func wordsOf(s string) (w words) {
	s = strings.ToUpper(typed.Narrow(s))
	start, kind, begins := 0, 0, true
	for at, c := range s + "/" {
		k := 0
		switch {
		case c >= '0' && c <= '9':
			k = 1
		case c >= 'A' && c <= 'Z':
			k = 2
		case unicode.IsLetter(c) || unicode.IsNumber(c):
			k = 3
		}
		if k != kind && kind != 0 && len(w.exact) < maxWords {
			word := s[start:at]
			w.exact, w.begins, begins = append(w.exact, word), append(w.begins, begins), false
			if kind == 1 {
				word = cmp.Or(strings.TrimLeft(word, "0"), "0")
			}
			w.loose = append(w.loose, word)
		}
		if k != kind {
			start, kind = at, k
		}
		begins = begins || c == '/'
	}
	return w
}

// keyTree leads word by word to the row that has a key.
type keyTree[Row comparable] struct {
	next  map[keyStep]int32
	words map[string]int32 // but for numbers; see [keyTree.idOf]
	rows  []Row            // by node; zero where no key ends, or where several rows have it
	ends  []bool
}

type keyStep struct{ from, word int32 }

func newKeyTree[Row comparable]() *keyTree[Row] {
	return &keyTree[Row]{next: map[keyStep]int32{}, words: map[string]int32{}, rows: make([]Row, 1), ends: []bool{false}}
}

// idOf returns the ID of a word, or 0 if it has none yet. That of a number is computed, since a million codes may have a million numbers.
func (t *keyTree[Row]) idOf(word string) int32 {
	const maxDigits = 9
	id := int32(1) // before the digits, so that leading zeros count
	for _, c := range []byte(word) {
		if c < '0' || c > '9' || len(word) > maxDigits {
			return t.words[word]
		}
		id = 10*id + int32(c-'0')
	}
	return -id
}

// add enters a key, and returns the row that it leads to. One that comes again stays with its first row if keepFirst, and else leads nowhere.
func (t *keyTree[Row]) add(key []string, r Row, keepFirst bool) Row {
	var node int32
	var none Row
	for _, text := range key {
		word := t.idOf(text)
		if word == 0 {
			word = int32(len(t.words) + 1)
			t.words[strings.Clone(text)] = word
		}
		next, ok := t.next[keyStep{node, word}]
		if !ok {
			next = int32(len(t.rows))
			t.next[keyStep{node, word}], t.rows, t.ends = next, append(t.rows, none), append(t.ends, false)
		}
		node = next
	}
	if !t.ends[node] {
		t.rows[node], t.ends[node] = r, true
	} else if !keepFirst {
		t.rows[node] = none
	}
	return t.rows[node]
}

// longest returns the row with the longest key that path begins with. With pages, a code may have a page number of three or four digits
// joined to it.
func (t *keyTree[Row]) longest(path []string, pages bool) (r Row, length int) {
	var node int32
	var none Row
	for n, word := range path {
		next, ok := t.next[keyStep{node, t.idOf(word)}]
		for digits := 3; !ok && pages && n > 1 && digits <= 4 && len(word) > digits+1 && word[0] <= '9'; digits++ {
			next, ok = t.next[keyStep{node, t.idOf(word[:len(word)-digits])}]
		}
		if !ok {
			break
		}
		if node = next; t.rows[node] != none {
			r, length = t.rows[node], n+1
		}
	}
	return r, length
}

func (m *matcher) byCode(rows []*row, code func(*row) string) {
	m.byKey("", rows, code, true)
}

// byKey gives each file below a folder that has no row yet to the row with the longest key in its path, and reports whether there was one.
func (m *matcher) byKey(folder string, rows []*row, key func(*row) string, isCode bool) (found bool) {
	exact, loose := newKeyTree[*row](), newKeyTree[*row]()
	for _, r := range rows {
		if w := wordsOf(key(r)); len(w.exact) > 0 {
			exact.add(w.exact, r, isCode)
			loose.add(w.loose, r, false)
		}
	}
	if len(exact.next) == 0 {
		return false
	}
	first, _ := m.find(strings.TrimPrefix(folder, m.base))
	for i := first; i < len(m.files) && strings.HasPrefix(m.files[i].Path, folder) && m.ctx.Err() == nil; i++ {
		if m.listed[i] || m.isLitter(i) || m.own[i] && namingOf(m.files[i].Path) != unnamed && !isCode {
			continue
		}
		name := m.files[i].Path // the folder of the package may be part of a code
		if !isCode {
			name = name[max(len(folder), len(m.base)):]
		}
		r, _, _ := bestKey(wordsOf(withoutExtension(name)), exact, loose, isCode, m.identifiers)
		if r != nil && (!m.own[i] || isOwnContent(name, key(r))) {
			m.take(r, i)
			found = true
		}
	}
	return found
}

// isOwnContent reports whether a table is the content of an item, and no list of contents that lies in the folder of a volume.
func isOwnContent(name, key string) bool {
	return namingOf(name) != ownName || len(wordsOf(path.Base(name)).exact) > len(wordsOf(key).exact)
}

// leastInnerWords is how many words a key must have to count in the middle of a name, as in "001_Z109-WS·2024·Y-0001".
const leastInnerWords = 4

// bestKey prefers the longest key, then the outermost, since files in the folder of an item are its pages. It has the words from begin to end.
func bestKey[Row comparable](w words, exact, loose *keyTree[Row], isCode, identifiers bool) (best Row, begin, end int) {
	most := 0
	for start := range w.exact {
		r, length := exact.longest(w.exact[start:], isCode)
		if other, n := loose.longest(w.loose[start:], false); n > length {
			r, length = other, n
		}
		if length > most && (w.begins[start] || length >= leastInnerWords || identifiers && length > 1 && w.exact[start][0] > '9') {
			best, most, begin, end = r, length, start, start+length
		}
	}
	return best, begin, end
}

// Keys leads from the path of a file to a row, one file at a time, as the codes of a catalogue do. Rows are numbered from 1.
type Keys struct {
	exact, loose *keyTree[int32]
	composed     bool
}

// NewKeys returns an empty set of archival codes or, if composed, of keys that are made of several cells. In those, leading zeros never count.
func NewKeys(composed bool) *Keys { return &Keys{newKeyTree[int32](), newKeyTree[int32](), composed} }

// Add enters the key of a row, and returns the first row that has it; 0 for a key without letters and digits.
func (k *Keys) Add(key string, row int32) (first int32) {
	w := wordsOf(key)
	switch {
	case len(w.exact) == 0:
		return 0
	case k.composed:
		return k.loose.add(w.loose, row, true)
	}
	if first = k.exact.add(w.exact, row, true); first == row {
		k.loose.add(w.loose, row, false)
	}
	return first
}

// Find returns the row with the longest key in a path, or 0. numbered says that a number above 0 follows, as of a page or of an item in a volume.
func (k *Keys) Find(path string) (row int32, numbered bool) {
	if len(k.loose.next) == 0 {
		return 0, false
	}
	w := k.wordsOf(path)
	row, _, end := bestKey(w, k.exact, k.loose, true, false)
	return row, row != 0 && end < len(w.loose) && w.loose[end] > "0" && w.loose[end][0] <= '9'
}

// wordsOf returns those of a path, in which only the places where a key may stand begin a name.
func (k *Keys) wordsOf(path string) words {
	w, outer := wordsOf(withoutExtension(path)), true
	for i := 0; k.composed && i < len(w.begins); i++ { // or the key 3/1 would have the first page of 5/3
		isNumber := w.begins[i] && w.loose[i][0] <= '9'
		w.begins[i], outer = w.begins[i] && (outer || !isNumber), outer && !isNumber
	}
	return w
}

// withoutExtension keeps what follows a dot if that is a number, as in Z109.2024.0001.
func withoutExtension(name string) string {
	if ext := path.Ext(name); len(ext) <= 6 && strings.ContainsFunc(ext, unicode.IsLetter) {
		return name[:len(name)-len(ext)]
	}
	return name
}
