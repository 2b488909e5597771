package reading

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/inspection/fournature"
)

func gzipped(t *testing.T, content string) string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	_, err := io.WriteString(z, content)
	must(t, err)
	must(t, z.Close())
	return b.String()
}

func tarOf(t *testing.T, name, content string) string {
	var b strings.Builder
	w := tar.NewWriter(&b)
	must(t, w.WriteHeader(&tar.Header{Name: name, Size: int64(len(content))}))
	_, err := io.WriteString(w, content)
	must(t, err)
	must(t, w.Close())
	return b.String()
}

func hasDumpFault(t *testing.T, form string, all files) bool {
	got, _ := findingsOf(t, packageOf(form, all))
	return slices.Contains(got, "WARN dump_cut") || slices.Contains(got, "WARN stream_unmarked")
}

func TestDumpsWithinArchives(t *testing.T) {
	begun := "-- MySQL dump 10.13\n" + strings.Repeat("INSERT INTO a VALUES (1);\n", 200)
	whole := begun + "-- Dump completed\n"
	for text, cut := range map[string]bool{begun: true, whole: false} {
		for name, content := range (files{
			"db.sql.zip":   zipped(t, files{"db.sql": text}),
			"night/db.zip": zipped(t, files{"a.log": "ok", "b.sql": text, "c.sql": whole, "d.sql": "", "e.sql": "CREATE TABLE a (i int)"}),
			"db.tar.gz":    gzipped(t, tarOf(t, "./db", text)),
			"db.tar":       tarOf(t, "night/db.sql.gz", gzipped(t, text)),
			"nested.zip":   zipped(t, files{"db.tgz": gzipped(t, tarOf(t, "db.sql", text))}),
			"packed.tgz":   gzipped(t, tarOf(t, "db.sql.zip", zipped(t, files{"db.sql": text}))),
			"db.gz.gz":     gzipped(t, gzipped(t, text)),
		}) {
			if hasDumpFault(t, "", files{name: content}) != cut {
				t.Errorf("%s: want it to wait: %t", name, cut)
			}
		}
		if hasDumpFault(t, "stream", files{"db.sql.tgz": gzipped(t, tarOf(t, "db.sql", text))}) != cut {
			t.Errorf("a stream: want it to wait: %t", cut)
		}
		if hasDumpFault(t, "", files{"db.txt": strings.Repeat(whole, 60) + text}) != cut {
			t.Errorf("a text file: want it to wait: %t", cut)
		}
	}
}

// The table of contents is from pg_dump 17 with -Fd: three tables, and large objects.
func TestDumpInTheDirectoryFormat(t *testing.T) {
	contents, err := os.ReadFile("testdata/toc.dat")
	must(t, err)
	const rows = "1\n\\.\n\n\n"

	for name, last := range map[string]files{
		"whole":              {"db/3478.dat.gz": gzipped(t, rows)},
		"without a table":    {},
		"with an empty file": {"db/3478.dat.gz": ""},
		"cut in gzip":        {"db/3478.dat.gz": gzipped(t, rows)[:15]},
		"cut after a row":    {"db/3478.dat": "1\n"},
	} {
		all := files{"db/toc.dat": string(contents), "db/3476.dat": rows, "db/3477.dat": rows, "db/blobs_3481.toc": "1 blob_1.dat\n", "other/1.dat": "x"}
		maps.Copy(all, last)
		if cut := name != "whole"; hasDumpFault(t, "", all) != cut || hasDumpFault(t, "", files{"a.zip": zipped(t, all)}) != cut {
			t.Errorf("%s: want it to wait: %t", name, cut)
		}
	}
}

func TestDumpThatCannotBeCheckedNeitherPassesNorWaits(t *testing.T) {
	const compact = "/*!40101 SET NAMES utf8 */;\nINSERT INTO a VALUES (1);\n"
	many := files{}
	for n := range fournature.MaxFindings + 1 {
		many[fmt.Sprintf("%d.sql", n)] = compact
	}

	for name, p := range map[string]fournature.Package{
		"no closing mark":       packageOf("", files{"a.sql": compact}),
		"in an archive":         packageOf("", files{"a.zip": zipped(t, files{"a.sql": compact})}),
		"in a piped archive":    packageOf("stream", files{"a.tar": tarOf(t, "a.sql", compact)}),
		"an unknown packing":    packageOf("", files{"a.sql.lzo": "\x89LZO\x00"}),
		"more than can be told": packageOf("", many),
	} {
		_, report := findingsOf(t, p)
		if i := contentItem(report); i.Result != fournature.Open || !i.Routine() || report.Doubted() {
			t.Errorf("%s: item 2-7 is %s, routine: %t", name, i.Result, i.Routine())
		}
	}

	if many["z.sql"] = compact + "INSERT IN"; !hasDumpFault(t, "", many) {
		t.Error("dumps that cannot be checked hide a truncated one")
	}
	_, report := findingsOf(t, packageOf("", files{"a.sql": "-- MySQL dump 10.13\n" + compact + "-- Dump completed\n", "a.sql.md5": "0 a.sql\n"}))
	if i := contentItem(report); i.Result != fournature.Pass {
		t.Errorf("a whole dump with its digest: item 2-7 is %s", i.Result)
	}
}

