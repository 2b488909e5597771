package agent

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
)

func dumpOf(t *testing.T, j Job) (string, *Database) {
	t.Helper()
	folder := t.TempDir()
	chunktest.Must(t, j.Dump(t.Context(), folder, time.Now()))
	d, err := ReadDatabase(folder)
	chunktest.Must(t, err)
	return folder, d
}

// reloads requires that exactly the named tables differ after a reload.
func reloads(t *testing.T, folder string, into Job, differ ...string) {
	t.Helper()
	tables, err := Reload(t.Context(), folder, into)
	if err != nil || len(tables) == 0 {
		t.Fatalf("Reload = %+v, %v", tables, err)
	}
	var got []string
	for _, c := range slices.DeleteFunc(slices.Clone(tables), Compared.Equal) {
		got = append(got, c.Name)
	}
	if !slices.Equal(got, differ) {
		t.Errorf("tables %q differ; want %q: %+v", got, differ, tables)
	}
}

func editFile(t *testing.T, path string, edit func(string) string) {
	t.Helper()
	b, err := os.ReadFile(path)
	chunktest.Must(t, err)
	text := edit(string(b))
	if text == string(b) {
		t.Fatalf("the edit does not change %s", path)
	}
	put(t, path, text)
}

func wantWarning(t *testing.T, d *Database, text string) {
	t.Helper()
	if !strings.Contains(strings.Join(d.Warnings, "\n"), text) {
		t.Errorf("warnings are %q; want %q", d.Warnings, text)
	}
}

const mysqlRoutines = "CREATE TABLE t (a int); CREATE TABLE log (a int); INSERT INTO t VALUES (1); CREATE VIEW v AS SELECT a FROM t;\nDELIMITER //\n" +
	"CREATE PROCEDURE p() BEGIN\nINSERT INTO `log` VALUES (1); -- 说明\nCREATE TABLE `made` (a int);\nEND//\n" +
	"CREATE TRIGGER tr AFTER INSERT ON t FOR EACH ROW BEGIN\nINSERT INTO `log` VALUES (2);\nEND//\nDELIMITER ;\n"

func TestMySQLDumps(t *testing.T) {
	chunktest.Long(t)
	onMySQLServers(t, func(t *testing.T, s *mysqlServer) {
		for name, test := range map[string]func(*testing.T, *mysqlServer){
			"bytes": mysqlKeepsBytes, "routines": mysqlKeepsRoutines, "grants": mysqlChecksGrants, "warnings": mysqlWarns,
			"writes": mysqlUnderWrites, "large row": mysqlLargeRow, "first format": mysqlFirstFormat, "commands": mysqlRunsNoCommand,
		} {
			t.Run(name, func(t *testing.T) { test(t, s) })
		}
	})
}

func mysqlKeepsBytes(t *testing.T, s *mysqlServer) {
	more, values, shown := "", "", ""
	if s.mariaDB {
		more, values, shown = ", uu uuid, ip inet6, hidden int INVISIBLE DEFAULT 4", ", '2e80fc97-012a-11f2-be7b-02fc00000001', '::1'", ", uu, ip"
	}
	source := s.database(t, "CREATE TABLE `人``员` (name varchar(9) CHARSET gbk, u text CHARSET utf8mb4, e enum('在职','退休') CHARSET gbk DEFAULT '退休', "+
		"j json, at timestamp NULL, b bit(3), p point, w char(3) CHARSET utf16, d double, twice double AS (d * 2)"+more+");"+
		"INSERT INTO `人``员` VALUES (_gbk x'CDF5AAA1955C', '𠀀\\n', '在职', '{\"a\": \"中,(\"}', '2026-01-02 03:04:05', 5, point(1, 2), '中', 0.1, DEFAULT"+values+"); INSERT INTO `人``员` () VALUES ()")
	folder, _ := dumpOf(t, source)
	into := s.database(t, "")
	reloads(t, folder, into)
	proof := "SELECT hex(name), hex(u), e, j, at, b + 0, hex(p), hex(w), twice" + shown + " FROM `人``员`; SHOW CREATE TABLE `人``员`"
	before, after := s.sql(t, source.MySQL.Database, proof), s.sql(t, into.MySQL.Database, proof)
	if before != after || !strings.Contains(after, "CDF5AAA1955C") {
		t.Errorf("the reload holds\n%s\nand the source\n%s", after, before)
	}
	// What a conversion would make of the name. Dumped again it would give the same text, so only the source's digest shows it.
	editFile(t, filepath.Join(folder, "database.sql"), strings.NewReplacer("0xCDF5AAA1", "0xCDF53F").Replace)
	reloads(t, folder, s.database(t, ""), "人``员")
}

