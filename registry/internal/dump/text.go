package dump

import (
	"bufio"
	"bytes"
	"io"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// pair is what a dump program writes first, and what it then writes last. Both begin a line.
type pair struct {
	opens, closes *regexp.Regexp
	after         string // ends the line before the opening one
}

func newPair(after, opens, closes string) pair {
	return pair{regexp.MustCompile(`\A` + opens), regexp.MustCompile(`\A` + closes), after}
}

// Places in pairs.
const mysqlTitle, mysqlSettings = 3, 4

var pairs = [...]pair{
	newPair("", `-- (?:PostgreSQL|openGauss) database cluster dump`, `-- \w+ database cluster dump complete`),
	newPair("", `-- (?:PostgreSQL|openGauss|Kingbase) database dump`, `-- \w+ database dump complete`),
	newPair("", `<mysqldump[ >]`, `</mysqldump>`),
	mysqlTitle: newPair("", `-- (?:MySQL|MariaDB) dump`, `-- Dump completed`),

	// Also without comments. mysqldump saves the session's settings first, and restores them last.
	mysqlSettings: newPair("", `/\*M?!\d+ SET @OLD_(?:SQL_NOTES|NOTE_VERBOSITY)=@@`, `/\*M?!\d+ SET \w+=(?:IFNULL\()?@OLD_(?:SQL_NOTES|NOTE_VERBOSITY)\b.*\*/;`),
	newPair("", `\\restrict \w`, `\\unrestrict \w`),
	newPair("PRAGMA foreign_keys=OFF;", `BEGIN TRANSACTION;`, `COMMIT;`), // SQLite
}

const (
	markInitials = `-</\BC` // with which the marks of pairs begin
	markBytes    = 160      // hold any mark
	trailerBytes = 1 << 10  // that a script may add behind a dump
)

var (
	// fullTitle tells the opening comment of a further dump from a value that quotes its first line.
	fullTitle = regexp.MustCompile(`\A-- .*\n--\r?\n(?:\r?\n|-- Host: |SET |\\restrict )`)

	statement = regexp.MustCompile(`(?m)^(?:CREATE (?:TABLE|DATABASE) |INSERT INTO |DROP TABLE |SET \w+ = )`)
	generated = regexp.MustCompile(`(?m)^(?:COPY \S+ .*FROM stdin;|/\*M?!\d{5})`) // nobody types these
	// foreignDump matches SQL as other programs write it, and the signatures of exports from Oracle, SQL Server and Redis.
	foreignDump = regexp.MustCompile(`(?im)^[ \t]*(?:create table|drop table|insert into|replace into|insert \[\w+\]\S*) .*[(;]|\A(?-i:...EXPORT:V\d|TAPE\x00|REDIS\d{4})`)
	// hasContent matches a line that defines or fills a table, or the roles of a PostgreSQL cluster.
	hasContent = regexp.MustCompile(`\A\s*(?:CREATE (?:\w+ ){0,2}TABLE |CREATE ROLE |INSERT |REPLACE |COPY |<table_(?:structure|data) )`)

	// mysqlError matches what mysqldump --force writes before it goes on to its closing lines.
	mysqlError = regexp.MustCompile(`\A(?:(?:mysqldump|mariadb-dump)(?:\.exe)?: (?:Got error|Couldn't|Error)|-- failed on view )`)

	finished = regexp.MustCompile(`(?i)(?:;|\*/|\n|\nGO|\n/)\s*\z`)
)

// text judges dumps as text. Each opening mark needs a closing one of its own, so that a whole dump does not hide an earlier one.
func (c *check) text(in *bufio.Reader) (End, error) {
	if bom, _ := in.Peek(3); hasPrefix(bom, "\xff\xfe", "\xef\xbb\xbf") { // as PowerShell redirects
		in = c.buffered(transform.NewReader(in, unicode.BOMOverride(transform.Nop)))
	}
	head, err := in.Peek(headBytes)
	if err == io.EOF {
		err = nil
	}
	if hasPrefix(head, tarContents+"\x00") { // cut in its first header
		return c.unmarked(), err
	}
	if bytes.IndexByte(head[:min(len(head), 512)], 0) >= 0 {
		return None, err
	}

	isGenerated := generated.Match(head)
	c.isDump = c.isDump || isGenerated || statement.Match(head)
	var s scanner
	for {
		if err := s.line(in); err == io.EOF {
			break
		} else if err != nil {
			return Unknown, err
		}
		if c.isDump = c.isDump || s.isOpen(); !c.isDump && s.read >= headBytes {
			break
		}
	}

	switch {
	case s.isOpen():
		return Cut, nil
	case !c.isDump || s.read == 0:
		return None, nil
	case s.closedAt > 0 && s.read-s.closedAt <= trailerBytes:
		return s.closedEnd(), nil
	case (c.Piped || isGenerated) && s.stopsInStatement():
		return Cut, nil
	}
	return c.unmarked(), nil
}

// scanner counts the marks of a text.
type scanner struct {
	open      [len(pairs)]int // opening marks that wait for their closing ones
	read      int64
	closedAt  int64  // where the last of those stands
	tail      []byte // the last bytes that were read
	inComment bool   // the last line is one
	filled    bool   // see hasContent
	failed    bool   // see mysqlError

	titleAt       int64 // where the last title of mysqldump stands
	titleReplaced bool  // its settings have followed, so their end is enough: scripts remove the closing comment for its date
}

// line reads a line, or as much of it as in holds.
func (s *scanner) line(in *bufio.Reader) error {
	ahead, _ := in.Peek(markBytes) // an error comes again
	if len(ahead) > 0 && (s.read == 0 || s.tail[len(s.tail)-1] == '\n') {
		s.inComment = hasPrefix(ahead, "--")
		if strings.IndexByte(markInitials, ahead[0]) >= 0 {
			s.count(ahead)
		}
		s.filled = s.filled || hasContent.Match(ahead)
		inMySQL := s.open[mysqlTitle] > 0 || s.open[mysqlSettings] > 0 // whose values have no line ends
		s.failed = s.failed || inMySQL && (s.inComment || ahead[0] == 'm') && mysqlError.Match(ahead)
	}

	const tailBytes = 32
	line, err := in.ReadSlice('\n')
	s.read += int64(len(line))
	s.tail = append(s.tail, line[max(0, len(line)-tailBytes):]...)
	s.tail = slices.Delete(s.tail, 0, max(0, len(s.tail)-tailBytes))
	if err == bufio.ErrBufferFull {
		return nil
	}
	return err
}

func (s *scanner) count(ahead []byte) {
	for i, p := range pairs {
		switch {
		case p.closes.Match(ahead):
			if i == mysqlTitle && s.titleReplaced {
				s.titleReplaced = false
			} else if s.open[i] > 0 {
				s.open[i], s.closedAt = s.open[i]-1, s.read
			}
		case !p.opens.Match(ahead), !bytes.HasSuffix(bytes.TrimSpace(s.tail), []byte(p.after)):
		case ahead[0] != '-' || !s.isOpen() || fullTitle.Match(ahead):
			s.opened(i)
		}
	}
}

func (s *scanner) opened(pair int) {
	s.open[pair]++
	switch {
	case pair == mysqlTitle:
		s.titleAt, s.titleReplaced = s.read, false
	case pair == mysqlSettings && s.open[mysqlTitle] > 0 && !s.titleReplaced && s.read-s.titleAt < headBytes:
		s.open[mysqlTitle]--
		s.titleReplaced = true
	}
}

// closedEnd judges a text that has all its closing marks. They prove only that nothing was cut off.
func (s *scanner) closedEnd() End {
	switch {
	case s.failed:
		return Failed
	case !s.filled:
		return Tableless
	}
	return Whole
}

func (s *scanner) isOpen() bool { return s.open != [len(pairs)]int{} }

func (s *scanner) stopsInStatement() bool {
	return !s.inComment && (!finished.Match(s.tail) || bytes.HasSuffix(bytes.TrimSpace(s.tail), []byte("),")))
}
