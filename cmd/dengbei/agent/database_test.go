package agent

import (
	"io"
	"slices"
	"strings"
	"testing"
)

func TestStatementsOfAScript(t *testing.T) {
	for _, tt := range []struct {
		name, script string
		want         []string
		wantErr      string
	}{
		{"comments and restrict", "-- a; \\x\n\\restrict K1\n/* b; /* c */ */ SET a = 1; SET b = ';\n\\!';\n\\unrestrict K1\n", []string{"SET a = 1;", "SET b = ';\n\\!';"}, ""},
		{"rows", "COPY t (a) FROM stdin;\r\n\\\\.\r\n\\.\r\nSELECT 1;", []string{"COPY t (a) FROM stdin;\\\\.\r\n", "SELECT 1;"}, ""},
		{"dollars", "SELECT a$b$, $1, $_$;$$;$_$;", []string{"SELECT a$b$, $1, $_$;$$;$_$;"}, ""},
		{"a transaction is no body", "BEGIN;\nCOMMIT;\n", []string{"BEGIN;", "COMMIT;"}, ""},
		{"a command inside a line", "SELECT 1;\nSELECT 2 \\gexec\n", []string{"SELECT 1;"}, "line 2: the dump holds a psql command"},
		{"cut off in a statement", "SELECT 'a;\n", nil, "ends inside a statement"},
		{"cut off in rows", "COPY t (a) FROM stdin;\n1\n", []string{"COPY t (a) FROM stdin;1\n"}, "ends inside the rows"},
		{"another COPY", "copy t to program 'true';", nil, "a COPY that pg_dump does not write"},
	} {
		var got []string
		err := eachStatement(strings.NewReader(tt.script), func(sql string, rows io.Reader) (err error) {
			var b []byte
			if rows != nil {
				b, err = io.ReadAll(rows)
			}
			got = append(got, sql+string(b))
			return err
		})
		if !slices.Equal(got, tt.want) || (err == nil) != (tt.wantErr == "") || err != nil && !strings.Contains(err.Error(), tt.wantErr) {
			t.Errorf("%s: %q, %v; want %q, %q", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}

func TestMissingGrants(t *testing.T) {
	const four = "GRANT SELECT, SHOW VIEW, EVENT, TRIGGER ON "
	for _, tt := range []struct {
		name    string
		grants  []string
		hasProc bool
		want    string
	}{
		{"everything", []string{"GRANT ALL PRIVILEGES ON *.* TO `root`@`localhost`"}, true, ""},
		{"wildcards", []string{four + "`min%`.* TO u", "GRANT SELECT ON `mysql`.`proc` TO u"}, true, ""},
		{"an escaped underscore", []string{four + "`min\\_zheng`.* TO u", "GRANT BACKUP_ADMIN,SHOW_ROUTINE ON *.* TO u"}, false, ""},
		{"another database", []string{four + "`min\\_`.* TO u"}, true, "SELECT, SHOW VIEW, TRIGGER, EVENT ON `min_zheng`.*; SELECT ON mysql.proc"},
		{"one table", []string{"GRANT ALL PRIVILEGES ON `min_zheng`.`t` TO u"}, false, "SELECT, SHOW VIEW, TRIGGER, EVENT ON `min_zheng`.*; SHOW_ROUTINE ON *.*"},
		{"a partial revoke", []string{four + "*.* TO u", "REVOKE TRIGGER ON `min_zheng`.* FROM u"}, false, "TRIGGER ON `min_zheng`.*"},
	} {
		if got := strings.Join(missingGrants(tt.grants, "min_zheng", tt.hasProc), "; "); got != tt.want {
			t.Errorf("%s: missing %q; want %q", tt.name, got, tt.want)
		}
	}
}

func TestGTIDsAreNotLoaded(t *testing.T) {
	const dump = "SET @@SESSION.SQL_LOG_BIN= 0;\nSET @@GLOBAL.GTID_PURGED=/*!80000 '+'*/ 'a:1-10,\nb:1-2';\nINSERT INTO `t` VALUES (1);\n"
	got, err := io.ReadAll(&editedLines{lines: newLineReader(strings.NewReader(dump)), edit: forOtherServer()})
	if want := "\n\n\nINSERT INTO `t` VALUES (1);\n"; err != nil || string(got) != want {
		t.Errorf("loaded: %q, %v; want %q", got, err, want)
	}
}

func FuzzStatements(f *testing.F) {
	f.Add("CREATE FUNCTION f() BEGIN ATOMIC SELECT $a$;$a$; END;\nCOPY t FROM stdin;\n1\n\\.\n")
	f.Fuzz(func(t *testing.T, script string) {
		_ = eachStatement(strings.NewReader(script), func(sql string, _ io.Reader) error {
			if !strings.Contains(script, sql) {
				t.Errorf("statement %q is not in the script", sql)
			}
			return nil
		})
	})
}
