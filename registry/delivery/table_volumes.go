package delivery

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/typed"
)

// volumeFields is what a volume's row says of the items in it.
type volumeFields struct {
	restricted, tradeSecret bool
	term                    typed.Term
	termWords               string
	year                    int
}

// merge returns what is safe for an item of either volume, since a 案卷号 may repeat.
func (v volumeFields) merge(other volumeFields) volumeFields {
	v.restricted, v.tradeSecret, v.year = v.restricted || other.restricted, v.tradeSecret || other.tradeSecret, max(v.year, other.year)
	if other.term != 0 && v.term >= 0 && (other.term < 0 || other.term > v.term) {
		v.term, v.termWords = other.term, other.termWords
	}
	return v
}

func (l *listing) noteVolume(it *Item) {
	f := it.Fields()
	v := volumeFields{f.Restricted, f.TradeSecret, f.Retention, cmp.Or(value(it.Metadata, table.Retention), f.Retention.String()), f.Year}
	for _, name := range []string{table.Code, table.VolumeCode, elementVolume} {
		if key := looseKey(value(it.Metadata, name)); key != "" {
			l.volumeFields[key] = l.volumeFields[key].merge(v)
		}
	}
}

func (l *listing) volumeOf(it *Item) volumeFields {
	if len(l.volumeFields) == 0 {
		return volumeFields{}
	}

	code := typed.CodeKey(value(it.Metadata, table.Code))
	for _, name := range []string{value(it.Metadata, table.VolumeCode), code[:max(strings.LastIndexByte(code, '-'), 0)], value(it.Metadata, elementVolume)} {
		if v, ok := l.volumeFields[looseKey(name)]; ok {
			return v
		}
	}
	return volumeFields{}
}

// termSheets are the names of sheets that give a term. 10年 may be the year 2010.
var termSheets = []string{"永久", "长期", "30年"}

// inherit gives an item the label of its volume and, if its row states no term, that of its volume or its sheet.
func (l *listing) inherit(r *row, it *Item) {
	if it.imported || l.opt.Basic {
		return
	}

	var v volumeFields
	isVolume := r.sheet.volumes || value(it.Metadata, elementLevel) == levelVolume
	if !isVolume {
		v = l.volumeOf(it)
	}
	if name := typed.Compact(r.sheet.name); v.term == 0 && slices.Contains(termSheets, name) {
		v.term, _ = typed.ParseTerm(name)
		v.termWords = name
	}
	if v.term != 0 && !r.states(table.Retention) {
		it.inheritTerm(v, r.states(table.Year))
	}

	if isVolume {
		l.noteVolume(it)
	} else if v.restricted {
		it.inheritLabel(v)
	}
}

func (r *row) states(element string) bool {
	return !typed.IsPlaceholder(r.Value(element)) || r.Stated[element] != ""
}

// inheritTerm replaces what the package says of all its items. The item's code comes first.
func (it *Item) inheritTerm(v volumeFields, statesYear bool) {
	_, codeYear, codeTerm, _ := typed.CodeParts(value(it.Metadata, table.Code))
	if codeTerm != 0 {
		return
	}

	set := func(name, to string) {
		it.Metadata = slices.DeleteFunc(it.Metadata, func(e intake.Element) bool { return e.Name == name })
		it.addInherited(intake.Element{Name: name, Value: to})
	}
	set(table.Retention, v.termWords)
	if !statesYear && codeYear == 0 && v.year > it.Fields().Year { // the term runs from the volume's year
		set(table.Year, strconv.Itoa(v.year))
	}
}

func (it *Item) inheritLabel(v volumeFields) {
	label := intake.Element{Name: table.Level, Value: levelWords[typed.Restricted]}
	if f := it.Fields(); v.tradeSecret && !f.TradeSecret {
		label.Value = levelWords[typed.TradeSecret]
	} else if f.Restricted {
		return
	}

	if value(it.Metadata, table.Level) != "" {
		label.Name = "案卷级" + table.Level
	}
	it.addInherited(label)
}

func (it *Item) addInherited(e intake.Element) {
	it.Metadata, it.Advisory = append(it.Metadata, e), append(it.Advisory, e.Name)
}
