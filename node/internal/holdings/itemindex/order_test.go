package itemindex

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

func TestCollation(t *testing.T) {
	want := []string{"0", "9", "010", "A1-2", "a1-10", "A10-1", "安全", "财政", "长政发〔2020〕3号", "长政发〔2020〕12号", "水利", ""}
	for i := range want[1:] {
		if string(collated(want[i])) >= string(collated(want[i+1])) {
			t.Errorf("%q does not sort before %q", want[i], want[i+1])
		}
	}
}

// walk returns the hits of all pages.
func (a *archive) walk(scope Scope, q Query) (all []Hit) {
	a.t.Helper()
	for range 100 {
		r := a.search(scope, q)
		if r.Sorted != (q.Order != "") {
			a.t.Fatalf("%+v: sorted is %t", q, r.Sorted)
		}
		if all = append(all, r.Hits...); !r.More {
			break
		}
		q.After = all[len(all)-1].Position
	}
	return all
}

// A sorted list has the very hits of the unsorted one, for every caller, also after an assignment and a cancellation.
func TestSortedPages(t *testing.T) {
	a, c := newArchive(t), &corpus{Rand: rand.New(rand.NewPCG(5, 6))}
	for _, unit := range []string{finance, finance, water, water} {
		items := make([]item.Item, 15)
		for i := range items {
			text := func() string { return pick(c, []string{"", "甲", "乙", "A-"}) + pick(c, []string{"", "2", "10"}) }
			items[i] = item.Item{
				Title: "件" + text(), Code: text(), DocumentNumber: text(), Author: text(), Date: pick(c, []string{"", "2023", "2022-03-15"}),
				Fonds: pick(c, []string{"", "J1"}), Year: pick(c, []int{0, 2023}), Retention: pick(c, []string{"", "30", item.Permanent}),
				Restricted: i%3 == 0,
			}
		}
		a.register(unit, items...)
	}
	a.fill()
	a.log.records[0].Assignments = []*registrypb.RecordAssignment{{To: water}}
	a.log.assigned = a.log.records[:1]
	a.log.end(6, tlog.LeafCancellation)
	a.fill()
	for _, scope := range []Scope{everything, unitScope(finance), unitScope(water), {PublicOnly: true}} {
		for _, q := range []Query{{}, {Fonds: new("ｊ1")}, {Fonds: new(""), Year: new(0)}, {Retention: new("30")}, {Words: "件"}} {
			q.Limit = 100
			want := a.walk(scope, q)
			for field, order := range orders {
				value := func(h Hit) string {
					text := []string{h.Item.Code, h.Item.DocumentNumber, h.Item.Title, h.Item.Author, h.Item.Date, h.Item.Retention}[field]
					return string(sortKey(text, keyOf(h.Position.Record, h.Position.Ordinal)))
				}
				slices.SortFunc(want, func(a, b Hit) int { return strings.Compare(value(a), value(b)) })
				if q.Order, q.Descending, q.Limit = order, c.IntN(2) == 0, 8; q.Descending {
					slices.Reverse(want)
				}
				if got := ids(Result{Hits: a.walk(scope, q)}); got != ids(Result{Hits: want}) || got == "" {
					t.Fatalf("%+v:\n%s; want\n%s", q, got, ids(Result{Hits: want}))
				}
			}
		}
	}
	for _, q := range []Query{{Order: "metadata"}, {Order: "title", After: Position{4, 1}}} { // an item of the other unit
		if _, err := a.Search(t.Context(), unitScope(finance), q); !errors.Is(err, ErrQuery) {
			t.Errorf("%+v: %v; want ErrQuery", q, err)
		}
	}
	a.log.end(0, tlog.LeafDestruction)
	a.fill()
	var rows int
	if a.must(a.db.View(t.Context(), func(tx *sql.Tx) error { return tx.QueryRow("SELECT count(*) FROM sorted").Scan(&rows) })); rows != 45*2*len(orders) {
		t.Errorf("%d sort keys are left; want those of 45 items", rows)
	}
}

func TestTooManyHitsAreNotSorted(t *testing.T) {
	a := newArchive(t)
	a.register(finance, slices.Repeat([]item.Item{{Opening: "OPEN"}}, MaxSorted+1)...)
	a.fill()
	for opening, want := range map[string]bool{"": true, "OPEN": false} {
		if r := a.search(everything, Query{Opening: opening, Order: "code"}); r.Sorted != want || len(r.Hits) != 20 {
			t.Errorf("opening %q: %d hits, sorted %t; want 20 and %t", opening, len(r.Hits), r.Sorted, want)
		}
	}
}

func TestExactHitsComeFirst(t *testing.T) {
	a := newArchive(t)
	a.register(finance, item.Item{Code: "J1-WS·2020-1", DocumentNumber: "长政发〔2020〕3号"}, item.Item{DocumentNumber: "长政发〔2020〕3号", Restricted: true})
	a.register(water, item.Item{Code: "J1-WS·2020-10", Files: a.file("a", "根据长政发〔2020〕3号文件")})
	a.fill()
	for _, tt := range []struct {
		scope Scope
		q     Query
		want  string
	}{
		{everything, Query{Words: "长政发[2020]3号"}, "R0.1! R0.2! R2.1"},
		{everything, Query{Words: "长政发（２０２０） ３号", Order: "code", Descending: true}, "R0.1! R0.2! R2.1"},
		{everything, Query{Words: "j1-ws-2020-1"}, "R0.1! R2.1"},
		{everything, Query{Words: "长政发"}, "R2.1 R0.1 R0.2"},
		{everything, Query{Words: "长政发[2020]3号", Unit: water}, "R2.1"},
		{unitScope(water), Query{Words: "长政发[2020]3号"}, "R2.1"},
		{Scope{PublicOnly: true}, Query{Words: "长政发[2020]3号"}, "R0.1!"},
	} {
		for _, tt.q.Limit = range []int{1, 2, 20} {
			var got []string
			for _, h := range a.walk(tt.scope, tt.q) {
				got = append(got, fmt.Sprintf("%s.%d%s", h.ID.Record, h.ID.Ordinal, map[bool]string{true: "!"}[h.Exact]))
			}
			if strings.Join(got, " ") != tt.want {
				t.Errorf("%+v = %s; want %s", tt.q, got, tt.want)
			}
		}
	}
}

func TestAnIndexOfSchema3GetsSortKeysAndCounts(t *testing.T) {
	a := sample(t)
	a.must(a.update(t.Context(), func(w *writer) error {
		w.exec(withoutSchema4)
		w.exec("UPDATE progress SET format = ?", a.format(3))
		return nil
	}))
	a.reopen()
	check := func(counts string) {
		t.Helper()
		r := a.search(everything, Query{Fonds: new("J012"), Order: "code"})
		got := a.browse(everything, Branch{Fonds: new("J012"), Year: new(2023), Terms: true}) + a.browse(everything, Branch{Records: []uint64{0, 2}})
		if ids(r) != "R0.2 R0.3 R0.1" || got != counts || a.damages > 0 {
			t.Errorf("%s, %s, %d damages; want the counts %s", ids(r), got, a.damages, counts)
		}
	}
	check("[][]")
	for range 2 {
		_, err := a.Renew(t.Context())
		a.must(err)
	}
	check("[{30 1} {permanent 1}][{0 3} {2 2}]")
}
