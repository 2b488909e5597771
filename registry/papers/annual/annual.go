// Package annual is the form of an annual report: what a unit tells its authority every year of how its archives are kept
// (年度档案管理情况登记, 浙江省人民政府令第306号, art. 5).
//
// No official layout of it is known. The form asks for the facts that the sources name and for no others; everything else goes with it
// as attachments. It is a text file that people fill in: a name, a colon and a value on each line. The package decides nothing.
package annual

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"

	"dengbei/registry/text/typed"
)

// ErrForm is returned for a text that is no form, or not filled in as it should be. The message names the line and what to write there.
var ErrForm = errors.New("annual report form")

// FileName is what the form is called in the report's record.
const FileName = "年度档案管理情况登记.txt"

// MaxBytes bounds a form.
const MaxBytes = 16 << 10

// version is the value of the first line. Another set of facts is another version.
const version = "dengbei-annual/1"

// Form is a form that was filled in.
type Form struct {
	Year        int    // 年度
	Fonds       string // 全宗号; may be empty
	Volumes     uint64 // 案卷数
	Items       uint64 // 件数
	Electronic  uint64 // of the items, those that are electronic archives
	Megabytes   uint64 // of their data, 10⁶ bytes
	DigitalRoom bool   // 数字档案室: the unit has one (浙委办〔2009〕140号 counts them)
	ScopeTable  string // day on which the authority approved its scope and retention table (档案法实施条例, art. 19); may be empty
	Remarks     string // may be empty
}

// line is one fact of the form.
type line struct {
	name     string
	hint     string
	optional bool
	read     func(*Form, string) error
	write    func(*Form) string
}

func count(what func(*Form) *uint64) (func(*Form, string) error, func(*Form) string) {
	read := func(f *Form, s string) error {
		if n, ok := typed.ParseCount(s); ok {
			s = strconv.Itoa(n)
		}
		n, err := strconv.ParseUint(s, 10, 53)
		*what(f) = n
		return err
	}
	return read, func(f *Form) string { return strconv.FormatUint(*what(f), 10) }
}

func text(what func(*Form) *string) (func(*Form, string) error, func(*Form) string) {
	read := func(f *Form, s string) error {
		if strings.ContainsFunc(s, unicode.IsControl) {
			return errors.New("control character")
		}
		*what(f) = s
		return nil
	}
	return read, func(f *Form) string { return *what(f) }
}

// lines returns the facts in their order.
func lines() []line {
	fact := func(name, hint string, optional bool, read func(*Form, string) error, write func(*Form) string) line {
		return line{name, hint, optional, read, write}
	}
	year := func(f *Form, s string) error {
		if f.Year, _ = typed.ParseYear(s); f.Year < 1949 {
			return strconv.ErrRange
		}
		return nil
	}
	fonds, fondsText := text(func(f *Form) *string { return &f.Fonds })
	volumes, volumesText := count(func(f *Form) *uint64 { return &f.Volumes })
	items, itemsText := count(func(f *Form) *uint64 { return &f.Items })
	electronic, electronicText := count(func(f *Form) *uint64 { return &f.Electronic })
	remarks, remarksText := text(func(f *Form) *string { return &f.Remarks })
	return []line{
		fact("年度", "四位数字 four digits", false, year, func(f *Form) string { return strconv.Itoa(f.Year) }),
		fact("全宗号", "没有则留空 empty if there is none", true, fonds, fondsText),
		fact("案卷数", "室藏档案，卷 volumes", false, volumes, volumesText),
		fact("件数", "室藏档案，件 items", false, items, itemsText),
		fact("电子档案件数", "其中电子档案，件 electronic ones among the items", false, electronic, electronicText),
		fact("电子档案数据量", "GB，三位小数，如 12.345 three decimals", false, readGigabytes, writeGigabytes),
		fact("数字档案室", "是 或 否 yes or no: the unit has a digital archive room", false, readRoom, writeRoom),
		fact("归档范围和保管期限表批准日期", "如 2024-05-10，没有则留空 day of approval, empty if there is none", true, readDay, func(f *Form) string { return f.ScopeTable }),
		fact("备注", "可留空；其他材料作为附件 may be empty; the rest as attachments", true, remarks, remarksText),
	}
}

func readGigabytes(f *Form, s string) error {
	s = strings.TrimSuffix(strings.TrimSuffix(strings.ToUpper(typed.Compact(s)), "GB"), "G")
	whole, thousandths, _ := strings.Cut(strings.ReplaceAll(s, "。", "."), ".")
	if n, ok := typed.ParseCount(whole); ok && !strings.HasPrefix(whole, "0,") && (thousandths != "" || !strings.Contains(whole, ",")) { // 12,345 alone may be 12.345
		whole = strconv.Itoa(n)
	}
	if whole+thousandths == "" {
		return errors.New("no number")
	}
	if len(thousandths) > 3 {
		return errors.New("more than three decimals")
	}
	n, err := strconv.ParseUint(whole+(thousandths + "000")[:3], 10, 53)
	f.Megabytes = n
	return err
}

