package importplan

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// An item inherits a description only from the one row that is its volume for certain. A secrecy level holds for it from any row that may be.

// levels is what the volumes of a row say about secrecy.
type levels uint8

const (
	restrictedLevel levels = 1 << iota
	tradeSecretLevel
	secretLevel // or a mark
)

func (r *row) ownFields() delivery.Fields {
	it, _ := r.sheet.Item(int(r.entry))
	return it.Fields()
}

func (m *matcher) levelsOf(r *row) (l levels) {
	if m.isClassified(r) || r.marked {
		l = secretLevel
	}

	switch level := typed.ParseLevel(r.value(fieldLevel)); level {
	case typed.Restricted:
		l |= restrictedLevel
	case typed.TradeSecret:
		l |= tradeSecretLevel
	}
	if r.value(fieldTradeSecret) != "" && r.ownFields().TradeSecret {
		l |= tradeSecretLevel
	}
	return l
}

// Columns by which a database relates its tables.
var (
	parentHeadings = []string{"案卷id", "ajid", "pid", "parentid", "父id", "所属案卷", "所属案卷id", "所属卷"}
	idHeadings     = []string{"id", "案卷id", "ajid"}
)

// levelIndex has the levels of volumes by what items may name them by. It keeps hashes, since every row may have a level.
type levelIndex struct {
	seed   maphash.Seed
	levels map[uint64]levels
}

// volumeName is a code or a number, within a fonds and within a list (目录号) or a year. Each of these is "" if it is not stated.
type volumeName struct{ kind, name, fonds, list, year string }

const anyValue = "*"

func (x levelIndex) add(name volumeName, l levels) {
	x.each(name, func(stated string) []string { return []string{stated, anyValue} }, func(at uint64) { x.levels[at] |= l })
}

func (x levelIndex) find(name volumeName) (l levels) {
	fitting := func(stated string) []string { return []string{cmp.Or(stated, anyValue), ""} }
	x.each(name, fitting, func(at uint64) { l |= x.levels[at] })
	return l
}

func (x levelIndex) each(n volumeName, values func(string) []string, visit func(uint64)) {
	if n.name == "" {
		return
	}
	lists, years := []string{""}, []string{""}
	if n.kind == fieldVolume {
		lists, years = values(n.list), values(n.year)
	}

	for _, n.fonds = range values(n.fonds) {
		for _, n.list = range lists {
			for _, n.year = range years {
				visit(maphash.Comparable(x.seed, n))
			}
		}
	}
}

// fondsNumber leaves out the letter of a fonds, which one table may have and another not.
func (r *row) fondsNumber() string {
	return strings.TrimLeft(typed.CodeKey(r.value(fieldFonds)), "0ABCDEFGHIJKLMNOPQRSTUVWXYZ")
}

func (r *row) nameByNumber() volumeName {
	name := volumeName{kind: fieldVolume, name: looseCode(r.value(fieldVolume)), fonds: r.fondsNumber(), list: looseCode(r.value(fieldList))}
	if year, ok := typed.ParseYear(r.value(fieldYear)); ok && name.list == "" { // within a list, a volume may span years
		name.year = itoa(int32(year))
	}
	return name
}

func (x levelIndex) addRow(r *row, l levels) {
	placed := r.hasPlace() && !r.isVolume
	if r.statedCode() != "" && (!placed || l&secretLevel != 0) {
		x.add(volumeName{kind: fieldCode, name: r.codeAsVolume(), fonds: r.fondsNumber()}, l)
	}
	if placed {
		return
	}

	for _, id := range []string{r.value(r.sheet.idColumn), r.value(fieldTitle), r.statedCode()} {
		if r.sheet.parentColumn != r.sheet.idColumn || r.isVolume {
			x.add(volumeName{name: typed.CodeKey(id)}, l)
		}
	}
	if r.isVolume || r.statedCode() == "" && (r.sheet.numbersItems() || !r.sheet.Taken) {
		x.add(volumeName{kind: fieldCode, name: r.codeAsVolume(), fonds: r.fondsNumber()}, l)
		x.add(r.nameByNumber(), l)
	}
}

