package office

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/beevik/etree"
	"golang.org/x/net/html/charset"

	"dengbei/registry/inspection/delivery"
)

const maxPartBytes = 128 << 20

// Namespaces of Office Open XML. The last two are followed by a name.
const (
	wordNamespace     = "http://schemas.openxmlformats.org/wordprocessingml/2006/main"
	relationNamespace = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	drawingNamespace  = "http://schemas.openxmlformats.org/drawingml/2006"
	packageNamespace  = "http://schemas.openxmlformats.org/package/2006"
)

// drawnPart matches charts, diagrams, controls, embedded objects and vector pictures, which print more than the text that is read of them.
var drawnPart = regexp.MustCompile(`(?i)/(charts|diagrams|activex|ctrlprops)/.|^object[^/]*/.|(media|pictures)/.*\.([ew]m[fz]|sv[gm]|pdf)$`)

// archive is an Office Open XML or OpenDocument file. After a failure its parts read as empty.
type archive struct {
	*delivery.DocumentParts
	changed map[*zip.File][]byte
	added   map[string][]byte
	texts   map[*zip.File][]string // of the parts that were read: the elements whose text was
	exempt  map[*zip.File]bool     // parts that the survey leaves out
	err     error
}

func newArchive(parts *delivery.DocumentParts) *archive {
	return &archive{
		DocumentParts: parts, changed: map[*zip.File][]byte{}, added: map[string][]byte{},
		texts: map[*zip.File][]string{}, exempt: map[*zip.File]bool{},
	}
}

func (r *reader) zipped(content []byte) error {
	parts, err := delivery.OpenParts(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return err
	}
	a := newArchive(parts)
	for name := range a.Entries {
		r.Text.Unread = r.Text.Unread || drawnPart.MatchString(name)
	}
	switch word := a.matching("word/document*.xml"); {
	case a.Find("xl/workbook.xml") != nil:
		err = r.workbook(content, func() hiddenCells { return r.xlsx(a) })
	case word != nil:
		r.docx(a, word[0])
	case a.Find("ppt/presentation.xml") != nil:
		r.pptx(a)
	default:
		if r.purpose == Widen {
			_, err = r.readCells(content)
		}
		r.openDocument(a)
	}
	r.survey(a)
	if r.purpose != Survey {
		a.completeJPEGs()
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

// reads notes that the text of some elements of a part is read. See [elements].
func (a *archive) reads(name, list string) {
	if f := a.Find(name); f != nil {
		a.texts[f] = append(a.texts[f], elements(list)...)
	}
}

// isNew reports whether a part exists and was not read yet.
func (a *archive) isNew(name string) bool {
	f := a.Find(name)
	_, read := a.texts[f]
	return f != nil && !read && !a.exempt[f]
}

// take returns a part for whose content the caller answers.
func (a *archive) take(name string) []byte {
	a.exempt[a.Find(name)] = true
	return a.stored(a.Find(name))
}

// exemptAll leaves a part, and all that it refers to, out of the survey.
func (a *archive) exemptAll(name string) {
	seen := map[string]bool{}
	for next := []string{name}; len(next) > 0; next = next[1:] {
		if a.exempt[a.Find(next[0])] = true; !seen[next[0]] {
			seen[next[0]], next = true, slices.AppendSeq(next, maps.Values(a.targets(next[0])))
		}
	}
}

// read returns a part as the frozen copy has it.
func (a *archive) read(name string) []byte {
	a.reads(name, "")
	f := a.Find(name)
	if f == nil {
		return a.added[name]
	}
	if b, ok := a.changed[f]; ok {
		return b
	}
	return a.stored(f)
}

// put sets a part of the frozen copy.
func (a *archive) put(name string, content []byte) {
	if f := a.Find(name); f != nil {
		a.changed[f] = content
	} else if name != "" {
		a.added[name] = content
	}
}

// add puts a new part into a folder, and returns its name.
func (a *archive) add(folder, extension string, content []byte) string {
	for n := len(a.added); ; n++ {
		if name := fmt.Sprint(folder, "frozen", n, extension); a.Find(name) == nil && a.added[name] == nil {
			a.put(name, content)
			return name
		}
	}
}

func (a *archive) stored(f *zip.File) []byte {
	if f == nil || a.err != nil {
		return nil
	}
	name := f.Name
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
		a.put(name, serialise(root))
	}
}

// fragment parses XML that was written for a part.
func (a *archive) fragment(part, source string) *etree.Element {
	doc := etree.NewDocument()
	a.check(part, doc.ReadFromString(source))
	return cmp.Or(doc.Root(), &doc.Element)
}

const xmlDeclaration = `<?xml version="1.0" encoding="UTF-8"?>`

func serialise(root *etree.Element) []byte {
	b := bytes.NewBufferString(xmlDeclaration)
	root.WriteTo(b, &etree.WriteSettings{CanonicalText: true, CanonicalAttrVal: true})
	return b.Bytes()
}

func (a *archive) pack() ([]byte, error) {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	for _, f := range a.Files {
		if b, ok := a.changed[f]; ok {
			a.check(f.Name, store(z, f.Name, b))
		} else if !strings.HasSuffix(f.Name, "/") {
			a.check(f.Name, z.Copy(f))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(a.added)) {
		a.check(name, store(z, name, a.added[name]))
	}
	closed := z.Close()
	return out.Bytes(), cmp.Or(a.err, closed)
}

func store(z *zip.Writer, name string, content []byte) error {
	w, err := z.Create(name)
	if err == nil {
		_, err = w.Write(content)
	}
	return err
}
