package delivery

import (
	"bytes"
	"regexp"
)

// dumpEnd is what the end of a stream shows.
type dumpEnd int

const (
	noDump       dumpEnd = iota
	dumpWhole            // it has the closing lines that its opening lines announce
	dumpCut              // it lacks them, or stops within a statement
	dumpUnmarked         // it would look the same if it had broken off
)

// dumpMarks are what dump programs write first, and what they then write last. The first that a dump opens with counts.
var dumpMarks = []struct{ opens, closes *regexp.Regexp }{
	{regexp.MustCompile(`-- PostgreSQL database cluster dump`), regexp.MustCompile(`-- PostgreSQL database cluster dump complete`)},
	{regexp.MustCompile(`-- PostgreSQL database dump`), regexp.MustCompile(`-- PostgreSQL database dump complete`)},
	{regexp.MustCompile(`-- (?:MySQL|MariaDB) dump`), regexp.MustCompile(`-- Dump completed`)},

	// Without comments. mysqldump saves the session's settings first, and restores them last.
	{regexp.MustCompile(`(?m)^/\*M?!\d+ SET @OLD_(?:SQL_NOTES|NOTE_VERBOSITY)=@@`), regexp.MustCompile(`(?m)^/\*M?!\d+ SET \w+=@OLD_(?:SQL_NOTES|NOTE_VERBOSITY) \*/;`)},
	{regexp.MustCompile(`(?m)^\\restrict \w`), regexp.MustCompile(`(?m)^\\unrestrict \w+\s*\z`)},
	{regexp.MustCompile(`(?m)^PRAGMA foreign_keys=OFF;\r?\nBEGIN TRANSACTION;`), regexp.MustCompile(`(?m)^COMMIT;\s*\z`)}, // SQLite
}

var (
	dumpName     = regexp.MustCompile(`(?i)\.(?:sql|dump|dmp|pgdump)(?:\.[\w-]+)*$`)
	sqlStatement = regexp.MustCompile(`(?m)^(?:CREATE (?:TABLE|DATABASE) |INSERT INTO |DROP TABLE |COPY \S+ .*FROM stdin;|SET \w+ = |/\*M?!\d{5})`)
)

// endOfDump judges a stream by its name, and by its first and last bytes.
func endOfDump(name string, head, tail []byte) dumpEnd {
	if bytes.HasPrefix(head, []byte("PGDMP")) { // the custom format of pg_dump, whose table of contents quotes statements
		return dumpUnmarked
	}
	if bytes.IndexByte(head[:min(len(head), 512)], 0) >= 0 { // no text: the dumps in a TAR file do not end where it does
		head = nil
	}
	for _, m := range dumpMarks {
		switch {
		case !m.opens.Match(head):
		case lastMatch(m.closes, tail) >= max(lastMatch(m.opens, tail), 0): // a further dump may have begun behind a whole one
			return dumpWhole
		default:
			return dumpCut
		}
	}

	switch isSQL := sqlStatement.Match(head); {
	case isSQL && !bytes.HasSuffix(tail, []byte("\n")) && !bytes.HasSuffix(tail, []byte(";")):
		return dumpCut
	case isSQL, dumpName.MatchString(name):
		return dumpUnmarked
	}
	return noDump
}

// lastMatch returns where the last match begins, or -1.
func lastMatch(pattern *regexp.Regexp, text []byte) int {
	all := pattern.FindAllIndex(text, -1)
	if len(all) == 0 {
		return -1
	}
	return all[len(all)-1][0]
}
