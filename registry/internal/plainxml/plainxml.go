// Package plainxml reads XML as most programs write it, several times as fast as [encoding/xml]: UTF-8, elements, attributes in double quotes, text and
// the five predefined entities, with names in ASCII or Chinese.
//
// It says that a document is well-formed, and never that one is not: what it does not take is for the library to read.
package plainxml

import (
	"bytes"
	"regexp"
	"unicode/utf8"
)

// Visitor is told what the library would give as tokens. The bytes are valid during the call. Any of its functions may be nil.
type Visitor struct {
	Start func(local []byte) // an element begins; its name is without a prefix
	End   func()
	Text  func(data []byte) // between two tags, or outside the elements; never empty
}

// declaration is the XML declaration (XML 1.0, 2.8) of a plain document.
var declaration = regexp.MustCompile(`^<\?xml version=("1\.0"|'1\.0')( encoding=("(UTF|utf)-8"|'(UTF|utf)-8'))?( standalone=("yes"|"no"|'yes'|'no'))? ?\?>`)

type reader struct {
	Visitor
	rest []byte
	open [][]byte // names of the elements
	data []byte   // what was read last between tags or quotes
}

// Walk reports whether a document is plain, well-formed, has an element, and none deeper than maxDepth. If not, v has been told some beginning of it.
func Walk(document []byte, maxDepth int, v Visitor) (ok bool) {
	x := reader{Visitor: v, rest: document}
	for elements := 0; ; {
		if !x.characters('<') {
			return false
		}
		if len(x.data) > 0 && x.Text != nil {
			x.Text(x.data)
		}
		switch {
		case len(x.rest) == 0:
			return elements > 0 && len(x.open) == 0
		case x.take("</"):
			ok = x.endTag()
		case bytes.HasPrefix(x.rest, []byte("<?")):
			n := len(declaration.Find(x.rest[:min(len(x.rest), 64)]))
			x.rest, ok = x.rest[n:], n > 0
		default:
			x.rest = x.rest[1:]
			ok = len(x.open) < maxDepth && x.startTag()
			elements++
		}
		if !ok {
			return false
		}
	}
}

func (x *reader) take(s string) bool {
	if len(x.rest) < len(s) || string(x.rest[:len(s)]) != s {
		return false
	}
	x.rest = x.rest[len(s):]
	return true
}

func (x *reader) blanks() {
	for len(x.rest) > 0 && (x.rest[0] == ' ' || x.rest[0] == '\n' || x.rest[0] == '\r' || x.rest[0] == '\t') {
		x.rest = x.rest[1:]
	}
}

func (x *reader) startTag() bool {
	name := x.name()
	if len(name) == 0 {
		return false
	}
	if x.open = append(x.open, name); x.Start != nil {
		x.Start(name[bytes.IndexByte(name, ':')+1:])
	}
	for {
		if x.blanks(); x.take(">") {
			return true
		}
		if x.take("/>") {
			x.close()
			return true
		}
		if len(x.name()) == 0 || !x.take("=") {
			return false
		}
		if !(x.take(`"`) && x.characters('"') && x.take(`"`)) {
			return false
		}
	}
}

func (x *reader) endTag() bool {
	if len(x.open) == 0 || !bytes.Equal(x.name(), x.open[len(x.open)-1]) {
		return false
	}
	x.close()
	x.blanks()
	return x.take(">")
}

func (x *reader) close() {
	if x.open = x.open[:len(x.open)-1]; x.End != nil {
		x.End()
	}
}

// name reads one, with a prefix or without; nil if it is not that plain.
func (x *reader) name() []byte {
	b, n, prefixed := x.rest, 0, false
	for n < len(b) {
		switch c := b[n]; {
		case 'a' <= c|0x20 && c|0x20 <= 'z', c == '_', n > 0 && ('0' <= c && c <= '9' || c == '-' || c == '.'):
			n++
		case c == ':':
			if n == 0 || prefixed {
				return nil
			}
			n, prefixed = n+1, true
		case c >= utf8.RuneSelf:
			r, size := utf8.DecodeRune(b[n:])
			if r < 0x4e00 || r > 0x9fa5 { // the ideographs of XML 1.0, appendix B
				return nil
			}
			n += size
		case n > 0 && b[n-1] == ':':
			return nil
		default:
			x.rest = b[n:]
			return b[:n]
		}
	}
	return nil
}

// unplain are the bytes at which text is not just copied. 0xef begins the two characters that XML does not have.
var unplain = func() (is [256]bool) {
	for c := range byte(' ') {
		is[c] = c != '\n' && c != '\t'
	}
	for _, c := range []byte("<&]\"\xef") {
		is[c] = true
	}
	return is
}()

// characters reads up to a byte, or the end.
func (x *reader) characters(end byte) bool {
	for x.data = x.data[:0]; ; {
		n := 0
		for n < len(x.rest) && !unplain[x.rest[n]] {
			n++
		}
		x.data, x.rest = append(x.data, x.rest[:n]...), x.rest[n:]
		if len(x.rest) == 0 || x.rest[0] == end {
			return utf8.Valid(x.data)
		}
		c := x.rest[0]
		switch {
		case x.take("]]>"), x.take("\ufffe"), x.take("\uffff"):
			return false
		case c == ']', c == '"', c == 0xef:
			x.rest = x.rest[1:]
		case x.take("\r\n"), x.take("\r"):
			c = '\n'
		case x.take("&lt;"):
			c = '<'
		case x.take("&gt;"):
			c = '>'
		case x.take("&quot;"):
			c = '"'
		case x.take("&apos;"):
			c = '\''
		case !x.take("&amp;"):
			return false
		}
		x.data = append(x.data, c)
	}
}
