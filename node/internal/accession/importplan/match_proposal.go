package importplan

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"dengbei/registry/inspection/delivery"
)

// A catalogue without codes and paths is matched by the rule that finds files for most of some sample rows.

const (
	proposalRows  = 100  // whose files are looked for
	distinctRows  = 2000 // that a pattern has to tell apart
	maxPathsTried = 8    // of one pattern, whose pages are counted
)

// candidate is a rule that may be proposed.
type candidate struct {
	pattern   string // "" = by code
	asStated  bool   // by the code that a made one has replaced
	toVolumes bool   // it leads to volumes, which their page numbers divide
	inVolumes bool   // it ends in the number of an item in a volume, which a page may have too

	found map[int32]bool // by row: whether one of its files cannot be a single page
	paths []string       // of the others
}

// wantedKey is a row under one candidate.
type wantedKey struct {
	*candidate
	row int32
}

// proposeRule sets the rule if neither the settings nor a column gives one.
func (m *matcher) proposeRule(ctx context.Context, walk func(visit func(*entry) error) error) error {
	hasCodes := slices.ContainsFunc(m.someRows(proposalRows), func(n int32) bool { return m.rows[n].statedCode() != "" })
	if m.settings.GetMatch()+m.pattern != "" || m.match == matchPath || hasCodes && !m.setsCodes() {
		return nil
	}
	if len(m.codeForms) > 0 {
		m.match = matchCode
	}

	candidates := append([]*candidate{{}}, m.candidatePatterns()...)
	if hasCodes {
		candidates = slices.Insert(candidates, 1, &candidate{asStated: true})
	}
	if len(candidates) == 1 {
		return nil
	}
	wanted := m.wantedKeys(candidates)
	if err := walk(func(e *entry) error { m.tryKeys(wanted, e.path); return nil }); err != nil {
		return err
	}

	best, most := candidates[0], 0
	for _, c := range candidates {
		score := len(c.found)
		if !c.toVolumes { // the folder of a volume is found also for items that are not scanned
			score *= 2
		}
		if score <= most {
			continue
		}
		if pages, err := m.mayFindPages(ctx, c); err != nil {
			return err
		} else if !pages {
			best, most = c, score
		}
	}

	for _, s := range m.sheets {
		s.namedAsStated = best.asStated
	}
	if m.pattern = best.pattern; m.pattern != "" {
		m.match = matchPattern
	}
	return nil
}

// someRows returns some rows from all over the catalogues that have files of their own.
func (m *matcher) someRows(count int) (rows []int32) {
	step := max(len(m.rows)/count, 1)
	for n := 1; n < len(m.rows); n++ {
		if r := &m.rows[n]; !r.hasItems && r.sheet.Taken && !r.sheet.isExported() && !m.isBesideItems(r.sheet) {
			rows, n = append(rows, int32(n)), n+step-1
		}
	}
	return rows
}

// candidatePatterns returns the paths that can be made of the parts of a code, the longest first.
func (m *matcher) candidatePatterns() (all []*candidate) {
	rows := m.someRows(distinctRows)
	if len(rows) == 0 {
		return nil
	}
	lacking := func(field string) bool {
		return !slices.ContainsFunc(rows, func(n int32) bool { return m.part(&m.rows[n], field) != "" })
	}
	fields := slices.DeleteFunc(slices.Clone(volumeFields), lacking)
	hasVolumes, hasPages := !lacking(fieldVolume), !lacking(fieldPageNumber)
	number := m.rows[rows[len(rows)/2]].numberField()

	for _, folders := range folderOrders(fields) {
		if hasVolumes && !slices.Contains(folders, fieldVolume) {
			continue
		}
		if number != "" && number != fieldPageNumber {
			all = append(all, &candidate{pattern: patternOf(append(folders, number), "/"), inVolumes: hasVolumes || !lacking(fieldVolumeCode)})
		}
		if hasVolumes && (hasPages || number == "") {
			all = append(all, &candidate{pattern: patternOf(folders, "/"), toVolumes: hasPages})
		}
	}
	if !lacking(filingHeading) {
		all = append(all, &candidate{pattern: patternOf([]string{filingHeading}, "/"), inVolumes: true})
	}
	return slices.DeleteFunc(all, func(c *candidate) bool { return !m.tellsApart(c, rows) })
}

