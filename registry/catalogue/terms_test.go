package catalogue

import (
	"fmt"
	"path/filepath"
	"testing"

	"dengbei/registry/registrypb"
)

func TestFormedIsKept(t *testing.T) {
	src := newRecords("一", "二", "三", "四", "五")
	terms := []Terms{{2015, 10, false}, {2020, 30, true}, {2015, 10, false}, {}, {2020, -1, false}}
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Unseal: func(r *registrypb.Record) (Details, bool) {
		return Details{Terms: terms[r.GetSeq()%5]}, true
	}})
	want := func(step, want string) {
		t.Helper()
		all, err := c.Formed(t.Context(), []string{"330102", "330300"})
		if got := fmt.Sprint(all); err != nil || got != want {
			t.Errorf("%s: Formed = %s, %v; want %s", step, got, err, want)
		}
	}
	catchUp(t, c, src, 5)
	want("five records, one without terms", "[{330102/rsj {2015 10 false} 2} {330102/rsj {2020 -1 false} 1} {330300/rsj {2020 30 true} 1}]")
	src.end(Cancelled, 0)
	catchUp(t, c, src, 6)
	want("one is cancelled", "[{330102/rsj {2015 10 false} 1} {330102/rsj {2020 -1 false} 1} {330300/rsj {2020 30 true} 1}]")
	if err := c.reset(); err != nil {
		t.Fatal(err)
	}
	catchUp(t, c, src, 6)
	want("filled anew", "[{330102/rsj {2015 10 false} 1} {330102/rsj {2020 -1 false} 1} {330300/rsj {2020 30 true} 1}]")
	if all, err := c.Formed(t.Context(), []string{"330105"}); err != nil || len(all) > 0 {
		t.Errorf("another authority's: %v, %v", all, err)
	}
}

// An annual report is a registration of the other kind: it is listed, and counts neither as a record nor as the unit's backup.
func TestReportsAreNotCountedAsRecords(t *testing.T) {
	src := newRecords("一", "年度档案管理情况登记")
	src.all[1].Content.ReportYear = 2026
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{})
	catchUp(t, c, src, 2)
	src.end(Cancelled, 1)
	catchUp(t, c, src, 3)
	if all, _, err := c.Statistics(t.Context()); err != nil || fmt.Sprint(all) != "[{330102 1970 STANDARD 1 0 0 0}]" {
		t.Errorf("Statistics = %v, %v; want the record alone", all, err)
	}
	if n, err := c.Units(t.Context(), []string{"330102", "330300"}, 2000); err != nil || len(n) != 1 {
		t.Errorf("Units = %v, %v; want the one that had a record registered", n, err)
	}
	if got := seqs(t, c, Filter{}); got != "[1 0]" {
		t.Errorf("List = %s; want both", got)
	}
}
