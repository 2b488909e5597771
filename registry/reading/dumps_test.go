package reading

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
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
