// Package divisionlist reads lists of administrative divisions from CSV files and workbooks, and compares them with a network's table.
package divisionlist

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"dengbei/registry"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// MaxBytes is the size of the largest list. One of the whole country with its history has half a megabyte.
const MaxBytes = 3 << 20

const maxCellMemory = 64 << 20

// ErrList is returned for a file that is no usable list. The message names the row.
var ErrList = errors.New("no usable list of divisions")

// entry is one row of a list. What the list does not say is empty.
type entry struct {
	where      string // "row 12"
	code, name string
	level      registry.Level
	parent     string // a code or a name
	province   string // name
	city       string // name; or one of directWords
	retired    bool
	until      int
	successors []string
}

type column int

const (
	codeColumn column = iota + 1
	nameColumn
	parentColumn
	parentNameColumn
	provinceColumn
	cityColumn
	levelColumn
	statusColumn
	untilColumn
	successorColumn
)

var headings = map[column]string{
	codeColumn:       "代码 编码 区划代码 区划编码 区划码 行政区划代码 行政区划编码 行政区划码 行政区代码 行政代码 地区代码 地区编码 区域代码 统计用区划代码 code adcode areacode divisioncode",
	nameColumn:       "名称 单位名称 区划名称 行政区划名称 行政区名称 行政区划 地区名称 区域名称 地区 地名 name areaname divisionname",
	parentColumn:     "上级 上级代码 上级编码 上级区划 上级区划代码 上级行政区划 上级行政区划代码 上级行政区代码 父级 父级代码 父级编码 父代码 parent parentcode pcode",
	parentNameColumn: "上级名称 上级区划名称 上级行政区 上级行政区划名称 parentname",
	provinceColumn:   "一级行政区 省 省份 省级 所属省份 province",
	cityColumn:       "二级行政区 市 地市 地级市 地级 所属地市 city",
	levelColumn:      "级别 层级 行政级别 level",
	statusColumn:     "状态 status",
	untilColumn:      "变更弃用时间 弃用时间 撤销时间 撤销年份 停用时间 停用年份 until",
	successorColumn:  "新代码 继任代码 变更后代码 successor",
}

// layout has the index of each column that a sheet has.
type layout map[column]int

func (l layout) cell(row []string, c column) string {
	i, ok := l[c]
	if !ok || i >= len(row) || typed.IsPlaceholder(row[i]) {
		return ""
	}
	return typed.Compact(row[i])
}

// headingsOf returns the layout that a row of headings gives, or nil for another row.
func headingsOf(row []string) (layout, error) {
	l := layout{}
	var twice error
	for i, cell := range row {
		key := typed.Heading(cell)
		for c, names := range headings {
			if !slices.Contains(strings.Fields(names), key) {
				continue
			}
			if _, ok := l[c]; ok {
				twice = fmt.Errorf("columns %s and %s have the same meaning: delete one", table.ColumnName(l[c]), table.ColumnName(i))
			}
			l[c] = i
		}
	}
	_, hasCode := l[codeColumn]
	if _, hasName := l[nameColumn]; !hasCode || !hasName {
		return nil, nil
	}
	return l, twice
}

// read returns the rows of all visible sheets that have the headings.
func read(ctx context.Context, content []byte) ([]entry, error) {
	if len(content) > MaxBytes {
		return nil, fmt.Errorf("the file has more than %d MB", MaxBytes>>20)
	}
	budget := table.Budget(maxCellMemory)
	sheets, err := table.Read(ctx, content, &budget)
	if err != nil {
		return nil, err
	}
	var all []entry
	for _, s := range sheets {
		if s.Hidden {
			continue
		}
		entries, err := readSheet(s)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	if len(all) == 0 {
		return nil, errors.New("found no rows under the headings 代码 (code) and 名称 (name)")
	}
	return all, nil
}

func readSheet(s table.Sheet) (all []entry, _ error) {
	var l layout
	for i, row := range s.Rows {
		where := strings.TrimSpace(fmt.Sprintf("%s row %d", s.Name, i+1))
		if l == nil || !startsWithDigit(l.cell(row, codeColumn)) {
			found, err := headingsOf(row)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", where, err)
			}
			if found != nil {
				l = found
			}
			if found != nil || l == nil || isRemark(l.cell(row, codeColumn), l.cell(row, nameColumn)) {
				continue
			}
		}
		e, err := l.entry(row)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", where, err)
		}
		if e.where = where; e.code != "" {
			all = append(all, e)
		}
	}
	return all, nil
}

func startsWithDigit(s string) bool { return s != "" && s[0] >= '0' && s[0] <= '9' }

var remarkStart = regexp.MustCompile(`(?i)^(合计|总计|小计|共|注|备注|说明|制表|填表|total|sum|note)`)

