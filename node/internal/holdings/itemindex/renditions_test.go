package itemindex

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// scannedIn05 returns an index of release 0.5 that has an item and its replacing scan as two hits, and the rows that they are to get.
func scannedIn05(t *testing.T) (a *archive, scan uint64, rows map[uint64]Row) {
	a = newArchive(t)
	own := a.register(finance, item.Item{Title: "章程", Files: a.file("old.tif", "别人的材料")})
	scan = a.register(finance, item.Item{Title: "章程（新扫描件）", Files: a.file("rescanned.tif", "正确的一页")})
	a.fill()

	a.must(a.update(t.Context(), func(w *writer) error {
		w.exec("DROP TABLE rendition; DROP TABLE joined_text; DROP TABLE appraisal; UPDATE progress SET format = ?", a.format(4))
		return nil
	}))
	a.must(a.Close())
	a.open()
	_, err := a.Renew(t.Context())
	a.must(err)

	return a, scan, map[uint64]Row{
		own:  {a.lists[own][0], Standing{Replaced: true}},
		scan: {a.lists[scan][0], Standing{Of: &Position{own, 1}, Scan: true, Rendition: true}},
	}
}

func (a *archive) readAgain(rows map[uint64]Row) {
	for range 3 { // a changed item has its renditions read once more
		lists, err := a.WaitingCorrections(a.t.Context(), time.Now(), 10)
		a.must(err)
		for _, list := range lists {
			a.must(a.Correct(a.t.Context(), list, map[int]Row{1: rows[list.Record]}))
		}
	}
}

func (a *archive) wantHits(words string, want int) {
	a.t.Helper()
	if r := a.search(everything, Query{Words: words}); len(r.Hits) != want || r.Status.PendingText > 0 {
		a.t.Errorf("%q finds %d, with %+v; want %d, and no text to extract", words, len(r.Hits), r.Status, want)
	}
}

func TestIndexOf05IsRenewedWithItsText(t *testing.T) {
	t.Parallel()
	a, scan, rows := scannedIn05(t)
	a.wantHits("章程", 2)

	a.readAgain(rows)
	for words, want := range map[string]int{"": 1, "章程": 1, "章程 正确": 1, "rescanned": 1, "别人": 0, "新扫描件": 0} {
		a.wantHits(words, want)
	}
	if r := a.search(everything, Query{Record: &scan}); len(r.Hits) != 1 || !r.Status.Complete() {
		t.Errorf("the scan's own record has %d hits, with %+v", len(r.Hits), r.Status)
	}
}

func TestItemKeepsNothingOfAClosedScan(t *testing.T) {
	t.Parallel()
	a, scan, rows := scannedIn05(t)
	a.readAgain(rows)

	a.must(a.PutQuestion(t.Context(), Question{Record: scan, Ordinal: 1, Marks: []Mark{{Text: "机密"}}}))
	a.wantHits("正确", 0)
	a.must(a.PutQuestion(t.Context(), Question{Record: scan, Ordinal: 1}))
	a.wantHits("正确", 1)

	a.must(a.Withhold(t.Context(), scan, true))
	a.wantHits("正确", 0)
	a.addLists()
	files, err := filepath.Glob(filepath.Join(a.dir, "*"))
	a.must(err)
	for _, name := range files {
		if content, err := os.ReadFile(name); err != nil || bytes.Contains(content, []byte("正确")) || bytes.Contains(content, []byte("rescanned")) {
			t.Errorf("%s has the text or the name of the blocked scan: %v", name, err)
		}
	}
}

func TestOnlyOwnCorrectionsSpareTheOtherRows(t *testing.T) {
	t.Parallel()
	a := newArchive(t)
	seq := a.register(finance, item.Item{Title: "章程", Files: a.file("a.txt", "正文")})
	a.fill()

	correct := func(w *writer) error {
		return w.noteCorrections(span{centres: []string{"330100"}, corrected: []*registrypb.Corrections{{Authority: "330100", Record: seq}}})
	}
	appraise := func(w *writer) error { w.refreshRecord(seq); return nil }

	for i, tt := range []struct {
		changes []func(*writer) error
		want    bool
	}{
		{[]func(*writer) error{correct}, true},
		{[]func(*writer) error{appraise}, false},
		{[]func(*writer) error{correct, correct}, true},
		{[]func(*writer) error{appraise, correct}, false},
		{[]func(*writer) error{correct, appraise, correct}, false},
	} {
		for _, change := range tt.changes {
			a.must(a.update(t.Context(), change))
		}
		lists, err := a.WaitingCorrections(t.Context(), time.Now(), 10)
		a.must(err)

		if only, err := a.IsOnlyCorrected(t.Context(), lists[0]); only != tt.want || err != nil {
			t.Errorf("after the changes of case %d, only corrected is %t, %v", i, only, err)
		}
		a.must(a.Correct(t.Context(), lists[0], nil))
	}
}
