package delivery

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

// encodingOf guesses how a text was saved: UTF-8 or UTF-16, with or without a byte-order mark, or else GB18030, which covers GBK and GB2312. A
// sample, or a file that was cut off, may end within a character.
func encodingOf(b []byte) encoding.Encoding {
	switch {
	case bytes.HasPrefix(b, []byte("\xEF\xBB\xBF")):
		return unicode.UTF8BOM
	case bytes.HasPrefix(b, []byte("\xFF\xFE")), bytes.HasPrefix(b, []byte("\xFE\xFF")):
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case len(b) >= 2 && b[0] != 0 && b[1] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case len(b) >= 2 && b[0] == 0 && b[1] != 0:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	case utf8.Valid(b[:len(b)-cutOff(b)]):
		return unicode.UTF8
	default:
		return simplifiedchinese.GB18030
	}
}

// cutOff returns how many bytes at the end of b are the beginning of a character in UTF-8.
func cutOff(b []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(b); n++ {
		if tail := b[len(b)-n:]; utf8.RuneStart(tail[0]) {
			if utf8.FullRune(tail) {
				return 0
			}
			return n
		}
	}
	return 0
}

// Text returns b as UTF-8 without a byte-order mark; false if it is text in none of the ways above.
func Text(b []byte) (string, bool) {
	text, ok := decoded(b)
	return string(text), ok
}

// decoded is [Text], and may return b itself.
func decoded(b []byte) ([]byte, bool) {
	e := encodingOf(b)
	if e == unicode.UTF8 && cutOff(b) == 0 {
		return b, true
	}
	if e == unicode.UTF8 {
		return bytes.ToValidUTF8(b, []byte("\uFFFD")), true
	}
	out, err := e.NewDecoder().Bytes(b)
	return out, err == nil && (!bytes.Contains(out, []byte("\uFFFD")) || e != simplifiedchinese.GB18030)
}

// maxLineBytes holds a digest and the longest path, with every byte of it escaped.
const maxLineBytes = 16 << 10

var errLongLine = errors.New("line too long")

// eachLine calls f with every line of r and its number from 1, without what ends it: LF, CR or both.
func eachLine(r io.Reader, f func(n int, line string) error) error {
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 4<<10), maxLineBytes)
	s.Split(func(b []byte, atEOF bool) (int, []byte, error) {
		i := bytes.IndexAny(b, "\r\n")
		switch {
		case i < 0 && atEOF && len(b) > 0:
			return len(b), b, nil
		case i < 0:
			return 0, nil, nil
		case b[i] == '\n':
			return i + 1, b[:i], nil
		case i+1 < len(b) && b[i+1] == '\n':
			return i + 2, b[:i], nil
		case i+1 == len(b) && !atEOF: // the LF may come next
			return 0, nil, nil
		}
		return i + 1, b[:i], nil
	})
	n := 0
	for s.Scan() {
		n++
		if err := f(n, s.Text()); err != nil {
			return err
		}
	}
	if errors.Is(s.Err(), bufio.ErrTooLong) {
		return errLongLine
	}
	return s.Err()
}

// label splits "name: value" at the first colon, which may be a Chinese one.
func label(line string) (name, value string, ok bool) {
	i := strings.IndexAny(line, ":：")
	if i < 0 {
		return "", "", false
	}
	_, n := utf8.DecodeRuneInString(line[i:])
	return strings.TrimSpace(line[:i]), strings.TrimSpace(line[i+n:]), true
}
