package itemindex

import (
	"testing"

	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func TestImportedItemsOfAnEarlierIndexGetTheirFonds(t *testing.T) {
	a, own := newArchive(t), registry.ArchiveUnit(centre)
	for range 2 {
		a.register(own, item.Item{Code: "J012-001-005-001", Files: a.file("a.txt", "海塘")}, item.Item{Code: "1985-2", Year: 1985})
		a.log.records[len(a.log.records)-1].Import = &registrypb.Import{}
	}
	a.register(own, item.Item{Code: "J012-001-006-001"})
	a.fill()
	a.must(a.update(t.Context(), func(w *writer) error { w.exec("DROP TABLE fonds_progress"); return nil }))
	a.must(a.Close())
	a.open()

	for steps, more := 0, true; more; steps++ {
		var err error
		more, err = a.AddFonds(t.Context())
		if a.must(err); steps > 10 {
			t.Fatal("it does not come to an end")
		}
	}

	for _, q := range []Query{{Fonds: new("J012")}, {Fonds: new("J012"), Words: "海塘"}, {Fonds: new("J012"), Order: "code"}} {
		if got := ids(a.search(everything, q)); got != "R2.1 R0.1" {
			t.Errorf("search %+v = %q; want the imported items", q, got)
		}
	}
	if got := ids(a.search(everything, Query{Fonds: new("")})); got != "R4.1 R2.2 R0.2" {
		t.Errorf("without a fonds are %q; want the others", got)
	}
}
