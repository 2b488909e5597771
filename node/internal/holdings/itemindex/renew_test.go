package itemindex

import (
	"testing"
	"time"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

func (a *archive) reopen() {
	a.must(a.Close())
	a.open()
}

// withoutSchema4 takes out what release 0.3 did not have.
const withoutSchema4 = "ALTER TABLE item DROP sortable; DROP TABLE sorted; DELETE FROM tally WHERE depth > 3"

// toSchema1 rewrites the index as release 0.2 wrote it, and opens it again.
func (a *archive) toSchema1() {
	a.must(a.update(a.t.Context(), func(w *writer) error {
		entries, err := collect(a.t.Context(), w.tx, (*entry).fields, selectEntry+"1")
		for _, e := range entries {
			old := e
			old.outdated = true
			w.replaceTerms("metadata_terms", e.key, e.terms(""), old.terms(""))
			if text := w.text(&e); text != "" {
				w.replaceTerms("text_terms", e.key, e.terms(text), old.terms(text))
			}
		}
		w.exec(withoutSchema4)
		w.exec("ALTER TABLE item DROP stale")
		w.exec("ALTER TABLE progress DROP renew_from; ALTER TABLE item DROP outdated; ALTER TABLE tally DROP partial; DROP TABLE partial")
		w.exec("UPDATE progress SET format = ?", a.format1())
		return err
	}))
	a.reopen()
}

func TestOutdatedItemsHaveTheTermsOfSchema1(t *testing.T) {
	e := entry{outdated: true, unit: "u", item: item.Item{Title: "檔○案"}}
	if got, want := e.terms("⺠1 23"), "$u75 $a $f $y30 $v $r $o 檔案 檔 案 1_ _2 23 1_23 1 2 3 "; got != want {
		t.Errorf("terms = %q; want %q", got, want)
	}
}

func TestDocumentsOfSchema2AreReadAgain(t *testing.T) {
	a := newArchive(t)
	a.register(finance, item.Item{Files: a.file("a.docx", "请示")}, item.Item{Files: a.file("b.JPG", "海塘")}, item.Item{})
	a.fill()
	a.must(a.update(t.Context(), func(w *writer) error {
		w.exec(withoutSchema4)
		w.exec("ALTER TABLE item DROP stale; UPDATE progress SET format = ?", a.format(2))
		return nil
	}))
	a.reopen()
	if r := a.search(unitScope(finance), Query{Words: "请示"}); r.Count != 1 || r.Status != (Status{PendingText: 3}) {
		t.Errorf("before the renewal: %d hits, %+v; want 1, and 3 items pending", r.Count, r.Status)
	}
	a.texts["a.docx"], a.texts["b.JPG"] = "请示 批注", "再次识别"
	_, err := a.Renew(t.Context())
	a.must(err)
	a.fill()
	for words, want := range map[string]int{"批注": 1, "海塘": 1, "再次识别": 0} {
		if r := a.search(unitScope(finance), Query{Words: words}); r.Count != want || r.Status != (Status{WithoutText: 1}) || a.damages > 0 {
			t.Errorf("%d hits for %s, %+v, %d damages; want %d", r.Count, words, r.Status, a.damages, want)
		}
	}
}

func TestRenewal(t *testing.T) {
	a, ctx := newArchive(t), t.Context()
	kept := a.register(finance, item.Item{Title: "檔案", Files: a.file("a", "二○○八年")}, item.Item{Files: a.file("b", "舊文")},
		item.Item{Files: a.file("c", "銷毀")}, item.Item{Files: a.file("scan", "")})
	destroyed := a.register(finance, item.Item{Title: "廢棄", Files: a.file("d", "廢棄")})
	blocked := a.register(finance, item.Item{Title: "隱匿", Files: a.file("e", "隱匿")})
	a.register(water, make([]item.Item, renewBatch)...)
	a.fill()
	a.toSchema1()
	check := func(when string, status Status, hits map[string]int) {
		t.Helper()
		hits["檔案"], hits["二○○八"], hits["舊文"] = 1, 1, 1
		for words, want := range hits {
			if r := a.search(unitScope(finance), Query{Words: words}); r.Count != want || r.Status != status {
				t.Errorf("%s: %d hits for %s, %+v; want %d, %+v", when, r.Count, words, r.Status, want, status)
			}
		}
	}
	check("before", Status{PendingText: 6}, map[string]int{"档案": 0, "銷毀": 1, "廢棄": 1, "隱匿": 1})

	more, err := a.Renew(ctx)
	a.must(err)
	a.reopen()
	a.log.end(destroyed, tlog.LeafDestruction)
	a.must(a.Follow(ctx))
	a.must(a.Withhold(ctx, blocked, true))
	a.must(a.DropText(ctx, kept, []uint32{3}))
	check("after a restart", Status{PendingText: 4}, map[string]int{"档案": 0})
	for i := 0; more && i < 2*renewBatch; i++ {
		more, err = a.Renew(ctx)
		a.must(err)
	}
	check("folded anew", Status{PendingText: 4}, map[string]int{"档案": 1, "二〇〇八": 1, "銷毀": 0, "廢棄": 0, "隱匿": 0})

	a.texts["b"], a.texts["c"], a.texts["scan"] = unread, "", "海塘"
	a.fill()
	check("extracted anew", Status{WithoutText: 2, PartialText: 1}, map[string]int{"海塘": 1, "銷毀": 0, "廢棄": 0, "隱匿": 0})
	for _, trace := range "銷销廢废隱隐" {
		if a.onDisk(string(trace)) {
			t.Errorf("%c is still in the files", trace)
		}
	}
	if more || a.damages > 0 {
		t.Errorf("more to renew: %t; %d damages", more, a.damages)
	}
}

func TestAnIndexOfSchema5ReadsDocumentsAndFailedPicturesAgain(t *testing.T) {
	a, ctx := newArchive(t), t.Context()
	seq := a.register(finance, item.Item{Files: a.file("a.pdf", "请示")}, item.Item{Files: a.file("b.jpg", "海塘")}, item.Item{Files: a.file("c.jpg", "")})
	a.fill()
	a.must(a.update(ctx, func(w *writer) error {
		w.putScanned(&entry{key: keyOf(seq, 2), unit: finance}, Extraction{Scanned: 1, Read: []string{"digest"}})
		w.exec("DROP TABLE reread; UPDATE progress SET format = ?", a.format(5))
		return nil
	}))
	a.reopen()

	if e, _, err := a.PendingItem(ctx, seq, 1); err != nil || len(e.Files) != 1 {
		t.Errorf("a reader would not wait for the document: %+v, %v", e, err)
	}
	if next, err := a.NextReread(ctx, nil, time.Now(), 9); err != nil || len(next) != 1 || next[0].Ordinal != 2 {
		t.Errorf("to be read again: %+v, %v; want item 2", next, err)
	}

	a.register(finance, item.Item{Files: a.file("d.txt", "泵站")})
	a.texts["a.pdf"], a.texts["b.jpg"], a.texts["c.jpg"] = "请示 批注", "再次提取", "水闸"
	_, err := a.Renew(ctx)
	a.must(err)
	a.fill()
	for words, want := range map[string]int{"批注": 1, "海塘": 1, "再次提取": 0, "水闸": 1, "泵站": 1} {
		if r := a.search(unitScope(finance), Query{Words: words}); r.Count != want || r.Status != (Status{}) || a.damages > 0 {
			t.Errorf("%d hits for %s, %+v, %d damages; want %d", r.Count, words, r.Status, a.damages, want)
		}
	}
}
