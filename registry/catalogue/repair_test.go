package catalogue

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fileOf(seq uint64) digest.Digest { return digest.Of(fmt.Append(nil, seq)) }

// watched is a catalogue's source and options, with the damage that was reported.
type watched struct {
	*records
	damage []string
}

func newWatched(n int) *watched {
	w := &watched{records: newRecords()}
	for i := range n {
		w.add(fmt.Sprintf("档案 %d", i))
	}
	return w
}

func (w *watched) options() Options {
	return Options{Size: w.Size, Listed: func(*registrypb.Record) bool { return true }, Damaged: func(err error) { w.damage = append(w.damage, err.Error()) }}
}

// fill does the work of a node's jobs. Each record has one file, and 600 more in the first so that it has overflow pages.
func (w *watched) fill(t *testing.T, c *Catalogue) {
	t.Helper()
	for range 3 {
		catchUp(t, c, w, w.Size())
		seqs, err := c.Unlisted(t.Context(), time.Now(), 1000)
		must(t, err)
		var lists []FileList
		for _, seq := range seqs {
			l := FileList{Seq: seq, Digests: []digest.Digest{fileOf(seq)}}
			for i := uint64(0); seq == 0 && i < 600; i++ {
				l.Digests = append(l.Digests, fileOf(1000+i))
			}
			lists = append(lists, l)
		}
		if err := c.PutFiles(t.Context(), lists...); !errors.Is(err, errEmptied) {
			must(t, err)
		}
	}
}

// check fails the test for a wrong answer, and returns whether all were known.
func (w *watched) check(t *testing.T, c *Catalogue) (known bool) {
	t.Helper()
	known = true
	for _, n := range []uint64{0, 7, 39, 1300, 1599} {
		seqs, unlisted, err := c.Holding(t.Context(), fileOf(n), "", 10)
		must(t, err)
		want := n
		if n >= 1000 {
			want = 0
		}
		if len(seqs) == 0 && unlisted > 0 {
			known = false
		} else if !slices.Equal(seqs, []uint64{want}) {
			t.Fatalf("Holding(file %d) = %v, %d unlisted; want record %d", n, seqs, unlisted, want)
		}
	}
	for _, f := range []Filter{{}, {Text: "档案"}, {Class: "STANDARD"}} {
		rows, watermark, err := c.List(t.Context(), f)
		if errors.Is(err, registry.ErrRebuilding) {
			known = false
			continue
		}
		if err != nil || uint64(len(rows)) != watermark || watermark != w.Size() {
			t.Fatalf("List(%+v) = %d rows up to %d, %v; want %d", f, len(rows), watermark, err, w.Size())
		}
		for _, r := range rows {
			if want := w.all[r.Seq]; r.Number != want.GetNumber() || r.Title != want.GetContent().GetTitle() {
				t.Fatalf("List(%+v) has %+v; want %v", f, r, want)
			}
		}
	}
	return known
}

// spoil damages a file in place. It opens none in a way that the catalogue would notice.
func spoil(t *testing.T, path, how string, rng *rand.Rand) {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	at := rng.IntN(len(b))
	switch how {
	case "flip":
		b[at] ^= 1 << rng.IntN(8)
	case "zero":
		clear(b[at&^4095 : min(at&^4095+4096, len(b))])
	case "truncate":
		b = b[:at]
	case "empty":
		b = nil
	case "delete":
		must(t, os.Remove(path))
		return
	}
	must(t, os.WriteFile(path, b, 0o600))
}

// copyOf copies a catalogue's files as a kill would leave them.
func copyOf(t *testing.T, path string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "copy")
	must(t, os.CopyFS(dir, os.DirFS(filepath.Dir(path))))
	return filepath.Join(dir, filepath.Base(path))
}

