package delivery

import (
	"context"
	"crypto/sha512"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

func TestBagConformance(t *testing.T) {
	want := map[string]string{ // faults that must be named; nothing else may fail
		"v0.97/warning/duplicate-file-with-different-case":                      "bag_file_alike",
		"v0.97/warning/made-with-md5sum-tools":                                  "bag_path_style",
		"v0.97/warning/relative-path":                                           "bag_path_style",
		"v0.97/warning/same-filename-listed-twice-with-different-normalization": "bag_file_alike",
		"v0.97/warning/same-filename-listed-twice-with-the-same-hash":           "bag_listed_twice",
		"v0.97/warning/special-system-files":                                    "bag_system_file_missing",
		"v1.0/invalid/bagit-with-invalid-whitespace":                            "bag_declaration!",
		"v1.0/invalid/notAllManifestsListAllFiles":                              "bag_file_unlisted!",
		"v1.0/invalid/same-filename-listed-twice-with-different-hashes":         "bag_declaration!",
		"v1.0/invalid/same-filename-listed-twice-with-the-same-hash":            "bag_listed_twice!",
	}
	bags := conformance(t)
	if len(bags) < 35 {
		t.Fatalf("%d bags in the suite", len(bags))
	}
	for _, name := range slices.Sorted(maps.Keys(bags)) {
		t.Run(name, func(t *testing.T) {
			d := read(t, bags[name], Options{})
			if d.Form != FormBag || d.Failed() != strings.Contains(name, "/invalid/") || !strings.Contains(codes(d), want[name]) {
				t.Errorf("faults = %s; want %q%s", codes(d), want[name], faults(d))
			}
			for i := range d.Faults {
				if d.Faults[i].Fail && d.Faults[i].Clause == "" {
					t.Errorf("%s names no clause", d.Faults[i].Code)
				}
			}
		})
	}
}

// validBag returns a bag of version 1.0 with two manifests, which tests spoil.
func validBag() map[string]string {
	files := map[string]string{
		"bagit.txt":    "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n",
		"data/收文.txt":  "one",
		"data/b/2.txt": "two",
		"bag-info.txt": "题名: 二〇二五年收文\nSource-Organization: 办公室\n  第二行\n密级: 公开\nPayload-Oxum: 6.2\n",
	}
	remake(files)
	return files
}

// remake writes the manifests of a bag anew.
func remake(files map[string]string) {
	var m256, m512, tags strings.Builder
	for _, p := range slices.Sorted(maps.Keys(files)) {
		if strings.HasPrefix(p, "data/") {
			fmt.Fprintf(&m256, "%s  %s\n", digest.Of([]byte(files[p])).Hex(), p)
			fmt.Fprintf(&m512, "%x  %s\n", sha512.Sum512([]byte(files[p])), p)
		}
	}
	files["manifest-sha256.txt"], files["manifest-sha512.txt"] = m256.String(), m512.String()
	for _, p := range []string{"bag-info.txt", "bagit.txt", "manifest-sha256.txt", "manifest-sha512.txt"} {
		if c, ok := files[p]; ok {
			fmt.Fprintf(&tags, "%s  %s\n", digest.Of([]byte(c)).Hex(), p)
		}
	}
	files["tagmanifest-sha256.txt"] = tags.String()
}

func TestBag(t *testing.T) {
	d := read(t, validBag(), Options{})
	if len(d.Faults) > 0 {
		t.Fatalf("a valid bag:%s", faults(d))
	}
	var names []string
	for _, e := range d.Metadata {
		names = append(names, e.Name+"="+e.Value)
	}
	if got := strings.Join(names, "|"); got != "题名=二〇二五年收文|Source-Organization=办公室 第二行|密级=公开|Payload-Oxum=6.2" {
		t.Errorf("metadata = %s", got)
	}
	var checked []string
	for _, c := range d.Checked {
		checked = append(checked, fmt.Sprintf("%s:%d:%d", c.Rule, c.Files, c.Bytes))
	}
	if got := strings.Join(checked, " "); !strings.Contains(got, "2-1:2:0 2-2:2:6") || !strings.HasPrefix(got, "1-1a:6:") {
		t.Errorf("checked = %s", got)
	}
	inFolder := map[string]string{".DS_Store": ""}
	for p, c := range validBag() {
		inFolder["某袋/"+p] = c
	}
	if d := read(t, inFolder, Options{}); d.Form != FormBag || len(d.Faults) > 0 {
		t.Errorf("a bag in the only folder: %s%s", d.Form, faults(d))
	}
}

func TestMalformedBags(t *testing.T) {
	replace := func(file, old, now string) func(map[string]string) {
		return func(f map[string]string) {
			if !strings.Contains(f[file], old) {
				panic(file + " has no " + old)
			}
			f[file] = strings.Replace(f[file], old, now, 1)
		}
	}
	for name, row := range map[string]struct {
		spoil func(map[string]string)
		want  string
	}{
		"no declaration":                  {func(f map[string]string) { delete(f, "bagit.txt") }, "bag_declaration_missing!"},
		"a third line in the declaration": {replace("bagit.txt", "UTF-8\n", "UTF-8\nX: y\n"), "bag_declaration!"},
		"lines in the other order":        {func(f map[string]string) { f["bagit.txt"] = "Tag-File-Character-Encoding: UTF-8\nBagIt-Version: 1.0\n" }, "bag_declaration!"},
		"the declaration with a mark":     {func(f map[string]string) { f["bagit.txt"] = "\xEF\xBB\xBF" + f["bagit.txt"] }, "bag_declaration_mark!"},
		"the declaration in UTF-16":       {func(f map[string]string) { f["bagit.txt"] = "\xFF\xFEB\x00a\x00" }, "bag_declaration_mark!"},
		"a huge declaration":              {func(f map[string]string) { f["bagit.txt"] = strings.Repeat("x", 1<<20) }, "document_large!"},
		"a version of the future":         {replace("bagit.txt", "1.0", "2.0"), "bag_version!"},
		"an encoding nobody knows":        {replace("bagit.txt", "UTF-8", "UTF-99"), "bag_encoding!"},
		"no payload":                      {func(f map[string]string) { delete(f, "data/收文.txt"); delete(f, "data/b/2.txt"); remake(f) }, "bag_payload_missing!"},
		"no manifest":                     {func(f map[string]string) { delete(f, "manifest-sha256.txt"); delete(f, "manifest-sha512.txt") }, "bag_manifest_missing!"},
		"only a manifest nobody can check": {func(f map[string]string) {
			f["manifest-crc32.txt"] = "00000000  data/收文.txt\n"
			delete(f, "manifest-sha256.txt")
			delete(f, "manifest-sha512.txt")
		}, "bag_unverifiable!"},
		"a classified bag":   {replace("bag-info.txt", "公开", "机密"), "item_classified!"},
		"a file changed":     {func(f map[string]string) { f["data/收文.txt"] = "ONE" }, "bag_file_differs!"},
		"a tag file changed": {replace("bag-info.txt", "公开", "内部"), "bag_file_differs!"},
		"a file missing":     {func(f map[string]string) { delete(f, "data/收文.txt") }, "bag_file_missing!"},
		"a tag file missing": {func(f map[string]string) { delete(f, "bag-info.txt") }, "bag_file_missing!"},
		"a file too many":    {func(f map[string]string) { f["data/x"] = "x" }, "bag_file_unlisted!"},
		"a file only one manifest lists": {func(f map[string]string) {
			m := f["manifest-sha512.txt"]
			f["data/x"] = "x"
			remake(f)
			f["manifest-sha512.txt"] = m
		}, "bag_file_unlisted!"},
		"a path that climbs out":           {replace("manifest-sha256.txt", "data/收文", "data/../../etc/passwd"), "bag_path_unsafe!"},
		"an absolute path":                 {replace("manifest-sha256.txt", "data/收文.txt", "/etc/passwd"), "bag_path_unsafe!"},
		"a home folder":                    {replace("tagmanifest-sha256.txt", "bagit.txt", "~root/x"), "bag_path_unsafe!"},
		"a path of Windows":                {replace("manifest-sha256.txt", "data/b/2.txt", `data\b\2.txt`), "bag_path_unsafe!"},
		"a tag file in a payload manifest": {func(f map[string]string) { f["manifest-sha256.txt"] += digest.Of(nil).Hex() + " bagit.txt\n" }, "bag_path_place!"},
		"payload in a tag manifest": {func(f map[string]string) {
			f["tagmanifest-sha256.txt"] += digest.Of([]byte("one")).Hex() + " data/收文.txt\n"
		}, "bag_path_place_tag!"},
		"a digest that is too short": {func(f map[string]string) { f["manifest-sha256.txt"] = f["manifest-sha256.txt"][2:] }, "bag_line!"},
		"a line that is none":        {func(f map[string]string) { f["manifest-sha256.txt"] += "rubbish\n" }, "bag_line!"},
		"a line without end":         {func(f map[string]string) { f["manifest-sha256.txt"] += strings.Repeat("a", 1<<20) }, "bag_line!"},
		"a file listed twice":        {func(f map[string]string) { f["manifest-sha256.txt"] += f["manifest-sha256.txt"] }, "bag_listed_twice!"},
		"a manifest saved as GBK": {func(f map[string]string) {
			s, _ := simplifiedchinese.GBK.NewEncoder().String(f["manifest-sha256.txt"])
			f["manifest-sha256.txt"] = s
		}, "bag_text!"},
		"a manifest with a mark": {func(f map[string]string) { f["manifest-sha256.txt"] = "\xEF\xBB\xBF" + f["manifest-sha256.txt"] }, "bag_mark!"},
		"a tag manifest without a manifest": {func(f map[string]string) {
			f["tagmanifest-sha256.txt"] = digest.Of([]byte(f["bagit.txt"])).Hex() + "  bagit.txt\n"
		}, "bag_tagmanifest_short!"},
		"metadata without a colon":  {replace("bag-info.txt", "题名: ", "题名 "), "bag_info_line!"},
		"a wrong count":             {replace("bag-info.txt", "6.2", "6.3"), "bag_oxum_files!"},
		"wrong octets":              {replace("bag-info.txt", "6.2", "7.2"), "bag_oxum_bytes!"},
		"octets that are no number": {replace("bag-info.txt", "6.2", "six"), "bag_oxum!"},
		"octets twice":              {func(f map[string]string) { f["bag-info.txt"] += "Payload-Oxum: 6.2\n" }, "bag_oxum!"},
		"a file to be fetched": {func(f map[string]string) {
			delete(f, "data/收文.txt")
			f["fetch.txt"] = "http://127.0.0.1/1 3 data/收文.txt\n"
		}, "bag_fetch_missing!"},
		"a file to be fetched, unlisted": {func(f map[string]string) { f["fetch.txt"] = "http://127.0.0.1/1 - data/三.txt\n" }, "bag_fetch_unlisted!"},
		"fetching to somewhere else":     {func(f map[string]string) { f["fetch.txt"] = "http://127.0.0.1/1 3 data/../../x\n" }, "bag_fetch_place!"},
		"fetching without a path":        {func(f map[string]string) { f["fetch.txt"] = "http://127.0.0.1/1\n" }, "bag_fetch_line!"},
	} {
		t.Run(name, func(t *testing.T) {
			files := validBag()
			row.spoil(files)
			d := read(t, files, Options{Form: FormBag})
			if !strings.Contains(codes(d), row.want) {
				t.Errorf("faults = %s; want %s%s", codes(d), row.want, faults(d))
			}
			for i := range d.Faults {
				if f := &d.Faults[i]; f.Fail && strings.HasPrefix(f.Code, "bag_") && !strings.HasPrefix(f.Clause, "RFC 8493 ") {
					t.Errorf("%s names no clause", f.Code)
				}
			}
		})
	}
}

// endless is a tag file without an end.
type endless struct{}

func (endless) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = " x\n"[i%3]
	}
	return len(b) / 3 * 3, nil
}

