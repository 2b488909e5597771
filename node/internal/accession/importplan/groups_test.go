package importplan

import (
	"fmt"
	"slices"
	"testing"

	"dengbei/registry/item"
)

func TestGroupsCountEveryUnclassifiedRow(t *testing.T) {
	const catalogue = "档号,题名,年度,保管期限,密级\nA1-1,有件,1990,30年,\nA1-2,无件,1990,30年,\nA1-3,重件,1991,永久,\nA1-3,重件,1991,永久,\nA1-4,密件,1992,永久,机密\n"
	h := newHoldings(t, catalogue, "A1-1/1.jpg", "A1-1/2.jpg", "A1-3/1.jpg", "A1-4/1.jpg")
	p := h.plan()
	h.must(p.Settle([]Outcome{{Key: h.records(p)[0][0].Key, State: Done, Record: "R1"}}))
	groups, err := p.Groups()
	h.must(err)
	var got []string
	for _, g := range groups {
		s := g.Sums
		got = append(got, fmt.Sprintln(g.Fonds, g.Year, g.Retention, s.Total.Items, s.Registered.Files, s.SetAside.Rows, s.Missing.Rows))
	}
	if want := []string{"A1 1990 30年 2 2 0 1\n", "A1 1991 永久 2 0 2 0\n"}; !slices.Equal(got, want) {
		t.Errorf("groups %q; want %q", got, want)
	}
	for i, it := range []*item.Item{{Code: "A1-1", Year: 1990, Retention: "30"}, {Fonds: "A1", Year: 1991, Retention: item.Permanent}} {
		if fonds, year, retention := GroupOf(it); (Group{fonds, retention, year, groups[i].Sums}) != groups[i] {
			t.Errorf("GroupOf(%v) = %s, %d, %s; want %v", it, fonds, year, retention, groups[i])
		}
	}
}
