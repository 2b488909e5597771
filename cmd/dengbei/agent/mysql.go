package agent

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"dengbei/node/durable"
)

// arguments puts the option file first, as the programs want it. 1 GiB is the largest packet that a server allows.
func (m *MySQL) arguments(args ...string) []string {
	args = append([]string{"--max-allowed-packet=1073741824", "--skip-force"}, args...)
	if m.Options == "" {
		return args
	}
	return append([]string{"--defaults-extra-file=" + m.Options}, args...)
}

// client returns the mysql program, reading SQL from in. With --binary-mode it runs no command of its own but DELIMITER and
// the choice of character set, and with --local-infile=0 it sends no file of this machine to the server.
func (m *MySQL) client(in io.Reader, args ...string) *command {
	safe := []string{"--batch", "--binary-mode", "--local-infile=0", "--skip-reconnect", "--default-character-set=utf8mb4"}
	return &command{name: "mysql", args: m.arguments(slices.Concat(safe, args, []string{m.Database})...), in: in}
}

// mysqldump is the installed dump program.
type mysqldump struct {
	*MySQL
	version string
}

func (m *MySQL) program(ctx context.Context) (mysqldump, error) {
	var version bytes.Buffer
	err := (&command{name: "mysqldump", args: []string{"--version"}, out: &version}).run(ctx)
	return mysqldump{m, strings.TrimSpace(version.String())}, err
}

func (p mysqldump) isMariaDB() bool { return strings.Contains(p.version, "MariaDB") }

// command dumps the given tables, or all, with one row a line, so that rows can be counted in the text.
func (p mysqldump) command(options []string, tables ...string) *command {
	args := []string{"--single-transaction", "--skip-extended-insert", "--no-autocommit", "--hex-blob", "--no-tablespaces",
		"--skip-dump-date", "--skip-comments", "--default-character-set=utf8mb4"}
	if !p.isMariaDB() {
		// GTIDs belong to the source server, and only MySQL 8 and later have the statistics that its program asks for.
		args = append(args, "--set-gtid-purged=OFF", "--loose-column-statistics=0")
	}
	return &command{name: "mysqldump", args: p.arguments(slices.Concat(args, options, []string{"--", p.Database}, tables)...)}
}

func withRoutines(more ...string) []string {
	return append([]string{"--routines", "--triggers", "--events"}, more...)
}

// write writes a dump to w and counts its tables. begun is called once the dump has its snapshot, unless there is no table.
//
// Converting GBK and similar character sets to Unicode loses characters, so if a column has one, all strings are dumped
// unconverted, as hex. The dump is still loaded as utf8mb4: under SET NAMES binary the server misreads defaults and ENUM
// members and refuses JSON.
func (p mysqldump) write(ctx context.Context, w io.Writer, s mysqlSchema, begun func() error, options []string, tables ...string) (counted []Table, err error) {
	unconverted := s.needsBytes()
	if unconverted {
		options = append(options, "--default-character-set=binary")
		if !p.isMariaDB() && strings.ContainsFunc(p.Database, func(r rune) bool { return r > unicode.MaxASCII }) {
			options = append(options, "--init-command=SET character_set_client = utf8mb4") // or MySQL misreads the database's name
		}
	}
	var body routineBody
	edit := func(line []byte) (_ []byte, err error) {
		switch {
		case body.holds(line):
		case begun != nil && bytes.HasPrefix(line, []byte("CREATE TABLE ")):
			err, begun = begun(), nil
		case unconverted && bytes.HasPrefix(line, []byte("/*!")) && bytes.HasSuffix(bytes.TrimSpace(line), []byte(" SET NAMES binary */;")):
			line = bytes.Replace(line, []byte("binary"), []byte("utf8mb4"), 1)
		case unconverted:
			return s.spellTextTypes(line)
		}
		return line, err
	}
	err = piped(ctx, p.command(options, tables...), func(r io.Reader) (err error) {
		counted, err = mysqlTables(io.TeeReader(&editedLines{lines: newLineReader(r), edit: edit}, w))
		return err
	})
	return counted, err
}

