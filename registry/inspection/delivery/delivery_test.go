package delivery

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// inMemory is an open file of a tree.
type inMemory struct{ *bytes.Reader }

func (inMemory) Close() error { return nil }

// ReadAt refuses places before the beginning as *os.File does: with the error of a disk.
func (m inMemory) ReadAt(b []byte, off int64) (int, error) {
	if off < 0 {
		return 0, &fs.PathError{Op: "readat", Path: "x", Err: errors.New("negative offset")}
	}
	return m.Reader.ReadAt(b, off)
}

// tree makes files a tree, with digests as a sender has them.
func tree(files map[string]string) Tree {
	t := Tree{Open: func(p string) (io.ReadCloser, error) {
		c, ok := files[p]
		if !ok {
			return nil, fs.ErrNotExist
		}
		return inMemory{bytes.NewReader([]byte(c))}, nil
	}}
	for _, p := range slices.Sorted(maps.Keys(files)) {
		b := []byte(files[p])
		t.Files = append(t.Files, intake.File{Path: p, SizeBytes: int64(len(b)), SHA256: digest.Of(b), SM3: digest.OfSM3(b)})
	}
	return t
}

func read(t *testing.T, files map[string]string, opt Options) *Delivery {
	t.Helper()
	d, err := Read(t.Context(), tree(files), opt)
	if err != nil {
		t.Fatal(err)
	}
	checkTexts(t, d)
	return d
}

// checkTexts wants that every fault says something in both languages, with all its parameters filled in.
func checkTexts(t *testing.T, d *Delivery) {
	t.Helper()
	for _, fault := range slices.Concat(d.Faults, d.Notes) {
		f := &fault
		for _, lang := range []string{LangZh, LangEn} {
			if text := f.Text(lang); text == "" || f.Rule == "" || regexp.MustCompile(`\{[a-z]+\}`).MatchString(text) {
				t.Errorf("fault %+v in %s = %q", *f, lang, text)
			}
		}
	}
}

// codes lists the faults of d, with "!" behind those that fail.
func codes(d *Delivery) string {
	var all []string
	for i := range d.Faults {
		c := d.Faults[i].Code
		if d.Faults[i].Fail {
			c += "!"
		}
		if !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return strings.Join(all, " ")
}

func faults(d *Delivery) string {
	var s strings.Builder
	for i := range d.Faults {
		f := &d.Faults[i]
		fmt.Fprintf(&s, "\n%s %v %s %s %q: %s", f.Code, f.Fail, f.Rule, f.Clause, f.Path, f.Text(LangEn))
	}
	return s.String()
}

// TestCatalogue wants the same codes in both languages and in the table of rules, and the same parameters in both texts.
func TestCatalogue(t *testing.T) {
	params := regexp.MustCompile(`\{[a-z]+\}`)
	found := func(s string) []string {
		p := params.FindAllString(s, -1)
		slices.Sort(p)
		return slices.Compact(p)
	}
	for code := range rules {
		zh, en := texts()[LangZh][code], texts()[LangEn][code]
		if zh == "" || en == "" || !slices.Equal(found(zh), found(en)) {
			t.Errorf("%s: %q, %q", code, zh, en)
		}
	}
	for _, lang := range []string{LangZh, LangEn} {
		for code := range texts()[lang] {
			place, isPlace := strings.CutPrefix(code, "at_")
			if _, ok := rules[code]; !ok && !(isPlace && slices.Contains(places, place)) {
				t.Errorf("%s in %s is the text of nothing", code, lang)
			}
		}
	}
}

func TestFolder(t *testing.T) {
	d := read(t, map[string]string{"a.txt": "a", "b/ä.txt": "b", "b/Ä.txt": "c"}, Options{})
	if d.Form != FormFolder || d.Failed() || codes(d) != "name_alike" {
		t.Errorf("Read = %+v%s", d, faults(d))
	}
	if d := read(t, map[string]string{"a.txt": "a"}, Options{Form: "nonsense"}); codes(d) != "form_unknown!" {
		t.Errorf("Read = %+v%s", d, faults(d))
	}
}

// TestWarningsHideNoFailure: however many harmless ones of the same kind come first.
func TestWarningsHideNoFailure(t *testing.T) {
	r := &reading{out: &Delivery{}, faults: map[faultKind]int{}, checked: map[string]*Checked{}}
	for range MaxFaults + 2 {
		r.warn("bag_listed_twice", "a")
	}
	r.fail("bag_listed_twice", "b")
	if !r.out.Failed() || len(r.out.Faults) != MaxFaults+1 || r.out.Omitted["1-13"] != 2 {
		t.Errorf("%d faults, failed: %v, omitted: %v", len(r.out.Faults), r.out.Failed(), r.out.Omitted)
	}
}

// TestFilesThatAreGone: what is described and not there is a fault of the package, in every form.
func TestFilesThatAreGone(t *testing.T) {
	for form, files := range map[string]map[string]string{
		FormBag: validBag(), FormTransfer: validTransfer(), FormTable: {"目录.csv": ""}, FormEEP: {"a.xml": ""}, FormCase: {"办件.xml": ""}, FormStream: {"a": "x"}, "zip": {"a.zip": "x"},
	} {
		tr := tree(files)
		tr.Open = func(string) (io.ReadCloser, error) { return nil, intake.ErrNotFound }
		if d, err := Read(t.Context(), tr, Options{Form: form}); err != nil || !d.Failed() {
			t.Errorf("%s: %+v, %v; want a fault", form, d, err)
		}
	}
}