// isRemark tells notes and totals from a division whose code is mistyped or missing. The ministry lists two districts that have no code.
func isRemark(code, name string) bool {
	return name == "" || remarkStart.MatchString(cmp.Or(code, name)) || code == "" && (name == "西沙区" || name == "南沙区")
}

var (
	levelWords = map[string]registry.Level{
		"1": registry.LevelProvince, "省": registry.LevelProvince, "省级": registry.LevelProvince, "province": registry.LevelProvince,
		"2": registry.LevelCity, "市": registry.LevelCity, "市级": registry.LevelCity, "地级": registry.LevelCity, "地市级": registry.LevelCity, "city": registry.LevelCity,
		"3": registry.LevelCounty, "县": registry.LevelCounty, "县级": registry.LevelCounty, "区县": registry.LevelCounty, "区县级": registry.LevelCounty,
		"county": registry.LevelCounty, "district": registry.LevelCounty,
	}
	inUseWords   = []string{"", "在用", "启用", "有效", "正常", "现行", "active", "inuse"}
	retiredWords = []string{"弃用", "变更", "撤销", "停用", "废止", "无效", "retired"}
)

// entry reads a row. One of a town or a village has no code.
func (l layout) entry(row []string) (e entry, err error) {
	if e.code, err = parseCode(l.cell(row, codeColumn)); err != nil || e.code == "" {
		return e, err
	}
	e.name, e.province, e.city = strings.TrimRight(l.cell(row, nameColumn), "*"), l.cell(row, provinceColumn), l.cell(row, cityColumn)
	if e.name == "" {
		return e, fmt.Errorf("division %s has no name", e.code)
	}
	switch e.parent = l.cell(row, parentColumn); {
	case strings.Trim(e.parent, "0.") == "" || e.parent == "100000": // nothing, or the country
		e.parent = l.cell(row, parentNameColumn)
	case startsWithDigit(e.parent):
		if e.parent, err = parseCode(e.parent); err != nil {
			return e, fmt.Errorf("parent: %w", err)
		}
	}
	level := strings.ToLower(strings.TrimSuffix(l.cell(row, levelColumn), ".0"))
	if e.level = levelWords[level]; level != "" && e.level == 0 {
		return e, fmt.Errorf("level %.20q: want 省级, 地级 or 县级", level)
	}
	return e, l.readEnd(row, &e)
}

// readEnd reads whether a code is out of use, since when, and who took over.
func (l layout) readEnd(row []string, e *entry) (err error) {
	status, until := strings.ToLower(l.cell(row, statusColumn)), l.cell(row, untilColumn)
	if e.retired = slices.Contains(retiredWords, status); !e.retired && !slices.Contains(inUseWords, status) {
		return fmt.Errorf("status %.20q: want 在用 or 弃用", status)
	}
	if status != "" && !e.retired {
		return nil // its new codes are those of parts that it gave up
	}
	if until != "" {
		var ok bool
		if e.until, ok = typed.ParseYear(strings.TrimSuffix(until, ".0")); !ok {
			return fmt.Errorf("%.20q is no year", until)
		}
	}
	for _, text := range strings.FieldsFunc(l.cell(row, successorColumn), func(c rune) bool { return strings.ContainsRune(";、|/", c) }) {
		if strings.Contains(text, "[") { // 330114[2021] took a part in an earlier year
			continue
		}
		code, err := parseCode(text)
		if err != nil {
			return fmt.Errorf("new code: %w", err)
		}
		if code != e.code {
			e.successors = append(e.successors, code)
		}
	}
	e.retired = e.retired || e.until != 0 || len(e.successors) > 0
	return nil
}

var codeForm = regexp.MustCompile(`^([1-9][0-9](?:[0-9]{2}){0,2})(?:\.0+)?$|^([1-9][0-9]{5})([0-9]{3}|[0-9]{6})(?:\.0+)?$`)

// exponentForm is how a spreadsheet may show a code without losing a digit.
var exponentForm = regexp.MustCompile(`^([1-9])\.([0-9]{5})[Ee]\+?0?5$`)

// parseCode takes six digits, and the shorter and longer codes of the statistical lists. That of a town or a village gives "".
func parseCode(text string) (string, error) {
	m := codeForm.FindStringSubmatch(exponentForm.ReplaceAllString(strings.ReplaceAll(text, ",", ""), "$1$2"))
	switch {
	case m == nil:
		return "", fmt.Errorf("%.20q is no code of six digits", text)
	case m[1] != "":
		return (m[1] + "0000")[:6], nil
	case strings.Trim(m[3], "0") == "":
		return m[2], nil
	}
	return "", nil
}
