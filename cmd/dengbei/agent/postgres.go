package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/text/encoding/simplifiedchinese"
)

func (p *Postgres) env() []string {
	if p.Passfile == "" {
		return nil
	}
	return []string{"PGPASSFILE=" + p.Passfile}
}

// dump takes one archive, which is one snapshot, and derives everything else from it.
func (p *Postgres) dump(ctx context.Context, dir string, d *Database) error {
	d.System, d.Dump, d.Schema = "postgresql", "database.dump", "schema.sql"
	archive := filepath.Join(dir, d.Dump)
	var version bytes.Buffer
	// Uncompressed: the centre compresses, and stores only what changed since the last dump.
	for _, c := range []*command{
		{name: "pg_dump", args: []string{"--version"}, out: &version},
		{name: "pg_dump", args: []string{"--no-password", "--format=custom", "--compress=0", "--file=" + archive, "--dbname=" + p.Connect}, env: append(p.env(), "PGTZ=UTC")},
		{name: "pg_restore", args: []string{"--schema-only", "--file=" + filepath.Join(dir, d.Schema), archive}},
	} {
		if err := c.run(ctx); err != nil {
			return err
		}
	}
	d.Program = strings.TrimSpace(version.String())
	err := piped(ctx, &command{name: "pg_restore", args: []string{"--section=data", "--file=-", archive}}, func(r io.Reader) (err error) {
		d.Tables, err = postgresTables(r)
		return err
	})
	for i := range d.Tables {
		d.Tables[i].Name = postgresName(d.Format, d.Tables[i].Name)
	}
	if err != nil || p.Format != "plain" {
		return err
	}
	d.Dump = "database.sql"
	if err := (&command{name: "pg_restore", args: []string{"--file=" + filepath.Join(dir, d.Dump), archive}}).run(ctx); err != nil {
		return err
	}
	return os.Remove(archive)
}

// postgresName returns a table's name, which is in the dump's encoding, as a descriptor of that format has it. JSON holds UTF-8 only.
func postgresName(format, name string) string {
	if utf8.ValidString(name) || format == descriptorFormat1 {
		return string([]rune(name)) // each invalid byte becomes U+FFFD
	}
	if text, err := simplifiedchinese.GB18030.NewDecoder().String(name); err == nil && !strings.ContainsRune(text, utf8.RuneError) {
		return text
	}
	return strconv.Quote(name)
}

// connect opens a connection without psql, which would run the backslash commands of a dump.
func (p *Postgres) connect(ctx context.Context) (*pgconn.PgConn, error) {
	connect := p.Connect
	isURL := strings.HasPrefix(connect, "postgres://") || strings.HasPrefix(connect, "postgresql://")
	quote := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	if !isURL && !strings.Contains(connect, "=") { // libpq's programs take a bare name for the database
		connect = "dbname='" + quote.Replace(connect) + "'"
	}
	switch {
	case p.Passfile == "":
	case !isURL:
		connect = "passfile='" + quote.Replace(p.Passfile) + "' " + connect
	case strings.Contains(connect, "?"):
		connect += "&passfile=" + url.PathEscape(p.Passfile)
	default:
		connect += "?passfile=" + url.PathEscape(p.Passfile)
	}
	config, err := pgconn.ParseConfig(connect)
	if err != nil {
		return nil, err
	}
	// pgconn sends the libpq keywords that it does not know, such as keepalives, to the server, which refuses them.
	maps.DeleteFunc(config.RuntimeParams, func(name, _ string) bool { return name != "options" && name != "application_name" })
	return pgconn.ConnectConfig(ctx, config)
}

func (p *Postgres) checkEmpty(ctx context.Context) error {
	var count bytes.Buffer
	const user = "SELECT count(*) FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'"
	args := []string{"--no-psqlrc", "--no-password", "--quiet", "--tuples-only", "--no-align", "--dbname=" + p.Connect, "--command=" + user}
	if err := (&command{name: "psql", args: args, env: p.env(), out: &count}).run(ctx); err != nil {
		return err
	}
	if n := strings.TrimSpace(count.String()); n != "0" {
		return fmt.Errorf("%w: %s tables and indexes are in it", ErrNotEmpty, n)
	}
	return nil
}

