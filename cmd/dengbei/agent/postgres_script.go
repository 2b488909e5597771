package agent

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// errClientCommand is returned for a plain PostgreSQL dump that holds a command for psql.
var errClientCommand = errors.New("the dump holds a psql command, which pg_dump does not write; nothing was loaded")

// eachStatement splits a script that pg_dump wrote. For COPY, rows yields the data that follows the statement; otherwise it is nil.
//
// Safety does not rest on this parser: whatever it returns goes to the server as SQL.
func eachStatement(r io.Reader, do func(sql string, rows io.Reader) error) error {
	lines := newLineReader(r)
	var s statement
	for {
		line, err := lines.next()
		if errors.Is(err, io.EOF) {
			if len(s.text) > 0 || s.comments > 0 {
				return fmt.Errorf("line %d: the dump ends inside a statement", lines.number)
			}
			return nil
		}
		if err != nil {
			return err
		}
		if len(s.text) == 0 && restrictLine().Match(line) {
			continue
		}
		for number := lines.number; len(line) > 0; {
			var ended bool
			if line, ended, err = s.scan(line); ended {
				line, err = runStatement(string(s.text), line, lines, do)
				s = statement{}
			}
			if err != nil {
				return fmt.Errorf("line %d: %w", number, err)
			}
		}
	}
}

// restrictLine matches the two psql commands that pg_dump does write.
var restrictLine = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\\(un)?restrict [A-Za-z0-9]+\r?\n?$`) })

// runStatement passes one statement to do, and returns what is still to be scanned of the line on which it ended.
func runStatement(sql string, rest []byte, lines *lineReader, do func(string, io.Reader) error) ([]byte, error) {
	if len(sql) < 4 || !strings.EqualFold(sql[:4], "COPY") {
		return rest, do(sql, nil)
	}
	if !strings.HasSuffix(sql, " FROM stdin;") || len(bytes.TrimSpace(rest)) > 0 {
		return nil, errors.New("the dump holds a COPY that pg_dump does not write")
	}
	rows := &copyRows{lines: lines}
	if err := do(sql, rows); err != nil {
		return nil, err
	}
	_, err := io.Copy(io.Discard, rows)
	return nil, err
}

// copyRows reads the data of a COPY up to its end marker.
type copyRows struct {
	lines *lineReader
	rest  []byte
	err   error
}

func (c *copyRows) Read(b []byte) (n int, err error) {
	for n < len(b) && c.err == nil {
		if len(c.rest) == 0 {
			c.rest, c.err = c.lines.next()
			if errors.Is(c.err, io.EOF) {
				c.err = errors.New("the dump ends inside the rows of a table")
			} else if string(bytes.TrimRight(c.rest, "\r\n")) == `\.` {
				c.rest, c.err = nil, io.EOF
			}
		}
		k := copy(b[n:], c.rest)
		n, c.rest = n+k, c.rest[k:]
	}
	return n, c.err
}

// statement collects one SQL statement, line by line.
type statement struct {
	text     []byte
	closer   string   // ends the open string or quoted name; "" outside one
	comments int      // open /* comments
	parens   int      // open parentheses: a rule has semicolons inside them
	blocks   int      // open BEGIN ATOMIC, and CASE inside it
	words    []string // the first four and the last, in lower case
}

// scan takes up line as far as the statement's end and returns the rest.
func (s *statement) scan(line []byte) (rest []byte, ended bool, err error) {
	for len(line) > 0 {
		n, c := 1, line[0]
		blank := s.comments > 0
		switch {
		case s.closer != "": // pg_dump escapes a quote by doubling it, which reads as two strings
			if n = bytes.Index(line, []byte(s.closer)); n < 0 {
				n = len(line)
			} else {
				n, s.closer = n+len(s.closer), ""
			}
		case bytes.HasPrefix(line, []byte("/*")):
			n, blank = 2, true
			s.comments++
		case s.comments > 0:
			if bytes.HasPrefix(line, []byte("*/")) {
				n = 2
				s.comments--
			}
		case bytes.HasPrefix(line, []byte("--")):
			n, blank = len(line), true
		case c == '\\':
			return nil, false, errClientCommand
		case c == '\'' || c == '"':
			s.closer = string(c)
		case c == '$':
			if tag := dollarTag().Find(line); tag != nil {
				n, s.closer = len(tag), string(tag)
			}
		case c == '(':
			s.parens++
		case c == ')':
			s.parens--
		case c == ';' && s.parens <= 0 && s.blocks == 0:
			s.text = append(s.text, c)
			return line[1:], true, nil
		case isWordByte(c):
			for n < len(line) && (isWordByte(line[n]) || line[n] == '$') {
				n++
			}
			s.word(strings.ToLower(string(line[:n])))
		default:
			blank = c <= ' '
		}
		if !blank || len(s.text) > 0 {
			s.text = append(s.text, line[:n]...)
		}
		line = line[n:]
	}
	return nil, false, nil
}

var dollarTag = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\$([A-Za-z_]\w*)?\$`) })

func isWordByte(c byte) bool {
	return c == '_' || c >= 0x80 || '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z'
}

// word follows the body of a function in standard SQL, whose semicolons do not end the statement.
func (s *statement) word(w string) {
	routine := slices.Contains(s.words, "function") || slices.Contains(s.words, "procedure")
	switch {
	case routine && s.parens == 0 && w == "atomic" && s.words[len(s.words)-1] == "begin", s.blocks > 0 && w == "case":
		s.blocks++
	case s.blocks > 0 && w == "end":
		s.blocks--
	}
	s.words = append(s.words[:min(len(s.words), 4)], w)
}

var roleStatement = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?s)^(GRANT |REVOKE |ALTER DEFAULT PRIVILEGES |(RE)?SET SESSION AUTHORIZATION|ALTER .* OWNER TO (\w+|("[^"]*")+);$)`)
})

// namesRole reports whether pg_restore would leave the statement out with --no-owner and --no-privileges.
func namesRole(sql string) bool { return roleStatement().MatchString(sql) }