func (endless) Close() error { return nil }

// TestEndlessTagFile: whoever limits the time for a package is obeyed while its tag files are read.
func TestEndlessTagFile(t *testing.T) {
	for _, name := range []string{"bag-info.txt", "manifest-sha256.txt", "fetch.txt"} {
		in := tree(validBag())
		open := in.Open
		ctx, cancel := context.WithCancel(t.Context())
		in.Open = func(p string) (io.ReadCloser, error) {
			if p != name {
				return open(p)
			}
			cancel()
			return endless{}, nil
		}
		if !slices.ContainsFunc(in.Files, func(f intake.File) bool { return f.Path == name }) {
			in.Files = append(in.Files, intake.File{Path: name, SizeBytes: 1})
			slices.SortFunc(in.Files, func(a, b intake.File) int { return strings.Compare(a.Path, b.Path) })
		}
		if _, err := Read(ctx, in, Options{}); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v; want %v", name, err, context.Canceled)
		}
	}
}

func FuzzBag(f *testing.F) {
	valid := validBag()
	f.Add(valid["bagit.txt"], valid["manifest-sha256.txt"], valid["bag-info.txt"], "http://127.0.0.1/ - data/x\n")
	f.Add("BagIt-Version: 0.97\r\nTag-File-Character-Encoding: UTF-16", "\xFF\xFE\x00", "a : b\r\n c", "")
	f.Fuzz(func(t *testing.T, declaration, manifest, info, fetch string) {
		files := validBag()
		files["bagit.txt"], files["manifest-sha256.txt"], files["bag-info.txt"], files["fetch.txt"] = declaration, manifest, info, fetch
		read(t, files, Options{Form: FormBag})
		files["manifest-sm3.txt"] = manifest
		absent, err := Absent(t.Context(), tree(files))
		if err != nil && !errors.Is(err, intake.ErrRule) {
			t.Fatal(err)
		}
		for i := range absent {
			if f := &absent[i]; intake.CheckPath(f.Path) != nil || files[f.Path] != "" || f.SHA256.IsZero() || f.SM3.IsZero() || i > 0 && absent[i-1].Path >= f.Path {
				t.Errorf("absent is %+v", f)
			}
		}
	})
}

