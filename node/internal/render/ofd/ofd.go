// Package ofd reads OFD documents (GB/T 33190-2016): the text of a page, and the page as a PDF for a PDF engine to draw.
//
// It covers text, images, paths, clips, templates, annotations, composite objects and the pictures of seals. It does not verify seals;
// registry/inspection/structure does. Lengths are millimetres, with y growing downwards.
package ofd

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"dengbei/registry/inspection/delivery"
)

const (
	maxPartBytes = 128 << 20
	maxDepth     = 16 // of composite objects, seals and draw parameters within each other
)

// Document is an open OFD file.
type Document struct {
	parts *delivery.DocumentParts
	pages []pageRef
}

// body is one of the documents in a file.
type body struct {
	root       *element
	signatures string // the path of their list
	revised    bool   // it has versions, which are not read
	resources  map[string]*element
}

type pageRef struct {
	body     *body
	id, path string
}

// Open reads the list of pages.
func Open(parts *delivery.DocumentParts) (*Document, error) {
	d := &Document{parts: parts}
	entry, err := d.parse("/OFD.xml")
	if err != nil {
		return nil, err
	}
	for _, b := range entry.all("DocBody") {
		root, err := d.parse(b.child("DocRoot").target())
		if err != nil {
			return nil, err
		}
		doc := &body{root: root, signatures: b.child("Signatures").target(), revised: b.child("Versions").child("Version") != nil}
		for _, page := range root.child("Pages").all("Page") {
			d.pages = append(d.pages, pageRef{doc, page.attr("ID"), page.base()})
		}
	}
	return d, nil
}

// Pages returns the number of pages. They are counted from 0.
func (d *Document) Pages() int { return len(d.pages) }

// resolve returns the absolute path of a part, or "" for an empty location.
func resolve(dir, location string) string {
	location = strings.ReplaceAll(strings.TrimSpace(location), `\`, "/")
	switch {
	case location == "":
		return ""
	case location[0] == '/':
		return path.Clean(location)
	}
	return path.Join(dir, location)
}

func (d *Document) read(name string) ([]byte, error) {
	f := d.parts.Find(name)
	for rest := name; f == nil && strings.Count(rest, "/") > 1; { // some writers mean the root, or a folder above, by a relative path
		rest = rest[1+strings.Index(rest[1:], "/"):]
		f = d.parts.Find(rest)
	}
	if f == nil || name == "" {
		return nil, fmt.Errorf("part %q: %w", name, fs.ErrNotExist)
	}
	if f.UncompressedSize64 > maxPartBytes {
		return nil, fmt.Errorf("part %s is larger than %d MiB", name, maxPartBytes>>20)
	}
	r, err := f.Open()
	if err != nil {
		return nil, fmt.Errorf("part %s: %w", name, err)
	}
	defer r.Close()
	return io.ReadAll(r)
}

// element is an XML element without its namespace. The methods accept nil, which stands for an element that is absent.
type element struct {
	name, text string
	attrs      []xml.Attr
	children   []*element
	dir        string // of the part, against which its paths are resolved
}

func (d *Document) parse(name string) (*element, error) {
	b, err := d.read(name)
	if err != nil {
		return nil, err
	}
	text, _ := delivery.Text(b) // wrong characters are replaced
	dec := xml.NewDecoder(strings.NewReader(text))
	dec.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	open, dir := []*element{{}}, path.Dir(name)
	for {
		token, err := dec.Token()
		if errors.Is(err, io.EOF) && len(open[0].children) > 0 {
			return open[0].children[0], nil
		}
		if err != nil {
			return nil, fmt.Errorf("part %s: %w", name, err)
		}
		switch top := open[len(open)-1]; t := token.(type) {
		case xml.StartElement:
			e := &element{name: t.Name.Local, attrs: t.Attr, dir: dir}
			top.children, open = append(top.children, e), append(open, e)
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			if len(top.children) == 0 || len(bytes.TrimSpace(t)) > 0 {
				top.text += string(t)
			}
		}
	}
}

func (e *element) attr(name string) string {
	if e != nil {
		for _, a := range e.attrs {
			if a.Name.Local == name {
				return strings.TrimSpace(a.Value)
			}
		}
	}
	return ""
}

func (e *element) content() string {
	if e == nil {
		return ""
	}
	return e.text
}

// all returns the children with a name, or all of them for "".
func (e *element) all(name string) (found []*element) {
	if e != nil {
		for _, c := range e.children {
			if name == "" || c.name == name {
				found = append(found, c)
			}
		}
	}
	return found
}

func (e *element) child(name string) *element { return cmp.Or(e.all(name)...) }

// target returns the part that the element's text names.
func (e *element) target() string {
	if e == nil {
		return ""
	}
	return resolve(e.dir, e.text)
}

// base returns the part that the element's BaseLoc names.
func (e *element) base() string { return resolve(e.dir, e.attr("BaseLoc")) }

func (e *element) number(name string, absent float64) float64 {
	if v := numbers(e.attr(name)); len(v) > 0 {
		return v[0]
	}
	return absent
}

func (e *element) flag(name string, absent bool) bool {
	if v, err := strconv.ParseBool(e.attr(name)); err == nil {
		return v
	}
	return absent
}

// numbers reads an ST_Array, where "#ff" is hexadecimal and "g 3 1.5" repeats 1.5 three times.
func numbers(text string) (out []float64) {
	const maxNumbers = 1 << 20
	one := func(word string) float64 {
		if digits, ok := strings.CutPrefix(word, "#"); ok {
			v, _ := strconv.ParseUint(digits, 16, 16) // what is no number counts as 0
			return float64(v)
		}
		if v, err := strconv.ParseFloat(word, 64); err == nil && v > -1e9 && v < 1e9 {
			return v
		}
		return 0
	}
	for words := strings.Fields(text); len(words) > 0; words = words[1:] {
		count := 1
		if words[0] == "g" && len(words) >= 3 {
			count, words = int(one(words[1])), words[2:]
		}
		for range min(count, maxNumbers-len(out)) {
			out = append(out, one(words[0]))
		}
	}
	return out
}

type box struct{ x, y, w, h float64 }

func boxOf(text string) box {
	v := append(numbers(text), 0, 0, 0, 0)
	return box{v[0], v[1], v[2], v[3]}
}

func (b box) empty() bool { return b.w <= 0 || b.h <= 0 }
