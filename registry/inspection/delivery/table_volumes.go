package delivery

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// volumeFields is what a volume's description says of the items in it.
type volumeFields struct {
	restricted, tradeSecret bool
	controlled              bool
	term                    typed.Term
	termWords               string
	year                    int
}

func volumeFieldsOf(metadata []intake.Element) volumeFields {
	f := (&Item{Metadata: metadata}).Fields()
	return volumeFields{f.Restricted, f.TradeSecret, f.Opening == intake.OpeningControlled, f.Retention,
		cmp.Or(value(metadata, table.Retention), f.Retention.String()), f.Year}
}

// merge returns what is safe for an item of either volume, since a 案卷号 may repeat.
func (v volumeFields) merge(other volumeFields) volumeFields {
	v.restricted, v.tradeSecret, v.controlled = v.restricted || other.restricted, v.tradeSecret || other.tradeSecret, v.controlled || other.controlled
	v.year = max(v.year, other.year)
	if other.term != 0 && v.term >= 0 && (other.term < 0 || other.term > v.term) {
		v.term, v.termWords = other.term, other.termWords
	}
	return v
}

// volumeIndex finds volumes by 档号 and 案卷号.
type volumeIndex map[string]volumeFields

// note adds a volume under the values of some of its elements.
func (index volumeIndex) note(metadata []intake.Element, names ...string) {
	v := volumeFieldsOf(metadata)
	for _, name := range names {
		if key := looseKey(value(metadata, name)); key != "" {
			index[key] = index[key].merge(v)
		}
	}
}

// noteTable adds the rows of a table that is not read as a catalogue, such as AJ.dbf. Only a code shows that such a row is an item's volume.
func (index volumeIndex) noteTable(c *catalogue) {
	for _, r := range c.rows {
		var metadata []intake.Element
		for column, cell := range r.Cells[:min(len(r.Cells), len(r.Columns))] {
			if r.Columns[column].Element != "" && !typed.IsPlaceholder(cell) {
				name, held := r.held(column)
				metadata = append(metadata, intake.Element{Name: name, Value: held})
			}
		}

		if r.sheet.volumes && r.Index(table.Code) < 0 {
			index.note(metadata, table.VolumeCode)
		} else {
			index.note(metadata, table.Code)
		}
	}
}

func (index volumeIndex) of(it *Item) volumeFields {
	if len(index) == 0 {
		return volumeFields{}
	}

	code := typed.CodeKey(value(it.Metadata, table.Code))
	for _, name := range []string{value(it.Metadata, table.VolumeCode), code[:max(strings.LastIndexByte(code, '-'), 0)], value(it.Metadata, elementVolume)} {
		if v, ok := index[looseKey(name)]; ok {
			return v
		}
	}
	return volumeFields{}
}

// termSheet matches the names of sheets that give a term. 10年 may be the year 2010.
var termSheet = regexp.MustCompile(`^(?:\d{4}年度?)?(?:定期)?\(?(永久|长期|30年)\)?(?:卷|类|档案|文件)?(?:目录)?$`)

// inherit gives an item the label of its volume and, where its row states none, the opinion and the term. A sheet may give the term too.
func (l *listing) inherit(r *row, it *Item) {
	if it.imported || l.opt.Basic {
		return
	}

	var v volumeFields
	isVolume := r.sheet.volumes || value(it.Metadata, elementLevel) == levelVolume
	if !isVolume {
		v = l.volumeFields.of(it)
	}
	if m := termSheet.FindStringSubmatch(typed.Compact(r.sheet.name)); v.term == 0 && m != nil {
		v.term, _ = typed.ParseTerm(m[1])
		v.termWords = m[1]
	}
	it.inherit(v, r.states)

	if isVolume {
		l.volumeFields.note(it.Metadata, table.Code, table.VolumeCode, elementVolume)
	}
}

// inherit applies what a volume says. states reports the elements for which the item has a value of its own.
func (it *Item) inherit(v volumeFields, states func(element string) bool) {
	if v.term != 0 && !states(table.Retention) {
		it.inheritTerm(v, states(table.Year))
	}
	if v.restricted {
		it.inheritLabel(v)
	}
	if v.controlled && openingOf(it.Metadata) == "" {
		it.addInherited(intake.Element{Name: table.Opening, Value: wordControlled})
	}
}

func (it *Item) states(element string) bool {
	return slices.ContainsFunc(it.Metadata, func(e intake.Element) bool {
		return table.Names(nil).Element(e.Name) == element && !typed.IsPlaceholder(e.Value)
	})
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
