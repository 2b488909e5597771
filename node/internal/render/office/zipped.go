package office

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"

	"github.com/beevik/etree"
	"golang.org/x/net/html/charset"

	"dengbei/registry/delivery"
)

const maxPartBytes = 128 << 20

// unreadPart matches charts, diagrams, controls, embedded objects and vector pictures.
var unreadPart = regexp.MustCompile(`(?i)/(charts|diagrams|activex|ctrlprops)/.|^object[^/]*/.|(media|pictures)/.*\.([ew]m[fz]|sv[gm]|pdf)$`)

// archive is an Office Open XML or OpenDocument file. After a failure its parts read as empty.
type archive struct {
	*delivery.DocumentParts
	changed map[*zip.File][]byte
	err     error
}

func (r *reader) zipped(content []byte) error {
	parts, err := delivery.OpenParts(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return err
	}
	a := &archive{DocumentParts: parts, changed: map[*zip.File][]byte{}}
	for name := range a.Entries {
		r.Text.Unread = r.Text.Unread || unreadPart.MatchString(name)
	}
	switch word := a.matching("word/document*.xml"); {
	case a.Find("xl/workbook.xml") != nil:
		err = r.workbook(content, func() hiddenCells { return r.xlsx(a) })
	case word != nil:
		r.docx(a, word[0])
	case a.Find("ppt/presentation.xml") != nil:
		r.pptx(a)
	default:
		r.openDocument(a)
	}
	if err = cmp.Or(a.err, err); err == nil {
		r.Frozen, err = a.pack()
	}
	return err
}

// matching returns the names of the parts that match patterns in lower case.
func (a *archive) matching(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		for _, f := range a.Files {
			name := a.Locate("/", f.Name)
			if ok, _ := path.Match(pattern, strings.ToLower(name)); ok {
				names = append(names, name)
			}
		}
	}
	return names
}

func (a *archive) check(name string, err error) {
	if a.err == nil && err != nil {
		a.err = fmt.Errorf("%s: %w", name, err)
	}
}

func (a *archive) read(name string) []byte {
	f := a.Find(name)
	if f == nil || a.err != nil {
		return nil
	}
	if f.UncompressedSize64 > maxPartBytes {
		a.check(name, delivery.ErrDocumentTooLarge)
		return nil
	}
	part, err := f.Open()
	if a.check(name, err); err != nil {
		return nil
	}
	defer part.Close()
	b, err := io.ReadAll(part) // which fails beyond the stated size
	a.check(name, err)
	return b
}

func (a *archive) parse(name string) *etree.Document {
	doc := etree.NewDocument()
	doc.ReadSettings.CharsetReader = charset.NewReaderLabel
	a.check(name, doc.ReadFromBytes(a.read(name)))
	return doc
}

// edit replaces a part, if it exists, by what change makes of it.
func (a *archive) edit(name string, change func(root *etree.Element)) {
	if root := a.parse(name).Root(); root != nil && a.err == nil {
		change(root)
		b := bytes.NewBufferString(`<?xml version="1.0" encoding="UTF-8"?>`)
		root.WriteTo(b, &etree.WriteSettings{CanonicalText: true, CanonicalAttrVal: true})
		a.changed[a.Find(name)] = b.Bytes()
	}
}

// targets returns the parts that a part refers to, by the ID of the relationship.
func (a *archive) targets(name string) map[string]string {
	targets := map[string]string{}
	for _, e := range a.parse(path.Dir(name) + "/_rels/" + path.Base(name) + ".rels").FindElements("*/Relationship") {
		targets[attr(e, "Id")] = a.Locate(name, attr(e, "Target"))
	}
	return targets
}

func (a *archive) pack() ([]byte, error) {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, f := range a.Files {
		if b, ok := a.changed[f]; ok {
			w, err := z.Create(f.Name)
			if err == nil {
				_, err = w.Write(b)
			}
			a.check(f.Name, err)
		} else if !strings.HasSuffix(f.Name, "/") {
			a.check(f.Name, z.Copy(f))
		}
	}
	closed := z.Close()
	return out.Bytes(), cmp.Or(a.err, closed)
}

// attr returns an attribute in any namespace. e may be nil.
func attr(e *etree.Element, name string) string {
	if e == nil {
		return ""
	}
	return e.SelectAttrValue(name, "")
}

func isTrue(s string) bool { return s == "1" || s == "true" || s == "on" }

// child follows a path of tags, and returns nil if it ends early.
func child(e *etree.Element, tags ...string) *etree.Element {
	for _, tag := range tags {
		if e != nil {
			e = e.SelectElement(tag)
		}
	}
	return e
}

func remove(elements ...*etree.Element) {
	for _, e := range elements {
		if e != nil && e.Parent() != nil {
			e.Parent().RemoveChild(e)
		}
	}
}

// replace puts the children of from in the place of e.
func replace(e, from *etree.Element) {
	if from != nil && e.Parent() != nil {
		for _, c := range from.ChildElements() {
			e.Parent().InsertChildAt(e.Index(), c)
		}
	}
	remove(e)
}
