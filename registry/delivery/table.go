package delivery

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/xuri/excelize/v2"

	"dengbei/registry/intake"
	"dengbei/registry/transfer"
)

// elementColumn is under which a description keeps how a column of the catalogue is called in DA/T 46, as "文件标题=题名".
const elementColumn = "目录列对应"

// Columns returns the mapping of columns that a description was made with, for [Options.Columns].
func Columns(elements []intake.Element) map[string]string {
	m := map[string]string{}
	for _, e := range elements {
		if column, name, ok := strings.Cut(e.Value, "="); ok && e.Name == elementColumn {
			m[column] = name
		}
	}
	return m
}

// ParseColumns reads the mapping of a unit's catalogues: on each line the heading of a column, "=" and the name of DA/T 46 that it stands for.
// Empty lines and those that begin with # are passed over. A line that is none gives its number and false.
func ParseColumns(b []byte) (m map[string]string, wrongLine int, ok bool) {
	m = map[string]string{}
	text, ok := Text(b)
	if !ok {
		return nil, 1, false
	}
	for n, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		column, name, ok := strings.Cut(line, "=")
		if column, name = heading(column), strings.TrimSpace(name); !ok || column == "" || name == "" {
			return nil, n + 1, false
		}
		m[column] = name
	}
	return m, 0, true
}

// heading is what a column is called, without the blanks and line breaks that centre it.
func heading(s string) string { return codeKey(s) }

// elementNames are the headings in use for elements of DA/T 46. Others are kept as they are.
var elementNames = map[string]string{
	"档案号": elementCode, "归档号": elementCode,
	"文件题名": elementTitle, "标题": elementTitle, "案卷题名": elementTitle, "文件标题": elementTitle,
	"文号": "文件编号", "发文字号": "文件编号",
	"成文日期": "日期", "文件日期": "日期", "形成日期": "日期", "归档年度": "年度",
	"文件名": elementFileName, "电子文件名": elementFileName, "原文": elementFileName, "原文路径": elementFileName, "文件路径": elementFileName,
	"文件大小": elementFileSize, "文件格式": elementFormat, "序号": transfer.Sequence,
}

// Levels of aggregation (DA/T 46 M1).
const (
	elementLevel = "聚合层次"
	levelVolume  = "案卷"
)

// catalogued is one sheet with its columns named.
type catalogued struct {
	*sheet
	names   []string // of elements, by column; "" is passed over
	first   int      // row below the headings
	number  int      // 顺序号 of the row before
	volumes bool     // 案卷目录
}

// table is the state of reading a folder with a catalogue.
type table struct {
	*reading
	alone      bool // the catalogue has come without what it lists
	codes      map[string]bool
	volumes    map[string]bool // by 档号 and 案卷号
	drawings   map[string]bool
	byName     map[string]span   // name of a file → where it is
	byStem     map[string]span   // name without its extension → the files in one folder that have it
	folders    map[string][]span // name of a folder → files below it
	referenced map[int]bool
}

// span is files that follow each other: first up to but not including end. It is empty if the same name leads to several places.
type span struct {
	first, end int
	within     string // their paths begin with it
}

// catalogueFiles returns the tables at the top, and those of them with 目录 in their names: the files that describe the others.
func (r *reading) catalogueFiles() (named, tables []int) {
	for i := range r.files {
		if name := r.name(i); !strings.Contains(name, "/") && isSheet(name) && !strings.HasPrefix(name, "~$") {
			tables = append(tables, i)
			if strings.Contains(name, "目录") {
				named = append(named, i)
			}
		}
	}
	return named, tables
}

