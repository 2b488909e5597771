package structure

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"dengbei/registry/plainxml"
)

// Limits of an XML document that is read whole.
const (
	maxXMLBytes = 32 << 20
	maxXMLDepth = 256
)

func looksLikeXML(head []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(bytes.TrimPrefix(head, []byte("\xef\xbb\xbf")), " \t\r\n"), []byte("<?xml"))
}

// charset reads what an XML document declares: GBK and GB 2312 are parts of GB 18030.
func charset(label string, r io.Reader) (io.Reader, error) {
	switch strings.ToLower(label) {
	case "gbk", "gb2312", "gb18030":
		return simplifiedchinese.GB18030.NewDecoder().Reader(r), nil
	}
	e, err := ianaindex.IANA.Encoding(label)
	if err != nil || e == nil {
		return nil, fmt.Errorf("unknown encoding %q", clip(label))
	}
	return e.NewDecoder().Reader(r), nil
}

var errEntities = errors.New("declares entities")

// readXML reads a document to its end: every tag closes, nothing is declared that a reader would have to fetch or multiply. The text is what came
// before an error.
func readXML(r io.Reader) (text string, err error) {
	head := xmlHeads.Get().(*bytes.Buffer)
	defer xmlHeads.Put(head)
	head.Reset()
	n, err := head.ReadFrom(io.LimitReader(r, maxPlainXMLBytes))
	if err != nil {
		text, _ = decodeXML(head)
		return text, err
	}
	if n < maxPlainXMLBytes {
		room := texts.Get().(*[maxTextBytes]byte)
		defer texts.Put(room)
		b := room[:0]
		if plainxml.Walk(head.Bytes(), maxXMLDepth, plainxml.Visitor{Text: func(data []byte) { b = appendText(b, data) }}) {
			return string(b), nil
		}
	}
	return decodeXML(io.MultiReader(head, r))
}

// maxPlainXMLBytes is up to which size a document is held in memory, for [plainxml.Walk].
const maxPlainXMLBytes = 1 << 20

var xmlHeads = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// texts is where the text of a file is put together.
var texts = sync.Pool{New: func() any { return new([maxTextBytes]byte) }}

// appendText adds what stands between two tags to the text of a document, while there is room.
func appendText(text, data []byte) []byte {
	if data = bytes.TrimSpace(data); len(data) == 0 || len(text) >= maxTextBytes {
		return text
	}
	return append(append(text, data[:min(len(data), maxTextBytes)]...), '\n')
}

// decodeXML is [readXML] for any document.
func decodeXML(r io.Reader) (text string, err error) {
	var b []byte
	dec := xml.NewDecoder(r)
	dec.CharsetReader = charset
	for depth, elements := 0, 0; ; {
		t, err := dec.Token() // at the end of the input it wants every element closed
		if err == io.EOF {
			if elements == 0 {
				return string(b), errors.New("a document without an element")
			}
			return string(b), nil
		}
		if err != nil {
			return string(b), err
		}
		switch t := t.(type) {
		case xml.StartElement:
			elements++
			if depth++; depth > maxXMLDepth {
				return string(b), fmt.Errorf("elements nest deeper than %d", maxXMLDepth)
			}
		case xml.EndElement:
			depth--
		case xml.Directive:
			if bytes.Contains(t, []byte("<!ENTITY")) {
				return string(b), errEntities
			}
		case xml.CharData:
			b = appendText(b, t)
		}
	}
}

func lookXML(r io.Reader, sizeBytes int64) ([]Remark, string) {
	if sizeBytes > maxXMLBytes {
		text, _ := readXML(io.LimitReader(r, 4*maxTextBytes)) // the beginning of a document is none
		return []Remark{unopened("an XML document this large is not read here")}, text
	}
	text, err := readXML(r)
	switch {
	case errors.Is(err, errEntities):
		return []Remark{{Code: Entities}}, text
	case err != nil:
		return []Remark{damaged("XML: " + clip(err.Error()))}, text
	}
	return nil, text
}

// plainText returns the beginning of a text file in UTF-8, GB 18030 or, with a byte order mark, UTF-16, and nothing of other files.
func plainText(f File, head []byte) string {
	wide := bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff"))
	if !wide && bytes.IndexByte(head, 0) >= 0 {
		return ""
	}
	room := texts.Get().(*[maxTextBytes]byte)
	defer texts.Put(room)
	b := room[:min(f.Size, maxTextBytes)]
	n, _ := f.Content.ReadAt(b, 0) // what cannot be read is reported by whoever hashes the file
	if b = b[:n]; wide {
		decoded, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Bytes(b) // what is no character is replaced
		return string(decoded)
	}
	for cut := 0; cut < utf8.UTFMax && cut < len(b); cut++ { // the end may fall into a character
		if utf8.Valid(b[:len(b)-cut]) {
			return string(b[:len(b)-cut])
		}
	}
	decoded, _, err := transform.Bytes(simplifiedchinese.GB18030.NewDecoder(), b)
	if err != nil || bytes.Count(decoded, []byte("\uFFFD"))*100 > len(decoded) {
		return ""
	}
	return string(decoded)
}
