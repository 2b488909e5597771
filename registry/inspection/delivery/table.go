package delivery

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Levels of aggregation (DA/T 46 M1).
const (
	elementLevel = "聚合层次"
	levelVolume  = "案卷"
)

// listing is the state of reading the rows of catalogues.
type listing struct {
	*reading
	alone     bool             // the catalogue has come without what it lists
	importing bool             // the rows are read for the plan of an import, which asks about codes and sets wrong rows aside
	items     bool             // there are rows that are no volumes
	stated    []intake.Element // of the package, for rows that do not say
	codes     map[string]bool
	volumes   map[string]bool // by 档号 and 案卷号
	drawings  map[string]bool
	number    int // 顺序号 of the row before
	numberRow int // where it stands

	eventTerms map[string]string // of the volumes whose term starts with an event, by 档号 and 案卷号

	volumeFields volumeIndex
}

// table reads a folder with a catalogue: of items, or of volumes (案卷目录) and what is in them (卷内目录).
func (r *reading) table(alone bool) error {
	r.look("1-12", 0, 0)
	var found *catalogues
	if alone {
		found = r.allCatalogues()
	} else {
		found = r.findCatalogues(true)
	}
	if found.err != nil {
		return found.err
	}
	if len(found.taken) == 0 {
		r.fail("table_missing", "")
		return nil
	}
	if err := r.list(found, alone, nil); err != nil {
		return err
	}
	if alone {
		if c := found.taken[0]; r.out.Items == 0 && len(c.sheets) > 0 {
			r.fail("catalogue_empty", c.path)
		}
		// Title, code and terms are those of what is not here, and must not seem to be registered. Its secrecy holds for its entry too.
		r.common = append(slices.DeleteFunc(r.common, func(e intake.Element) bool { return e.Name != table.Level }),
			intake.Element{Name: "内容描述", Value: fmt.Sprintf("仅目录，不含原文（%d 条）", r.out.Items)})
	}
	elements := slices.Clone(r.common)
	for i, e := range elements {
		if r.asRelease05 && !alone && e.Name == table.Retention && isCode(e) {
			elements[i].Value += "年"
		}
	}
	if !alone && !found.taken[0].imported { // codes stay with the items, where officers can correct them
		elements = slices.DeleteFunc(elements, isCode)
	}
	r.describe(elements)
	r.out.Title = value(r.common, elementTitle)
	return nil
}

// allCatalogues takes every table for a catalogue, since nothing else may be there.
func (r *reading) allCatalogues() *catalogues {
	found, budget := &catalogues{listed: make([]bool, len(r.files))}, table.Budget(table.MaxMemory)
	for i, f := range r.files {
		if !mayBeTable(f.Path) || isSystemFile(f.Path) {
			continue
		}
		c := &catalogue{file: i, path: f.Path}
		if found.err = r.openCatalogue(c, &budget); found.err != nil {
			break
		}
		if len(c.sheets) > 0 || hasTableName(f.Path) {
			found.taken = append(found.taken, c)
		}
	}
	return found
}

// bagCatalogue reads the catalogue in the payload of a bag that is whole, if there is one.
func (r *reading) bagCatalogue() error {
	if r.has(bagFetch) || value(r.out.Metadata, "Bag-Count") != "" {
		return nil
	}
	base, files, first := r.base, r.files, r.first
	defer func() { r.base, r.files, r.first = base, files, first }()
	r.enter(base + bagPayload)
	r.addStatedColumns()
	found := r.findCatalogues(false)
	if found.err != nil {
		return found.err
	}
	if !slices.ContainsFunc(found.taken, func(c *catalogue) bool { return len(c.sheets) > 0 }) {
		err := r.unusedCatalogues()
		r.nameUnreadCatalogue()
		return err
	}
	for i := 0; i < len(found.taken) && !r.opt.Skim; i++ {
		r.nameUnmappedLabels(found.taken[i])
	}
	return r.list(found, false, r.out.Metadata)
}

