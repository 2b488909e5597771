package cases

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/node/status/message"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

const (
	maxIDBytes    = 200
	maxTitleBytes = 2000

	// metadataPrefix begins the name of a field that is an element of the description. Without it a misspelt "secrecy" would pass.
	metadataPrefix = "meta."

	titleElement = "题名"
	idElement    = "办件编号"
)

// form is the text fields of a request.
type form struct {
	id, title string
	terms     Terms
	metadata  []intake.Element
	seen      map[string]bool
	faults    []Fault
}

func (f *form) refuse(field string, m *message.Message) {
	f.faults = append(f.faults, faultOf(strings.ToValidUTF8(field, "?"), "", m))
}

// set takes a field. An empty one counts as absent.
func (f *form) set(field, value string) {
	isUnwritable := func(r rune) bool { // in XML
		return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) || r == 0xfffe || r == 0xffff
	}
	value = strings.TrimSpace(strings.TrimPrefix(value, "\ufeff"))
	switch {
	case !utf8.ValidString(field) || !utf8.ValidString(value):
		f.refuse(field, message.New("case.not_utf8"))
		return
	case strings.ContainsFunc(value, isUnwritable):
		f.refuse(field, message.New("case.control"))
		return
	}

	single := map[string]*string{
		"id": &f.id, "title": &f.title, "secrecy": &f.terms.Secrecy, "opening": &f.terms.Opening, "statement": &f.terms.Statement,
	}
	switch name, isElement := strings.CutPrefix(field, metadataPrefix); {
	case !isElement && field != "agency" && single[field] == nil:
		f.refuse(field, message.New("case.unknown_field"))
	case value == "":
	case isElement:
		f.addElement(name, value)
	case field == "agency":
		f.terms.Agencies = append(f.terms.Agencies, value)
	case f.seen[field]:
		f.refuse(field, message.New("case.twice"))
	default:
		*single[field], f.seen[field] = value, true
	}
}

func (f *form) addElement(name, value string) {
	field := metadataPrefix + name
	first, _ := utf8.DecodeRuneInString(name)
	isOther := func(r rune) bool { return !isNameLetter(r) && r != '_' && r != '-' && (r < '0' || r > '9') }
	isValid := true
	switch name {
	case titleElement, idElement, intake.CaseKeyElement, intake.StatementElement:
		f.refuse(field, message.New("case.reserved_element"))
		return
	case "日期", "办结时间", "归档时间":
		_, isValid = typed.ParseDate(value)
	case "年度":
		_, isValid = typed.ParseYear(value)
	case "保管期限":
		_, isValid = typed.ParseTerm(value)
		isValid = isValid && typed.StatedTerm(value) != typed.Ambiguous
	}

	switch {
	case !isNameLetter(first) || strings.ContainsFunc(name, isOther) || len(name) > intake.MaxNameBytes:
		f.refuse(field, message.New("case.element_name"))
	case !isValid:
		f.refuse(field, message.New("case.element_value"))
	default:
		f.metadata = append(f.metadata, intake.Element{Name: name, Value: value})
	}
}

// isNameLetter reports the letters that every edition of XML allows in a name.
func isNameLetter(r rune) bool {
	return r >= 0x4e00 && r <= 0x9fa5 || r <= unicode.MaxASCII && unicode.IsLetter(r)
}

// finish checks the fields together, and fills in what they leave to the job.
func (f *form) finish(defaults Terms) {
	f.checkLine("id", f.id, maxIDBytes)
	f.checkLine("title", f.title, maxTitleBytes)

	t := &f.terms
	t.Class, t.Statement = defaults.Class, cmp.Or(t.Statement, defaults.Statement)
	t.Secrecy, t.Opening = cmp.Or(t.Secrecy, defaults.Secrecy, intake.SecrecyPublic), cmp.Or(t.Opening, defaults.Opening)
	if t.Secrecy != intake.SecrecyPublic && t.Secrecy != intake.SecrecyRestricted {
		f.refuse("secrecy", message.New("case.secrecy"))
	}
	if !slices.Contains([]string{"", intake.OpeningOpen, intake.OpeningControlled}, t.Opening) {
		f.refuse("opening", message.New("case.opening"))
	}
	if _, err := intake.Statement(t.Statement); err != nil {
		f.refuse("statement", message.New("case.statement"))
	}
	f.checkAgencies()

	// The stricter word counts, and decides with which cases this one shares a record.
	described := (&delivery.Item{Metadata: f.metadata}).Fields()
	if t.TradeSecret = described.TradeSecret; described.Restricted && t.Secrecy == intake.SecrecyPublic {
		t.Secrecy = intake.SecrecyRestricted
	}
	if t.Opening == "" || described.Opening == intake.OpeningControlled {
		t.Opening = described.Opening
	}

	// Many libraries send a map in any order, which must not make an amendment.
	slices.SortStableFunc(f.metadata, func(a, b intake.Element) int { return strings.Compare(a.Name, b.Name) })
}

func (f *form) checkLine(field, value string, maxBytes int) {
	switch hasFault := slices.ContainsFunc(f.faults, func(x Fault) bool { return x.Field == field }); {
	case hasFault:
	case value == "":
		f.refuse(field, message.New("case.missing"))
	case len(value) > maxBytes:
		f.refuse(field, message.New("case.too_long", "n", strconv.Itoa(maxBytes)))
	case strings.ContainsFunc(value, unicode.IsControl):
		f.refuse(field, message.New("case.control"))
	}
}

func (f *form) checkAgencies() {
	slices.Sort(f.terms.Agencies)
	f.terms.Agencies = slices.Compact(f.terms.Agencies)

	isMalformed := func(id string) bool {
		code, name, _ := strings.Cut(id, "/")
		return len(code) != 6 || name == "" || len(id) > intake.MaxNameBytes
	}
	if len(f.terms.Agencies) >= intake.MaxAgencies || slices.ContainsFunc(f.terms.Agencies, isMalformed) {
		f.refuse("agency", message.New("case.agency"))
	}
}

// description returns the XML file that goes beside the case's folder.
func (f *form) description(key string) []byte {
	own := []intake.Element{{Name: titleElement, Value: f.title}, {Name: idElement, Value: f.id}, {Name: intake.CaseKeyElement, Value: key}}

	b := bytes.NewBufferString(xml.Header + "<办件>\n")
	for _, e := range append(own, f.metadata...) {
		fmt.Fprintf(b, "  <%s>", e.Name)
		_ = xml.EscapeText(b, []byte(e.Value)) // a buffer cannot fail
		fmt.Fprintf(b, "</%s>\n", e.Name)
	}
	b.WriteString("</办件>\n")
	return b.Bytes()
}