// table reads a folder with a catalogue in XLSX or CSV: of items, or of volumes (案卷目录) and what is in them (卷内目录).
func (r *reading) table(alone bool) error {
	r.look("1-12", 0, 0)
	files, tables := r.catalogueFiles()
	if alone || len(files) == 0 && len(tables) == 1 {
		files = tables
	}
	if len(files) == 0 {
		r.fail("table_missing", "")
		return nil
	}
	t := &table{reading: r, alone: alone, codes: map[string]bool{}, volumes: map[string]bool{}, drawings: map[string]bool{},
		referenced: map[int]bool{}}
	var all []catalogued
	for _, i := range files {
		r.look("1-12", 1, r.files[i].SizeBytes)
		t.referenced[i] = true
		sheets, err := r.sheets(i)
		if err != nil {
			return err
		}
		var strange []string // sheets that nobody understands
		for j := range sheets {
			if c, ok := t.headings(&sheets[j]); ok {
				all = append(all, c)
			} else {
				strange = append(strange, sheets[j].name)
			}
		}
		if len(strange) == len(sheets) && len(sheets) > 0 {
			r.fail("table_headings", r.files[i].Path)
			continue
		}
		for _, name := range strange {
			r.warn("table_headings", r.files[i].Path+":"+name)
		}
	}
	t.index()
	// Volumes first, so that what is in them can be told to belong somewhere.
	for _, volumes := range []bool{true, false} {
		for i := range all {
			if all[i].volumes != volumes {
				continue
			}
			if err := t.read(&all[i]); err != nil {
				return err
			}
		}
	}
	for i := range r.files {
		switch {
		case t.referenced[i] || isSystemFile(r.files[i].Path):
		case alone:
			r.fail("catalogue_not_alone", r.files[i].Path)
		default:
			r.warn("table_file_unlisted", r.files[i].Path)
		}
	}
	if alone {
		if r.out.Items == 0 && len(all) > 0 {
			r.fail("catalogue_empty", all[0].path)
		}
		// Title, code and terms are those of what is not here, and must not seem to be registered. Its secrecy holds for its entry too.
		r.common = append(slices.DeleteFunc(r.common, func(e intake.Element) bool { return e.Name != "密级" }),
			intake.Element{Name: "内容描述", Value: fmt.Sprintf("仅目录，不含原文（%d 条）", r.out.Items)})
	}
	elements := slices.Clone(r.common)
	for _, column := range slices.Sorted(maps.Keys(r.opt.Columns)) {
		elements = append(elements, intake.Element{Name: elementColumn, Value: column + "=" + r.opt.Columns[column]})
	}
	r.describe(elements)
	r.out.Title = value(r.common, elementTitle)
	return nil
}

// maxHeadingRow is how far down in a sheet its headings may stand.
const maxHeadingRow = 20

// headings finds the row that names the columns: the first that has 档号 or 题名 and something else. Above it stands what the table is called.
func (t *table) headings(s *sheet) (catalogued, bool) {
	for row := range min(len(s.rows), maxHeadingRow) {
		c := catalogued{sheet: s, first: row + 1}
		known, filled := false, 0
		for _, cell := range s.rows[row] {
			name := heading(cell)
			if mapped, ok := t.opt.Columns[name]; ok {
				name = mapped
			} else if usual, ok := elementNames[name]; ok {
				name = usual
			}
			if name != "" {
				filled++
			}
			known = known || name == elementCode || name == elementTitle
			c.names = append(c.names, name)
		}
		if known && filled > 1 {
			called := path.Base(s.path) + s.name
			c.volumes = strings.Contains(called, "案卷") && !strings.Contains(called, "卷内")
			return c, true
		}
	}
	return catalogued{}, false
}

// index makes files known by their names alone.
func (t *table) index() {
	t.byName, t.byStem = make(map[string]span, len(t.files)), make(map[string]span, len(t.files))
	add := func(m map[string]span, name string, i int, within string) {
		s, known := m[name]
		switch {
		case !known:
			s = span{i, i + 1, within}
		case s.first < s.end && s.within == within:
			s.end = i + 1
		default:
			s.end = s.first
		}
		m[name] = s
	}
	for i := range t.files {
		p := t.files[i].Path
		name := fold(path.Base(p))
		add(t.byName, name, i, p)
		ext := path.Ext(name)
		add(t.byStem, strings.TrimSuffix(name, ext), i, p[:len(p)-len(path.Ext(p))])
	}
}

