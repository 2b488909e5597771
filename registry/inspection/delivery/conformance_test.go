package delivery

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/corpus"
)

// conformance returns bags as version/kind/name → files: the Library of Congress conformance suite if there is a corpus, else
// generated bags with the same peculiarities.
func conformance(t *testing.T) map[string]map[string]string {
	t.Helper()
	if corpus.Dir() == "" {
		return generatedBags(t)
	}
	bags := map[string]map[string]string{}
	suite := os.DirFS(filepath.Join(corpus.Dir(), "bagit"))
	err := fs.WalkDir(suite, ".", func(path string, d fs.DirEntry, err error) error {
		parts := strings.SplitN(path, "/", 4)
		if err != nil || d.IsDir() || len(parts) < 4 {
			return err
		}
		name := strings.Join(parts[:3], "/")
		if bags[name] == nil {
			bags[name] = map[string]string{}
		}
		b, err := fs.ReadFile(suite, path)
		bags[name][parts[3]] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return bags
}

// md5Line is a line of manifest-md5.txt.
func md5Line(content, path string) string {
	return fmt.Sprintf("%x %s\n", md5.Sum([]byte(content)), path)
}

// plainBag returns a bag with an MD5 manifest of its payload.
func plainBag(version string, payload map[string]string) map[string]string {
	files := map[string]string{"bagit.txt": "BagIt-Version: " + version + "\nTag-File-Character-Encoding: UTF-8\n"}
	for _, p := range slices.Sorted(maps.Keys(payload)) {
		files["data/"+p] = payload[p]
		files["manifest-md5.txt"] += md5Line(payload[p], "data/"+p)
	}
	return files
}

func generatedBags(t *testing.T) map[string]map[string]string {
	const manifest, info = "manifest-md5.txt", "bag-info.txt"
	bags := map[string]map[string]string{}
	withPayload := func(name string, payload map[string]string) map[string]string {
		version, _, _ := strings.Cut(name[1:], "/")
		bags[name] = plainBag(version, payload)
		return bags[name]
	}
	add := func(name string) map[string]string {
		return withPayload(name, map[string]string{"a.txt": "one", "b/c/d.txt": "two"})
	}
	replace := func(bag map[string]string, file, from, to string) {
		bag[file] = strings.ReplaceAll(bag[file], from, to)
	}

	for _, v := range []string{"v0.93", "v0.94", "v0.95", "v0.96", "v0.97", "v1.0"} {
		info := info
		if v < "v0.96" {
			info = "package-info.txt"
		}
		b := add(v + "/valid/crlf-and-tag-manifest")
		b[info] = "Source-Organization: Records Office\r\nExternal-Description: a value that goes\r\n   over two lines\r\n"
		replace(b, manifest, "\n", "\r\n")
		replace(b, "bagit.txt", "\n", "\r\n")
		b["tagmanifest-md5.txt"] = md5Line(b[info], info) + md5Line(b[manifest], manifest) + md5Line(b["bagit.txt"], "bagit.txt")
		add(v + "/valid/repeated-metadata")[info] = "Contact-Name: A\nContact-Name: B\ncontact-name: C\n"
	}
	for _, v := range []string{"v0.96", "v0.97"} {
		withPayload(v+"/valid/nested-bag", plainBag(v[1:], map[string]string{"a.txt": "one"}))
		withPayload(v+"/valid/percent-in-names", map[string]string{"%7Ea.txt": "one", "%b.txt": "two", "~c/%7Ed.txt": "three"})
		withPayload(v+"/valid/spaces-in-names", map[string]string{"a b.txt": "one", "c d/e  f.txt": "two"})
		replace(add(v+"/valid/dot-slash"), manifest, " data/a", " ./data/a")
		add(v + "/valid/fetched")["fetch.txt"] = "http://archive.example/a.txt - data/a.txt\n"
	}
	add("v0.97/valid/minimal")
	add("v0.97/valid/spaces-around-colons")[info] = "A : 1\nB:\t2\nC   :   3\n"
	b := add("v0.97/valid/latin-1")
	replace(b, "bagit.txt", "UTF-8", "ISO-8859-1")
	b[info] = "Source-Organization: Pr\xe9fecture\n"
	b = add("v0.97/valid/utf-16")
	replace(b, "bagit.txt", "UTF-8", "UTF-16")
	for file, text := range map[string]string{manifest: b[manifest], info: "Source-Organization: 办公室\n"} {
		var err error
		if b[file], err = unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text); err != nil {
			t.Fatal(err)
		}
	}

	add("v0.97/warning/duplicate-file-with-different-case")[manifest] += md5Line("one", "data/A.TXT")
	replace(add("v0.97/warning/made-with-md5sum-tools"), manifest, " data/", " *data/")
	replace(add("v0.97/warning/relative-path"), manifest, " data/", " ./data/")
	withPayload("v0.97/warning/same-filename-listed-twice-with-different-normalization", map[string]string{"caf\u00e9": "one"})[manifest] += md5Line("one", "data/cafe\u0301")
	add("v0.97/warning/same-filename-listed-twice-with-the-same-hash")[manifest] += md5Line("one", "data/a.txt")
	add("v0.97/warning/special-system-files")[manifest] += md5Line("", "data/.DS_Store")

	replace(add("v1.0/invalid/bagit-with-invalid-whitespace"), "bagit.txt", ":", " :")
	b = add("v1.0/invalid/notAllManifestsListAllFiles")
	b["manifest-sha1.txt"] = fmt.Sprintf("%x data/a.txt\n", sha1.Sum([]byte("one")))
	b["manifest-sha256.txt"] = fmt.Sprintf("%x data/b/c/d.txt\n", sha256.Sum256([]byte("two")))
	b = add("v1.0/invalid/same-filename-listed-twice-with-different-hashes")
	b[manifest] += md5Line("other", "data/a.txt")
	replace(b, "bagit.txt", "1.0\n", "1.0 \n") // the suite's bag has this second fault
	add("v1.0/invalid/listed-twice-with-different-hashes")[manifest] += md5Line("other", "data/a.txt")
	add("v1.0/invalid/same-filename-listed-twice-with-the-same-hash")[manifest] += md5Line("one", "data/a.txt")
	return bags
}
