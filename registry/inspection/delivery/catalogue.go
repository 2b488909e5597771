package delivery

import (
	"cmp"
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// naming is how strongly the name of a file says that it is the catalogue.
type naming int

const (
	unnamed  naming = iota
	listName        // a list of something, as 采购目录 or 明细表
	ownName         // a catalogue of records, as 目录 or 移交清单
)

var (
	listNames = regexp.MustCompile(`(?i)目录|目錄|清单|清册|台账|台帐|明细|一览|著录|catalog|index|mulu`)
	ownNames  = regexp.MustCompile(`(?i)^[^\pL]*(?:目录|目錄|catalog(?:ue)?)(?:[^\pL]|副本|$)|(?:归档|档案|案卷|卷内|移交|进馆|件级|^[^\pL]*(?:电子)?文件).{0,6}(?:目录|清单|清册)`)
	// Sheets that a template brings along.
	guideSheets = regexp.MustCompile(`说明|示例|样例|范例|样表|字典|选项|下拉`)
)

func namingOf(p string) naming {
	name := path.Base(p)
	extension := strings.ToLower(path.Ext(name))
	switch name = strings.TrimSuffix(name, path.Ext(name)); {
	case !hasTableName(p) && !slices.Contains([]string{"", ".txt", ".htm", ".html", ".xml"}, extension): // such as catalogue.py
		return unnamed
	case !listNames.MatchString(name):
		return unnamed
	case ownNames.MatchString(name):
		return ownName
	}
	return listName
}

// maxUnnamedTables is how many files without the name of a list are opened in the search for a catalogue, those nearest the top first.
const maxUnnamedTables = 200

// What a search with [Options.Remote] opens of files that are not named as a catalogue.
const maxRemoteTables, maxRemoteBytes = 6, 8 << 20

// catalogue is a file that is, or may be, a catalogue of the delivery.
type catalogue struct {
	file     int
	path     string
	memo     string // path of the file with its memo fields, or ""
	naming   naming
	depth    int   // folders between it and the top
	misnamed bool  // an older workbook or a text under the name of XLSX
	imported bool  // an import has written it, see [WriteImported]
	problem  error // why it cannot be read
	sheets   []*catalogueSheet
	others   []Sheet // without their rows: not read as a catalogue
	rows     []*row
}

type catalogueSheet struct {
	table.Layout
	name    string
	volumes bool // 案卷目录
	special table.Special

	levelCode string // quotes a code for the secrecy level that a line states for all entries
}

// row is an entry of a catalogue with the files that were found for it.
type row struct {
	*table.Entry
	catalogue *catalogue
	sheet     *catalogueSheet
	files     []int
	missing   []string // names in its cell that lead to no file
	certain   bool     // its files were found by name or by code

	identified  bool   // its files were found by a number of its kind, such as 照片号
	volume      string // how paths name its volume, if it has no code
	paged       bool   // that volume was scanned page by page
	missingPage int    // the first of its pages without an image
}

// catalogues is the result of the search in a delivery.
type catalogues struct {
	taken  []*catalogue
	opened []*catalogue    // all that were considered
	rivals [][2]*catalogue // one that is taken, and another that describes the same items
	listed []bool          // by file: a row has it
	err    error           // of reading
}

// hasCatalogue reports whether there is a catalogue below base. An error of reading is kept for [reading.table].
func (r *reading) hasCatalogue() bool {
	c := r.findCatalogues(false)
	return len(c.taken) > 0 || c.err != nil
}

// namesCatalogue reports whether a file at the top has the name of a catalogue, and there is one.
func (r *reading) namesCatalogue() bool {
	for i := range r.files {
		if name := r.name(i); !strings.Contains(name, "/") && hasTableName(name) && strings.Contains(name, "目录") && !isSystemFile(name) {
			return r.hasCatalogue()
		}
	}
	return false
}

// findCatalogues tells catalogues from tables that are records. A catalogue has the headings of one, is listed by no other, and either leads to
// files or has the name of one. With wanted the sender has said that there is one, so headings are enough if none shows more.
func (r *reading) findCatalogues(wanted bool) *catalogues {
	if c := r.catalogues[r.base]; c != nil && (len(c.taken) > 0 || !wanted) {
		return c
	}
	found := &catalogues{listed: make([]bool, len(r.files))}
	if r.catalogues == nil {
		r.catalogues = map[string]*catalogues{}
	}
	r.catalogues[r.base] = found
	if file, ok := r.find(r.opt.Columns[columnImported]); ok {
		found.err = r.readImported(found, file)
		return found
	}
	budget := table.Budget(table.MaxMemory)
	var opened []*catalogue
	// Those with the name of a list first: what they list need not be opened.
	for _, group := range r.tableFiles() {
		before := len(opened)
		for _, c := range group {
			if found.listed[c.file] {
				continue
			}
			if found.err = r.openCatalogue(c, &budget); found.err != nil {
				return found
			}
			if len(c.sheets) > 0 || c.naming == ownName || wanted && hasTableName(c.path) {
				opened = append(opened, c)
			}
		}
		if len(opened) > before {
			r.choose(found, opened, false)
		}
	}
	if wanted && len(found.taken) == 0 {
		r.choose(found, opened, true)
	}
	found.opened, found.err = opened, r.ctx.Err()
	return found
}

// tableFiles returns the files that may be catalogues: those with the name of a list, and others.
func (r *reading) tableFiles() (groups [2][]*catalogue) {
	var packages []string // folders of bags, which have their own
	for i := range r.files {
		if dir, name := path.Split(r.name(i)); name == bagDeclaration && dir != "" {
			packages = append(packages, dir)
		}
	}
	slices.Sort(packages)
	around := r.foldersAround()
	for i := range r.files {
		name := r.name(i)
		if !mayBeTable(name) || isSystemFile(r.files[i].Path) {
			continue
		}
		if at, _ := slices.BinarySearch(packages, name); at > 0 && strings.HasPrefix(name, packages[at-1]) {
			continue
		}
		c := &catalogue{file: i, path: r.files[i].Path, naming: namingOf(name), depth: strings.Count(name, "/") - around}
		switch ext := strings.ToLower(path.Ext(name)); {
		case c.naming != unnamed:
			groups[0] = append(groups[0], c)
		case hasTableName(name), c.depth <= 1 && ext != ".xml":
			groups[1] = append(groups[1], c)
		}
	}
	rank := func(c *catalogue) int {
		if hasTableName(c.path) {
			return c.depth
		}
		return c.depth + 100
	}
	slices.SortStableFunc(groups[1], func(a, b *catalogue) int { return rank(a) - rank(b) })
	groups[1] = groups[1][:min(len(groups[1]), maxUnnamedTables)]
	if r.opt.Remote {
		files, room := maxRemoteTables, int64(maxRemoteBytes)
		for g := range groups {
			groups[g] = slices.DeleteFunc(groups[g], func(c *catalogue) bool {
				size := r.files[c.file].SizeBytes
				if hasTableName(c.path) && (c.naming == ownName || c.depth == 0 && strings.Contains(path.Base(c.path), "目录")) {
					return false
				}
				if files == 0 || size > room {
					return true
				}
				files, room = files-1, room-size
				return false
			})
		}
	}
	return groups
}

// foldersAround counts the folders that hold all files, which do not make a catalogue lie deep.
func (r *reading) foldersAround() int {
	first := slices.IndexFunc(r.files, func(f intake.File) bool { return !isSystemFile(f.Path) })
	if first < 0 {
		return 0
	}
	common, _ := path.Split(r.name(first))
	for i := range r.files {
		for !strings.HasPrefix(r.name(i), common) && !isSystemFile(r.files[i].Path) {
			common, _ = path.Split(common[:len(common)-1])
		}
	}
	return strings.Count(common, "/")
}

// openCatalogue reads the sheets of c that have the headings of a catalogue. Only they are kept, and paid for from budget.
func (r *reading) openCatalogue(c *catalogue, budget *table.Budget) error {
	if err := r.ctx.Err(); err != nil {
		return err
	}
	names, left := table.Names(r.opt.Columns), *budget
	content, err := r.tableBytes(c.file, func(head []byte) bool {
		s := table.Head(head)
		if c.naming == unnamed {
			return s.HasHeadings(names)
		}
		more, _ := r.namesFor(c, s)
		return s.HasHeadings(more)
	})
	var sheets []Sheet
	if content != nil {
		sheets, c.memo, err = r.readSheets(c.file, content, &left)
	}
	switch {
	case err != nil && tableProblem(err) == "":
		return err
	case !hasTableName(c.path) && (content == nil && err == nil || errors.Is(err, table.ErrNotTable)):
		c.naming = unnamed // a text or a document, whatever it is called
		return nil
	case err != nil:
		c.problem = err
		return nil
	}
	c.misnamed = strings.EqualFold(path.Ext(c.path), ".xlsx") && table.Sniff(content) != table.Zip
	if r.opt.AnyCase {
		r.opt.Columns = names.InAnyCase(sheets...)
	}
	r.takeSheets(c, sheets)
	for _, sheet := range c.sheets {
		for n := range sheet.Entries {
			c.rows = append(c.rows, &row{Entry: &sheet.Entries[n], catalogue: c, sheet: sheet})
		}
	}
	if len(c.sheets) > 0 {
		*budget = left
	}
	return nil
}

// takeSheets gives c those of its sheets that look most like a catalogue, and names the others.
func (r *reading) takeSheets(c *catalogue, sheets []Sheet) {
	var names table.Names
	layouts, best := make([]table.Layout, len(sheets)), 0
	special := make([]table.Special, len(sheets))
	transferred := slices.ContainsFunc(sheets, func(s Sheet) bool { return strings.Contains(s.Name, "移交清册") })
	rank := func(i int) int {
		switch l := layouts[i]; {
		case len(l.Headings) == 0 || sheets[i].Hidden:
			return 0
		case guideSheets.MatchString(sheets[i].Name), transferred && r.isCustodyList(sheets[i].Name):
			return 1
		case !l.Headings[0].Sure:
			return 2
		}
		return 3
	}
	for i := range sheets {
		names, special[i] = r.namesFor(c, &sheets[i])
		if layouts[i] = sheets[i].Layout(names); special[i] != table.NotSpecial {
			layouts[i].SplitSections(&sheets[i])
		}
		best = max(best, rank(i))
	}
	for i, s := range sheets {
		if best == 0 || rank(i) < best {
			if s.Hidden && layouts[i].Len() == 0 { // lists to choose from
				continue
			}
			c.others = append(c.others, Sheet{Name: s.Name, Hidden: s.Hidden})
			continue
		}
		sheet := &catalogueSheet{Layout: layouts[i], name: s.Name, special: special[i], volumes: describesVolumes(path.Base(c.path), s.Name, layouts[i].Headings[0])}
		sheet.levelCode = codedLevelIn(captions(&s, &sheet.Layout))
		c.sheets = append(c.sheets, sheet)
	}
}

// namesFor returns what the headings of a sheet stand for.
func (r *reading) namesFor(c *catalogue, s *Sheet) (table.Names, table.Special) {
	if r.opt.Basic {
		return r.opt.Columns, table.NotSpecial
	}
	return s.SpecialNames(path.Base(c.path), r.opt.Columns)
}

// isCustodyList reports the 保管清册 of accounts, which comes with their 移交清册 and lists them again.
func (r *reading) isCustodyList(name string) bool {
	return !r.opt.Basic && strings.Contains(path.Base(name), "保管清册")
}

// describesVolumes tells a 案卷目录 by the name of its sheet, by that of its file, or by its heading for the title.
func describesVolumes(file, sheet string, h *table.Headings) bool {
	for _, name := range []string{sheet, file} {
		if items := strings.Contains(name, "卷内"); items || strings.Contains(name, "案卷") {
			return !items
		}
	}
	return slices.ContainsFunc(h.Columns, func(c table.Column) bool { return c.Element == table.Title && strings.Contains(c.Heading, "案卷") }) &&
		!slices.ContainsFunc(h.Columns, func(c table.Column) bool { return c.Element == table.Title && !strings.Contains(c.Heading, "案卷") })
}

// choose decides which of the opened tables are catalogues, and matches their rows to files.
func (r *reading) choose(found *catalogues, opened []*catalogue, wanted bool) {
	ranked := slices.Clone(opened)
	slices.SortStableFunc(ranked, func(a, b *catalogue) int {
		if x, y := r.isCustodyList(a.path), r.isCustodyList(b.path); x && !y {
			return 1
		} else if y && !x {
			return -1
		}
		return cmp.Or(int(b.naming-a.naming), a.depth-b.depth, len(b.rows)-len(a.rows))
	})
	// Each round drops a table or ends. Few are needed, and a delivery must not be able to ask for many.
	for range 4 {
		found.taken, found.rivals = withoutRivals(ranked, r.opt.Basic)
		found.listed = r.matchWithFallback(found.taken)
		drop := map[*catalogue]bool{}
		readable := slices.ContainsFunc(found.taken, func(c *catalogue) bool { return len(c.sheets) > 0 })
		for _, c := range found.taken {
			if found.listed[c.file] || !wanted && !c.convinces() || wanted && readable && len(c.sheets) == 0 && c.naming != ownName {
				drop[c] = true
			}
		}
		if len(drop) == 0 {
			break
		}
		ranked = slices.DeleteFunc(ranked, func(c *catalogue) bool { return drop[c] })
	}
	found.rivals = slices.DeleteFunc(found.rivals, func(pair [2]*catalogue) bool { return found.listed[pair[1].file] })
	slices.SortFunc(found.taken, func(a, b *catalogue) int { return a.file - b.file })
}

// convinces reports whether a table that no other lists is a catalogue of this delivery.
func (c *catalogue) convinces() bool {
	certain, matched := 0, 0
	for _, row := range c.rows {
		if len(row.files) > 0 {
			matched++
			if row.certain {
				certain++
			}
		}
	}
	if c.naming == ownName && (c.depth <= 1 || matched > 0) {
		return true
	}
	if len(c.sheets) == 0 {
		return false
	}
	h := c.sheets[0].Headings[0]
	has := func(element string) bool { return h.Index(element) >= 0 }
	archival, special := isArchival(h), c.sheets[0].special
	identified := slices.ContainsFunc(c.rows, func(r *row) bool { return r.identified })
	switch {
	case special == table.ByName && (identified || matched > 0 && 2*matched >= len(c.rows)),
		special == table.ByHeading && identified && 2*matched >= len(c.rows):
		return true
	case certain > 0 && has(table.Title):
		return archival || c.naming == listName || 2*certain >= len(c.rows) && h.Sure
	case archival && has(table.Title) && c.depth == 0 && strings.Contains(path.Base(c.path), "目录"):
		return true
	}
	return matched > 0 && 2*matched >= len(c.rows) && (archival || c.naming == listName && h.Columns[max(h.Index(table.Title), 0)].Heading == table.Title)
}

// isArchival reports columns that ordinary tables do not have.
func isArchival(h *table.Headings) bool {
	has := func(element string) bool { return h.Index(element) >= 0 }
	return has(table.Code) || has(table.Retention) || has(table.ItemNumber) || has(table.Author) && has(table.Number)
}

// withoutRivals sets each table aside that describes mostly the same items as one before it, as a copy or an older version does.
func withoutRivals(ranked []*catalogue, basic bool) (taken []*catalogue, rivals [][2]*catalogue) {
	if len(ranked) == 1 {
		return slices.Clone(ranked), nil
	}
	describedBy := map[string]*catalogue{}
	for _, c := range ranked {
		keys, shared := make([]string, len(c.rows)), map[*catalogue]int{}
		var rival *catalogue
		for i, row := range c.rows {
			if keys[i] = typed.CodeKey(row.Value(table.Code)); keys[i] == "" {
				keys[i] = strings.Join([]string{path.Dir(c.path), row.Value(table.Title), row.Value(table.Number), row.Value(table.Date)}, "\x00")
				if !basic { // titles repeat in photographs, drawings and personnel files
					keys[i] += row.Value("照片号") + "\x00" + row.Value("图号") + "\x00" + row.Value("姓名") + "\x00" + row.Value("年")
				}
			}
			if other := describedBy[keys[i]]; other != nil {
				if shared[other]++; rival == nil && 2*shared[other] > min(len(c.rows), len(other.rows)) {
					rival = other
				}
			}
		}
		if rival != nil {
			rivals = append(rivals, [2]*catalogue{rival, c})
			continue
		}
		taken = append(taken, c)
		for _, key := range keys {
			describedBy[key] = c
		}
	}
	return taken, rivals
}
