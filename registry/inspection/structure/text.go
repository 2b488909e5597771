package structure

import (
	"bytes"
	"html"
	"io"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/codepage"
)

// Limits of text.
const (
	pieceBytes     = 64 << 10  // passed on at once
	overlapBytes   = 128       // of one piece that begin the next, so that no mark or number is cut in two
	maxPlainBytes  = 256 << 20 // read of a plain text file
	maxNumberBytes = 32
)

var pieces = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// textSink passes text on in overlapping pieces.
type textSink struct {
	to       func(string)
	buffer   *[pieceBytes]byte
	length   int
	written  int64 // in all
	mentions int   // writes with the character 密
}

func newTextSink(to func(string)) *textSink {
	return &textSink{to: to, buffer: pieces.Get().(*[pieceBytes]byte)}
}

func (t *textSink) write(b []byte) {
	if bytes.Contains(b, []byte("密")) {
		t.mentions++
	}
	for t.written += int64(len(b)); len(b) > 0; {
		n := copy(t.buffer[t.length:], b)
		if b, t.length = b[n:], t.length+n; t.length == pieceBytes {
			end := t.boundary(pieceBytes - 1)
			t.to(string(t.buffer[:end]))
			t.length = copy(t.buffer[:], t.buffer[t.boundary(end-overlapBytes):])
		}
	}
}

// line writes s and ends the line.
func (t *textSink) line(s string) {
	t.write([]byte(s))
	t.write([]byte{'\n'})
}

// boundary returns a place at or shortly before at that is within no character or number.
func (t *textSink) boundary(at int) int {
	for range maxNumberBytes {
		if before := t.buffer[at-1]; utf8.RuneStart(t.buffer[at]) && (before < '0' || before > '9') {
			break
		}
		at--
	}
	return at
}

func (t *textSink) close() {
	if t.length > 0 {
		t.to(string(t.buffer[:t.length]))
	}
	pieces.Put(t.buffer)
}

// encodedText are the marks of formats that are written as text and keep their content encoded.
var encodedText = []string{`{\rtf`, "%!PS", "-----BEGIN PGP MESSAGE", "-----BEGIN AGE", "age-encryption.org/"}

// plainText passes on the text of a file in UTF-8, GB 18030 or, with a byte order mark, UTF-16. It reports whether all of the file is such text.
func (x *examiner) plainText(f File, head []byte) bool {
	var in io.Reader = io.NewSectionReader(f.Content, 0, min(f.Size, maxPlainBytes))
	if isUTF16(head) {
		in = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(in)
	} else if bytes.IndexByte(head, 0) >= 0 {
		return false
	}
	buffer := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(buffer)
	all := f.Size <= maxPlainBytes && !hasPrefix(head, encodedText...)
	for kept := 0; ; {
		n, err := io.ReadFull(in, buffer[kept:])
		piece := buffer[:kept+n]
		if err == nil {
			piece = piece[:textBoundary(piece)]
		}
		text, ok := decodeText(piece)
		if !ok || err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			return false
		}
		if bytes.Contains(text, []byte("&#")) { // HTML
			text = []byte(html.UnescapeString(string(text)))
		}
		x.text.write(text)
		all = all && bytes.IndexByte(text, 0) < 0 && !hasEncodedPart(text)
		if err != nil {
			return all
		}
		kept = copy(buffer[:], buffer[len(piece):])
	}
}

// hasEncodedPart knows mail and web pages with parts that are no readable text.
func hasEncodedPart(text []byte) bool {
	for _, mark := range []string{"Encoding: base64", "Encoding: quoted-printable", ";base64,"} {
		if bytes.Contains(text, []byte(mark)) {
			return true
		}
	}
	return false
}

// textBoundary returns where to cut b so that no character is split, in UTF-8 or in GB 18030.
func textBoundary(b []byte) int {
	for at := len(b); at > len(b)/2; at-- {
		if b[at-1] < '0' { // in neither is it part of a longer character
			return at
		}
	}
	at := len(b) - 1
	for at > len(b)-utf8.UTFMax && !utf8.RuneStart(b[at]) {
		at--
	}
	if utf8.Valid(b[:at]) {
		return at
	}
	for at = 0; at < len(b)-1; at++ {
		if b[at] > 0x80 {
			at++
		}
	}
	return at
}

// decodeText returns a piece of text in UTF-8, or false if it is none. Each piece is judged by itself, since a file may begin in ASCII.
func decodeText(b []byte) ([]byte, bool) {
	for cut := 0; cut < utf8.UTFMax && cut <= len(b); cut++ { // the file may end within a character
		if utf8.Valid(b[:len(b)-cut]) && (cut == 0 || !utf8.FullRune(b[len(b)-cut:])) {
			return b[:len(b)-cut], true
		}
	}
	if valid := bytes.ToValidUTF8(b, nil); (len(b)-len(valid))*10 < len(valid)-utf8.RuneCount(valid) { // UTF-8 with a few stray bytes
		return valid, true
	}
	decoded, err := codepage.GB18030.NewDecoder().Bytes(b)
	return decoded, err == nil && bytes.Count(decoded, []byte("\uFFFD"))*100 <= len(decoded)
}
