package delivery

import (
	"cmp"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/table"
)

// TypedElement is a value that a person has typed for one item, read as an import would read it under that heading.
type TypedElement struct {
	Name   string // in DA/T 46; "" if the heading stands for no element
	Value  string // as items hold it
	Advice string // examples of what to write instead, if the value is not understood or is ambiguous
	Mark   string // that an officer would be asked about
}

// ReadElement reads a heading and its value.
func ReadElement(heading, value string) TypedElement {
	e := TypedElement{Name: table.Names(nil).Element(heading), Value: strings.TrimSpace(value)}
	if e.Value == "" {
		return e
	}

	column := table.Column{Heading: heading, Element: e.Name}
	entry := &table.Entry{Headings: &table.Headings{Columns: []table.Column{column}}, Cells: []string{e.Value}}
	if e.Mark = cmp.Or(secrecy.Named(e.Value), remarkedLevel(entry)); mentionsLevel(intake.Element{Name: heading, Value: e.Value}) {
		e.Mark = secrecy.Quote(heading, e.Value)
	}

	if coded := codedElement(column); coded != "" && meaningOf(coded, heading, e.Value) == "" {
		e.Advice = codedExamples(coded)
		return e
	}
	e.Value, e.Advice = normalised(e.Name, e.Value)
	return e
}

func codedExamples(element string) string {
	switch element {
	case table.Opening:
		return wordOpen + " / " + wordControlled
	case table.TradeSecret:
		return "是 / 否"
	case table.Retention:
		return "永久 / 30年 / 10年"
	}
	return "公开 / 内部 / 商业秘密"
}
