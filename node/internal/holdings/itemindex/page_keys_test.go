package itemindex

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

// ownCharacters returns a text whose characters no other item has, so that all its terms are its own.
func ownCharacters(n, part int) string {
	var text []rune
	for i := range 8 {
		text = append(text, rune(0x20000+(i*400+n)*2+part))
	}
	return string(text)
}

// termsOnDisk returns the characters of [ownCharacters] that are in the files of the index.
func (a *archive) termsOnDisk() map[rune]bool {
	content, err := os.ReadFile(a.path())
	a.must(err)
	wal, err := os.ReadFile(a.path() + "-wal")
	a.must(err)

	found := map[rune]bool{}
	for _, key := range bytes.Split(append(content, wal...), []byte("0\xf0\xa0"))[1:] { // the first term of a page, or its key
		found[[]rune("\xf0\xa0" + string(key[:min(len(key), 2)]))[0]] = true
	}
	return found
}

func TestNoTermOfADeletedItemStaysAsAKey(t *testing.T) {
	t.Parallel()
	a := newArchive(t)
	var records []uint64
	for n := range 400 {
		records = append(records, a.register(finance, item.Item{Title: ownCharacters(n, 0), Files: a.file(fmt.Sprint(n), ownCharacters(n, 1))}))
		if n%13 == 0 { // so that there are several segments, and merges
			a.fill()
		}
	}
	a.fill()
	before := a.termsOnDisk()

	var gone, kept []string
	for i, n := range rand.New(rand.NewPCG(1, 1)).Perm(len(records)) {
		title, text := ownCharacters(n, 0), ownCharacters(n, 1)
		switch {
		case i < 100:
			a.log.end(records[n], tlog.LeafDestruction)
			gone = append(gone, title, text)
		case i < 150:
			a.must(a.DropText(t.Context(), records[n], []uint32{1}))
			gone, kept = append(gone, text), append(kept, title)
		default:
			kept = append(kept, title, text)
		}
	}
	if holds, err := a.Holds(t.Context(), a.log.size); !holds || err != nil {
		t.Errorf("before its keys are renewed, the index holds nothing: %v", err)
	}
	a.must(a.Close())
	a.open()
	a.fill()

	after, wereThere := a.termsOnDisk(), 0
	for _, r := range strings.Join(gone, "") {
		if before[r] {
			wereThere++
		}
		if after[r] {
			t.Fatalf("a term with %U is still in the files", r)
		}
	}
	if holds, err := a.Holds(t.Context(), a.log.size); holds || err != nil || wereThere < 10 {
		t.Errorf("the index holds something: %t, %v; %d deleted terms were there before", holds, err, wereThere)
	}

	// New keys must lead to the same pages, also when these are merged later.
	for n := range 40 {
		a.register(water, item.Item{Title: "补充", Files: a.file(fmt.Sprint("later", n), "补充")})
		a.fill()
	}
	for _, table := range []string{"metadata_terms", "text_terms"} {
		a.must(a.update(t.Context(), func(w *writer) error {
			w.exec("INSERT INTO " + table + " (" + table + ") VALUES ('integrity-check')")
			return nil
		}))
	}
	for _, words := range kept {
		if hits := a.search(everything, Query{Words: words}).Hits; len(hits) != 1 {
			t.Fatalf("%+q has %d hits; want 1", words, len(hits))
		}
	}
}

func TestAVeryLargeIndexSaysThatItMayKeepCopies(t *testing.T) {
	t.Parallel()
	a := newArchive(t)
	small := a.MayKeepCopies()
	a.must(a.Close())
	a.must(os.Truncate(a.path(), maxClearedBytes))
	if small || !a.MayKeepCopies() {
		t.Errorf("a small index may keep copies: %t; one of 64 GiB: %t", small, a.MayKeepCopies())
	}
}