// A bag without its payload describes the same files as the whole, and one that does not describe them well is refused.
func TestAbsent(t *testing.T) {
	whole := tree(map[string]string{"100%.txt": "one", "b/二.txt": "two", "c.txt": ""}).Files
	bag := map[string]string{}
	for _, f := range append(intake.TagFiles(whole, nil), intake.FetchFile(whole)) {
		bag[f.Name] = string(f.Content)
	}
	absent, err := Absent(t.Context(), tree(bag))
	if err != nil || len(absent) != len(whole) {
		t.Fatalf("Absent = %v, %v; want %d files", absent, err, len(whole))
	}
	for i, f := range absent {
		if f.Path = strings.TrimPrefix(f.Path, "data/"); f != whole[i] {
			t.Errorf("absent is %+v; want %+v", f, whole[i])
		}
	}
	bag["data/c.txt"] = ""
	if absent, err := Absent(t.Context(), tree(bag)); err != nil || len(absent) != 2 {
		t.Errorf("beside one that is there Absent = %v, %v", absent, err)
	}
	if absent, err := Absent(t.Context(), tree(validBag())); err != nil || absent != nil {
		t.Errorf("of a whole bag Absent = %v, %v", absent, err)
	}
	for name, spoil := range map[string]func(){
		"a length is not said": func() { bag["fetch.txt"] = "http://127.0.0.1/ - data/b/二.txt\n" },
		"a digest is missing":  func() { bag["fetch.txt"] = "http://127.0.0.1/ 3 data/other.txt\n" },
		"a digest is too short": func() {
			bag["fetch.txt"], bag["manifest-sm3.txt"] = "http://127.0.0.1/ 3 data/b/二.txt\n", "abcd  data/b/二.txt\n"
		},
	} {
		spoil()
		if absent, err := Absent(t.Context(), tree(bag)); !errors.Is(err, intake.ErrRule) {
			t.Errorf("%s: %v, %v; want ErrRule", name, absent, err)
		}
	}
}
