package item

import (
	"bufio"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"dengbei/registry/tlog"
)

// MaxLineBytes bounds the line of one item: room for some 100,000 files.
const MaxLineBytes = 32 << 20

// line is an item as it is stored and hashed.
type line struct {
	Salt []byte `json:"salt"`
	*Item
}

// Write appends an item to a list, with a new salt.
func Write(w io.Writer, it *Item) error {
	l := line{Salt: make([]byte, tlog.SaltSize), Item: it}
	rand.Read(l.Salt)
	text, err := json.Marshal(l)
	if err != nil {
		return fmt.Errorf("item %.80q: %w", it.Title, err)
	}
	if len(text) >= MaxLineBytes {
		return fmt.Errorf("item %.80q with %d files takes %d bytes, at most %d: %w", it.Title, len(it.Files), len(text), MaxLineBytes, ErrMalformed)
	}
	_, err = w.Write(append(text, '\n'))
	return err
}

// Parse reads one line of a list, without its line feed. Members that a later version added are ignored: the line's bytes are what is proved.
func Parse(text []byte) (*Item, error) {
	l := line{Item: &Item{}}
	if err := json.Unmarshal(text, &l); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if len(l.Salt) != tlog.SaltSize {
		return nil, fmt.Errorf("%w: salt of %d bytes", ErrMalformed, len(l.Salt))
	}
	return l.Item, nil
}

// Read reads a whole list and returns its tree. It gives each line to visit, which may be nil and must not keep the bytes.
func Read(r io.Reader, visit func(ordinal int, line []byte) error) (*Tree, error) {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, MaxLineBytes)
	tree := &Tree{}
	for lines.Scan() {
		if err := lines.Err(); err != nil { // the scanner gives what it had before a read error as a last line
			return nil, err
		}
		tree.add(lines.Bytes())
		if visit == nil {
			continue
		}
		if err := visit(tree.Count(), lines.Bytes()); err != nil {
			return nil, err
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, fmt.Errorf("%w: line %d has more than %d bytes", ErrMalformed, tree.Count()+1, MaxLineBytes)
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	return tree, nil
}
