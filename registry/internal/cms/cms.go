// Package cms parses CMS messages from outside in bounded time.
package cms

import (
	"bytes"
	"errors"

	"github.com/emmansun/gmsm/pkcs7"
)

// ErrNested is about what no program writes as a signature.
var ErrNested = errors.New("its values are not laid out as a signature's are")

// Parse reads a CMS message (RFC 5652, GM/T 0010). The library's reader follows values within values however deep they lead, and reads some again and
// again if they reach out of each other: a hundred bytes would keep it busy for years.
func Parse(raw []byte) (*pkcs7.PKCS7, error) {
	w := walk{left: 4096}
	if _, ok := w.value(raw, 0); !ok {
		return nil, ErrNested
	}
	return pkcs7.Parse(raw)
}

// walk goes through values in BER (ITU-T X.690, 8.1).
type walk struct {
	left int // how many more may lie in values that do not say how long they are: the library looks through all that follows each
}

// value returns what follows the first value of b, or false if that is not whole or too deep.
func (w *walk) value(b []byte, depth int) (rest []byte, ok bool) {
	const deepest = 64 // that of a signature with certificates and a time-stamp is some 20
	at := 1
	if len(b) > 0 && b[0]&0x1f == 0x1f { // a number of several bytes
		for at < len(b) && b[at] >= 0x80 {
			at++
		}
		at++
	}
	if at >= len(b) || depth > deepest {
		return nil, false
	}
	constructed, size := b[0]&0x20 != 0, int(b[at])
	b = b[at+1:]
	if size == 0x80 {
		for constructed {
			if b, ok = w.value(b, depth+1); !ok || w.left == 0 {
				return nil, false
			}
			if w.left--; bytes.HasPrefix(b, []byte{0, 0}) {
				return b[2:], true
			}
		}
		return nil, false
	}
	if size > 0x80 {
		digits := size & 0x7f
		if digits > 4 || digits > len(b) {
			return nil, false
		}
		size = 0
		for _, d := range b[:digits] {
			size = size<<8 | int(d)
		}
		b = b[digits:]
	}
	if size < 0 || size > len(b) {
		return nil, false
	}
	for inner := b[:size]; constructed && len(inner) > 0; {
		if inner, ok = w.value(inner, depth+1); !ok {
			return nil, false
		}
	}
	return b[size:], true
}