func (x levelIndex) above(r *row) levels {
	codes := []string{looseCode(r.value(fieldVolumeCode)), looseCode(r.volumeOfParts())}
	for code := looseCode(r.code()); strings.Contains(code, "-"); {
		code = code[:strings.LastIndexByte(code, '-')]
		codes = append(codes, code)
	}

	l := x.find(volumeName{name: typed.CodeKey(r.value(r.sheet.parentColumn))})
	for _, code := range codes {
		l |= x.find(volumeName{kind: fieldCode, name: code, fonds: r.fondsNumber()})
	}
	if r.volume == 0 && (!r.isVolume || r.value(fieldItemNumber) != "") {
		l |= x.find(r.nameByNumber())
	}
	return l
}

// passOnLevels gives each row those of its volumes.
func (m *matcher) passOnLevels() {
	index, heading := levelIndex{maphash.MakeSeed(), map[uint64]levels{}}, 0
	for n := 1; n < len(m.rows); n++ {
		r := &m.rows[n]
		if r.sheet.isExported() {
			continue
		}

		if heading != 0 && (r.sheet != m.rows[heading].sheet || r.isVolume && !r.hasPlace() || n > heading+1 && r.beginsVolume()) {
			heading = 0
		}
		if heading != 0 && r.volume == 0 {
			r.inherited |= m.levelsOf(&m.rows[heading])
		}
		if r.volume != 0 {
			r.inherited |= m.levelsOf(&m.rows[r.volume])
		}

		if l := m.levelsOf(r); l != 0 {
			if index.addRow(r, l); r.isVolume && !r.sheet.Volumes && !r.hasItems || m.standsAbove(n) {
				heading = n
			}
		}
	}

	for n := 1; n < len(m.rows) && len(index.levels) > 0; n++ {
		if r := &m.rows[n]; !r.sheet.isExported() {
			r.inherited |= index.above(r)
		}
	}
}

// isUnderSecret reports a row whose volume has a secrecy level or a mark. A volume may also have got one by a file.
func (m *matcher) isUnderSecret(r *row) bool {
	return r.inherited&secretLevel != 0 || r.volume != 0 && m.isClassified(&m.rows[r.volume])
}

// inheritLabel adds the label of a row's volume to a description that does not have it yet.
func (r *row) inheritLabel(it *delivery.Item) {
	if r.inherited&^secretLevel == 0 {
		return
	}

	label := intake.Element{Name: volumePrefix + fieldLevel}
	switch f := it.Fields(); {
	case r.inherited&tradeSecretLevel != 0 && !f.TradeSecret:
		label.Value = "商业秘密"
	case !f.Restricted:
		label.Value = "内部"
	default:
		return
	}
	if !slices.ContainsFunc(it.Metadata, named(fieldLevel)) {
		label.Name = fieldLevel
	}
	it.Metadata = append(it.Metadata, label)
}

// stateLackingLabel makes the label of a volume the row's own if its item was registered without it, so that a take-over gives it that.
// The cells of volumes are not compared otherwise.
func (b *builder) stateLackingLabel(d *draft) error {
	if d.inherited&^secretLevel == 0 {
		return nil
	}

	v, err := b.versionsOf(d)
	if v == nil || !(itemlist.Label{Restricted: true, TradeSecret: d.fields.TradeSecret}).StricterThan(itemlist.LabelOf(v.First)) {
		return err
	}

	label := intake.Element{Name: fieldLevel, Value: "内部"}
	if d.fields.TradeSecret {
		label.Value = "商业秘密"
	}
	key := d.ownKey // that of a row without a code depends on its elements
	d.setDescription(append(slices.DeleteFunc(slices.Clone(d.metadata), named(fieldLevel)), label))
	d.ownKey = key
	return err
}