func (p *Postgres) reload(ctx context.Context, d *Database, dump string) ([]Table, error) {
	if err := p.checkEmpty(ctx); err != nil {
		return nil, err
	}
	load := p.loadArchive
	if strings.HasSuffix(dump, ".sql") {
		load = p.loadScript
	}
	encoding, err := load(ctx, dump)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrLoad, err)
	}
	return p.tablesLike(ctx, d, encoding)
}

// loadArchive loads a dump in the custom format and returns its encoding. pg_restore has no client commands.
func (p *Postgres) loadArchive(ctx context.Context, dump string) (encoding string, err error) {
	err = piped(ctx, &command{name: "pg_restore", args: []string{"--section=pre-data", "--file=-", dump}}, func(r io.Reader) error {
		return eachLine(r, func(line []byte) error {
			if encoding == "" {
				encoding = encodingSetBy(string(line))
			}
			return nil
		})
	})
	if err != nil {
		return "", err
	}
	args := []string{"--no-password", "--exit-on-error", "--no-owner", "--no-privileges", "--dbname=" + p.Connect, dump}
	return encoding, (&command{name: "pg_restore", args: args, env: p.env()}).run(ctx)
}

// loadScript loads a plain dump and returns its encoding. The file is read twice, so that nothing is loaded from one that is
// cut off or holds a client command.
func (p *Postgres) loadScript(ctx context.Context, dump string) (encoding string, err error) {
	f, err := os.Open(dump)
	if err != nil {
		return "", err
	}
	defer f.Close()
	err = eachStatement(f, func(sql string, _ io.Reader) error {
		if encoding == "" {
			encoding = encodingSetBy(sql)
		}
		return nil
	})
	if err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", dump, err)
	}
	conn, err := p.connect(ctx)
	if err != nil {
		return "", err
	}
	err = eachStatement(f, func(sql string, rows io.Reader) (err error) {
		switch {
		case rows != nil:
			_, err = conn.CopyFrom(ctx, rows, sql)
		case !namesRole(sql):
			_, err = conn.ExecParams(ctx, sql, nil, nil, nil, nil).Close()
		}
		return err
	})
	if err != nil {
		err = fmt.Errorf("%s: %w", dump, err)
	}
	return encoding, errors.Join(err, conn.Close(ctx))
}

// encodingSetBy returns the encoding that a statement of a dump selects, or "".
func encodingSetBy(sql string) string {
	rest, ok := strings.CutPrefix(sql, "SET client_encoding = '")
	if !ok {
		return ""
	}
	encoding, _, _ := strings.Cut(rest, "'")
	return encoding
}

// tablesLike counts the loaded tables as the source server wrote them. How it wrote bytea, and for the first format its time
// zone, is not recorded: the likely settings are tried in turn while tables differ. No setting makes other values look equal.
func (p *Postgres) tablesLike(ctx context.Context, d *Database, encoding string) ([]Table, error) {
	zones := []string{"UTC"}
	if d.Format == descriptorFormat1 {
		zones = []string{"", "Asia/Shanghai", "UTC"} // "" is the server's own, or $PGTZ
	}
	args := []string{"--no-password", "--section=data", "--dbname=" + p.Connect}
	if encoding != "" {
		args = append(args, "--encoding="+encoding)
	}
	var best []Table
	for _, bytea := range []string{"", "escape", "hex"} {
		for _, zone := range zones {
			env := p.env()
			if zone != "" {
				env = append(env, "PGTZ="+zone)
			}
			if bytea != "" {
				env = append(env, "PGOPTIONS="+os.Getenv("PGOPTIONS")+" -c bytea_output="+bytea)
			}
			var tables []Table
			err := piped(ctx, &command{name: "pg_dump", args: args, env: env}, func(r io.Reader) (err error) {
				tables, err = postgresTables(r)
				return err
			})
			if err != nil {
				return nil, err
			}
			for i := range tables {
				tables[i].Name = postgresName(d.Format, tables[i].Name)
			}
			if best == nil || differing(d.Tables, tables) < differing(d.Tables, best) {
				best = tables
			}
			// Other settings cannot change the number of rows.
			if !slices.ContainsFunc(compare(d.Tables, best), func(c Compared) bool { return !c.Equal() && c.Dumped.Rows == c.Reloaded.Rows }) {
				return best, nil
			}
		}
	}
	return best, nil
}

func differing(before, after []Table) int {
	return len(slices.DeleteFunc(compare(before, after), Compared.Equal))
}
