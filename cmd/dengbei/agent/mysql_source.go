package agent

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// mysqlConn is one connection, held by the stock client, which alone reads the option files and the password.
type mysqlConn struct {
	in    *os.File
	out   *lineReader
	close func() // may be called more than once
}

func (m *MySQL) connect(ctx context.Context) (*mysqlConn, error) {
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	out, stdout := io.Pipe()
	client := m.client(stdin, "--skip-column-names", "--skip-table", "--raw", "--quick", "--unbuffered")
	client.out = stdout
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		stdout.CloseWithError(cmp.Or(client.run(ctx), errors.New("mysql ended early")))
		stdin.Close()
	}()
	c := &mysqlConn{in: in, out: newLineReader(out), close: func() {
		in.Close()
		out.Close()
		cancel()
		<-ended
	}}
	// These settings decide how values read. The connection is idle for as long as the dump takes.
	_, err = c.lines("SET SESSION time_zone = '+00:00', sql_mode = '', sql_select_limit = DEFAULT, wait_timeout = 604800, net_write_timeout = 3600;\n" +
		"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// query calls do with each row of the result, whose fields are separated by tabs. After an error the connection is of no use.
func (c *mysqlConn) query(sql string, do func(row string) error) error {
	end := rand.Text()
	_, _ = fmt.Fprintf(c.in, "%s;\nSELECT '%s';\n", sql, end) // if the client has ended, reading says why
	for {
		line, err := c.out.next()
		if err != nil {
			return err
		}
		row := strings.TrimRight(string(line), "\r\n")
		if row == end {
			return nil
		}
		if err := do(row); err != nil {
			return err
		}
	}
}

func (c *mysqlConn) lines(sql string) (rows []string, err error) {
	err = c.query(sql, func(row string) error {
		rows = append(rows, row)
		return nil
	})
	return rows, err
}

func (c *mysqlConn) begin() error {
	_, err := c.lines("START TRANSACTION WITH CONSISTENT SNAPSHOT")
	return err
}

// mysqlSchema is the tables of a database that hold rows.
type mysqlSchema struct {
	tables        []*mysqlTable
	withTextTypes []*mysqlTable // those with a column that [mysqlColumn.isTextType]
}

type mysqlTable struct {
	name, engine string
	inSnapshot   bool // its engine has transactions
	versioned    bool // MariaDB keeps the history of its rows
	columns      []mysqlColumn
}

type mysqlColumn struct {
	name, dataType, charset string
	generated               bool
}

// isTextType reports whether values are written as text and stored in another form.
func (c mysqlColumn) isTextType() bool {
	return c.dataType == "uuid" || c.dataType == "inet4" || c.dataType == "inet6"
}

func quoteName(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// dumpName is the name as it stands between the backticks of a dump, and in [Table].
func (t *mysqlTable) dumpName() string { return strings.ReplaceAll(t.name, "`", "``") }

// fields runs a query for the given expressions. They travel as hex, because names may hold tabs and line ends.
func (c *mysqlConn) fields(expressions []string, from string, do func(fields []string)) error {
	return c.query("SELECT HEX(IFNULL("+strings.Join(expressions, ", '')), HEX(IFNULL(")+", '')) FROM "+from, func(row string) error {
		fields := strings.Split(row, "\t")
		if len(fields) != len(expressions) {
			return fmt.Errorf("mysql printed %q: want %d fields", row, len(expressions))
		}
		for i := range fields {
			b, err := hex.DecodeString(fields[i])
			if err != nil {
				return fmt.Errorf("mysql printed %q: %w", row, err)
			}
			fields[i] = string(b)
		}
		do(fields)
		return nil
	})
}

func (c *mysqlConn) schema() (mysqlSchema, error) {
	var s mysqlSchema
	byName := map[string]*mysqlTable{}
	err := c.fields([]string{"t.table_name", "t.engine", "e.transactions", "t.table_type"},
		"information_schema.tables t LEFT JOIN information_schema.engines e ON e.engine = t.engine "+
			"WHERE t.table_schema = DATABASE() AND t.table_type IN ('BASE TABLE', 'SYSTEM VERSIONED') ORDER BY 1",
		func(f []string) {
			t := &mysqlTable{name: f[0], engine: f[1], inSnapshot: f[2] == "YES", versioned: f[3] == "SYSTEM VERSIONED"}
			s.tables, byName[t.name] = append(s.tables, t), t
		})
	if err != nil {
		return s, err
	}
	err = c.fields([]string{"table_name", "column_name", "data_type", "character_set_name", "extra"},
		"information_schema.columns WHERE table_schema = DATABASE() ORDER BY ordinal_position",
		func(f []string) {
			if t := byName[f[0]]; t != nil {
				t.columns = append(t.columns, mysqlColumn{f[1], f[2], f[3], strings.Contains(f[4], " GENERATED")})
			}
		})
	for _, t := range s.tables {
		if slices.ContainsFunc(t.columns, mysqlColumn.isTextType) {
			s.withTextTypes = append(s.withTextTypes, t)
		}
	}
	return s, err
}

// needsBytes reports whether a column has a character set that does not survive conversion to utf8mb4 and back.
func (s mysqlSchema) needsBytes() bool {
	safe := []string{"", "binary", "ascii", "latin1", "utf8", "utf8mb3", "utf8mb4"}
	return slices.ContainsFunc(s.tables, func(t *mysqlTable) bool {
		return slices.ContainsFunc(t.columns, func(c mysqlColumn) bool { return !slices.Contains(safe, c.charset) })
	})
}

// warnings names what mysqldump cannot dump faithfully.
func (s mysqlSchema) warnings() (all []string) {
	for _, t := range s.tables {
		if !t.inSnapshot {
			all = append(all, fmt.Sprintf("table %s is outside the snapshot: its engine %s has no transactions", t.name, t.engine))
		}
		if t.versioned {
			all = append(all, fmt.Sprintf("table %s is system-versioned: the dump holds its current rows, not their history", t.name))
		}
		for _, c := range t.columns {
			if c.dataType == "float" && !c.generated {
				all = append(all, fmt.Sprintf("column %s.%s is a FLOAT: mysqldump may round it to six digits", t.name, c.name))
			}
		}
	}
	return all
}

// digest adds to sums the rows of the tables that want picks. The server hashes each value in its stored character set, so no
// conversion can hide a difference.
func (c *mysqlConn) digest(sums tally, tables []*mysqlTable, want func(*mysqlTable) bool) error {
	for _, t := range tables {
		if !want(t) {
			continue
		}
		values := []string{"''"}
		for _, column := range t.columns {
			value := quoteName(column.name)
			if column.dataType == "float" {
				value += " * 1e0" // all its digits
			}
			if !column.generated {
				values = append(values, "IFNULL(SHA2("+value+", 256), 'NULL')")
			}
		}
		sum := sums.table(t.dumpName())
		err := c.query("SELECT SHA2(CONCAT_WS(',', "+strings.Join(values, ", ")+"), 256) FROM "+quoteName(t.name), func(row string) error {
			hash, err := hex.DecodeString(row)
			if err != nil || len(hash) != 32 {
				return fmt.Errorf("mysql printed %q: want a SHA-256", row)
			}
			sum.add(hash)
			return nil
		})
		if err != nil {
			return fmt.Errorf("read table %s: %w", t.name, err)
		}
	}
	return nil
}
