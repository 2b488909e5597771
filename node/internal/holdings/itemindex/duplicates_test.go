package itemindex

import (
	"testing"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

func TestDuplicateCodes(t *testing.T) {
	t.Parallel()
	a := newArchive(t)
	coded := func(title, fonds, code string) item.Item { return item.Item{Title: title, Fonds: fonds, Code: code} }

	a.register(finance, coded("a", "J1", "J1-1"), coded("c", "", "7"), coded("-", "J1", "J1-2"), coded("-", "J1", ""))
	a.register(water, coded("b", "", "j1-1"), coded("-", "", "7"), coded("-", "J2", "J1-2"), coded("-", "J1", ""))
	a.register(finance, coded("d", "", "7"), coded("file", "J1", "J1-3"), coded("file", "J1", "J1-3"))
	a.log.end(a.register(finance, coded("cancelled", "J1", "J1-2")), tlog.LeafCancellation)
	for range 2 {
		a.register(finance, coded("version", "J1", "J1-4"))
		a.log.records[len(a.log.records)-1].Series = "ledger"
	}
	a.addLists()

	for want, scope := range map[string]Scope{"dcba": everything, "dc": {Unit: func(unit string) bool { return unit == finance }}} {
		got, q := "", Query{Duplicates: true, Limit: 3}
		for more := true; more && len(got) < 100; {
			r := a.search(scope, q)
			for _, hit := range r.Hits {
				got, q.After = got+hit.Item.Title, hit.Position
			}
			if more = r.More; r.Count != len(want) {
				t.Errorf("count = %d; want %d", r.Count, len(want))
			}
		}
		if got != want {
			t.Errorf("duplicates = %q; want %q", got, want)
		}
	}
}