func mysqlKeepsRoutines(t *testing.T, s *mysqlServer) {
	source := s.database(t, mysqlRoutines+"ALTER DATABASE CHARACTER SET gbk;")
	folder, d := dumpOf(t, source)
	if len(d.Tables) != 2 || d.Tables[0].Rows != 0 || d.Tables[1].Rows != 1 || len(d.Warnings) > 0 {
		t.Errorf("tables are %+v, warnings %q; want log with no row and t with one", d.Tables, d.Warnings)
	}
	s.sql(t, "", "DROP DATABASE "+source.MySQL.Database) // the dump names it where the routine needs the earlier collation
	into := s.database(t, "")
	reloads(t, folder, into)
	if text := s.sql(t, into.MySQL.Database, "SHOW CREATE PROCEDURE p; SHOW TRIGGERS"); !strings.Contains(text, "-- 说明") || !strings.Contains(text, "VALUES (2)") {
		t.Errorf("the reloaded routines are %s", text)
	}
}

func mysqlChecksGrants(t *testing.T, s *mysqlServer) {
	name := s.database(t, mysqlRoutines).MySQL.Database
	routines := "SHOW_ROUTINE ON *.*"
	if s.mariaDB {
		routines = "SELECT ON mysql.proc"
	}
	s.sql(t, "", "CREATE USER reader@localhost; CREATE USER owner@localhost; CREATE ROLE dumping; GRANT dumping TO reader@localhost; SET DEFAULT ROLE dumping "+
		map[bool]string{true: "FOR", false: "TO"}[s.mariaDB]+" reader@localhost; GRANT ALL ON "+name+".* TO owner@localhost")
	job := s.as(t, "reader", name)
	for _, step := range []struct{ grant, want string }{
		{"SELECT, SHOW VIEW, EVENT ON " + name + ".* TO reader@localhost", "TRIGGER ON"},
		{"SELECT, SHOW VIEW, EVENT, TRIGGER ON " + name + ".* TO dumping", "grant it " + routines},
	} {
		s.sql(t, "", "GRANT "+step.grant)
		if err := job.Dump(t.Context(), t.TempDir(), time.Now()); err == nil || !strings.Contains(err.Error(), step.want) {
			t.Errorf("after GRANT %s: Dump = %v; want %q", step.grant, err, step.want)
		}
	}
	owner := s.as(t, "owner", name)
	if err := owner.Dump(t.Context(), t.TempDir(), time.Now()); err == nil || !strings.Contains(err.Error(), "privileges") {
		t.Errorf("Dump by an account that may not read another's routine = %v; want an error about privileges", err)
	}
	s.sql(t, "", "GRANT "+routines+" TO reader@localhost")
	folder, _ := dumpOf(t, job)
	if b, err := os.ReadFile(filepath.Join(folder, "database.sql")); err != nil || !bytes.Contains(b, []byte("PROCEDURE `p`")) || !bytes.Contains(b, []byte("VALUES (2)")) {
		t.Errorf("with the grants that were asked for the dump is %s, %v", b, err)
	}
}

func mysqlWarns(t *testing.T, s *mysqlServer) {
	source := s.database(t, "CREATE TABLE old (a int) ENGINE=MyISAM; INSERT INTO old VALUES (1); CREATE TABLE f (a float); INSERT INTO f VALUES (1234567);"+
		"CREATE TABLE hidden (a int)")
	editFile(t, source.MySQL.Options, func(text string) string {
		return text + "[mysqldump]\nignore-table=" + source.MySQL.Database + ".hidden\n"
	})
	folder, d := dumpOf(t, source)
	wantWarning(t, d, "table old is outside the snapshot: its engine MyISAM")
	wantWarning(t, d, "column f.a is a FLOAT")
	wantWarning(t, d, "table hidden is missing")
	reloads(t, folder, s.database(t, ""), "f", "hidden")
}

// A write between the snapshots is no difference.
func mysqlUnderWrites(t *testing.T, s *mysqlServer) {
	source := s.database(t, "CREATE TABLE busy (a char(2) CHARSET gbk); CREATE TABLE quiet (a int); INSERT INTO quiet VALUES (1)")
	real, err := exec.LookPath("mysqldump")
	chunktest.Must(t, err)
	programs := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\nmysql --defaults-file='%s' --default-character-set=utf8mb4 -e \"INSERT INTO busy VALUES ('中')\" %s\nexec %s \"$@\"\n", source.MySQL.Options, source.MySQL.Database, real)
	chunktest.Must(t, os.WriteFile(filepath.Join(programs, "mysqldump"), []byte(script), 0o755))
	t.Setenv("PATH", programs+":"+os.Getenv("PATH"))
	folder, d := dumpOf(t, source)
	wantWarning(t, d, "table busy changed during the dump")
	if d.Tables[0].Source || !d.Tables[1].Source {
		t.Errorf("tables are %+v; want the source's digest for quiet only", d.Tables)
	}
	reloads(t, folder, s.database(t, ""))
}

