package delivery

import (
	"cmp"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// derive gives an item the code, date, year and term that its row says in other columns, or that its volume says.
func (l *listing) derive(r *row, it *Item) {
	set := func(name, v string) {
		if v != "" && value(it.Metadata, name) == "" {
			it.Metadata = append(it.Metadata, intake.Element{Name: name, Value: v})
		}
	}
	if _, _, _, ok := typed.CodeParts(r.Value("照片号")); ok {
		set(table.Code, typed.Code(r.Value("照片号")))
	}
	if start, last := r.period(); max(start.Year, last) <= lastYear {
		set(table.Date, start.String())
		if last > start.Year && !codeSays(it, table.Year) { // a term runs from the end
			set(table.Year, strconv.Itoa(last))
		}
	}
	code, term := typed.CodeKey(r.Value(table.Code)), value(it.Metadata, table.Retention)
	if t, _ := typed.ParseTerm(term); r.sheet.volumes && t == typed.AfterEvent {
		l.eventTerms[looseKey(code)], l.eventTerms[looseKey(r.Value(elementVolume))] = term, term
		delete(l.eventTerms, "")
	} else if !r.sheet.volumes && len(l.eventTerms) > 0 {
		for _, volume := range []string{r.Value(table.VolumeCode), code[:max(strings.LastIndexByte(code, '-'), 0)], r.Value(elementVolume)} {
			set(table.Retention, l.eventTerms[looseKey(volume)])
		}
	}
}

// period returns the date of a row from one column or from three, and the last year if it is a period.
func (r *row) period() (start typed.Date, last int) {
	date := cmp.Or(r.Value(table.Date), r.Value("起止日期"))
	if year, ok := typed.ParseYear(r.Value("年")); ok && date == "" {
		start, _ = typed.ParseDate(strconv.Itoa(year) + "." + cmp.Or(r.Value("月"), "0") + "." + r.Value("日"))
		return cmp.Or(start, typed.Date{Year: year}), 0
	}
	start, last, ok := typed.ParsePeriod(date)
	if !ok {
		start, _ = typed.ParseDate(date)
	}
	return start, last
}
