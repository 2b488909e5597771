package catalogue

import (
	"fmt"
	"math"
	"path/filepath"
	"testing"
	"time"

	"dengbei/registry/registrypb"
)

func TestStatisticsAreKept(t *testing.T) {
	src := newRecords("一", "二", "三", "四", "五")
	newYear := time.Date(2026, 12, 31, 16, 0, 0, 0, time.UTC).UnixMilli() // in UTC+8
	for i, r := range src.all {
		r.RegisteredAtMillis = newYear + int64(i) - 2
	}
	src.all[4].Class = "CRITICAL"
	c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Unseal: func(r *registrypb.Record) (Details, bool) {
		return Details{Files: 2, Bytes: 10}, r.GetAuthority() == "330102"
	}})
	all := src.all
	src.all = all[:3]
	catchUp(t, c, src, 3) // the others come in another batch
	src.all = all
	catchUp(t, c, src, 5)
	for _, again := range []bool{false, true} {
		if again {
			if err := c.reset(); err != nil {
				t.Fatal(err)
			}
			catchUp(t, c, src, 5)
		}
		all, w, err := c.Statistics(t.Context())
		want := "[{330102 2026 STANDARD 1 2 10 0} {330102 2027 CRITICAL 1 2 10 0} {330102 2027 STANDARD 1 2 10 0} " +
			"{330300 2026 STANDARD 1 0 0 0} {330300 2027 STANDARD 1 0 0 0}]"
		if got := fmt.Sprint(all); err != nil || w != 5 || got != want {
			t.Errorf("Statistics = %s at %d, %v; want %s", got, w, err, want)
		}
		for _, tt := range []struct {
			authorities []string
			before      int64
			want        int
		}{
			{[]string{"330102", "330300"}, newYear + 10, 2}, {[]string{"330102", "330300"}, newYear - 1, 1},
			{[]string{"330300"}, newYear - 1, 0}, {[]string{"330105"}, newYear, 0}, {nil, newYear, 0},
		} {
			if n, err := c.Units(t.Context(), tt.authorities, tt.before); err != nil || len(n) != tt.want {
				t.Errorf("Units(%v, %d) = %v, %v; want %d", tt.authorities, tt.before, n, err, tt.want)
			}
		}
	}
}

// What a centre seals about its own records is its word alone: absurd sizes must not keep the others from being counted.
func TestAbsurdSizesDoNotEndStatistics(t *testing.T) {
	for _, size := range []uint64{math.MaxInt64, math.MaxUint64} {
		src := newRecords("一", "二", "三", "四", "五")
		c := openTest(t, filepath.Join(t.TempDir(), "catalogue.db"), Options{Unseal: func(r *registrypb.Record) (Details, bool) {
			return Details{Files: size, Bytes: size}, true
		}})
		all := src.all
		src.all = all[:3]
		catchUp(t, c, src, 3)
		src.all = all
		catchUp(t, c, src, 5)
		tallies, _, err := c.Statistics(t.Context())
		if err != nil || len(tallies) != 2 || tallies[0].Records != 3 || tallies[0].Files != math.MaxInt64 || tallies[0].Bytes != math.MaxInt64 {
			t.Errorf("Statistics with records of %d bytes = %+v, %v; want 3 and 2 records, and as much as can be counted", size, tallies, err)
		}
	}
}
