package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/client/coverage"
	"dengbei/node/nodepb"
)

func TestTargets(t *testing.T) {
	read := func(text string) ([]*nodepb.Target, error) {
		path := filepath.Join(t.TempDir(), "targets")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return coverage.Read(path)
	}

	all, err := read(coverage.Example)
	if err != nil || len(all) != 1 {
		t.Fatalf("the example in the help: %v, %v", all, err)
	}
	x := all[0]
	end := time.Date(2027, 12, 31, 16, 0, 0, 0, time.UTC) // of the day in UTC+8
	if x.Area != "330100" || x.By != "2027-12-31" || x.UntilMillis != end.UnixMilli() || x.Units != 1240 {
		t.Errorf("target = %+v; want until %d", x, end.UnixMilli())
	}
	for _, tt := range []struct {
		name  string
		units uint64
		scope uint64 // 0 = as in the register
		at    time.Time
		want  string
	}{
		{"reached", 3, 10, end.Add(-time.Hour), "reached"},
		{"not yet, and there is time", 2, 10, end.Add(-time.Millisecond), "open"},
		{"not in time", 2, 10, end, "missed"},
		{"of those in the register", 3, 0, end, "reached"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			x.Units, x.Coverage = tt.scope, &nodepb.Coverage{Units: tt.units, Enrolled: 3, InScope: 10}
			v := coverage.Of(x, tt.at)
			if v.State != tt.want || v.InScope != 10 {
				t.Errorf("coverage = %+v; want %s of 10", v, tt.want)
			}
		})
	}
	for _, tt := range []struct{ text, want string }{
		{"targets: []", "names no targets"},
		{"goals: []", "unknown field"},
		{"targets: [{name: a, area: 330100, by: soon, percent: 3}]", "want a day"},
		{"targets: [{name: a, area: 330100, by: 2027-12-31, percent: 300}]", "from 0 to 100"},
		{"targets: [{name: a, area: Hangzhou, by: 2027-12-31, percent: 3}]", `"Hangzhou"`},
		{"targets: {", "yaml"},
	} {
		if _, err := read(tt.text); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("Read(%s): %v; want %q", tt.text, err, tt.want)
		}
	}
}