func (t *table) read(c *catalogued) error {
	for row := c.first; row < len(c.rows); row++ {
		if err := t.ctx.Err(); err != nil {
			return err
		}
		it := Item{Path: c.place(row)}
		for column, cell := range c.rows[row] {
			if column < len(c.names) && c.names[column] != "" && strings.TrimSpace(cell) != "" {
				if e, ok := t.element(c.path, c.names[column], cell); ok {
					it.Metadata = append(it.Metadata, e)
				}
			}
		}
		if len(it.Metadata) == 0 {
			continue
		}
		if c.volumes && value(it.Metadata, elementLevel) == "" {
			it.Metadata = append(it.Metadata, intake.Element{Name: elementLevel, Value: levelVolume})
		}
		t.values(c, row, &it)
		t.belongs(c, row, &it)
		if !c.volumes && !t.alone {
			t.content(c, row, &it)
		}
		if len(it.Files) == 1 { // of several, a cell does not say which it means
			it.declare(it.Files[0], value(it.Metadata, elementFormat))
		}
		if err := t.item(&it); err != nil {
			return err
		}
	}
	return nil
}

// cell notes what is wrong with one cell, by row and column as Excel shows them.
func (t *table) cell(code string, c *catalogued, row int, element string, params ...string) {
	cell := strconv.Itoa(row + 1)
	if column := slices.Index(c.names, element); column >= 0 {
		if name, err := excelize.CoordinatesToCellName(column+1, row+1); err == nil {
			cell = name
		}
	}
	t.fail(code, c.path, append(params, "row", strconv.Itoa(row+1), "cell", cell, "sheet", sheetNote(c.name), "column", element)...)
}

var (
	year       = regexp.MustCompile(`^(19|20)[0-9]{2}$`)
	wholeCount = regexp.MustCompile(`^[0-9]{1,7}$`)
)

// values looks at cells whose form is the same everywhere.
func (t *table) values(c *catalogued, row int, it *Item) {
	for _, rule := range []string{"1-3", "1-4", "1-8", "2-4"} {
		t.look(rule, 1, 0)
	}
	for _, name := range []string{elementCode, elementTitle} {
		if value(it.Metadata, name) == "" && (name == elementTitle || slices.Contains(c.names, name)) {
			t.cell("cell_empty", c, row, name)
		}
	}
	if code := codeKey(value(it.Metadata, elementCode)); code != "" {
		if t.codes[code] {
			t.cell("cell_code_twice", c, row, elementCode, "value", code)
		}
		t.codes[code] = true
	}
	if drawing := value(it.Metadata, "图号"); drawing != "" {
		key := value(it.Metadata, "项目号") + "\x00" + drawing + "\x00" + value(it.Metadata, "版本")
		if t.drawings[key] {
			t.cell("cell_drawing_twice", c, row, "图号", "value", drawing)
		}
		t.drawings[key] = true
	}
	if n, err := strconv.Atoi(value(it.Metadata, transfer.Sequence)); err == nil {
		t.look("2-6", 1, 0)
		if c.number != 0 && n != c.number+1 && n != 1 { // it begins anew with each volume
			t.cell("cell_sequence", c, row, transfer.Sequence, "value", strconv.Itoa(n), "before", strconv.Itoa(c.number))
		}
		c.number = n
	}
	terms := (&intake.Record{Metadata: it.Metadata}).Terms()
	for _, e := range it.Metadata {
		ok := true
		switch e.Name {
		case "年度":
			ok = year.MatchString(e.Value)
		case "页数", "件数":
			ok = wholeCount.MatchString(e.Value)
		case "日期":
			ok = isDate(e.Value)
		case "保管期限":
			ok = terms.Retention != 0 || e.Value == "长期" || e.Value == "短期" // as it was until 2006, and is in courts
		case "密级":
			ok = slices.Contains([]string{"公开", "限制", "内部", "国内", "GK", "XZ", "无"}, strings.ToUpper(e.Value)) || isClassified(e)
		}
		if !ok {
			t.cell("cell_value", c, row, e.Name, "value", e.Value)
		}
	}
}

// isDate knows a day, a month or a year in the ways that catalogues write them.
func isDate(s string) bool {
	for _, layout := range []string{"2006-1-2", "20060102", "2006/1/2", "2006.1.2", "2006年1月2日", "2006-1", "200601", "2006年1月", "2006", "2006年", "2006-1-2 15:04:05"} {
		if at, err := time.Parse(layout, s); err == nil {
			return at.Year() > 1000
		}
	}
	return false
}

