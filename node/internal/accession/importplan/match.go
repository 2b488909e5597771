package importplan

import (
	"cmp"
	"path/filepath"
	"strconv"
	"strings"
	"unicode"

	"dengbei/registry/delivery"
	"dengbei/registry/typed"
)

// matcher gives each file of a source its row. It holds the keys of the rows, and nothing of the files.
type matcher struct {
	*catalogues
	rows     []row
	top      string // the name of the source's folder with a slash, which may be part of a code
	codes    *delivery.Keys
	patterns *delivery.Keys
	names    *names
	pages    *pagedVolumes
}

func newMatcher(c *catalogues, rows []row, source *Source) *matcher {
	m := &matcher{catalogues: c, rows: rows, codes: delivery.NewKeys(false), patterns: delivery.NewKeys(true), names: newNames()}
	m.pages = &pagedVolumes{keys: delivery.NewKeys(c.match == matchPattern), all: make([]pagedVolume, 1)}
	if top := filepath.Base(source.folder); strings.ContainsFunc(top, unicode.IsLetter) {
		m.top = top + "/"
	}
	m.findVolumes()
	for n := int32(1); int(n) < len(rows); n++ {
		r := &rows[n]
		m.link(m.codes.Add(r.code(), n), n, true)
		if m.hasNames(r) {
			m.names.want(r)
			if c.match == matchPath {
				continue
			}
		}
		key, first := "", n
		if c.match == matchPattern && !r.hasItems {
			key = m.fill(r)
			first = m.patterns.Add(key, n)
		}
		if !m.pages.add(r, n, key) {
			m.link(first, n, false)
		}
	}
	return m
}

// hasNames reports whether the files that a row names are its own. Those of a row with a secrecy level always are.
func (m *matcher) hasNames(r *row) bool {
	return (m.match == matchPath || r.classified) && r.value(fieldFileName) != ""
}

// link notes that two rows have the same code or files. A secrecy level of one holds for both.
func (m *matcher) link(a, b int32, repeated bool) {
	if a == 0 || b == 0 || a == b {
		return
	}
	for _, pair := range [][2]int32{{a, b}, {b, a}} {
		r := &m.rows[pair[0]]
		if r.classified = r.classified || m.rows[pair[1]].classified; r.rival == 0 {
			r.rival, r.repeated = pair[1], repeated
		}
	}
}

// isClassified also holds for the second of three rows with one code, if the third has a level.
func (m *matcher) isClassified(r *row) bool { return r.classified || m.rows[r.rival].classified }

// findVolumes gives each item the row of its volume, by code or else by number.
func (m *matcher) findVolumes() {
	numbers := func(r *row) string {
		key := strings.TrimLeft(typed.CodeKey(r.value(fieldVolume)), "0")
		for _, field := range []string{fieldFonds, "目录号", fieldYear} {
			if key != "" {
				key += "\x00" + strings.TrimLeft(typed.CodeKey(r.value(field)), "0")
			}
		}
		return key
	}
	volumes := map[string]int32{} // 0 if several have the key
	for n := 1; n < len(m.rows); n++ {
		if r := &m.rows[n]; r.sheet.Volumes {
			for _, key := range []string{typed.CodeKey(r.code()), numbers(r)} {
				if _, again := volumes[key]; again || key == "" {
					volumes[key] = 0
				} else {
					volumes[key] = int32(n)
				}
			}
		}
	}
	for n := 1; n < len(m.rows) && len(volumes) > 0; n++ {
		if r := &m.rows[n]; !r.sheet.Volumes {
			r.volume = cmp.Or(volumes[r.sheet.Volume(int(r.entry))], volumes[numbers(r)])
			m.rows[r.volume].hasItems = true
		}
	}
}

// fill returns the pattern with the values of a row, or "" if it lacks one.
func (m *matcher) fill(r *row) string {
	whole, pattern := true, m.settings.GetPattern()
	if ext := filepath.Ext(pattern); !strings.ContainsAny(ext, `{}/\`) && strings.ContainsFunc(ext, unicode.IsLetter) {
		pattern = strings.TrimSuffix(pattern, ext)
	}
	key := patternField.ReplaceAllStringFunc(pattern, func(field string) string {
		name, digits, _ := strings.Cut(field[1:len(field)-1], ":")
		value := r.value(name)
		if column := r.sheet.column(name); value == "" && column >= 0 {
			value = r.value(cmp.Or(r.sheet.Headings.Columns[column].Element, name))
			value = cmp.Or(value, r.value(r.sheet.Headings.Columns[column].Heading))
		}
		if value == "" {
			if fonds, year, _, ok := typed.CodeParts(r.code()); ok {
				value = map[string]string{fieldFonds: fonds, fieldYear: strconv.Itoa(year)}[name]
			}
		}
		width, _ := strconv.Atoi(digits)
		whole = whole && value != ""
		return strings.Repeat("0", max(width-len(value), 0)) + value
	})
	if !whole {
		return ""
	}
	return key
}

// survey settles the names and pages of rows, which depend on what else the source has. It calls walk only if there are any.
func (m *matcher) survey(walk func(visit func(*entry) error) error) error {
	if len(m.names.places) == 0 && len(m.pages.all) == 1 {
		return nil
	}
	err := walk(func(e *entry) error {
		m.names.see(e.path)
		m.pages.see(m.top + e.path)
		return nil
	})
	if err != nil {
		return err
	}
	for n := int32(1); int(n) < len(m.rows); n++ {
		if r := &m.rows[n]; m.hasNames(r) {
			m.names.claim(r, n, func(other int32) { m.link(other, n, false) })
		}
	}
	m.pages.settle(m)
	return nil
}

// find returns the row of a file, or 0: one that names it, has its page, fills the pattern to it, or has its code.
func (m *matcher) find(path string) (found int32) {
	claim := func(n int32) {
		if m.link(found, n, false); found == 0 {
			found = n
		}
	}
	m.names.claimants(path, claim)
	isPage := false
	if found == 0 {
		found, isPage = m.pages.find(m.top + path)
	}
	if found == 0 && !isPage {
		found, _ = m.patterns.Find(path)
		if found == 0 && m.match == matchPattern && m.top != "" {
			found, _ = m.patterns.Find(m.top + path)
		}
	}
	n, numbered := m.codes.Find(m.top + path)
	switch r := &m.rows[n]; {
	case n == 0:
	case r.hasItems: // it has the cover and the list of contents, but no item or page that lacks a row
		if found == 0 && (!numbered || r.classified) {
			found = n
		}
	case isPage: // whose name only looks like the code of an item
	case r.classified, found == 0 && m.match != matchPattern:
		claim(n)
	}
	return found
}
