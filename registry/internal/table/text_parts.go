package table

import (
	"bytes"
	"io"
	"iter"
	"strings"
)

// textPartBytes is about how much of a text is copied at once.
const textPartBytes = 256 << 10

// separatedText hands out a text in parts of whole lines, which all end in LF. A copy of all would double the memory of a large catalogue.
type separatedText struct {
	rest    []byte
	aligned bool // runs of blanks stand for tabs
	skip    int  // bytes of the next part that are left out

	unread string // of the part that Read has begun
}

// next returns "" at the end.
func (t *separatedText) next() string {
	end := len(t.rest)
	if end > textPartBytes {
		if i := bytes.IndexByte(t.rest[textPartBytes:], '\n'); i >= 0 {
			end = textPartBytes + i + 1
		}
	}
	part := string(t.rest[:end])
	t.rest = t.rest[end:]

	part = strings.ReplaceAll(strings.ReplaceAll(strings.ReplaceAll(part, "\r\r\n", "\n"), "\r\n", "\n"), "\r", "\n")
	if part, t.skip = part[t.skip:], 0; part == "" && len(t.rest) > 0 {
		return t.next()
	}
	if t.aligned {
		part = blankRuns.ReplaceAllString(part, "\t")
	}
	return part
}

// head returns the first part, and leaves t as it is.
func (t *separatedText) head() string { return new(*t).next() }

// lines leaves t as it is.
func (t *separatedText) lines() iter.Seq[string] {
	return func(yield func(string) bool) {
		parts := *t
		for part := parts.next(); part != ""; part = parts.next() {
			for line := range strings.Lines(part) {
				if !yield(line) {
					return
				}
			}
		}
	}
}

func (t *separatedText) Read(p []byte) (int, error) {
	if t.unread == "" {
		if t.unread = t.next(); t.unread == "" {
			return 0, io.EOF
		}
	}
	n := copy(p, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}