// list passes on the rows of catalogues as items, and notes how they were read and which files they leave out.
func (r *reading) list(found *catalogues, alone bool, stated []intake.Element) error {
	l := &listing{reading: r, alone: alone, stated: stated, codes: map[string]bool{}, volumes: map[string]bool{}, drawings: map[string]bool{},
		eventTerms: map[string]string{}, volumeFields: volumeIndex{}}
	described := slices.Clone(found.listed)
	for _, c := range found.taken {
		described[c.file] = true
		if memo, ok := r.find(strings.TrimPrefix(c.memo, r.base)); ok {
			described[memo] = true
		}
		r.examine(c)
		l.items = l.items || slices.ContainsFunc(c.sheets, func(s *catalogueSheet) bool { return !s.volumes })
	}
	for _, pair := range found.rivals {
		described[pair[1].file] = true
		r.fault("table_two", pair[0].naming == pair[1].naming && r.isCustodyList(pair[0].path) == r.isCustodyList(pair[1].path), pair[1].path, []string{"first", pair[0].path, "second", pair[1].path})
	}
	for _, c := range found.opened {
		if !described[c.file] {
			l.volumeFields.noteTable(c)
		}
	}
	// Volumes first, so that what is in them can be told to belong somewhere.
	for _, volumes := range []bool{true, false} {
		for _, c := range found.taken {
			for n, row := range c.rows {
				if n == 0 || c.rows[n-1].sheet != row.sheet {
					l.number = 0
				}
				if row.sheet.volumes != volumes {
					continue
				}
				if err := r.ctx.Err(); err != nil {
					return err
				}
				if err := l.read(row); err != nil {
					return err
				}
			}
		}
	}
	for _, c := range found.taken {
		r.explain(c)
	}
	for i := range r.files {
		switch {
		case described[i] && r.opt.UnusedCatalogues && hasDataName(r.files[i].Path):
			r.account(r.files[i].Path)
		case described[i] || isSystemFile(r.files[i].Path):
		case alone:
			r.fail("catalogue_not_alone", r.files[i].Path)
		default:
			r.warn("table_file_unlisted", r.files[i].Path)
		}
	}
	return nil
}

// place names a row as whoever opens the file sees it.
func (r *row) place() string {
	return r.catalogue.place(r.sheet.name) + ":" + strconv.Itoa(r.Row+1)
}

func (c *catalogue) place(sheet string) string {
	if sheet == "" {
		return c.path
	}
	return c.path + ":" + sheet
}

// sheetNote goes behind a cell's name.
func sheetNote(name string) string {
	if name == "" {
		return ""
	}
	return ", " + name
}

// item returns what a row says, without its files.
func (l *listing) item(r *row) Item {
	it := Item{Path: r.place(), imported: l.importing || r.catalogue.imported}
	for column, cell := range r.Cells[:min(len(r.Cells), len(r.Columns))] {
		if name := r.Columns[column].Element; name != "" && (!typed.IsPlaceholder(cell) || name == table.Title && cell == "无") {
			name, cell = r.held(column)
			l.add(r, &it, name, cell, column)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Stated)) {
		if value(it.Metadata, name) == "" {
			l.add(r, &it, name, r.Stated[name], -1)
		}
	}
	if !l.opt.Basic {
		l.derive(r, &it)
	}
	for _, name := range []string{table.Fonds, table.Year, table.Retention, table.Level} {
		if v := value(l.stated, name); v != "" && value(it.Metadata, name) == "" && !codeSays(&it, name) {
			it.Metadata = append(it.Metadata, intake.Element{Name: name, Value: v})
		}
	}
	if r.sheet.volumes && value(it.Metadata, elementLevel) == "" {
		it.Metadata = append(it.Metadata, intake.Element{Name: elementLevel, Value: levelVolume})
	}
	return it
}

