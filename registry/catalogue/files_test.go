package catalogue

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/registrypb"
)

func TestFilesAreFoundOnceTheyAreEntered(t *testing.T) {
	src := newRecords("甲", "乙", "丙", "丁")
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Listed: func(r *registrypb.Record) bool { return r.GetAuthority() == "330102" }})
	catchUp(t, c, src, 4)
	now := time.Now()
	unlisted := func(at time.Time, want ...uint64) {
		t.Helper()
		if got, err := c.Unlisted(t.Context(), at, 10); err != nil || !slices.Equal(got, want) {
			t.Errorf("Unlisted = %v, %v; want %v", got, err, want)
		}
	}
	holding := func(d digest.Digest, registrant, want string) {
		t.Helper()
		seqs, missing, err := c.Holding(t.Context(), d, registrant, 2)
		if got := fmt.Sprint(seqs, missing); err != nil || got != want {
			t.Errorf("Holding(%s, %q) = %s, %v; want %s", d, registrant, got, err, want)
		}
		if registrant == "" {
			wantFound(t, c, d, 2, seqs)
		}
	}
	put := func(lists ...FileList) {
		t.Helper()
		if err := c.PutFiles(t.Context(), lists...); err != nil {
			t.Fatal(err)
		}
	}
	form, one := digest.Of([]byte("form")), digest.OfSM3([]byte("one"))
	unlisted(now, 0, 2)
	holding(form, "", "[] 2")
	put(FileList{Seq: 0, Digests: []digest.Digest{form, one, form}})
	unlisted(now, 2)
	holding(form, "", "[0] 1")
	if err := c.Postpone(t.Context(), now.Add(time.Minute), 2); err != nil {
		t.Fatal(err)
	}
	unlisted(now)
	unlisted(now.Add(time.Minute), 2)
	if at, err := c.OldestUnlisted(t.Context(), "330102/rsj"); err != nil || at != src.all[2].GetRegisteredAtMillis() {
		t.Errorf("OldestUnlisted = %d, %v; want the third record's", at, err)
	}
	holding(one, "", "[0] 1")
	put(FileList{Seq: 2, Digests: []digest.Digest{form}})
	holding(form, "", "[0 2] 0")
	holding(form, "330102/rsj", "[0 2] 0")
	holding(form, "330102/other", "[] 0")
	holding(digest.Of([]byte("two")), "", "[] 0")
	if at, err := c.OldestUnlisted(t.Context(), "330102/rsj"); at != 0 || err != nil {
		t.Errorf("OldestUnlisted = %d, %v; want none", at, err)
	}

	// Filled again, as after a recovery, it wants the lists again.
	if err := c.reset(); err != nil {
		t.Fatal(err)
	}
	catchUp(t, c, src, 4)
	unlisted(now, 0, 2)
	holding(form, "", "[] 2")

	// A list that was on its way meanwhile may come before its record.
	if err := c.reset(); err != nil {
		t.Fatal(err)
	}
	put(FileList{Seq: 0, Digests: []digest.Digest{form}})
	holding(form, "330102/rsj", "[] 0")
}

// What was entered is found as long as it is fresh and after it went into a run, by every first byte.
func TestManyFiles(t *testing.T) {
	src := newRecords("甲", "乙", "丙", "丁")
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Listed: func(*registrypb.Record) bool { return true }})
	catchUp(t, c, src, 4)
	file := func(i int) digest.Digest { return digest.Of([]byte(fmt.Sprint(i))) }
	put := func(seq uint64, from, to int) {
		t.Helper()
		list := FileList{Seq: seq}
		for i := from; i < to; i++ {
			list.Digests = append(list.Digests, file(i))
		}
		if err := c.PutFiles(t.Context(), list); err != nil {
			t.Fatal(err)
		}
	}
	put(1, 0, runKeys+10) // a run
	put(0, 0, 2)
	put(2, 1, runKeys) // another, with what was fresh
	put(2, 1, runKeys) // once more, as after a lost answer
	put(3, 1, 3)
	for _, tt := range []struct {
		file       int
		registrant string
		want       string
	}{
		{0, "", "[0 1]"}, {1, "", "[0 1 2]"}, {2, "", "[1 2 3]"}, {500, "", "[1 2]"}, {runKeys + 9, "", "[1]"}, {-1, "", "[]"},
		{2, "330300/rsj", "[1 3]"}, {500, "330102/rsj", "[2]"},
	} {
		if seqs, _, err := c.Holding(t.Context(), file(tt.file), tt.registrant, 3); err != nil || fmt.Sprint(seqs) != tt.want {
			t.Errorf("Holding(%d, %q) = %v, %v; want %s", tt.file, tt.registrant, seqs, err, tt.want)
		}
	}
	for i := 0; i < runKeys; i += 251 {
		if seqs, _, err := c.Holding(t.Context(), file(i), "", 1); err != nil || len(seqs) != 1 {
			t.Fatalf("Holding(%d) = %v, %v; want a record", i, seqs, err)
		}
	}
}

// wantFound requires a finder to give some positions.
func wantFound(t *testing.T, c *Catalogue, file digest.Digest, limit int, want []uint64) {
	t.Helper()
	f, err := c.Finder(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, _, err := f.Holding(t.Context(), file, limit); err != nil || !slices.Equal(got, want) {
		t.Errorf("a finder has %s at %v, %v; want %v", file, got, err, want)
	}
}

func TestAFinderLooksIntoRunsAndWhatIsFresh(t *testing.T) {
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Listed: func(*registrypb.Record) bool { return true }})
	catchUp(t, c, newRecords("甲", "乙"), 2)
	var many []digest.Digest
	for i := range runKeys {
		many = append(many, digest.Of(fmt.Append(nil, i)))
	}
	for seq, files := range [][]digest.Digest{many, many[:1]} {
		if err := c.PutFiles(t.Context(), FileList{Seq: uint64(seq), Digests: files}); err != nil {
			t.Fatal(err)
		}
	}
	wantFound(t, c, many[0], 5, []uint64{0, 1})
	wantFound(t, c, many[0], 1, []uint64{0})
	wantFound(t, c, many[1], 5, []uint64{0})
	wantFound(t, c, digest.Of([]byte("other")), 5, nil)
}
