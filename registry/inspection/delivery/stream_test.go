package delivery

import (
	"compress/gzip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestStream(t *testing.T) {
	const dump = "--\n-- PostgreSQL database dump\n--\n\nCREATE TABLE a ();\n"
	const (
		title    = "-- MySQL dump 10.13\n"
		saved    = "/*!40111 SET @OLD_SQL_NOTES=@@SQL_NOTES, SQL_NOTES=0 */;\n"
		restored = "/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;\n\n"
		complete = "--\n-- PostgreSQL database dump complete\n--\n"
		roles    = "--\n-- PostgreSQL database cluster dump\n--\n\nCREATE ROLE a;\n-- PostgreSQL database cluster dump complete\n"
		xml      = "<?xml version=\"1.0\"?>\n<mysqldump>\n<database name=\"a\">\n\t<table_data name=\"b\">\n\t</table_data>\n</database>\n"
		sqlite   = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n"
	)
	rows := strings.Repeat("INSERT INTO a VALUES (1);\n", 1000)

	for name, row := range map[string]struct {
		files map[string]string
		want  string
	}{
		"a whole dump":                  {map[string]string{"a.sql": dump + strings.Repeat("x", 5000) + "\n--\n-- PostgreSQL database dump complete\n--\n"}, ""},
		"both marks and no table":       {map[string]string{"a.sql": title + "-- Dump completed\n"}, "dump_unproven"},
		"a dump cut off":                {map[string]string{"a.sql": dump + strings.Repeat("x", 5000)}, "stream_cut!"},
		"a MySQL dump cut off":          {map[string]string{"a.sql": "-- MySQL dump 10.13  Distrib 8.0\nx"}, "stream_cut!"},
		"whole without comments":        {map[string]string{"a.sql": saved + rows + restored}, ""},
		"cut after a statement":         {map[string]string{"a.sql": saved + rows}, "stream_cut!"},
		"cut, and then gzipped":         {map[string]string{"a.gz": gzipOf(t, saved+rows)}, "stream_cut!"},
		"whole and gzipped":             {map[string]string{"a.sql.gz": gzipOf(t, saved+rows+restored)}, ""},
		"a gzip file cut off":           {map[string]string{"a.gz": gzipOf(t, saved+rows+restored)[:60]}, "stream_cut!"},
		"a damaged gzip file":           {map[string]string{"a.sql.gz": gzipOf(t, saved+rows+restored) + "not another member"}, "stream_unmarked"},
		"cut between databases":         {map[string]string{"a": "-- PostgreSQL database cluster dump\n" + dump + "-- PostgreSQL database dump complete\n"}, "stream_cut!"},
		"a TAR file of dumps":           {map[string]string{"a.tgz": gzipOf(t, "a.sql"+strings.Repeat("\x00", 507)+dump)}, "dump_unchecked"},
		"whole from SQLite":             {map[string]string{"a": sqlite + rows + "COMMIT;\n"}, ""},
		"SQLite has failed":             {map[string]string{"a": sqlite + rows + "ROLLBACK; -- due to errors\n"}, "stream_cut!"},
		"whole, with a key":             {map[string]string{"a": "\\restrict k1\n" + rows + "\\unrestrict k1\n\n"}, ""},
		"cut, with a key":               {map[string]string{"a": "\\restrict k1\n" + rows}, "stream_cut!"},
		"only statements":               {map[string]string{"a": rows}, "stream_unmarked"},
		"cut within one":                {map[string]string{"a": rows + "INSERT INTO a VAL"}, "stream_cut!"},
		"the custom format":             {map[string]string{"a": "PGDMP\x01\x0f"}, "stream_cut!"},
		"packed another way":            {map[string]string{"a.lzo": "\x89LZO\x00"}, "stream_unmarked"},
		"nothing, gzipped":              {map[string]string{"a.gz": gzipOf(t, "")}, "stream_cut!"},
		"a second one cut off":          {map[string]string{"a": saved + rows + restored + saved}, "stream_cut!"},
		"a date in its name":            {map[string]string{"a.sql.2027-01-03.gpg": "\x85\x01"}, "stream_unmarked"},
		"a first one cut off":           {map[string]string{"a": saved + rows + "INSERT IN\n" + saved + rows + restored}, "stream_cut!"},
		"cut within a row, and another": {map[string]string{"a": dump + rows + "1\tab" + dump + rows + complete}, "stream_cut!"},
		"two whole ones":                {map[string]string{"a": dump + rows + complete + saved + rows + restored}, ""},
		"roles, then a database":        {map[string]string{"a": roles + dump + rows + complete}, ""},
		"a value quotes a title":        {map[string]string{"a": dump + "-- MySQL dump 10.13\n-- PostgreSQL database dump\n" + complete}, ""},
		"cut, and then zstd":            {map[string]string{"a": string(zstd.EncodeTo(nil, []byte(saved+rows)))}, "stream_cut!"},
		"whole, and then zstd":          {map[string]string{"a.sql.zst": string(zstd.EncodeTo(nil, []byte(saved+rows+restored)))}, ""},
		"whole XML":                     {map[string]string{"a": xml + "</mysqldump>\n"}, ""},
		"XML cut off":                   {map[string]string{"a": xml}, "stream_cut!"},
		"nothing":                       {map[string]string{"a.sql": ""}, "stream_cut!"},
		"what says nothing":             {map[string]string{"a.bin": "x"}, "dump_unchecked"},
		"no closing comment":            {map[string]string{"a": title + saved + rows + restored}, ""},
		"only a title, and another":     {map[string]string{"a": title + title + "--\n-- Host: a\n" + saved + rows + restored + "-- Dump completed\n"}, "stream_cut!"},
		"whole from openGauss":          {map[string]string{"a": strings.ReplaceAll(dump+rows+complete, "PostgreSQL", "openGauss")}, ""},
		"cut from Kingbase":             {map[string]string{"a": strings.ReplaceAll(dump+rows, "PostgreSQL", "Kingbase")}, "stream_cut!"},
		"two files":                     {map[string]string{"a": "x", "b": "y"}, "stream_files!"},
	} {
		t.Run(name, func(t *testing.T) {
			if d := read(t, row.files, Options{Form: FormStream}); codes(d) != row.want {
				t.Errorf("faults = %q; want %q", codes(d), row.want)
			}
		})
	}
}

