//go:build e2e

package compat

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

type file struct {
	path    string
	content []byte
}

type files []file

// textFiles returns a file with a text of its own for each path.
func textFiles(paths ...string) (all files) {
	for _, path := range paths {
		all = append(all, file{path, []byte(path + " 的正文\n")})
	}
	return all
}

func (all files) write(t *testing.T, dir string) {
	for _, f := range all {
		path := filepath.Join(dir, f.path)
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		check(t, os.WriteFile(path, f.content, 0o600))
	}
}

// input is a delivery, or the source of an import.
type input struct {
	name      string
	files     files
	container string // the one file to submit; empty: the folder
	members   files  // of the container
	catalogue string // its file
	entries   []entry
	flags     []string
	getsItem  bool // its first item is also restored by itself, which takes an approval each
}

// folder returns a name that says nothing to the product. It depends on no other input, so that adding one changes no outcome.
func (in input) folder() string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(in.name))) }

// entry says which value the row with an archival code tries.
type entry struct{ code, label string }

// variation is values to try under one heading. The first also fills the rows that try other headings.
type variation struct {
	column
	values []string
}

func vary(heading string, kind cellKind, values ...string) variation {
	return variation{column{heading, kind}, values}
}

// catalogued returns a catalogue with a row and a file for each value. The other cells are ordinary, and so old that every term in
// years has ended.
func catalogued(t *testing.T, format tableFormat, name string, variations ...variation) input {
	in := input{name: format.name + " " + name, catalogue: format.file}
	c := table{columns: []column{
		{"档号", textCell}, {"题名", textCell}, {"全宗号", textCell}, {"年度", textCell}, {"保管期限", textCell}, {"责任者", textCell}, {"日期", textCell},
	}}
	ordinary := []string{"", "关于招工的通知", unitFonds, "1980", "永久", "某县劳动局", "19800305"}

	for _, v := range variations {
		if x := slices.IndexFunc(c.columns, func(c column) bool { return c.heading == v.heading }); x >= 0 {
			c.columns[x] = v.column
			ordinary[x] = v.values[0]
		} else {
			c.columns = append(c.columns, v.column)
			ordinary = append(ordinary, v.values[0])
		}
	}

	for _, v := range variations {
		for _, value := range v.values {
			code := fmt.Sprintf("%s-%s-%03d", unitFonds, in.folder(), len(c.rows)+1)
			row := slices.Clone(ordinary)
			row[0], row[slices.Index(c.columns, v.column)] = code, value

			c.rows = append(c.rows, row)
			in.entries = append(in.entries, entry{code, v.heading + "=" + value})
			in.files = append(in.files, textFiles(code+".txt")...)
		}
	}

	content, beside := format.encode(t, c)
	in.files = slices.Concat(in.files, files{{format.file, content}}, beside)

	return in
}

// label returns what the row with an archival code tries, or "" if there is no such row.
func (in input) label(code string) string {
	if i := slices.IndexFunc(in.entries, func(e entry) bool { return e.code == code }); i >= 0 {
		return in.entries[i].label
	}
	return ""
}

func (in input) with(flags ...string) input {
	in.flags = flags
	return in
}

func (in input) withItem() input {
	in.getsItem = true
	return in
}

func (in input) bagged() input {
	var manifest []byte
	bag := files{{"bagit.txt", []byte("BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n")}}
	for _, f := range in.files {
		bag = append(bag, file{"data/" + f.path, f.content})
		manifest = fmt.Appendf(manifest, "%x  data/%s\n", sha256.Sum256(f.content), f.path)
	}

	in.files = append(bag, file{"manifest-sha256.txt", manifest})
	return in
}

func (in input) zipped(t *testing.T) input {
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, f := range in.files {
		w, err := archive.Create(f.path)
		check(t, err)
		_, err = w.Write(f.content)
		check(t, err)
	}
	check(t, archive.Close())

	in.container, in.members = "移交.zip", in.files
	in.files = files{{in.container, out.Bytes()}}
	return in
}