func contentItem(r *fournature.Report) *fournature.ItemResult {
	return &r.Items[slices.IndexFunc(r.Items, func(i fournature.ItemResult) bool { return i.ID == "2-7" })]
}

func TestSplitDump(t *testing.T) {
	const title, row, end = "-- MySQL dump 10.13\n--\n-- Host: a\n", "INSERT INTO a VALUES (1);\n", "-- Dump completed\n"
	rows := strings.Repeat(row, 100)
	whole := title + rows + rows + end
	packed := gzipped(t, whole)

	for name, tt := range map[string]struct {
		give  files
		waits bool
	}{
		"by size":                 {files{"a.sql.aa": whole[:2000], "a.sql.ab": whole[2000:4000], "a.sql.ac": whole[4000:]}, false},
		"by lines":                {files{"x00": title + row, "x01": rows, "x02": end}, false},
		"compressed":              {files{"a.sql.gz.001": packed[:len(packed)/2], "a.sql.gz.002": packed[len(packed)/2:]}, false},
		"without the last part":   {files{"a.sql.aa": whole[:2000], "a.sql.ab": whole[2000:4000]}, true},
		"without a middle part":   {files{"a.sql.aa": whole[:2000], "a.sql.ac": whole[4000:]}, true},
		"a truncated middle part": {files{"a.sql.aa": whole[:2000], "a.sql.ab": whole[2000:3000], "a.sql.ac": whole[4000:]}, true},
		"two nights, one failed":  {files{"a.sql.0101": title + rows, "a.sql.0102": whole}, true},
	} {
		if hasDumpFault(t, "", tt.give) != tt.waits {
			t.Errorf("%s: want it to wait: %t", name, tt.waits)
		}
	}
}

func TestWhichDumpsPassTheDefaultPolicy(t *testing.T) {
	const title, table, end = "-- MySQL dump 10.13\n", "CREATE TABLE `a` (`i` int);\n", "-- Dump completed\n"
	custom, err := os.ReadFile("../delivery/testdata/custom.dump")
	must(t, err)
	noise := strings.Repeat("\x00\x93\xc1\x07\xfe", 200)
	descriptor := func(warnings string) string {
		return `{"format": "dengbei-database/2", "warnings": [` + warnings + "]}\n"
	}

	for name, tt := range map[string]struct {
		form   string
		give   files
		passes bool
		codes  string // of item 2-7
	}{
		"PostgreSQL": {"", files{"database.dump": string(custom), "schema.sql": title + table + end, "database.json": descriptor("")}, true, ""},
		"MySQL with warnings": {"", files{"database.sql": title + table + end, "database.json": descriptor(
			`"column a.f is a FLOAT: mysqldump may round it to six digits", "table a changed during the dump: a reload is compared", "something new"`,
		)}, true, "dump_rounded dump_warning"},
		"a stream":                {"stream", files{"a.sql": title + table + end}, true, ""},
		"no closing mark":         {"", files{"a.sql": table}, true, "dump_unchecked"},
		"a format of its own":     {"", files{"a.dmp": noise, "export.log": "ok\n"}, true, "dump_unchecked"},
		"an empty database too":   {"", files{"a.sql": title + table + end, "b.sql": title + end}, true, "dump_no_table"},
		"no table at all":         {"", files{"a.sql": title + end}, false, "dump_unproven"},
		"an error":                {"", files{"a.sql": title + table + "mysqldump: Got error: 1044\n" + end}, false, "dump_failed"},
		"encrypted":               {"", files{"a.sql": noise}, false, "dump_unchecked"},
		"not recognised":          {"", files{"a.xyz": noise}, false, "dump_unchecked"},
		"something else with one": {"", files{"a.sql": title + table + end, "b.xyz": noise}, false, "dump_unchecked"},
	} {
		p := packageOf(tt.form, tt.give)
		p.Submission.Series = "社保库"
		_, report := findingsOf(t, p)

		var codes []string
		for _, f := range contentItem(report).Findings {
			codes = append(codes, f.Code)
		}
		warns := slices.ContainsFunc(report.Items, func(i fournature.ItemResult) bool { return i.ID == "3-3" && i.Result == fournature.Warn })
		if passes := !warns && !report.Doubted(); passes != tt.passes || strings.Join(codes, " ") != tt.codes {
			t.Errorf("%s: passes: %t, with %q; want %t, with %q", name, passes, codes, tt.passes, tt.codes)
		}
	}
}

