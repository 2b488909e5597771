package structure

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"regexp"
	"strings"
	"sync"

	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/codepage"
	"dengbei/registry/internal/plainxml"
	"dengbei/registry/internal/secrecy"
)

// Limits of an XML document.
const (
	maxXMLBytes      = 256 << 20 // of a file of its own
	maxXMLDepth      = 256
	maxTokenBytes    = 32 << 20 // of one tag or text, which the decoder holds in memory
	maxPlainXMLBytes = 1 << 20  // of a document that is held in memory, for [plainxml.Walk]
	// With entities a token grows by up to maxEntityBytes/3 times.
	maxEntityBytes, maxEntityTokenBytes = 256, 256 << 10
)

func looksLikeXML(head []byte) bool {
	return hasPrefix(bytes.TrimLeft(bytes.TrimPrefix(head, []byte("\xef\xbb\xbf")), " \t\r\n"), "<?xml", "\xff\xfe<\x00?\x00x\x00", "\xfe\xff\x00<\x00?\x00x")
}

func isUTF16(head []byte) bool { return hasPrefix(head, "\xff\xfe", "\xfe\xff") }

// charset reads what an XML document declares: GBK and GB 2312 are parts of GB 18030.
func charset(label string, r io.Reader) (io.Reader, error) {
	switch strings.ToLower(label) {
	case "gbk", "gb2312", "gb18030":
		return codepage.GB18030.NewDecoder().Reader(r), nil
	case "utf8", "utf-16", "utf-16le", "utf-16be", "unicode": // a declaration that could be read is no longer in UTF-16
		return r, nil
	}
	e, err := ianaindex.IANA.Encoding(label)
	if err != nil || e == nil {
		return nil, fmt.Errorf("%w %q", errEncoding, clip.Remark(label))
	}
	return e.NewDecoder().Reader(r), nil
}

var (
	errEntities = errors.New("declares entities")
	// These say nothing against the document.
	errEncoding  = errors.New("unknown encoding")
	errLongToken = errors.New("an XML document this large is not read here")
	errXMLRules  = errors.New("it needs XML 1.1 or an external DTD")
)

var xmlHeads = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// xml examines a file that is an XML document.
func (x *examiner) xml(f File, head []byte) []Remark {
	err := errLongToken
	if f.Size <= maxXMLBytes {
		_, err = x.markedXML(io.NewSectionReader(f.Content, 0, f.Size), secrecy.Position{})
	}
	if err != nil {
		x.plainText(f, head) // a person sees what the parser did not get to
	}
	x.inlineFiles(f, head)
	return xmlRemarks(err)
}

func xmlRemarks(err error) []Remark {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errEntities):
		return []Remark{{Code: Entities}}
	case errors.Is(err, errEncoding), errors.Is(err, errLongToken), errors.Is(err, errXMLRules):
		return []Remark{unopened(clip.Remark(err.Error()))}
	}
	return []Remark{damaged("XML: " + clip.Remark(err.Error()))}
}

// readXML reads a document to its end and passes its text on: every tag closes, and nothing is declared that a reader would have to fetch or
// multiply.
func (x *examiner) readXML(r io.Reader) (hasText bool, err error) {
	head := xmlHeads.Get().(*bytes.Buffer)
	defer xmlHeads.Put(head)
	head.Reset()
	n, err := head.ReadFrom(io.LimitReader(r, maxPlainXMLBytes))
	if err != nil {
		return false, err
	}
	text := func(data []byte) {
		if data = bytes.TrimSpace(data); len(data) > 0 {
			hasText = true
			x.text.write(data)
			x.text.line("")
		}
	}
	if n < maxPlainXMLBytes && plainxml.Walk(head.Bytes(), maxXMLDepth, plainxml.Visitor{Text: text}) {
		return hasText, nil
	}
	err = decodeXML(io.MultiReader(head, r), text)
	return hasText, err
}

// tokenReader fails once one token takes more than its limit.
type tokenReader struct {
	in          io.Reader
	read, limit int
}

func (t *tokenReader) Read(b []byte) (int, error) {
	if t.read > t.limit {
		return 0, errLongToken
	}
	n, err := t.in.Read(b)
	t.read += n
	return n, err
}

var version11 = regexp.MustCompile(`^[^>]*<\?xml\s+version\s*=\s*["']1\.([1-9])`)

// newXMLDecoder reads any usual encoding. It reads XML 1.1, which the library refuses, as 1.0, and reports that.
func newXMLDecoder(r io.Reader) (_ *xml.Decoder, newer bool) {
	in := bufio.NewReader(r)
	if head, _ := in.Peek(2); isUTF16(head) {
		in = bufio.NewReader(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(in))
	}
	head, _ := in.Peek(64)
	at := version11.FindSubmatchIndex(head)
	if at != nil {
		head[at[2]] = '0'
	}
	dec := xml.NewDecoder(in)
	dec.CharsetReader = charset
	return dec, at != nil
}

// decodeXML is [examiner.readXML] for any document.
func decodeXML(r io.Reader, text func([]byte)) error {
	in := &tokenReader{in: r, limit: maxTokenBytes}
	dec, newer := newXMLDecoder(in)
	external := false
	for depth, elements := 0, 0; ; in.read = 0 {
		t, err := dec.Token() // at the end of the input it wants every element closed
		switch {
		case err == io.EOF && elements == 0:
			return errors.New("a document without an element")
		case err == io.EOF:
			return nil
		case err != nil && (newer && strings.Contains(err.Error(), "illegal character") || external && strings.Contains(err.Error(), "character entity")):
			return errXMLRules // the library's errors differ in their text only
		case err != nil:
			return err
		}
		switch t := t.(type) {
		case xml.StartElement:
			elements++
			if depth++; depth > maxXMLDepth {
				return fmt.Errorf("elements nest deeper than %d", maxXMLDepth)
			}
		case xml.EndElement:
			depth--
		case xml.Directive:
			if dec.Entity, err = entitiesIn(t); err != nil {
				return err
			}
			if len(dec.Entity) > 0 {
				in.limit = maxEntityTokenBytes
			}
			if external = bytes.Contains(t, []byte("SYSTEM")) || bytes.Contains(t, []byte("PUBLIC")); external {
				maps.Copy(dec.Entity, xml.HTMLEntity)
			}
		case xml.CharData:
			text(t)
		}
	}
}

// plainEntity is the declaration of an entity that stands for fixed text. It may refer to characters, but not to other entities.
var plainEntity = regexp.MustCompile(`<!ENTITY\s+([^\s%"']+)\s+("(?:[^"&%]|&#x?[0-9a-fA-F]+;)*"|'(?:[^'&%]|&#x?[0-9a-fA-F]+;)*')\s*>`)

// entitiesIn returns the entities of a document type declaration, or errEntities unless all are short and plain.
func entitiesIn(declaration []byte) (map[string]string, error) {
	const most = 1000
	entities, plain := map[string]string{}, plainEntity.FindAllSubmatch(declaration, most)
	for _, m := range plain {
		value := html.UnescapeString(string(m[2][1 : len(m[2])-1]))
		if len(value) > maxEntityBytes || strings.Contains(value, "&") {
			return nil, errEntities
		}
		entities[string(m[1])] = value
	}
	if len(plain) != bytes.Count(declaration, []byte("<!ENTITY")) {
		return nil, errEntities
	}
	return entities, nil
}
