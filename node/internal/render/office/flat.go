package office

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/beevik/etree"

	"dengbei/registry/inspection/delivery"
)

const xmlProlog = `(?s)^\s*(<\?.*?\?>\s*|<!--.*?-->\s*)*<(\w+:)?`

var (
	flatRoot     = regexp.MustCompile(xmlProlog + `(wordDocument\s[^>]*/office/word/2003/wordml|package\s[^>]*/office/2006/xmlPackage)`)
	workbookRoot = regexp.MustCompile(xmlProlog + `Workbook\s[^>]*urn:schemas-microsoft-com:office:spreadsheet`)
)

func beginsWith(root *regexp.Regexp, content []byte) bool {
	head, _ := delivery.Text(content[:min(len(content), 4096)]) // it may end within a character
	return root.MatchString(head)
}

// IsFlat reports whether a file begins like Word 2003 XML, or like an Office Open XML package in one XML file (flat OPC).
func IsFlat(content []byte) bool { return beginsWith(flatRoot, content) }

// IsXMLWorkbook reports whether a file begins like XML Spreadsheet 2003.
func IsXMLWorkbook(content []byte) bool { return beginsWith(workbookRoot, content) }

// parseText parses XML in the encoding that its bytes show. Programs that fill in templates often declare another.
func parseText(content []byte) (*etree.Element, error) {
	text, valid := delivery.Text(content)
	doc := etree.NewDocument()
	if err := doc.ReadFromString(text); err != nil {
		return nil, err
	}
	if !valid || doc.Root() == nil {
		return nil, errors.New("no XML in UTF-8, UTF-16, GB 18030 or Big5")
	}
	return doc.Root(), nil
}

// flatPackage collects the parts of a package.
type flatPackage struct {
	root  *etree.Element
	parts map[string][]byte
	types strings.Builder
	err   error

	// Of Word 2003 XML:
	relations, pictures strings.Builder           // the relationships of the main part, and those of every story
	notes               map[string]*etree.Element // footnotes, endnotes and comments
}

// Unflatten returns such a file as a ZIP file of Office Open XML.
func Unflatten(content []byte) ([]byte, error) {
	root, err := parseText(content)
	if err != nil {
		return nil, err
	}
	p := &flatPackage{root: root, parts: map[string][]byte{}, notes: map[string]*etree.Element{}}
	if root.Tag == "wordDocument" {
		p.word2003()
	}
	for _, part := range root.SelectElements("part") {
		if binary := child(part, "binaryData"); binary != nil {
			p.put(attr(part, "name"), attr(part, "contentType"), p.decode(binary))
		} else if e := part.FindElement("xmlData/*"); e != nil {
			p.put(attr(part, "name"), attr(part, "contentType"), p.serialise(e))
		}
	}
	p.parts["[Content_Types].xml"] = fmt.Appendf(nil, `<Types xmlns="%s/content-types"><Default Extension="rels" ContentType="%s"/>%s</Types>`,
		packageNamespace, "application/vnd.openxmlformats-package.relationships+xml", &p.types)
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(p.parts)) {
		if err := store(z, name, p.parts[name]); err != nil {
			return nil, err
		}
	}
	closed := z.Close()
	return out.Bytes(), cmp.Or(p.err, closed)
}

func (p *flatPackage) put(name, contentType string, content []byte) {
	name = strings.TrimPrefix(name, "/")
	p.parts[name] = content
	fmt.Fprintf(&p.types, `<Override PartName="/%s" ContentType="%s"/>`, escaped(name), escaped(contentType))
}

func (p *flatPackage) decode(e *etree.Element) []byte {
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.Join(strings.Fields(e.Text()), ""), "="))
	p.err = cmp.Or(p.err, err)
	return b
}

// serialise returns an element as a part, with the namespaces of the file's root.
func (p *flatPackage) serialise(e *etree.Element) []byte {
	declare(e, p.root)
	return serialise(e)
}