// folderOrders returns each choice of some fields, also with the term above the year, the longest first.
func folderOrders(fields []string) (all [][]string) {
	all = [][]string{nil}
	for _, field := range fields {
		for _, shorter := range all {
			all = append(all, slices.Concat(shorter, []string{field}))
			if n := len(shorter) - 1; n >= 0 && (field == fieldRetention || field == fieldSubject) && shorter[n] != fieldFonds {
				all = append(all, slices.Concat(shorter[:n], []string{field}, shorter[n:]))
			}
		}
	}
	slices.SortStableFunc(all, func(a, b []string) int { return len(b) - len(a) })
	return all
}

// tellsApart reports whether hardly any two rows have the same path and page.
func (m *matcher) tellsApart(c *candidate, rows []int32) bool {
	seen, repeated := map[string]bool{}, 0
	for _, n := range rows {
		r := &m.rows[n]
		key := m.fillPattern(c.pattern, r)
		if c.toVolumes && !r.beginsVolume() || key == "" {
			continue
		}
		if seen[key] {
			repeated++
		}
		seen[key] = true
	}
	return 10*repeated <= len(seen)
}

func (m *matcher) wantedKeys(candidates []*candidate) map[string][]wantedKey {
	wanted := map[string][]wantedKey{}
	for _, c := range candidates {
		c.found = map[int32]bool{}
	}

	for _, n := range m.someRows(proposalRows) {
		r := &m.rows[n]
		for _, c := range candidates {
			key := looseCode(m.keyUnder(c, r))
			wanted[key] = append(wanted[key], wantedKey{c, n})
		}
	}
	return wanted
}

// keyUnder returns what each path of a row's files would have in it.
func (m *matcher) keyUnder(c *candidate, r *row) string {
	inVolume := (r.namesVolume() || r.volume != 0 || r.firstPage() != "") && r.numberField() != ""
	switch {
	case c.pattern != "":
		return m.fillPattern(c.pattern, r)
	case c.asStated && inVolume:
		return r.sheet.Volume(int(r.entry))
	case c.asStated:
		return r.statedCode()
	case inVolume:
		return r.volumeCode()
	}
	return cmp.Or(r.code(), r.volumeCode())
}

// tryKeys notes the keys in a path. As in [delivery.Keys], a pattern does not begin with a number below another number.
func (m *matcher) tryKeys(wanted map[string][]wantedKey, file string) {
	names, outermost := delivery.Words(m.top+file), true
	for i, name := range names {
		words, numbered := slices.Concat(names[i:]...), isNumber(name[0]) && (i > 0 || m.top == "")
		for end := range words {
			for _, w := range wanted[strings.Join(words[:end+1], "-")] {
				if w.pattern == "" || outermost || !numbered {
					w.see(w.row, file, end+1 < len(words))
				}
			}
		}
		outermost = outermost && !numbered
	}
}

// see notes a file of a row. continued says that its path goes on behind the key.
func (c *candidate) see(row int32, file string, continued bool) {
	kind := formatOf(file)
	whole, before := c.found[row]
	c.found[row] = (continued || kind == document) && (whole || !before) // 002-1.jpg beside 002.jpg is an inserted leaf
	if !continued && (kind == tiffFile || kind == pdfFile) && len(c.paths) < maxPathsTried {
		c.paths = append(c.paths, file)
	}
}

// mayFindPages reports whether a pattern may take page n of a volume for its item n.
func (m *matcher) mayFindPages(ctx context.Context, c *candidate) (bool, error) {
	whole := 0
	for _, is := range c.found {
		if is {
			whole++
		}
	}
	if !c.inVolumes || 2*whole > len(c.found) {
		return false, nil
	}

	for _, path := range c.paths {
		if pages, err := pagesIn(ctx, m.source, path, formatOf(path)); err != nil || pages > 1 {
			return false, err
		}
	}
	return true, nil
}
