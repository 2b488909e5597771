package secrecy

import (
	"encoding/xml"
	"slices"
	"strings"

	"dengbei/registry/text/typed"
)

// element is an open element of an XML document.
type element struct {
	name  string
	label string // for the secrecy level: its name, the value of an attribute, or the text before it
}

// namesField is [isLabel] for names of which a document has millions.
func namesField(s string) bool {
	inEnglish := len(s) >= len("secrecy") && strings.EqualFold(s[:3], "sec")
	return (inEnglish || strings.Contains(s, "密") || strings.EqualFold(s, "mj")) && isLabel(s)
}

// openElement reads the levels in the attributes of an element, as in <文件 密级="机密"/> and <field name="密级" value="机密"/>.
func (f *Finder) openElement(start xml.StartElement) element {
	e := element{name: start.Name.Local}
	if ticked, isBox := attributes(start.Attr).box(); e.name == "input" && isBox && !ticked {
		return e
	}
	if namesField(e.name) {
		e.label = e.name
	} else if i := slices.IndexFunc(start.Attr, func(a xml.Attr) bool { return namesField(a.Value) }); i >= 0 {
		e.label = start.Attr[i].Value
	}
	for _, a := range start.Attr {
		if namesField(a.Name.Local) {
			f.field(a.Name.Local, a.Value)
		} else if e.label != "" && slices.Contains([]string{"value", "val", "text", "content", "值"}, strings.ToLower(a.Name.Local)) {
			f.field(e.label, a.Value)
		}
	}
	return e
}

// data judges the text of an element that is no paragraph. Its label may be its parent's, or the text before it, as in
// <name>密级</name><value>机密</value>.
func (f *Finder) data(open []element, text string) {
	if text = strings.TrimSpace(text); text == "" || len(text) > maxLineBytes {
		return
	}
	label := f.previous
	for _, e := range open[max(len(open)-2, 0):] {
		if e.label != "" {
			label = e.label
		}
	}
	if f.previous = ""; namesField(text) && !typed.ParseLevel(text).Classified() {
		f.previous = text
	} else if !f.field(label, text) && strings.Contains(text, "密") {
		f.keep(found{Mark: Mark{Named(text), f.at}, listed: true})
	}
}

// field notes a classified level under a label, and reports whether it is one.
func (f *Finder) field(label, value string) bool {
	level, _ := typed.LevelOf(label, value)
	if level.Classified() {
		f.keep(found{Mark: Mark{Quote(label, value), f.at}, listed: true})
	}
	return level.Classified()
}
