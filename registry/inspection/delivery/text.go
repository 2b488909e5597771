package delivery

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"dengbei/registry/text/typed"
)

// Text returns b as UTF-8 without a byte-order mark; false if it is text in no [typed.Encoding].
func Text(b []byte) (string, bool) {
	text, ok := typed.Decode(b)
	return string(text), ok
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