// spellTextTypes rewrites, in a row of an unconverted dump, the values of MariaDB's UUID and INET columns from hex to text. The
// server would take the hex for the internal form and store NULL.
func (s mysqlSchema) spellTextTypes(line []byte) ([]byte, error) {
	for _, t := range s.withTextTypes {
		if !bytes.HasPrefix(line, []byte("INSERT INTO "+quoteName(t.name)+" ")) {
			continue
		}
		// All strings are hex, so no value holds a parenthesis or a comma.
		from, to := bytes.LastIndexByte(line, '(')+1, bytes.LastIndexByte(line, ')')
		values := bytes.Split(line[from:max(from, to)], []byte(","))
		if len(values) != len(t.columns) {
			return nil, fmt.Errorf("table %s has %d columns and a row of the dump has %d", t.name, len(t.columns), len(values))
		}
		for i, c := range t.columns {
			if digits, ok := bytes.CutPrefix(values[i], []byte("0x")); ok && c.isTextType() {
				text, err := hex.AppendDecode([]byte("'"), digits)
				if err != nil {
					return nil, fmt.Errorf("table %s, column %s: %w", t.name, c.name, err)
				}
				values[i] = append(text, '\'')
			}
		}
		return slices.Concat(line[:from], bytes.Join(values, []byte(",")), line[to:]), nil
	}
	return line, nil
}

// editedLines reads lines as edit returns them.
type editedLines struct {
	lines *lineReader
	edit  func(line []byte) ([]byte, error)
	rest  []byte
	err   error
}

func (e *editedLines) Read(b []byte) (n int, err error) {
	for n < len(b) && e.err == nil {
		if len(e.rest) == 0 {
			if e.rest, e.err = e.lines.next(); e.err == nil {
				e.rest, e.err = e.edit(e.rest)
			}
		}
		k := copy(b[n:], e.rest)
		n, e.rest = n+k, e.rest[k:]
	}
	return n, e.err
}

// dump writes the dump and the schema, and takes each table's digest from the server.
//
// MySQL cannot share a snapshot between connections. So one snapshot is opened just before the dump's and one just after it; a
// table that is the same in both was the same in the dump's. Tables outside snapshots are read before and after the whole dump.
func (m *MySQL) dump(ctx context.Context, dir string, d *Database) error {
	d.System, d.Dump, d.Schema = "mysql", "database.sql", "schema.sql"
	p, err := m.program(ctx)
	if err != nil {
		return err
	}
	d.Program = p.version
	before, err := m.connect(ctx)
	if err != nil {
		return err
	}
	defer before.close()
	after, err := m.connect(ctx)
	if err != nil {
		return err
	}
	defer after.close()
	if err := before.checkGrants(m.Database); err != nil {
		return err
	}
	s, err := before.schema()
	if err != nil {
		return err
	}
	first, second := tally{}, tally{}
	if err := before.digest(first, s.tables, func(t *mysqlTable) bool { return !t.inSnapshot }); err != nil {
		return err
	}
	if err := before.begin(); err != nil {
		return err
	}
	var dumped []Table
	err = durable.Stream(filepath.Join(dir, d.Dump), 0o600, true, func(w io.Writer) (err error) {
		dumped, err = p.write(ctx, w, s, after.begin, withRoutines())
		return err
	})
	if err != nil {
		return err
	}
	if err := before.digest(first, s.tables, func(t *mysqlTable) bool { return t.inSnapshot }); err != nil {
		return err
	}
	// A transaction holds the locks of the tables it has read. A waiting ALTER TABLE would block the next reader behind it for ever.
	before.close()
	if err := after.digest(second, s.tables, func(*mysqlTable) bool { return true }); err != nil {
		return err
	}
	after.close()
	d.Tables, d.Warnings = fromSource(dumped, first.tables(), second.tables())
	d.Warnings = append(s.warnings(), d.Warnings...)
	return durable.Stream(filepath.Join(dir, d.Schema), 0o600, true, func(w io.Writer) error {
		c := p.command(withRoutines("--no-data"))
		c.out = w
		return c.run(ctx)
	})
}

// fromSource replaces the digests of the dump's text by those of the source, for each table that was the same before and after.
func fromSource(dumped, before, after []Table) (tables []Table, warnings []string) {
	tables = slices.Clone(dumped)
	for _, c := range compare(before, after) {
		if !c.Equal() {
			warnings = append(warnings, fmt.Sprintf("table %s changed during the dump: a reload is compared with the dump, not with the source", c.Name))
			continue
		}
		source := c.Dumped
		source.Source = true
		i := slices.IndexFunc(tables, func(t Table) bool { return t.Name == c.Name })
		switch {
		case i < 0:
			warnings = append(warnings, fmt.Sprintf("table %s is missing from the dump", c.Name))
			tables = append(tables, source)
			continue
		case tables[i].Rows != source.Rows:
			warnings = append(warnings, fmt.Sprintf("table %s has %d rows and the dump has %d", c.Name, source.Rows, tables[i].Rows))
		}
		tables[i] = source
	}
	return tables, warnings
}
