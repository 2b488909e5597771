package importplan

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/item"
	"dengbei/registry/text/typed"
)

// noCodes is the setting by which no code is made, and no fonds is taken from the code of a volume.
const noCodes = "-"

// filingHeading stands for the code, but beside a 案卷档号 it mostly has a plain number.
const filingHeading = "归档号"

func (s *sheet) hasFilingNumbers(settings *nodepb.ImportSettings) bool {
	column := s.Headings.Index(fieldCode)
	if column < 0 || s.Len() == 0 || s.isExported() || !s.has(fieldVolumeCode) {
		return false
	}
	heading, first := s.Headings.Columns[column].Heading, s.Entry(0)
	continues := strings.HasPrefix(looseCode(first.Value(fieldCode)), looseCode(first.Value(fieldVolumeCode)))
	return slices.Contains([]string{filingHeading, "归档编号"}, typed.Heading(heading)) && !isMapped(settings, heading) && !continues
}

func isMapped(settings *nodepb.ImportSettings, heading string) bool {
	return slices.ContainsFunc(settings.GetColumns(), func(c *nodepb.ImportColumn) bool { return typed.Heading(c.GetHeading()) == typed.Heading(heading) })
}

// statedCode returns the cell with a row's 档号.
func (r *row) statedCode() string {
	if r.sheet.filingNumbers {
		return ""
	}
	return r.value(fieldCode)
}

// madeCode returns the 档号 that was made of a row's columns, or "".
func (r *row) madeCode() string {
	if r.sheet.codes == nil {
		return ""
	}
	return r.sheet.codes[r.entry]
}

// itemCode returns the 档号 with which a row is registered.
func (r *row) itemCode() string { return cmp.Or(r.madeCode(), typed.Code(r.statedCode())) }

// code returns what the row's files are named by.
func (r *row) code() string {
	if r.sheet.namedAsStated && r.statedCode() != "" {
		return r.statedCode()
	}
	if code := cmp.Or(r.madeCode(), r.statedCode()); code != "" || !r.isVolume {
		return code
	}
	return r.value(fieldVolumeCode)
}

// volumeCode returns that of the volume in which an item lies: from its own column, or else its code without the last part.
func (r *row) volumeCode() string {
	stated, code := typed.CodeKey(r.value(fieldVolumeCode)), typed.CodeKey(r.code())
	code = code[:max(strings.LastIndexByte(code, '-'), 0)]
	if r.madeCode() != "" && strings.HasSuffix(code, stated) { // it may have the fonds in front
		return code
	}
	return cmp.Or(stated, code)
}

// volumeFields are those that an item has in common with its volume, in the order of a code.
var volumeFields = []string{fieldFonds, fieldList, fieldYear, fieldRetention, fieldSubject, fieldBox, fieldVolume}

// part returns what a heading or a field in braces stands for in a row.
func (m *matcher) part(r *row, name string) string {
	value, field := r.value(name), name
	if column := r.sheet.column(name); value == "" && column >= 0 {
		c := r.sheet.Headings.Columns[column]
		field = cmp.Or(c.Element, name)
		value = cmp.Or(r.value(field), r.value(c.Heading))
	}

	switch volume := &m.rows[r.volume]; {
	case name == fieldCode:
		return cmp.Or(r.statedCode(), r.madeCode(), value)
	case value != "":
		return value
	case r.volume != 0 && field == fieldVolumeCode:
		return cmp.Or(volume.statedCode(), volume.value(fieldVolumeCode))
	case r.volume != 0 && slices.Contains(volumeFields, field) && volume.value(field) != "":
		return volume.value(field)
	}

	fonds, year, _, ok := typed.CodeParts(r.code())
	if field == fieldYear && ok {
		return strconv.Itoa(year)
	} else if field == fieldFonds {
		return fonds
	}
	return ""
}

// fondsOfVolume returns the fonds in the code of a row's volume, or "".
func (m *matcher) fondsOfVolume(r *row, year int) string {
	if m.settings.GetCodeFrom() == noCodes || r.sheet.isExported() {
		return ""
	}
	return item.FondsInCode(typed.Code(m.part(r, fieldVolumeCode)), year)
}

// fillIn returns a pattern with the value of each name in braces, or "" if one has none.
func fillIn(pattern string, valueOf func(name string) string) string {
	var filled strings.Builder
	for {
		text, rest, more := strings.Cut(pattern, "{")
		if filled.WriteString(text); !more {
			return filled.String()
		}

		field, after, _ := strings.Cut(rest, "}")
		name, digits, _ := strings.Cut(field, ":")
		value := valueOf(name)
		if pattern = after; value == "" {
			return ""
		}
		width, _ := strconv.Atoi(cmp.Or(digits, "0"))
		filled.WriteString(strings.Repeat("0", max(width-len(value), 0)) + value)
	}
}

func patternOf(fields []string, between string) string {
	return "{" + strings.Join(fields, "}"+between+"{") + "}"
}

