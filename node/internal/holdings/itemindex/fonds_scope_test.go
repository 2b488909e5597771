package itemindex

import (
	"testing"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func TestAScopeOfFondsDividesARecord(t *testing.T) {
	a := newArchive(t)
	mixed := a.register(water, item.Item{Fonds: "J1", Files: a.file("a.txt", "海塘")}, item.Item{Fonds: "J2", Files: a.file("b.txt", "海塘")})
	other := a.register(finance, item.Item{Fonds: "J2", Title: "海塘"})
	scope := Scope{Unit: func(string) bool { return true }, Fonds: func(_, fonds string) bool { return fonds == "J1" }, Text: AllText}

	for _, when := range []string{"at its registrant", "at a successor"} {
		a.fill()
		for _, q := range []Query{{}, {Words: "海塘"}, {Order: "title"}, {Record: &mixed}} {
			if got := ids(a.search(scope, q)); got != "R0.1" {
				t.Errorf("%s: search %+v = %q; want the item of J1", when, q, got)
			}
		}
		for _, b := range []Branch{{Limit: 9}, {Records: []uint64{mixed, other}, Limit: 9}} {
			if got, err := a.Browse(t.Context(), scope, b); err != nil || len(got.Groups) != 1 || got.Groups[0].Items != 1 {
				t.Errorf("%s: Browse(%+v) = %v, %v; want one item", when, b, got.Groups, err)
			}
		}
		a.log.records[0].Assignments, a.log.assigned = []*registrypb.RecordAssignment{{Unit: water, To: finance}}, a.log.records[:1]
	}

	unindexed := a.register(finance, item.Item{Fonds: "J1"})
	mayHave, err := a.RecordsOfFonds(t.Context(), []string{"j1"})
	if a.must(err); !mayHave(mixed) || mayHave(other) || !mayHave(unindexed) {
		t.Errorf("of J1 may be: %t, %t, %t; want the first record and the one that is not indexed", mayHave(mixed), mayHave(other), mayHave(unindexed))
	}
}

func TestNamesOfFondsFollowTheirItems(t *testing.T) {
	a := newArchive(t)
	named := func(name string) item.Item {
		return item.Item{Fonds: "J1", Metadata: []item.Element{{Name: "全宗名称", Value: name}}}
	}
	want := func(when, name string) {
		t.Helper()
		if got, err := a.FondsNames(t.Context(), everything); err != nil || got["J1"] != name {
			t.Errorf("%s: the names are %v, %v; want %q", when, got, err, name)
		}
	}

	a.must(a.update(t.Context(), func(w *writer) error { w.exec("DELETE FROM name_progress"); return nil }))
	first := a.register(water, named("水利局"), named("水利局"))
	a.fill()
	want("as release 0.4 indexes", "")

	_, err := a.AddNames(t.Context())
	a.must(err)
	a.register(water, named("水电局"))
	a.fill()
	want("after the upgrade", "水利局")

	a.must(a.Withhold(t.Context(), first, true))
	want("after a block", "水电局")
}