func (l *listing) read(r *row) error {
	it := l.item(r)
	if r.sheet.levelCode != "" && r.Value(table.Level) == "" {
		it.Metadata = append(it.Metadata, intake.Element{Name: table.Level, Value: levelWords[typed.Restricted]})
	}
	twice := l.identity(r, &it)
	l.belongs(r, &it)
	for _, i := range r.files {
		it.Files = append(it.Files, l.files[i].Path)
	}
	if !l.alone && !twice && (!r.sheet.volumes || !l.items) {
		l.content(r, &it)
	}
	if len(it.Files) == 1 { // of several, a cell does not say which it means
		it.declare(it.Files[0], value(it.Metadata, elementFormat))
	}
	if params := r.declaration(); params != nil {
		l.fail("item_classified", r.catalogue.path, params...)
	}
	l.askAboutLevels(&it, r.catalogue.path, r.levelCell)

	// The signed description, and so the submission's ID, has only what the rows themselves have in common.
	l.count(&it)
	l.inherit(r, &it)
	return l.passOn(&it)
}

// codeSays reports whether an item has an element in its code.
func codeSays(it *Item, element string) bool {
	_, _, _, ok := typed.CodeParts(value(it.Metadata, table.Code))
	return ok && element != table.Level
}

// Serial numbers that are taken for days in a column of dates: those of five digits from 1970 on. A smaller one may be a year and a month.
const firstSerial, lastSerial = 25_569, 73_050

// lastYear refuses slips of the keyboard, and 240305 as May 2403.
const lastYear = 2099

// normalised returns a value as items hold it, or examples of what to write instead. Spellings of the standards are kept, since a unit's
// scheme may ask for them.
func normalised(element, v string) (_, advice string) {
	switch element {
	case table.Code, table.VolumeCode:
		return typed.Code(v), ""
	case table.Year:
		if year, ok := typed.ParseYear(v); ok && year <= lastYear {
			return strconv.Itoa(year), ""
		}
		if _, last, ok := typed.ParsePeriod(v); ok && last <= lastYear {
			return strconv.Itoa(last), ""
		}
		return "", "2024"
	case "页数", "件数":
		if n, ok := typed.ParseCount(v); ok && n < 10_000_000 {
			return strconv.Itoa(n), ""
		}
		return "", "12"
	case table.Date:
		if n, ok := typed.ParseCount(v); typed.IsEmptyDate(v) || v == "不详" || v == "日期不详" {
			return "", ""
		} else if ok && n >= firstSerial && n <= lastSerial {
			v = table.SerialTime(float64(n), false).Format("2006-01-02")
		}
		day, ok := typed.ParseDate(v)
		if !ok || day.Year > lastYear {
			return "", "20240305 / 2024-03-05 / 20240300"
		}
		if strings.ContainsFunc(v, func(c rune) bool { return !strings.ContainsRune("0123456789-./年月日", c) }) {
			return day.String(), ""
		}
	case table.Retention:
		term, ok := typed.ParseTerm(v)
		if !ok {
			return "", "永久 / 30年 / 10年"
		}
		if term != typed.AfterEvent && v != "Y" && v != "定期"+term.String() && v != "D"+strconv.Itoa(int(term)) {
			return term.String(), ""
		}
	case table.Level:
		if typed.ParseLevel(v) == typed.UnknownLevel {
			return "", "公开 / 内部 / 商业秘密"
		}
	}
	return v, ""
}

// cell notes what is wrong with one cell, by row and column as Excel shows them.
func (l *listing) cell(code string, r *row, element string, params ...string) {
	l.cellAt(code, r, r.Index(element), element, params...)
}

func (l *listing) cellAt(code string, r *row, column int, element string, params ...string) {
	number := strconv.Itoa(r.Row + 1)
	cell := number
	if column >= 0 {
		cell = table.ColumnName(column) + number
	}
	fails := !l.onlyWarns(r, column) || len(r.files) == 0 && code == "cell_file"
	l.fault(code, fails, r.catalogue.path, append(params, "row", number, "cell", cell, "sheet", sheetNote(r.sheet.name), "column", element))
}