func mysqlLargeRow(t *testing.T, s *mysqlServer) {
	s.sql(t, "", "SET GLOBAL max_allowed_packet = 33554432")
	folder, _ := dumpOf(t, s.database(t, "CREATE TABLE scan (b longblob); INSERT INTO scan VALUES (repeat('0123456789', 3000000))"))
	into := s.database(t, "")
	if _, err := Reload(t.Context(), folder, into); err == nil || !strings.Contains(err.Error(), "SET GLOBAL max_allowed_packet") {
		t.Errorf("Reload into a server with a small limit = %v; want the remedy", err)
	}
	s.sql(t, "", "SET GLOBAL max_allowed_packet = 1073741824")
	reloads(t, folder, into)
}

// A dump of the first format has the source's GTIDs, and its descriptor counts the INSERT statements of routines.
func mysqlFirstFormat(t *testing.T, s *mysqlServer) {
	source := s.database(t, mysqlRoutines).MySQL
	text := chunktest.Run(t, exec.Command("mysqldump", "--defaults-extra-file="+source.Options, "--single-transaction", "--skip-extended-insert", "--no-autocommit",
		"--hex-blob", "--routines", "--triggers", "--events", "--skip-dump-date", "--skip-comments", "--default-character-set=utf8mb4", source.Database))
	tables, err := countMySQL(strings.NewReader(text), true)
	if err != nil || tables[0].Rows != 2 || strings.Contains(text, "GTID_PURGED") == s.mariaDB {
		t.Fatalf("tables are %+v, %v in\n%s", tables, err, text)
	}
	folder := t.TempDir()
	put(t, filepath.Join(folder, "database.sql"), text)
	chunktest.Must(t, writeJSON(filepath.Join(folder, DescriptorName), Database{Format: descriptorFormat1, System: "mysql", Dump: "database.sql", Tables: tables}))
	reloads(t, folder, s.database(t, ""))
}

func mysqlRunsNoCommand(t *testing.T, s *mysqlServer) {
	folder, dir := t.TempDir(), t.TempDir()
	chunktest.Must(t, writeJSON(filepath.Join(folder, DescriptorName), Database{Format: descriptorFormat, System: "mysql", Dump: "database.sql"}))
	mark, other := filepath.Join(dir, "mark"), filepath.Join(dir, "other.sql")
	put(t, other, "CREATE TABLE sourced (a int);\n")
	into := s.database(t, "")
	editFile(t, into.MySQL.Options, func(text string) string { return text + "[mysql]\nforce\nnamed-commands\nlocal-infile=1\n" })
	put(t, filepath.Join(folder, "database.sql"), "SELECT 1;\n")
	if _, err := Reload(t.Context(), folder, into); err != nil {
		t.Fatalf("Reload without a command: %v", err)
	}
	for _, line := range []string{
		`\! touch ` + mark, `SELECT 1 \! touch ` + mark, "system touch " + mark, "SYSTEM touch " + mark + ";", `/*!50000 \! touch ` + mark + " */",
		"SELECT 1; system touch " + mark + ";", "DELIMITER //\nsystem touch " + mark + "//", "tee " + mark, `\T ` + mark, "pager touch " + mark, `\P touch ` + mark,
		"source " + other, `\. ` + other, `\e`, `\r mysql`, "CREATE TEMPORARY TABLE x (a text); LOAD DATA LOCAL INFILE '" + other + "' INTO TABLE x;",
	} {
		put(t, filepath.Join(folder, "database.sql"), line+"\nSELECT 1;\n")
		_, err := Reload(t.Context(), folder, into)
		_, marked := os.Stat(mark)
		if err == nil || errors.Is(err, ErrNotEmpty) || !gone(marked) {
			t.Fatalf("Reload of %q = %v, and the command's file: %v; want a refusal and no file", line, err, marked)
		}
	}
}

