package agent

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"sync"
)

func (m *MySQL) reload(ctx context.Context, d *Database, dump string) (tables []Table, err error) {
	p, err := m.program(ctx)
	if err != nil {
		return nil, err
	}
	if err := m.load(ctx, dump); err != nil {
		return nil, err
	}
	if d.Format == descriptorFormat1 {
		err = piped(ctx, p.command(withRoutines()), func(r io.Reader) (err error) {
			tables, err = countMySQL(r, true)
			return err
		})
		return tables, err
	}
	c, err := m.connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	s, err := c.schema()
	if err != nil {
		return nil, err
	}
	var byText []string // tables whose digest is of the dump's text
	stored := tally{}
	err = c.digest(stored, s.tables, func(t *mysqlTable) bool {
		text := slices.ContainsFunc(d.Tables, func(x Table) bool { return x.Name == t.dumpName() && !x.Source })
		if text {
			byText = append(byText, t.name)
		}
		return !text
	})
	if err == nil && len(byText) > 0 {
		tables, err = p.write(ctx, io.Discard, s, nil, nil, byText...)
	}
	for _, t := range stored.tables() {
		t.Source = true
		tables = append(tables, t)
	}
	return tables, err
}

func (m *MySQL) load(ctx context.Context, dump string) error {
	f, err := os.Open(dump)
	if err != nil {
		return err
	}
	defer f.Close()
	longest := 0
	err = eachLine(f, func(line []byte) error {
		longest = max(longest, len(line))
		return ctx.Err()
	})
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", dump, err)
	}
	if err := m.checkTarget(ctx, longest); err != nil {
		return err
	}
	// Without --comments the client strips the comments from routines.
	if err := m.client(&editedLines{lines: newLineReader(f), edit: forOtherServer()}, "--comments").run(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrLoad, err)
	}
	return nil
}

// checkTarget checks that the database is empty and that its server takes a statement of statementBytes.
func (m *MySQL) checkTarget(ctx context.Context, statementBytes int) error {
	c, err := m.connect(ctx)
	if err != nil {
		return err
	}
	defer c.close()
	there, err := c.lines("SHOW TABLES")
	if err != nil {
		return err
	}
	if len(there) > 0 {
		return fmt.Errorf("%w: %d tables are in it", ErrNotEmpty, len(there))
	}
	return c.query("SELECT @@max_allowed_packet", func(row string) error {
		limit, err := strconv.Atoi(row)
		if err == nil && limit < statementBytes {
			err = fmt.Errorf("the dump holds a row of %d bytes and the server takes %d; nothing was loaded. Run SET GLOBAL max_allowed_packet = 1073741824 there and try again",
				statementBytes, limit)
		}
		return err
	})
}

var namedDatabase = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("^ALTER DATABASE (`[^`]*`)+ ") })

// forOtherServer returns an editor of lines that removes what ties a dump to its source: the GTIDs, which a server that has any
// of them refuses with error 3546, and the source's name where a routine needs another collation of the database.
func forOtherServer() func(line []byte) ([]byte, error) {
	var body routineBody
	skipping := false // the list of GTIDs may have several lines
	return func(line []byte) ([]byte, error) {
		// An event's ALTER DATABASE stands inside the changed delimiter.
		if bytes.HasPrefix(line, []byte("ALTER DATABASE ")) {
			return namedDatabase().ReplaceAll(line, []byte("ALTER DATABASE ")), nil
		}
		if body.holds(line) {
			return line, nil
		}
		for _, start := range []string{"SET @@GLOBAL.GTID_PURGED", "SET @@SESSION.SQL_LOG_BIN"} {
			skipping = skipping || bytes.HasPrefix(line, []byte(start))
		}
		if skipping {
			skipping = !bytes.HasSuffix(bytes.TrimSpace(line), []byte(";"))
			return []byte("\n"), nil // the client's errors name lines
		}
		return line, nil
	}
}