// identity checks that an item has a title, and a code and numbers of its own. It reports whether a row before has the code, and so the files.
func (l *listing) identity(r *row, it *Item) (twice bool) {
	for _, rule := range []string{"1-3", "1-4", "1-8", "2-4"} {
		l.look(rule, 1, 0)
	}
	for _, name := range []string{elementCode, elementTitle} {
		if value(it.Metadata, name) == "" && (name == elementTitle || r.Index(name) >= 0 && !r.catalogue.imported) {
			l.cell("cell_empty", r, name)
		}
	}
	if code := value(it.Metadata, elementCode); code != "" {
		if twice = l.codes[codeKey(code)]; twice {
			l.cell("cell_code_twice", r, elementCode, "value", code)
		}
		l.codes[codeKey(code)] = true
	}
	if r.catalogue.imported { // its rows are picked from a longer catalogue, so their numbers have gaps and come again
		return twice && len(r.missing) == 0
	}
	if drawing := value(it.Metadata, "图号"); drawing != "" {
		key := value(it.Metadata, "项目号") + "\x00" + drawing + "\x00" + value(it.Metadata, "版本") + "\x00" + value(it.Metadata, "图别")
		if l.drawings[key] {
			l.cell("cell_drawing_twice", r, "图号", "value", drawing)
		}
		l.drawings[key] = true
	}
	if n, ok := typed.ParseCount(value(it.Metadata, table.Sequence)); ok {
		l.look("2-6", 1, 0)
		if l.number != 0 && n != l.number+1 && n != 1 && n != l.number+1+r.sheet.unusedBetween(l.numberRow, r.Row) { // it begins anew with each volume
			l.cell("cell_sequence", r, table.Sequence, "value", strconv.Itoa(n), "before", strconv.Itoa(l.number))
		}
		l.number, l.numberRow = n, r.Row
	}
	return twice && len(r.missing) == 0
}

// unusedBetween counts the numbered empty rows between two rows, as a form has them at the end of a page.
func (s *catalogueSheet) unusedBetween(above, below int) (n int) {
	at, _ := slices.BinarySearchFunc(s.Skipped, above, func(s table.Skipped, row int) int { return s.Row - row })
	for ; at < len(s.Skipped) && s.Skipped[at].Row < below; at++ {
		if s.Skipped[at].Reason == table.Unused {
			n++
		}
	}
	return n
}

// belongs is that an item lies in a volume that the other catalogue has.
func (l *listing) belongs(r *row, it *Item) {
	key := func(element string) string { return looseKey(value(it.Metadata, element)) }
	if r.sheet.volumes {
		l.volumes[key(elementCode)], l.volumes[key(table.VolumeCode)], l.volumes[key(elementVolume)] = true, true, true
		return
	}
	for _, name := range []string{table.VolumeCode, elementVolume} {
		if v := value(it.Metadata, name); v != "" && len(l.volumes) > 0 {
			if !l.volumes[key(name)] {
				l.cell("cell_volume", r, name, "value", v)
			}
			return
		}
	}
}

// content reports a row without its files.
func (l *listing) content(r *row, it *Item) {
	l.look("1-11", 1, 0)
	l.look("2-11", 1, 0)
	for _, name := range r.missing {
		l.cell("cell_file", r, elementFileName, "value", name)
	}
	if r.missingPage > 0 && len(r.files) > 0 { // blank pages are often not scanned
		l.warn("cell_page", it.Path, "row", strconv.Itoa(r.Row+1), "page", strconv.Itoa(r.missingPage))
	}
	switch code := value(it.Metadata, elementCode); {
	case len(r.missing) > 0, r.isWithoutFiles():
	case len(r.files) == 0 && code != "":
		l.cell("cell_content", r, elementCode, "value", code)
	case len(r.files) == 0 && r.Index(elementCode) >= 0:
		l.cell("cell_unmatched", r, elementCode, "value", value(it.Metadata, elementTitle))
	case len(r.files) == 0:
		l.cell("cell_unmatched", r, elementTitle, "value", value(it.Metadata, elementTitle))
	case len(r.files) == 1 && r.Value(table.FileName) != "":
		if size, err := strconv.ParseInt(value(it.Metadata, elementFileSize), 10, 64); err == nil {
			l.look("1-10", 1, 0)
			if actual := l.files[r.files[0]].SizeBytes; size != actual {
				l.cell("cell_size", r, elementFileSize, "value", strconv.FormatInt(size, 10), "actual", strconv.FormatInt(actual, 10))
			}
		}
	}
}
