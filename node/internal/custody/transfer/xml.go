package transfer

import (
	"bytes"
	"encoding/xml"
	"slices"
	"strings"
	"unicode"

	"dengbei/registry/intake"
)

// document is XML without attributes.
type document struct{ text bytes.Buffer }

func (d *document) begin(name string) { d.text.WriteString("<" + name + ">\n") }
func (d *document) end(name string)   { d.text.WriteString("</" + name + ">\n") }
func (d *document) bytes() []byte     { return slices.Concat([]byte(xml.Header), d.text.Bytes()) }

// within returns the document inside one more element.
func (d *document) within(name string) []byte {
	return slices.Concat([]byte(xml.Header+"<"+name+">\n"), d.text.Bytes(), []byte("</"+name+">\n"))
}

func (d *document) group(name string, elements ...intake.Element) {
	d.begin(name)
	d.add(elements...)
	d.end(name)
}

// add writes elements, but none without a value.
func (d *document) add(elements ...intake.Element) {
	for _, e := range elements {
		if e.Value != "" {
			name := elementName(e.Name)
			d.text.WriteString("<" + name + ">")
			_ = xml.EscapeText(&d.text, []byte(e.Value)) // a buffer takes everything
			d.text.WriteString("</" + name + ">\n")
		}
	}
}

// elementName makes an XML name of a column's heading.
func elementName(heading string) string {
	name := strings.Map(func(r rune) rune {
		if r < unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r)) || 0x4E00 <= r && r <= 0x9FA5 {
			return r
		}
		return '_'
	}, heading)
	if name == "" || name[0] <= '9' {
		return "_" + name
	}
	return name
}
