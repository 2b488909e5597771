package recipient

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/intake"
)

var (
	one = registry.Number{Authority: "330102", Year: 2026, Serial: 1}.String()
	two = registry.Number{Authority: "330102", Year: 2026, Serial: 2}.String()
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fileOf is a file as it was certified; one that describes a bag was not.
func fileOf(number, path, content string) Item {
	it := Item{Number: number, Path: path, SizeBytes: int64(len(content)), Mode: 0o777, ModifiedAt: time.UnixMilli(1_700_000_000_000)}
	if strings.HasPrefix(path, payload) {
		it.SHA256, it.SM3 = digest.Of([]byte(content)), digest.OfSM3([]byte(content))
	}
	return it
}

// take gives a recipient a whole file.
func take(r *Recipient, number, path, content string) error {
	if err := r.Next(fileOf(number, path, content)); err != nil || content == "" {
		return err
	}
	_, err := io.WriteString(r, content)
	return err
}

// tree lists what is below a directory, but for the tag files of bags.
func tree(t *testing.T, dir string) string {
	t.Helper()
	var out []string
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		name, rerr := filepath.Rel(dir, path)
		if strings.Contains(name, "bag") || strings.HasPrefix(name, "tag") {
			b = nil
		}
		out = append(out, name+"="+strings.TrimSpace(string(b)))
		return errors.Join(err, rerr)
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(out, " ")
}

func TestLayouts(t *testing.T) {
	sums := func(text string) string {
		return digest.Of([]byte(text)).Hex() + "  " + digest.OfSM3([]byte(text)).Hex()
	}
	list := sums("a") + "  " + one + "/a.txt\n" + sums("b") + "  " + two + "/卷/b%0A.txt\n"
	for _, tt := range []struct {
		name   string
		layout Layout
		alone  string
		want   string
	}{
		{"records", Records, "", fmt.Sprintf("%s/bagit.txt= %[1]s/data/a.txt=a %s/data/卷/b\n.txt=b missing.txt=%[2]s/c: gone restored.txt=%s", one,
			two, strings.TrimSpace(list))},
		{"files", Files, "", fmt.Sprintf("%s/a.txt=a %s/卷/b\n.txt=b missing.txt=%[2]s/c: gone restored.txt=%s", one, two, strings.TrimSpace(list))},
		{"a bag", Bag, "", fmt.Sprintf("bag-info.txt= bagit.txt= data/%s/a.txt=a data/%s/卷/b\n.txt=b manifest-sha256.txt=%s  data/%[1]s/a.txt\n%[4]s  data/%[2]s/卷/b%%0A.txt manifest-sm3.txt=%[5]s  data/%[1]s/a.txt\n%[6]s  data/%[2]s/卷/b%%0A.txt missing.txt=%[2]s/c: gone tagmanifest-sha256.txt=",
			one, two, digest.Of([]byte("a")).Hex(), digest.Of([]byte("b")).Hex(), digest.OfSM3([]byte("a")).Hex(), digest.OfSM3([]byte("b")).Hex())},
	} {
		t.Run(tt.name, func(t *testing.T) {
			fill := func(r *Recipient) error {
				var err error
				if tt.layout == Records {
					err = take(r, one, "bagit.txt", "BagIt")
				}
				return errors.Join(err, take(r, one, "data/a.txt", "a"), take(r, two, "data/卷/b\n.txt", "b"), r.Missing(Gap{Number: two,
					Path: "data/c", Why: "gone"}), r.Finish(time.Now()))
			}
			target := filepath.Join(t.TempDir(), "to")
			f, err := OpenFolder(target, "x", tt.layout, tt.alone)
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(f.Began("1"), fill(f.Recipient), f.Settle()); err != nil {
				t.Fatal(err)
			}
			if got := tree(t, target); got != tt.want {
				t.Errorf("the folder has\n%s; want\n%s", got, tt.want)
			}
			if f.Files != 2 || f.SizeBytes != 2 || len(f.Gaps) != 1 || len(f.Records) != 2 || f.List() != digest.Of([]byte(list)) {
				t.Errorf("summary %+v, list %s; want two files, one missing, and the digest of the list", f.Summary, f.List())
			}
			info, err := os.Stat(filepath.Join(target, strings.Fields(strings.ReplaceAll(tt.want, "=", " "))[0]))
			if err != nil || info.Mode().Perm()&0o022 != 0 {
				t.Errorf("a file is %v, %v; want it not writable for others", info, err)
			}

			var out bytes.Buffer
			if err := fill(NewTar(&out, tt.layout, tt.alone)); err != nil {
				t.Fatal(err)
			}
			unpacked := t.TempDir()
			for in := tar.NewReader(&out); ; {
				h, err := in.Next()
				if errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Fatal(err)
				}
				b, err := io.ReadAll(in)
				name := filepath.Join(unpacked, h.Name)
				if err := errors.Join(err, os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, b, 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			if got := tree(t, unpacked); got != tt.want {
				t.Errorf("the archive has\n%s; want\n%s", got, tt.want)
			}
		})
	}
}

// Wherever a run is killed, the next one goes on there, and what it has is not asked for again.
func TestFolderGoesOnAfterAKill(t *testing.T) {
	target := filepath.Join(t.TempDir(), "to")
	open := func(of string) (*Folder, error) { return OpenFolder(target, of, Records, one) }
	f, err := open("x")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := open("x"); err == nil || !strings.Contains(err.Error(), "another run") {
		t.Errorf("a second run beside the first: %v", err)
	}
	if err := errors.Join(f.Began("7"), take(f.Recipient, one, "data/a", "aa"), f.Missing(Gap{Number: one, Path: "data/b", Why: "gone"}),
		f.Next(fileOf(one, "data/c", "certified"))); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(f, "certi"); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil { // as a kill does
		t.Fatal(err)
	}
	if _, err := open("y"); !errors.Is(err, ErrTarget) {
		t.Errorf("another restore to the same place: %v; want ErrFalse", err)
	}
	if f, err = open("x"); err != nil {
		t.Fatal(err)
	}
	if number, path, have := f.Behind(); f.Restore != "7" || number != one || path != "data/b" || have != 5 || f.Files != 1 || len(f.Gaps) != 1 {
		t.Errorf("it goes on with restore %s behind %s/%s and %d bytes, %+v", f.Restore, number, path, have, f.Summary)
	}
	rest := fileOf(one, "data/c", "certified")
	rest.Offset = 5
	if err := f.Next(rest); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(f, "fied"); err != nil {
		t.Fatal(err)
	}

	// A file that somebody has changed meanwhile, and all after it, come again; half a line is none.
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	partial := filepath.Join(filepath.Dir(target), ".to.restoring")
	journal := filepath.Join(partial, journalName)
	b, err := os.ReadFile(journal)
	if err := errors.Join(err, os.WriteFile(journal, append(b, `{"number`...), 0o600), os.WriteFile(filepath.Join(partial, "data/c"), nil, 0o600),
		os.WriteFile(filepath.Join(partial, partName), []byte("x"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if f, err = open("x"); err != nil {
		t.Fatal(err)
	}
	if _, path, have := f.Behind(); path != "data/b" || have != 0 {
		t.Errorf("it goes on behind %s and %d bytes; want behind data/b", path, have)
	}
	if err := errors.Join(take(f.Recipient, one, "data/c", "certified"), f.Finish(time.Now()), f.Settle(), f.Remove()); err != nil {
		t.Fatal(err)
	}
	if got := tree(t, target); got != "data/a=aa data/c=certified missing.txt="+one+"/b: gone restored.txt="+got[strings.Index(got,
		"restored.txt=")+len("restored.txt="):] {
		t.Errorf("in the end there is %s", got)
	}
	if left, err := os.ReadDir(filepath.Dir(target)); err != nil || len(left) != 1 {
		t.Errorf("left over are %v, %v", left, err)
	}
}

func TestRecipientTrustsNothing(t *testing.T) {
	offset := func(it Item, n int64) Item { it.Offset = n; return it }
	for _, tt := range []struct {
		name string
		do   func(r *Recipient) error
		want error
	}{
		{"as deep as a payload may be", func(r *Recipient) error {
			return take(r, one, "data/"+strings.Repeat("a/", intake.MaxSegments-1)+"b", "")
		}, nil},
		{"a path out of the target", func(r *Recipient) error { return take(r, one, "data/../../a", "a") }, ErrNode},
		{"an absolute path", func(r *Recipient) error { return take(r, one, "/etc/a", "a") }, ErrNode},
		{"a record that is a path", func(r *Recipient) error { return take(r, "../"+one, "data/a", "a") }, ErrNode},
		{"bytes of no file", func(r *Recipient) error { _, err := r.Write([]byte("x")); return err }, ErrNode},
		{"more bytes than announced", func(r *Recipient) error {
			_, err := io.Copy(r, io.MultiReader(strings.NewReader("a"), strings.NewReader("b")))
			return errors.Join(r.Next(fileOf(one, "data/a", "a")), err)
		}, ErrNode},
		{"a file in the middle of another", func(r *Recipient) error {
			return errors.Join(r.Next(fileOf(one, "data/a", "a")), r.Next(fileOf(one, "data/b", "b")))
		}, ErrNode},
		{"the end in the middle of a file", func(r *Recipient) error { return errors.Join(r.Next(fileOf(one, "data/a", "a")), r.Finish(time.Now())) },
			ErrNode},
		{"the second half of a file alone", func(r *Recipient) error { return r.Next(offset(fileOf(one, "data/a", "ab"), 1)) }, ErrNode},
		{"a file without digests", func(r *Recipient) error { return r.Next(Item{Number: one, Path: "data/a"}) }, ErrNode},
		{"other bytes than were certified", func(r *Recipient) error {
			if err := r.Next(fileOf(one, "data/a", "ab")); err != nil {
				return err
			}
			_, err := io.WriteString(r, "xx")
			return err
		}, ErrAgain},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			f, err := OpenFolder(filepath.Join(dir, "to"), "x", Records, one)
			if err != nil {
				t.Fatal(err)
			}
			if err := tt.do(f.Recipient); !errors.Is(err, tt.want) {
				t.Errorf("error %v; want %v", err, tt.want)
			}
			if err := f.Remove(); err != nil {
				t.Error(err)
			}
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("left over are %v, %v", left, err)
			}
		})
	}
}

// Of an archive nothing can be taken back.
func TestTarEndsWhereItIsWrong(t *testing.T) {
	var out bytes.Buffer
	r := NewTar(&out, Files, "")
	if err := r.Next(fileOf(one, "data/a", strings.Repeat("a", maxHeldFileBytes+1))); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(r, "a"); err != nil {
		t.Fatal(err)
	}
	if err := r.Missing(Gap{Number: one, Path: "data/a", Why: "damaged"}); !errors.Is(err, errSent) {
		t.Errorf("Missing = %v; want errSent", err)
	}
	in := tar.NewReader(&out)
	if _, err := in.Next(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(in); err == nil {
		t.Error("the archive can be taken for whole")
	}
}

func TestAnArchiveFindsAFlippedBit(t *testing.T) {
	for _, content := range []string{"b", strings.Repeat("b", maxHeldFileBytes+1)} {
		download := NewZip(io.Discard, Records)
		download.SkipSHA256()
		for _, r := range []*Recipient{NewTar(io.Discard, Records, one), download} {
			if err := take(r, one, "data/a", "a"); err != nil {
				t.Fatal(err)
			}
			err := takeFlipped(r, "data/b", content)
			if err == nil {
				err = r.Finish(time.Now())
			}
			if !errors.Is(err, ErrAgain) || !strings.Contains(err.Error(), "data/b") {
				t.Errorf("%d bytes: %v; want ErrAgain for data/b", len(content), err)
			}
		}
	}
}

func FuzzTakeUp(f *testing.F) {
	f.Add([]byte(`{"restore":"1","of":"x"}` + "\n" + `{"number":"` + one + `","path":"data/a","size_bytes":0,"sha256":"` + digest.Of(nil).String() + `","sm3":"` + digest.OfSM3(nil).String() + `"}` + "\n"))
	f.Add([]byte(`{"restore":"1","of":"x"}` + "\n" + `{"number":"..","path":"../../etc/passwd"}` + "\n{"))
	f.Fuzz(func(t *testing.T, journal []byte) {
		dir := t.TempDir()
		partial := filepath.Join(dir, ".to.restoring")
		if err := errors.Join(os.Mkdir(partial, 0o700), os.WriteFile(filepath.Join(partial, journalName), journal, 0o600)); err != nil {
			t.Fatal(err)
		}
		r, err := OpenFolder(filepath.Join(dir, "to"), "x", Records, "")
		if err != nil {
			return
		}
		defer r.Close()
		if r.Files > 0 {
			t.Error("files count that are not there")
		}
	})
}