func TestDamageGivesNoWrongAnswer(t *testing.T) {
	w := newWatched(40)
	path := filepath.Join(t.TempDir(), "catalogue.db")
	c := openTest(t, path, Options{Listed: w.options().Listed})
	w.fill(t, c)
	must(t, c.db.Use(func(conn *CheckedConn) error {
		_, err := conn.Writer.Exec("PRAGMA wal_checkpoint") // the WAL stays, and its pages are in both files
		return err
	}))
	killed := copyOf(t, path)
	must(t, c.Close())
	reported := 0
	for i, s := range []struct {
		name, from, suffix string
		running            bool
	}{
		{"stopped", path, "", false}, {"running", path, "", true}, {"floor", killed, "-floor", false},
		{"killed", killed, "", false}, {"killed WAL", killed, "-wal", false}, {"running WAL", killed, "-wal", true},
	} {
		for j, how := range []string{"flip", "flip", "flip", "zero", "zero", "truncate", "empty", "delete"} {
			t.Run(s.name+" "+how, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w.damage = nil
					path, rng := copyOf(t, s.from), rand.New(rand.NewPCG(uint64(i), uint64(j)))
					if !s.running {
						spoil(t, path+s.suffix, how, rng)
					}
					c := openTest(t, path, w.options())
					if s.running {
						spoil(t, path+s.suffix, how, rng)
					}
					if !w.check(t, c) && (len(w.damage) != 1 || !strings.Contains(w.damage[0], "catalogue.db")) {
						t.Errorf("reported: %q; want the file named once", w.damage)
					}
					reported += len(w.damage)
					if w.fill(t, c); !w.check(t, c) {
						t.Error("not all is known after the rebuild")
					}
				})
			})
		}
	}
	if reported < 15 {
		t.Errorf("%d of the trials met the damage; want 15 or more", reported)
	}
}

func TestAFlippedDigestIsNotTakenForAnUnknownFile(t *testing.T) {
	w := newWatched(40)
	path := filepath.Join(t.TempDir(), "catalogue.db")
	c := openTest(t, path, w.options())
	w.fill(t, c)
	must(t, c.Close())
	b, err := os.ReadFile(path)
	must(t, err)
	b[strings.LastIndex(string(b), string(fileOf(1599).Bytes()[:keyBytes]))] ^= 1
	must(t, os.WriteFile(path, b, 0o600))
	c = openTest(t, path, w.options())
	if seqs, unlisted, err := c.Holding(t.Context(), fileOf(1599), "", 1); err != nil || len(seqs) > 0 || unlisted != 40 {
		t.Errorf("Holding = %v, %d unlisted, %v; want 40 unlisted", seqs, unlisted, err)
	}
	if aside, err := os.ReadFile(path + ".damaged"); err != nil || !slices.Equal(aside, b) {
		t.Errorf("the damaged file was not set aside as it was: %v", err)
	}
	must(t, c.Close())
	c = openTest(t, path, w.options()) // a restart does not end the rebuild
	for _, want := range [][2]bool{{true, true}, {false, true}} {
		if records, files, err := c.Rebuilding(t.Context()); err != nil || [2]bool{records, files} != want {
			t.Errorf("Rebuilding = %v, %v, %v; want %v", records, files, err, want)
		}
		catchUp(t, c, w, 40)
	}
}

func TestSoundFilesAreNotReported(t *testing.T) {
	w := newWatched(0)
	path := filepath.Join(t.TempDir(), "catalogue.db")
	released, err := sql.Open("sqlite", path)
	must(t, err)
	_, err = released.Exec("PRAGMA journal_mode = WAL;" + schema + "PRAGMA user_version = 14")
	must(t, errors.Join(err, released.Close()))
	w.records = newWatched(40).records
	c := openTest(t, path, w.options())
	w.fill(t, c)
	for _, c := range []*Catalogue{c, openTest(t, copyOf(t, path), w.options())} {
		if !w.check(t, c) || len(w.damage) > 0 {
			t.Errorf("not all is known, or damage was reported: %q", w.damage)
		}
	}
}