// numberField returns the column that tells a row from the others in its volume, or "".
func (r *row) numberField() string {
	switch {
	case r.isVolume:
	case r.sheet.has(fieldItemNumber):
		return fieldItemNumber
	case r.sheet.numbersInVolumes:
		return fieldSequence
	case r.sheet.has(fieldPageNumber):
		return fieldPageNumber
	case r.sheet.filingNumbers && r.sheet.filesInVolumes:
		return r.sheet.Headings.Columns[r.sheet.Headings.Index(fieldCode)].Heading
	}
	return ""
}

// proposeCode returns the form of DA/T 13 or DA/T 22 for which a row has the columns, or "". An empty cell does not lead to a shorter form.
func (m *matcher) proposeCode(r *row) string {
	has := func(field string) bool { return r.sheet.has(field) || m.part(r, field) != "" }
	states := func(field string) bool { return m.part(r, field) != "" }

	var fields []string
	switch number := r.numberField(); {
	case states(fieldVolumeCode):
		fields = []string{fieldVolumeCode, number}
	case !has(fieldFonds):
		return ""
	case states(fieldVolume) && states(fieldList):
		fields = []string{fieldFonds, fieldList, fieldVolume, number}
	case states(fieldVolume):
		fields = []string{fieldFonds, fieldYear, fieldRetention, fieldVolume, number}
	case number == fieldItemNumber && has(fieldYear) && states(fieldSubject):
		fields = []string{fieldFonds, fieldYear, fieldRetention, fieldSubject, number}
	case number == fieldItemNumber && has(fieldYear):
		fields = []string{fieldFonds, fieldYear, fieldRetention, number}
	default:
		return ""
	}

	if r.volume != 0 && r.numberField() == "" { // it would get the code of its volume
		return ""
	}
	return patternOf(slices.DeleteFunc(fields, func(field string) bool { return field == "" || !has(field) }), "-")
}

// setsCodes reports whether staff have said how codes are made.
func (c *catalogues) setsCodes() bool {
	return c.settings.GetCodeFrom() != "" && c.settings.GetCodeFrom() != noCodes
}

// makeCode returns the code of a row in a form. That of a volume lacks the number of an item.
func (m *matcher) makeCode(r *row, form string) string {
	valueOf := func(name string) string {
		if name == fieldPageNumber {
			return r.firstPage()
		}
		return m.part(r, name)
	}

	code := fillIn(form, valueOf)
	if last := strings.LastIndexByte(form, '{'); r.isVolume && last > 0 && (code == "" || r.hasItems && r.statedCode() == "" && m.setsCodes()) {
		if !m.setsCodes() || !r.hasItems || r.statedCode() != "" {
			return ""
		}
		code = fillIn(form[:strings.LastIndexByte(form[:last], '}')+1], valueOf)
	}
	return typed.Code(code)
}

// makeCodes gives rows a code in the form of the settings, or those that state none a proposed one.
func (m *matcher) makeCodes() error {
	const maxFormsListed = 8
	for n := 1; n < len(m.rows) && m.settings.GetCodeFrom() != noCodes; n++ {
		r, form := &m.rows[n], m.settings.GetCodeFrom()
		if r.sheet.isExported() || form == "" && r.statedCode() != "" {
			continue
		}
		if form == "" {
			form = m.proposeCode(r)
		}

		code := m.makeCode(r, form)
		if code == "" {
			continue
		}
		if r.sheet.codes == nil {
			r.sheet.codes = make([]string, r.sheet.Len())
		}
		r.sheet.codes[r.entry] = code
		if !r.hasItems && !slices.Contains(m.codeForms, form) && len(m.codeForms) < maxFormsListed {
			m.codeForms = append(m.codeForms, form)
		}
	}

	if !m.setsCodes() {
		m.dropRepeatedCodes()
	} else if len(m.codeForms) == 0 {
		return invalid(message.New("import_plan.composition_columns", "value", m.settings.GetCodeFrom()))
	}
	return nil
}

// dropRepeatedCodes takes back a proposed code that several rows have, since the columns do not tell them apart. Beside a secrecy level
// it stays, and keeps them all out.
func (m *matcher) dropRepeatedCodes() {
	if len(m.codeForms) == 0 {
		return
	}

	type use struct{ repeated, classified bool }
	seed, uses := maphash.MakeSeed(), map[uint64]use{}
	at := func(r *row) uint64 { return maphash.String(seed, strings.ToUpper(r.itemCode())) }
	for n := 1; n < len(m.rows); n++ {
		r := &m.rows[n]
		before, again := uses[at(r)]
		uses[at(r)] = use{again, before.classified || r.classified && r.numberField() != ""}
	}

	kept := false
	for n := 1; n < len(m.rows); n++ {
		r := &m.rows[n]
		if r.madeCode() != "" && uses[at(r)] == (use{repeated: true}) {
			r.sheet.codes[r.entry] = ""
		}
		kept = kept || r.madeCode() != ""
	}
	if !kept {
		m.codeForms = nil
	}
}
