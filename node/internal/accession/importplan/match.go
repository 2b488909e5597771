package importplan

import (
	"cmp"
	"context"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// matcher gives each file of a source its row, by one rule. It holds the keys of the rows, and of the files only their numbers.
type matcher struct {
	*catalogues
	rows     []row
	source   *Source
	top      string // the name of the source's folder with a slash, which may be part of a code
	codes    *delivery.Keys
	patterns *delivery.Keys
	names    *names
	exported map[string]*exportedFile // by path

	volumes    []volume       // the first is a dummy
	volumeKeys *delivery.Keys // to a place in volumes; unused if rows name their files
	numbering  numbering
	leaves     statedLeaves
}

// newMatcher relates the rows to each other, and settles the rule. It calls walk only to propose one.
func newMatcher(ctx context.Context, c *catalogues, rows []row, source *Source, walk func(visit func(*entry) error) error) (*matcher, error) {
	m := &matcher{
		catalogues: c, rows: rows, source: source, codes: delivery.NewKeys(false), patterns: delivery.NewKeys(true), names: newNames(),
		exported: map[string]*exportedFile{}, volumes: make([]volume, 1), leaves: newStatedLeaves(c.settings),
	}
	if top := filepath.Base(source.folder); strings.ContainsFunc(top, unicode.IsLetter) {
		m.top = top + "/"
	}

	m.findMixedVolumes()
	m.findVolumeRows()
	if err := m.makeCodes(); err != nil {
		return nil, err
	}
	if err := m.proposeRule(ctx, walk); err != nil {
		return nil, err
	}

	m.volumeKeys = delivery.NewKeys(c.match == matchPattern)
	m.groupVolumes()
	for n := int32(1); int(n) < len(rows); n++ {
		r := &rows[n]
		m.link(m.codes.Add(r.code(), n), n, true)
		if r.sheet.namedAsStated {
			m.link(m.codes.Add(r.madeCode(), n), n, true)
		}
		m.wantExported(n)
		if m.hasNames(r) {
			m.names.want(r)
		}
		if c.match == matchPattern && !r.hasItems && r.inVolume == 0 {
			m.link(m.patterns.Add(m.fill(r), n), n, false)
		}
	}
	m.passOnLevels()
	return m, nil
}

// groupVolumes puts the items that lie in one volume together.
func (m *matcher) groupVolumes() {
	if m.match != matchCode && !m.leadsToVolumes() {
		return
	}

	byName := map[string]int32{}
	for n := int32(1); int(n) < len(m.rows); n++ {
		r := &m.rows[n]
		key, at := m.volumeKey(r), int32(len(m.volumes))
		switch {
		case key == "":
			continue
		case m.match != matchPath:
			at = m.volumeKeys.Add(key, at)
		case byName[key] == 0:
			byName[key] = at
		default:
			at = byName[key]
		}

		if int(at) == len(m.volumes) {
			m.volumes = append(m.volumes, volume{row: r.volume})
		}
		if r.inVolume = at; at > 0 {
			m.volumes[at].items = append(m.volumes[at].items, newVolumeItem(r, n))
			m.rows[r.volume].inVolume = at
		}
	}
}

// volumeKey returns what the files of an item's volume are found by, or "" if it lies in none.
func (m *matcher) volumeKey(r *row) string {
	switch {
	case r.isVolume, r.sheet.isExported():
		return ""
	case m.match == matchPattern:
		return m.fill(r)
	case m.match == matchPath:
		key, _ := delivery.NameKey(r.value(fieldFileName))
		if r.value(fieldFileName) == "" {
			return ""
		}
		return r.sheet.dir + "\x00" + key
	}

	key := r.volumeCode()
	if r.madeCode() != "" && r.numberField() == "" && !m.setsCodes() && r.value(fieldVolumeCode) == "" { // it ends in the number of the volume
		return ""
	}

	// A code of DA/T 22 has the item's number right behind its year and term.
	_, _, _, hasTerm := typed.CodeParts(r.code())
	if _, _, _, beyondTerm := typed.CodeParts(key); hasTerm && !beyondTerm && r.value(fieldVolumeCode) == "" {
		return ""
	}
	return key
}

// leadsToVolumes reports whether the pattern or the path of most rows with a page number is that of their neighbour too.
func (m *matcher) leadsToVolumes() bool {
	rows, shared, keys := 0, 0, map[string]int{}
	for n := 1; n < len(m.rows); n++ {
		r := &m.rows[n]
		if r.value(fieldPageNumber) == "" {
			continue
		}
		if key := m.volumeKey(r); key != "" {
			rows++
			keys[key]++
		}
	}

	for _, count := range keys {
		if count > 1 {
			shared += count
		}
	}
	return 2*shared > rows
}

// hasNames reports whether the files that a row names are its own. Those of a row with a secrecy level always are.
func (m *matcher) hasNames(r *row) bool {
	return (m.match == matchPath || r.classified) && r.value(fieldFileName) != "" && !r.sheet.isExported()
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

// fill returns the pattern with the values of a row, or "" if it lacks one.
func (m *matcher) fill(r *row) string { return m.fillPattern(m.pattern, r) }

func (m *matcher) fillPattern(pattern string, r *row) string {
	if ext := filepath.Ext(pattern); !strings.ContainsAny(ext, `{}/\`) && strings.ContainsFunc(ext, unicode.IsLetter) {
		pattern = strings.TrimSuffix(pattern, ext)
	}
	return fillIn(pattern, func(name string) string { return m.part(r, name) })
}

// survey settles the names and the volumes, which depend on what else the source has. It calls walk for each that there is.
func (m *matcher) survey(ctx context.Context, walk func(visit func(*entry) error) error) error {
	if len(m.names.places) > 0 {
		if err := walk(func(e *entry) error { m.names.see(e.path); return nil }); err != nil {
			return err
		}
		m.claimNames()
	}
	if len(m.volumes) == 1 {
		return nil
	}

	err := walk(func(e *entry) error {
		if v, f, _ := m.volumeOf(e.path); v != nil && !e.isFolder {
			v.see(e.path, f)
			m.numbering.see(e.path, f)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.settleVolumes(ctx)
}

func (m *matcher) claimNames() {
	for n := int32(1); int(n) < len(m.rows); n++ {
		r := &m.rows[n]
		if !m.hasNames(r) {
			continue
		}
		m.names.claim(r, n, func(other int32) {
			if m.match != matchPath || r.inVolume == 0 || r.inVolume != m.rows[other].inVolume {
				m.link(other, n, false)
			}
		})
	}
}

// locate finds a key in a path, which may begin with the name of the source's own folder.
func (m *matcher) locate(keys *delivery.Keys, file string) delivery.Location {
	if m.match == matchPattern && keys != m.codes {
		if at := keys.Locate(file); at.Row != 0 || m.top == "" {
			return at
		}
	}

	at := keys.Locate(m.top + file)
	if m.top != "" && len(at.Folders) > 0 { // staff have chosen it, whatever it is called
		at.Folders = at.Folders[1:]
	}
	return at
}

// volumeOf returns the volume that a file lies in, or nil. A folder that contradicts all its rows is returned instead.
func (m *matcher) volumeOf(file string) (_ *volume, _ volumeFile, contradicting string) {
	at := m.locate(m.volumeKeys, file)
	if m.match == matchPath {
		at = m.namedVolume(file)
	}
	if at.Row == 0 || at.Joined {
		return nil, volumeFile{}, ""
	}

	v := &m.volumes[at.Row]
	if contradicting = m.contradiction(&m.rows[v.items[0].row], at.Folders); contradicting != "" {
		if !slices.ContainsFunc(v.items, func(it volumeItem) bool { return m.contradiction(&m.rows[it.row], at.Folders) == "" }) {
			return nil, volumeFile{}, contradicting
		}
	}

	f := readVolumeFile(file, at.Rest)
	if m.match == matchCode && f.role != itemFile {
		if own := m.locate(m.codes, file); m.namesItem(own, at.Row, f) {
			f = volumeFile{role: itemFile}
		}
	}
	return v, f, ""
}

// namesItem reports whether a file that the volume does not take for a plain number has the code of a row: one such as Z1-7-3A, one of
// a volume within this one, or one with a page joined to it.
func (m *matcher) namesItem(own delivery.Location, volume int32, f volumeFile) bool {
	r := &m.rows[own.Row]
	if own.Row == 0 || r.hasItems {
		return false
	}
	return own.Joined || r.inVolume != volume || f.role == unknownFile || !lastNumber.MatchString(typed.Code(r.code()))
}

// namedVolume returns the volume whose rows name a file or its folder.
func (m *matcher) namedVolume(file string) (at delivery.Location) {
	m.names.claimants(file, func(n int32, isFile bool) {
		if n == 0 || at.Row != 0 || m.rows[n].hasItems {
			return
		}

		words := delivery.Words(file)
		at.Row, at.Rest = m.rows[n].inVolume, [][]string{nil}
		if isFile || len(words) < 2 {
			return
		}
		name, folder := words[len(words)-1], words[len(words)-2]
		if len(name) > len(folder) && len(folder) > 1 && slices.Equal(name[:len(folder)], folder) { // Z1-7/Z1-7-003.jpg
			name = name[len(folder):]
		}
		at.Rest = append(at.Rest, name)
	})
	return at
}

// owners are the rows that have a file. Without any, why may say more than that no row was found.
type owners struct {
	rows []int32
	why  *message.Message
}

func ownedBy(n int32) owners {
	if n == 0 {
		return owners{}
	}
	return owners{rows: []int32{n}}
}

// find returns the rows of a file. Several have it only if it is a page or a document of their volume.
func (m *matcher) find(file string) owners {
	v, f, contradicting := m.volumeOf(file)
	found, settled := owners{}, false
	if named := m.exported[file]; named != nil {
		named.seen, found, settled = true, owners{rows: named.rows}, true
		v, contradicting = nil, ""
	}
	if v != nil {
		found, settled = m.findInVolume(v, f)
	}
	if !settled {
		found = m.findByKey(file)
	}
	if contradicting != "" && len(found.rows) > 0 && !m.isClassified(&m.rows[found.rows[0]]) || contradicting != "" && len(found.rows) == 0 {
		found = owners{why: message.New("import_plan.other_folder", "value", contradicting)}
	}

	// A row with a secrecy level also gets what another rule would give it, and keeps out the rows that have that too.
	claim := func(n int32) {
		if !m.rows[n].classified || slices.Contains(found.rows, n) {
			return
		}
		for _, other := range found.rows {
			m.link(other, n, false)
		}
		if len(found.rows) == 0 {
			found = ownedBy(n)
		}
	}
	if !settled || m.match != matchPath {
		m.names.claimants(file, func(n int32, _ bool) { claim(n) })
	}
	if n, _ := m.codes.Find(m.top + file); !settled && (!m.rows[n].hasItems || len(found.rows) == 0) {
		claim(n)
	}
	return found
}

// findInVolume reports whether the volume decides about a file. If not, it is matched as if it lay in none.
func (m *matcher) findInVolume(v *volume, f volumeFile) (_ owners, settled bool) {
	isPage := (f.role == numberedFile || f.role == suffixedFile) && m.isPaged(v, f.format)
	if isPage && !v.scans.has(f.number) {
		isPage, f.role = false, ownFile
	}

	switch {
	case v.unfit != nil:
		return ownedBy(cmp.Or(v.keptOut, v.items[0].row)), true
	case isPage:
		return owners{rows: v.rowsOn(v.scans.page(f.number))}, true
	case f.role == itemFile && m.match == matchCode, f.role == numberedFile, f.role == suffixedFile, !v.isStated():
		return owners{}, false
	case v.keptOut != 0: // the list of contents names the item, and an unknown file may have its pages
		return ownedBy(v.keptOut), true
	case f.role == wholeFile:
		return owners{rows: v.allRows()}, true
	case f.role == ownFile && v.row != 0:
		return ownedBy(v.row), true
	case f.role == ownFile:
		return owners{why: message.New("import_plan.volume_own")}, true
	}
	return owners{why: message.New("import_plan.volume_unknown")}, true
}

// findByKey returns the row that names a file, fills the pattern to it or has its code, whichever the plan's rule is.
func (m *matcher) findByKey(file string) owners {
	var at delivery.Location
	switch m.match {
	case matchPath:
		m.names.claimants(file, func(n int32, _ bool) {
			m.link(at.Row, n, false)
			at.Row = cmp.Or(at.Row, n)
		})
		at.Folders = m.unnamedFolders(at.Row, file)
	case matchPattern:
		at = m.locate(m.patterns, file)
	default:
		at = m.locate(m.codes, file)
	}

	r := &m.rows[at.Row]
	switch {
	case at.Row == 0, r.classified:
		return ownedBy(at.Row)
	case r.sheet.isExported(): // it does not name the file
		return owners{}
	case r.hasItems && m.match != matchPath: // its items' files were not found by its code
		return owners{}
	case isOtherItem(file, at.Rest):
		return owners{why: message.New("import_plan.other_item", "n", strconv.Itoa(r.line()))}
	}
	if folder := m.contradiction(r, at.Folders); folder != "" {
		return owners{why: message.New("import_plan.other_folder", "value", folder)}
	}
	return ownedBy(at.Row)
}

// unnamedFolders returns the folders of a file that its row's own path does not have.
func (m *matcher) unnamedFolders(n int32, file string) [][]string {
	if n == 0 || !strings.Contains(file, "/") {
		return nil
	}
	named, _ := delivery.NameKey(m.rows[n].value(fieldFileName))
	own := delivery.Words(named)

	folders := delivery.Words(path.Dir(file) + "/")
	return slices.DeleteFunc(folders, func(words []string) bool {
		return slices.ContainsFunc(own, func(other []string) bool { return slices.Equal(words, other) })
	})
}

// isOtherItem reports a name that only begins with a row's key: a scan marked as void, or a document such as 012A.pdf beside 012.pdf.
func isOtherItem(file string, rest [][]string) bool {
	if slices.ContainsFunc(slices.Concat(rest...), isVoid) {
		return true
	}
	isLetter := len(rest) > 0 && len(rest[0]) == 1 && len(rest[0][0]) == 1 && !isNumber(rest[0][0])
	return isLetter && (len(rest) > 1 || formatOf(file) >= pdfFile)
}