// belongs is that an item lies in a volume that the other catalogue has.
func (t *table) belongs(c *catalogued, row int, it *Item) {
	if c.volumes {
		for _, name := range []string{elementCode, "案卷号"} {
			if v := codeKey(value(it.Metadata, name)); v != "" {
				t.volumes[v] = true
			}
		}
		return
	}
	if len(t.volumes) == 0 {
		return
	}
	for _, name := range []string{"案卷档号", "案卷号"} {
		v := codeKey(value(it.Metadata, name))
		if v == "" {
			continue
		}
		if !t.volumes[v] {
			t.cell("cell_volume", c, row, name, "value", v)
		}
		return
	}
}

// content finds the files of an item: those that its row names, or the folder or file that is called like its 档号.
func (t *table) content(c *catalogued, row int, it *Item) {
	t.look("1-11", 1, 0)
	t.look("2-11", 1, 0)
	names := strings.FieldsFunc(value(it.Metadata, elementFileName), func(c rune) bool { return strings.ContainsRune(";；\r\n", c) })
	taken := map[[2]int]bool{} // a cell can name a document in many formats thousands of times
	for _, name := range names {
		s := t.locate(name)
		if s.first == s.end {
			t.cell("cell_file", c, row, elementFileName, "value", name)
			continue
		}
		if at := [2]int{s.first, s.end}; !taken[at] {
			taken[at] = true
			t.take(it, s)
		}
		i := s.first
		if size := value(it.Metadata, elementFileSize); len(names) == 1 && s.end == i+1 && wholeCount.MatchString(size) {
			t.look("1-10", 1, 0)
			if actual := strconv.FormatInt(t.files[i].SizeBytes, 10); size != actual {
				t.cell("cell_size", c, row, elementFileSize, "value", size, "actual", actual)
			}
		}
	}
	code := value(it.Metadata, elementCode)
	if len(names) > 0 || code == "" {
		return
	}
	if s := t.locate(code); s.first < s.end {
		t.take(it, s)
		return
	}
	if !t.folder(it, code) {
		t.cell("cell_content", c, row, elementCode, "value", code)
	}
}

func (t *table) take(it *Item, s span) {
	for i := s.first; i < s.end; i++ {
		t.referenced[i] = true
		it.Files = append(it.Files, t.files[i].Path)
	}
}

// folder takes all files below the folders that have the name of a 档号.
func (t *table) folder(it *Item, code string) bool {
	if t.folders == nil {
		t.folders = map[string][]span{}
		for i := range t.files {
			t.within(i)
		}
	}
	all, ok := t.folders[codeKey(code)]
	for _, s := range all {
		t.take(it, s)
	}
	if ok {
		t.folders[codeKey(code)] = nil // a row that has the code again has a fault already, and there may be a million
	}
	return ok
}

// within enters a file under the folders that it lies in.
func (t *table) within(i int) {
	name := t.name(i)
	for at, begin := 0, 0; at < len(name); at++ {
		if name[at] != '/' {
			continue
		}
		key := codeKey(name[begin:at])
		begin = at + 1
		all := t.folders[key]
		if n := len(all); n > 0 && strings.HasPrefix(name, all[n-1].within) { // also one that is called like the folder around it
			all[n-1].end = i + 1
		} else if t.afford(128) {
			t.folders[key] = append(all, span{i, i + 1, name[:begin]})
		}
	}
}

// locate finds a file by what a catalogue says of it: its path, with either slash; or its name if only one has it; or that without the extension, which
// an item in several formats has several times.
func (t *table) locate(name string) span {
	name = strings.TrimPrefix(strings.ReplaceAll(strings.TrimSpace(name), `\`, "/"), "./")
	if i, ok := t.alike(name); ok {
		return span{first: i, end: i + 1}
	}
	if strings.Contains(name, "/") {
		return span{}
	}
	if s, ok := t.byName[fold(name)]; ok {
		return s
	}
	return t.byStem[fold(name)]
}

// sheetNote goes behind a cell's name.
func sheetNote(name string) string {
	if name == "" {
		return ""
	}
	return ", " + name
}
