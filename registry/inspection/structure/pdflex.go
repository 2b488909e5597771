package structure

import (
	"bytes"
	"encoding/hex"
	"strconv"
)

// pdfTokenKind is what a token of a content stream or CMap is (ISO 32000-1, 7.2 and 7.3).
type pdfTokenKind int

const (
	pdfEnd     pdfTokenKind = iota
	pdfKeyword              // an operator
	pdfName
	pdfString
	pdfNumber
	pdfBracket
)

type pdfToken struct {
	kind  pdfTokenKind
	value []byte // strings and names without their escapes
}

// pdfLexer is what is left of a stream.
type pdfLexer []byte

var pdfDelimiters = func() (is [256]bool) {
	for _, c := range []byte("\x00\t\n\f\r ()<>[]{}/%") {
		is[c] = true
	}
	return is
}()

func (l *pdfLexer) next() pdfToken {
	for len(*l) > 0 {
		c := (*l)[0]
		if !pdfDelimiters[c] {
			if c <= '9' && c >= '+' {
				return pdfToken{pdfNumber, l.word()}
			}
			return pdfToken{pdfKeyword, l.word()}
		}
		first := (*l)[:1]
		switch *l = (*l)[1:]; c {
		case '%':
			l.until("\r\n")
		case '/':
			return pdfToken{pdfName, unescapeName(l.word())}
		case '(':
			return pdfToken{pdfString, l.literal()}
		case '[', ']':
			return pdfToken{pdfBracket, first}
		case '<':
			if len(*l) > 0 && (*l)[0] == '<' {
				*l = (*l)[1:]
				continue
			}
			digits := append(bytes.Join(bytes.Fields(l.until(">")), nil), '0')
			value, _ := hex.AppendDecode(nil, digits[:len(digits)&^1]) // as far as they are digits
			return pdfToken{pdfString, value}
		}
	}
	return pdfToken{}
}

func (l *pdfLexer) word() []byte {
	b, n := *l, 0
	for n < len(b) && !pdfDelimiters[b[n]] {
		n++
	}
	*l = b[n:]
	return b[:n]
}

func (l *pdfLexer) until(anyOf string) []byte {
	b := *l
	n := bytes.IndexAny(b, anyOf)
	if n < 0 {
		n = len(b)
	}
	*l = b[n:]
	return b[:n]
}

func unescapeName(name []byte) []byte {
	if bytes.IndexByte(name, '#') < 0 {
		return name
	}
	var out []byte
	for i := 0; i < len(name); i++ {
		c := name[i]
		if c == '#' && i+2 < len(name) {
			if v, err := strconv.ParseUint(string(name[i+1:i+3]), 16, 8); err == nil {
				c, i = byte(v), i+2
			}
		}
		out = append(out, c)
	}
	return out
}

// literal reads a string in parentheses, after the first.
func (l *pdfLexer) literal() (out []byte) {
	b := *l
	defer func() { *l = b }()
	for depth := 0; len(b) > 0; {
		c := b[0]
		switch b = b[1:]; {
		case c == '(':
			depth++
		case c == ')':
			if depth--; depth < 0 {
				return out
			}
		case c == '\\' && len(b) > 0 && b[0] >= '0' && b[0] <= '7':
			c = 0
			for n := 0; n < 3 && len(b) > 0 && b[0] >= '0' && b[0] <= '7'; n++ {
				c, b = c<<3|(b[0]-'0'), b[1:]
			}
		case c == '\\' && len(b) > 0 && (b[0] == '\r' || b[0] == '\n'):
			b = bytes.TrimPrefix(bytes.TrimPrefix(b, []byte("\r")), []byte("\n"))
			continue
		case c == '\\' && len(b) > 0:
			if c, b = b[0], b[1:]; bytes.IndexByte([]byte("nrtbf"), c) >= 0 {
				c = "\n\r\t\b\f"[bytes.IndexByte([]byte("nrtbf"), c)]
			}
		}
		out = append(out, c)
	}
	return out
}
