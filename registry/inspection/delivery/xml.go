package delivery

import (
	"bytes"
	"encoding/xml"
	"io"
	"regexp"
	"strconv"
	"unicode/utf8"

	"dengbei/registry/internal/codepage"
	"dengbei/registry/internal/plainxml"
	"dengbei/registry/text/typed"
)

// Limits of an XML document.
const (
	maxCatalogueBytes = 64 << 20
	maxMetadataBytes  = 8 << 20
	maxXMLDepth       = 64
)

var declaredEncoding = regexp.MustCompile(`(?i)^\s*<\?xml[^>]*encoding\s*=\s*["'](gb[0-9a-z_-]*)["']`)

// xmlText decodes a document. One that says GB… and could be UTF-8 as well is UTF-8 if it has characters of three bytes: then somebody saved it
// anew and left the first line as it was.
func xmlText(b []byte) ([]byte, bool) {
	if declaredEncoding.Match(b[:min(len(b), 256)]) && utf8.Valid(b) && !bytes.ContainsFunc(b, func(c rune) bool { return c >= 0x800 }) {
		s, err := codepage.GB18030.NewDecoder().Bytes(b)
		return s, err == nil
	}
	return typed.Decode(b)
}

// visitor is told the elements of an XML document as they end. around are the names of the elements around it, the outermost first; it is
// reused.
type visitor struct {
	leaf func(around []string, name, value string) // an element without others inside
	end  func(around []string, name string)        // one with others inside
	// lenient says that it may be told the beginning of a document twice.
	lenient bool
}

// xml walks through a document. What is no plain XML is a fault and gives false: DTDs are refused, since entities of theirs can bring in other
// files or grow without end.
func (r *reading) xml(i int, limit int64, v visitor) (bool, error) {
	b, ok, err := r.whole(i, limit)
	if err != nil || !ok {
		return false, err
	}
	return r.xmlIn(r.files[i].Path, b, v)
}

// xmlIn is xml for a file that was read.
func (r *reading) xmlIn(path string, b []byte, v visitor) (bool, error) {
	text, ok := xmlText(b)
	if !ok {
		r.fail("document_encoding", path)
		return false, nil
	}
	// Others are told nothing until it is known who reads the document.
	if len(text) <= maxPlainBytes && (v.lenient || plainxml.Walk(text, maxXMLDepth, plainxml.Visitor{})) {
		w := &walk{visitor: v}
		if plainxml.Walk(text, maxXMLDepth, plainxml.Visitor{Start: func(name []byte) { w.start(string(name)) }, End: w.close, Text: w.characters}) {
			return true, r.ctx.Err()
		}
	}
	return r.walkXML(path, bytes.NewReader(text), v)
}

// maxPlainBytes is how much is read without a look at the context.
const maxPlainBytes = 1 << 20

// walk turns the tokens of a document into calls of a visitor.
type walk struct {
	visitor
	names  []string
	text   []byte
	inLeaf bool
}

func (w *walk) start(name string) {
	w.names, w.text, w.inLeaf = append(w.names, name), w.text[:0], true
}

func (w *walk) characters(data []byte) {
	if w.inLeaf {
		w.text = append(w.text, data...)
	}
}

func (w *walk) close() {
	last := len(w.names) - 1
	if w.inLeaf {
		w.leaf(w.names[:last], w.names[last], string(w.text))
	} else if w.end != nil {
		w.end(w.names[:last], w.names[last])
	}
	w.names, w.inLeaf = w.names[:last], false
}

func (r *reading) walkXML(path string, in io.Reader, v visitor) (bool, error) {
	source := &remembering{in: in}
	d := xml.NewDecoder(source)
	d.CharsetReader = func(_ string, in io.Reader) (io.Reader, error) { return in, nil } // it is UTF-8 by now, whatever it says
	w, seen := &walk{visitor: v}, false
	for {
		if err := r.ctx.Err(); err != nil {
			return false, err
		}
		t, err := d.Token()
		if err == io.EOF && seen {
			return true, nil
		}
		if err != nil && source.err != nil { // a text that stops within a character looks like bad syntax
			return false, source.err
		}
		if err != nil { // also an XML version that nobody reads, which is no syntax error to the decoder
			line, _ := d.InputPos()
			r.fail("xml_syntax", path, "line", strconv.Itoa(line))
			return false, nil
		}
		switch t := t.(type) {
		case xml.Directive:
			r.fail("xml_dtd", path)
			return false, nil
		case xml.StartElement:
			if len(w.names) == maxXMLDepth {
				r.fail("xml_deep", path, "limit", strconv.Itoa(maxXMLDepth))
				return false, nil
			}
			w.start(t.Name.Local)
			seen = true
		case xml.CharData:
			w.characters(t)
		case xml.EndElement:
			w.close()
		}
	}
}

// remembering keeps the error that ended a reader, if it was not its end.
type remembering struct {
	in  io.Reader
	err error
}

func (r *remembering) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	if err != nil && err != io.EOF {
		r.err = err
	}
	return n, err
}
