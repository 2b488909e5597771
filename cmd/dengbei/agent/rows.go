package agent

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"maps"
	"math/bits"
	"slices"
)

// Table says what a dump holds of one table.
type Table struct {
	Name string `json:"name"`
	Rows int64  `json:"rows"`
	// Digest is the sum, modulo 2^256, of the SHA-256 of every row as the dump writes it, 64 hex digits. The order of the rows does not
	// count: a database may return them in another one after it was loaded again.
	Digest string `json:"digest"`
	// Source says that Digest is of the values as the server stores them, queried apart from the dump, and not of the dump's text.
	Source bool `json:"source,omitempty"`
}

// tally counts the rows of many tables.
type tally map[string]*tableSum

type tableSum struct {
	rows int64
	sum  [4]uint64 // least significant word first
}

func (t tally) table(name string) *tableSum {
	s := t[name]
	if s == nil {
		s = &tableSum{}
		t[name] = s
	}
	return s
}

func (s *tableSum) add(row []byte) {
	s.rows++
	carry := uint64(0)
	for i := range s.sum {
		s.sum[i], carry = bits.Add64(s.sum[i], binary.LittleEndian.Uint64(row[8*i:]), carry)
	}
}

// tables returns the result by name.
func (t tally) tables() []Table {
	out := []Table{}
	for _, name := range slices.Sorted(maps.Keys(t)) {
		var sum []byte
		for _, word := range t[name].sum {
			sum = binary.LittleEndian.AppendUint64(sum, word)
		}
		out = append(out, Table{Name: name, Rows: t[name].rows, Digest: hex.EncodeToString(sum)})
	}
	return out
}

// lineStart is how much of a line is looked at to tell what it is; the rest may be of any length.
const lineStart = 256 << 10

// tablesOf reads a dump as SQL text. rowOf is told the beginning of every line and names the table of which it is a row, or returns "".
func tablesOf(r io.Reader, t tally, rowOf func(line []byte) string) ([]Table, error) {
	lines := bufio.NewReaderSize(r, lineStart)
	h := sha256.New()
	for {
		part, err := lines.ReadSlice('\n')
		table := ""
		if len(part) > 0 {
			table = rowOf(part)
		}
		h.Reset()
		for {
			if table != "" {
				h.Write(part)
			}
			if !errors.Is(err, bufio.ErrBufferFull) {
				break
			}
			part, err = lines.ReadSlice('\n')
		}
		if table != "" {
			t.table(table).add(h.Sum(nil))
		}
		if errors.Is(err, io.EOF) {
			return t.tables(), nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// postgresRest is where sequences and large objects are counted, statement by statement.
const postgresRest = "(sequences and large objects)"

// postgresTables reads the section "data" of what pg_dump or pg_restore writes as text.
func postgresTables(r io.Reader) ([]Table, error) {
	t := tally{}
	in := "" // the table whose rows come
	return tablesOf(r, t, func(line []byte) string {
		text := bytes.TrimRight(line, "\r\n")
		if in != "" {
			if string(text) == `\.` {
				in = ""
			}
			return in
		}
		if head, ok := bytes.CutSuffix(text, []byte(" FROM stdin;")); ok && bytes.HasPrefix(head, []byte("COPY ")) {
			in = string(head[len("COPY "):]) // with its columns
			t.table(in)
			return ""
		}
		for _, other := range []string{"--", "SET ", `\restrict `, `\unrestrict `, "SELECT pg_catalog.set_config("} {
			if bytes.HasPrefix(text, []byte(other)) {
				return ""
			}
		}
		if len(text) == 0 {
			return ""
		}
		return postgresRest
	})
}

// mysqlTables reads what mysqldump writes with one row a line.
func mysqlTables(r io.Reader) ([]Table, error) { return countMySQL(r, false) }

// countMySQL with routines also counts the lines of routines, triggers and events that look like rows, as [descriptorFormat1] does.
func countMySQL(r io.Reader, routines bool) ([]Table, error) {
	t := tally{}
	var body routineBody
	return tablesOf(r, t, func(line []byte) string {
		if body.holds(line) && !routines {
			return ""
		}
		for _, word := range []string{"CREATE TABLE `", "INSERT INTO `"} {
			rest, ok := bytes.CutPrefix(line, []byte(word))
			if !ok {
				continue
			}
			end := 0
			for end < len(rest) && (rest[end] != '`' || end+1 < len(rest) && rest[end+1] == '`') {
				if rest[end] == '`' {
					end++ // it is doubled in a name
				}
				end++
			}
			name := string(rest[:min(end, len(rest))])
			if word[0] == 'I' {
				return name
			}
			t.table(name)
		}
		return ""
	})
}

// routineBody tracks whether mysqldump is writing a routine, trigger or event, for which it changes the delimiter.
type routineBody bool

// holds must be given every line in turn.
func (b *routineBody) holds(line []byte) bool {
	if delimiter, ok := bytes.CutPrefix(line, []byte("DELIMITER ")); ok {
		*b = string(bytes.TrimSpace(delimiter)) != ";"
	}
	return bool(*b)
}

// eachLine calls do with every line and its line end. The line is valid during the call only.
func eachLine(r io.Reader, do func(line []byte) error) error {
	lines := newLineReader(r)
	for {
		line, err := lines.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = do(line)
		}
		if err != nil {
			return err
		}
	}
}

// maxLineBytes bounds the memory for one line. Neither database takes a statement or row above 1 GiB, which is 2 GiB in hex.
const maxLineBytes = 1<<31 - 1

type lineReader struct {
	scanner *bufio.Scanner
	number  int // of the last line returned
}

func newLineReader(r io.Reader) *lineReader {
	s := bufio.NewScanner(r)
	s.Buffer(make([]byte, 64<<10), maxLineBytes)
	searched := 0 // a long line arrives in many reads
	s.Split(func(b []byte, atEOF bool) (int, []byte, error) {
		n := len(b)
		if i := bytes.IndexByte(b[searched:], '\n'); i >= 0 {
			n = searched + i + 1
		} else if !atEOF || n == 0 {
			searched = n
			return 0, nil, nil
		}
		searched = 0
		return n, b[:n], nil
	})
	return &lineReader{scanner: s}
}

// next returns a line with its line end, valid until the next call, or [io.EOF].
func (l *lineReader) next() ([]byte, error) {
	if !l.scanner.Scan() {
		return nil, cmp.Or(l.scanner.Err(), io.EOF)
	}
	l.number++
	return l.scanner.Bytes(), nil
}