func TestWhatIsNotUnderstoodDoesNotCountAsComplete(t *testing.T) {
	const whole, rows = "-- MySQL dump 10.13\nCREATE TABLE `a` (`i` int);\n-- Dump completed\n", "id,name\n1,a\n2,"
	const catalogue = "档号,题名\nA1,通知\n"
	noise := strings.Repeat("\x00\x93\xc1\x07\xfe", 200)

	for name, tt := range map[string]struct {
		form, series string
		give         files
		want         string // the files that are named as unchecked
	}{
		"of no known format":         {"", "", files{"a.bin": noise, "a.dat": noise, "a.db": noise, "a.xyz": noise, "night/b": noise}, "a.bin a.dat a.db a.xyz night/b"},
		"from SQL Server":            {"", "", files{"night/a.bak": noise}, "night/a.bak"},
		"in another dialect":         {"", "", files{"a": "insert into a values (1);\ninsert into a val"}, "a"},
		"compressed":                 {"", "", files{"a.gz": gzipped(t, rows)}, "a.gz"},
		"named as an export":         {"", "", files{"export_0105.csv": rows}, "export_0105.csv"},
		"in an archive":              {"", "", files{"a.zip": zipped(t, files{"a.bak": noise})}, "a.zip"},
		"with a catalogue":           {"table", "", files{"目录.csv": catalogue, "A1.bak": noise}, "A1.bak"},
		"a stream":                   {"stream", "", files{"a.csv": rows}, "a.csv"},
		"a stream of no known kind":  {"stream", "社保库", files{"a.xyz": noise}, "a.xyz"},
		"beside a whole dump":        {"", "", files{"night/a.sql": whole, "night/b.csv": rows, "other/c.csv": rows}, "night/b.csv"},
		"beside one in an archive":   {"", "", files{"a.tgz": gzipped(t, tarOf(t, "a.sql", whole)), "b.zip": zipped(t, files{"a.sql": whole, "b": rows})}, "b.zip"},
		"in a version's subfolder":   {"", "社保库", files{"db/a.csv": rows, "db/b.csv": rows}, "db/a.csv db/b.csv"},
		"a whole dump and its notes": {"", "社保库", files{"a.sql": whole, "a.log": "ok\n", "a.sql.md5": "0\n", "说明.txt": "每夜导出"}, ""},
		"documents":                  {"", "", files{"通知.txt": "通知", "名册.csv": rows, "a.log.gz": gzipped(t, "ok\n")}, ""},
		"a catalogued drawing":       {"table", "", files{"导出目录.csv": catalogue, "A1.xyz": noise}, ""},
		"documents from an export":   {"", "", files{"OA导出.zip": zipped(t, files{"a.pdf": "%PDF", "说明.txt": "insert into a values (1);"})}, ""},
		"an office's folder":         {"", "", files{"a.pdf": "%PDF", "图纸.gd": noise, "附件.xyz": noise, "通知.doc.bak": noise, "b.dat": noise}, "b.dat"},
	} {
		p := packageOf(tt.form, tt.give)
		p.Submission.Series = tt.series
		_, report := findingsOf(t, p)

		var unchecked []string
		for _, f := range contentItem(report).Findings {
			if f.Code == dumpUnchecked {
				unchecked = append(unchecked, f.Path)
			}
		}
		if got := strings.Join(unchecked, " "); got != tt.want || !contentItem(report).Routine() && tt.want != "" {
			t.Errorf("%s: unchecked are %q, routine: %t; want %q, and nothing held up", name, got, contentItem(report).Routine(), tt.want)
		}
	}
}

func TestDataThatHasBrokenOffWaitsUnderAnyName(t *testing.T) {
	header := []byte("SQLite format 3\x00\x02\x00" + strings.Repeat("\x00", 82)) // pages of 512 bytes
	header[31] = 20
	database := string(header) + strings.Repeat("\x00", 20*512-len(header))
	text := "-- MySQL dump 10.13\nCREATE TABLE `a` (`i` int);\n" + strings.Repeat("INSERT INTO a VALUES (1);\n", 200) + "-- Dump completed\n"
	rows := "\ufeff[" + strings.Repeat(`{"name": "]}\"]"},`, 200) + "{}]\n"

	for name, whole := range (files{"hr.db": database, "2027/hr.sqlite": database, "hr.txt": text, "2027/hr_0105": text, "hr.json": rows}) {
		for content, cut := range map[string]bool{whole: false, whole[:len(whole)/2]: true} {
			alone, packed := files{name: content}, files{"a.zip": zipped(t, files{name: content})}
			if hasDumpFault(t, "", alone) != cut || hasDumpFault(t, "", packed) != cut {
				t.Errorf("%s of %d bytes: want it to wait: %t", name, len(content), cut)
			}
		}
	}
}