const postgresSample = `
CREATE ROLE "owner ""A"""; CREATE ROLE reader;
CREATE TABLE "人;员" (id serial, name text DEFAULT E'it''s; \\', at timestamptz, photo bytea);
INSERT INTO "人;员" (name, at, photo) VALUES ('王五', '2026-01-02 03:04:05+08', '\x00ff5c'), (E'\\.\n\\! true', NULL, NULL);
COMMENT ON TABLE "人;员" IS E'first;\n\\! true\nGRANT it';
CREATE FUNCTION f() RETURNS text LANGUAGE plpgsql AS $x$ BEGIN
RETURN $$;\$$; END $x$;
CREATE FUNCTION g(begin int) RETURNS int LANGUAGE sql BEGIN ATOMIC SELECT 1; SELECT CASE WHEN begin > 0 THEN 1 END; END;
CREATE TABLE 甲 (a int); CREATE TABLE 乙 (a int); INSERT INTO 乙 VALUES (1);
CREATE TABLE log (a int); CREATE RULE r AS ON DELETE TO "人;员" DO ALSO (INSERT INTO log VALUES (1); INSERT INTO log VALUES (2));
SELECT lo_from_bytea(4242, 'scan');
ALTER TABLE "人;员" OWNER TO "owner ""A"""; GRANT SELECT ON log TO reader; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader;`

func TestPostgresDumps(t *testing.T) {
	chunktest.Long(t)
	s := startPostgres(t)
	const proof = `SELECT id, name, at, encode(photo, 'hex'), f(), g(1), obj_description(tableoid), encode(lo_get(4242), 'hex') FROM "人;员"`
	source := s.database(t, "EUC_CN", "timezone = 'Asia/Shanghai'", "bytea_output = 'escape'")
	s.sql(t, source.Postgres.Connect, postgresSample)
	want := s.sql(t, source.Postgres.Connect, proof)
	folders := map[string]string{}
	for _, format := range []string{"custom", "plain"} {
		source.Postgres.Format = format
		folders[format], _ = dumpOf(t, source)
	}
	// The first format is in the source's time zone.
	first := t.TempDir()
	folders["first format"] = first
	put(t, filepath.Join(first, "database.sql"), chunktest.Run(t, exec.Command("pg_dump", "-d", source.Postgres.Connect)))
	tables, err := postgresTables(strings.NewReader(chunktest.Run(t, exec.Command("pg_dump", "--section=data", "-d", source.Postgres.Connect))))
	chunktest.Must(t, err)
	chunktest.Must(t, writeJSON(filepath.Join(first, DescriptorName), Database{Format: descriptorFormat1, System: "postgresql", Dump: "database.sql", Tables: tables}))
	s.sql(t, s.connect("postgres"), `DROP DATABASE d1; DROP ROLE "owner ""A""", reader`)

	for name, folder := range folders {
		t.Run(name+" on a server with another zone, encoding and roles", func(t *testing.T) {
			into := s.database(t, "UTF8", "timezone = 'America/New_York'")
			reloads(t, folder, into)
			if got := s.sql(t, into.Postgres.Connect, proof); got != want {
				t.Errorf("the reload holds\n%s\nand the source\n%s", got, want)
			}
		})
	}
	dump := filepath.Join(folders["plain"], "database.sql")
	t.Run("password file", func(t *testing.T) {
		s.sql(t, s.connect("postgres"), "CREATE ROLE guarded LOGIN PASSWORD 'secret'; CREATE DATABASE guarded OWNER guarded")
		passfile := filepath.Join(t.TempDir(), "pass 'file")
		chunktest.Must(t, os.WriteFile(passfile, []byte("*:*:*:guarded:secret\n"), 0o600))
		reloads(t, folders["plain"], Job{Postgres: &Postgres{Connect: "postgresql://guarded@/guarded?host=" + s.socket, Passfile: passfile}})
	})
	t.Run("another instant differs", func(t *testing.T) {
		editFile(t, dump, strings.NewReplacer("19:04:05+00", "19:04:05+08").Replace)
		tables, err := Reload(t.Context(), folders["plain"], s.database(t, "UTF8"))
		if err != nil || len(slices.DeleteFunc(tables, Compared.Equal)) != 1 {
			t.Errorf("Reload = %+v, %v; want one table that differs", tables, err)
		}
	})
	t.Run("commands", func(t *testing.T) {
		mark := filepath.Join(t.TempDir(), "mark")
		into := s.database(t, "UTF8")
		for _, line := range []string{
			`\! touch ` + mark, `SELECT 1; \! touch ` + mark, `SELECT 1 \g |touch ` + mark, `\o ` + mark, "\\restrict k\n\\unrestrict k\n\\! touch " + mark,
			"\\unrestrict `touch " + mark + "`", `\copy (SELECT 1) TO ` + mark, `SELECT E'\'' \! touch ` + mark + "\n';",
		} {
			put(t, dump, line+"\n")
			_, err := Reload(t.Context(), folders["plain"], into)
			if _, marked := os.Stat(mark); err == nil || !gone(marked) {
				t.Fatalf("Reload of %q = %v, and the command's file: %v; want a refusal and no file", line, err, marked)
			}
		}
	})
}