func writeGigabytes(f *Form) string {
	return fmt.Sprintf("%d.%03d", f.Megabytes/1000, f.Megabytes%1000)
}

func readRoom(f *Form, s string) error {
	var ok bool
	if f.DigitalRoom, ok = typed.ParseYesNo(s); !ok {
		return errors.New("neither 是 nor 否")
	}
	return nil
}

func writeRoom(f *Form) string {
	if f.DigitalRoom {
		return "是"
	}
	return "否"
}

func readDay(f *Form, s string) error {
	if typed.IsPlaceholder(s) {
		return nil
	}
	day, _ := typed.ParseDate(s)
	if f.ScopeTable = day.String(); day.Day == 0 {
		return errors.New("no day")
	}
	return nil
}

const head = "登记表"

// Blank returns the form for a year to fill in, with hints.
func Blank(year int) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "# 年度档案管理情况登记 annual report. 在冒号后填写 Write behind the colons.\n%s: %s\n", head, version)
	for _, l := range lines() {
		fmt.Fprintf(&b, "\n# %s\n%s:", l.hint, l.name)
		if l.name == "年度" {
			fmt.Fprintf(&b, " %d", year)
		}
		b.WriteByte('\n')
	}
	return []byte(b.String())
}

// Encode writes f as [Parse] reads it, every fact on its line.
func (f *Form) Encode() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s\n", head, version)
	for _, l := range lines() {
		fmt.Fprintf(&b, "%s: %s\n", l.name, l.write(f))
	}
	return []byte(b.String())
}

// Parse reads a form as people save it: in UTF-8, UTF-16 or GBK, with any line ends, full-width signs and units. Empty lines and those that
// begin with # are skipped. Anything else that is not a fact of the form is an error that matches [ErrForm].
func Parse(b []byte) (*Form, error) {
	if len(b) > MaxBytes {
		return nil, fmt.Errorf("%w: %d bytes, at most %d: move the rest into an attachment", ErrForm, len(b), MaxBytes)
	}
	text, ok := typed.Decode(b)
	if !ok {
		return nil, fmt.Errorf("%w: no text in UTF-8, UTF-16 or GBK: save it as UTF-8", ErrForm)
	}
	f, seen := &Form{}, map[string]bool{}
	facts := map[string]line{}
	for _, l := range lines() {
		facts[l.name] = l
	}
	for i, row := range typed.Lines(string(text)) {
		row = strings.TrimSpace(row)
		if row == "" || strings.HasPrefix(typed.Narrow(row), "#") {
			continue
		}
		name, value, ok := typed.CutLabel(row)
		name = typed.Compact(name)
		fact, known := facts[name]
		switch {
		case !ok || !known && name != head:
			return nil, fmt.Errorf("%w: line %d, %.60q: is none of the form's: take the blank form of this version", ErrForm, i+1, row)
		case seen[name]:
			return nil, fmt.Errorf("%w: line %d: %s occurs twice", ErrForm, i+1, name)
		case name == head && typed.Narrow(value) != version:
			return nil, fmt.Errorf("%w: version %.40q: this centre reads %s, take its blank form", ErrForm, value, version)
		}
		if seen[name] = true; name == head || value == "" && fact.optional {
			continue
		}
		if err := fact.read(f, value); err != nil {
			return nil, fmt.Errorf("%w: line %d, %s: %.60q: want %s", ErrForm, i+1, name, value, fact.hint)
		}
	}
	if !seen[head] {
		return nil, fmt.Errorf("%w: %s: %s is missing: take the blank form", ErrForm, head, version)
	}
	for _, l := range lines() {
		if !seen[l.name] && !l.optional {
			return nil, fmt.Errorf("%w: %s is missing: want %s", ErrForm, l.name, l.hint)
		}
	}
	if f.Electronic > f.Items {
		return nil, fmt.Errorf("%w: %d electronic items of %d in all: correct one of the numbers", ErrForm, f.Electronic, f.Items)
	}
	return f, nil
}

// Totals adds up what the units of an area report.
type Totals struct {
	Reports      uint64
	DigitalRooms uint64 // units that have one
	Volumes      uint64
	Items        uint64
	Electronic   uint64
	Megabytes    uint64
}

// Add adds a form. A number that no archive reaches stays at the greatest: nobody has checked what units write.
func (t *Totals) Add(f *Form) {
	t.Reports++
	if f.DigitalRoom {
		t.DigitalRooms++
	}
	for _, s := range []struct {
		sum  *uint64
		more uint64
	}{{&t.Volumes, f.Volumes}, {&t.Items, f.Items}, {&t.Electronic, f.Electronic}, {&t.Megabytes, f.Megabytes}} {
		*s.sum = min(*s.sum, math.MaxUint64-s.more) + s.more
	}
}