func gzipOf(t *testing.T, text string) string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	if _, err := z.Write([]byte(text)); err != nil || z.Close() != nil {
		t.Fatal("gzip has failed:", err)
	}
	return b.String()
}

// TestStreamOfAnArchive: what a program wrote is one file, also if it could be unpacked.
func TestStreamOfAnArchive(t *testing.T) {
	files := map[string]string{"db.zip": zipped(t, map[string]string{"toc.dat": "a", "1.dat": "b"})}
	if d := read(t, files, Options{Form: FormStream}); d.Form != FormStream || codes(d) != "dump_unchecked" {
		t.Errorf("Read = %+v%s", d, faults(d))
	}
}

func TestDescriptor(t *testing.T) {
	elements, _, ok := Descriptor([]byte(gbk("题名：社保数据库\r\n\r\n年度: 2025\r\n")))
	if !ok || len(elements) != 2 || value(elements, "题名") != "社保数据库" || value(elements, "年度") != "2025" {
		t.Errorf("Descriptor = %v", elements)
	}
	if _, line, ok := Descriptor([]byte("题名: a\nrubbish\n")); ok || line != 2 {
		t.Errorf("a line without a colon: line %d, %v", line, ok)
	}
}

// The file is from pg_dump 15 with -Fc -Z0 into a pipe: two tables and a large object.
func TestStreamInTheCustomFormat(t *testing.T) {
	whole, err := os.ReadFile("testdata/custom.dump")
	if err != nil {
		t.Fatal(err)
	}

	faultsOf := func(content string) string {
		return codes(read(t, map[string]string{"a": content}, Options{Form: FormStream}))
	}
	if got := faultsOf(string(whole)); got != "" {
		t.Errorf("whole: faults = %q", got)
	}
	for n := len("PGDMP"); n < len(whole); n++ {
		if got := faultsOf(string(whole[:n])); got != "stream_cut!" {
			t.Fatalf("cut at %d: faults = %q", n, got)
		}
	}
	if faultsOf(string(whole[:len(whole)-50])+string(whole)) == "" {
		t.Error("a whole dump hides a truncated one before it")
	}

	for n := 1; n <= 4; n++ { // the last bytes end the list of large objects, and those before them its last block
		overwritten := slices.Clone(whole)
		overwritten[len(whole)-5-n] = 0xff
		if faultsOf(string(overwritten)) == "" {
			t.Errorf("a size with byte %d overwritten is taken for the end of its block", 4-n)
		}
	}
}
