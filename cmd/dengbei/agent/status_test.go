package agent

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"
)

func TestAJobIsOverdueWhenRegularExportsStop(t *testing.T) {
	nightly, nowAndThen := []int{1, 2, 3, 4, 5, 6, 7, 8, 9}, []int{1, 2, 6, 9, 20, 21, 35, 37, 60}
	for _, tt := range []struct {
		name, series string
		days         []int
		overdue      bool
	}{
		{"a series", "婚姻库", nightly, true},
		{"exports without a series", "", nightly, true},
		{"records now and then", "", nowAndThen, false},
		{"records on working days", "", []int{1, 2, 3, 4, 5, 8, 9, 10, 11, 12}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			watched, start := tempDir(t), time.Now()
			c := &centre{have: map[string]string{}, decision: registered}
			a := newAgent(t, c, Job{Name: "j", Folder: watched, Marker: "done.txt", Series: tt.series, Every: time.Minute})
			runOn := func(day int, export bool) Status {
				now := start.Add(time.Duration(day) * 24 * time.Hour)
				a.now = func() time.Time { return now }
				if export {
					put(t, filepath.Join(watched, fmt.Sprint(day), "done.txt"), "")
				}
				if err := a.Once(t.Context()); err != nil {
					t.Fatal(err)
				}

				all, err := a.config.Statuses(now)
				if err != nil {
					t.Fatal(err)
				}
				return all[0]
			}

			for _, day := range tt.days {
				if s := runOn(day, true); !s.OK {
					t.Fatalf("on day %d: %+v; want ok", day, s)
				}
			}
			last := tt.days[len(tt.days)-1]
			for _, day := range []int{last + 2, last + 400} {
				if s := runOn(day, false); s.Overdue != tt.overdue || s.OK == tt.overdue {
					t.Errorf("on day %d: %+v; want overdue: %t", day, s, tt.overdue)
				}
			}
			if s := runOn(last+401, true); !s.OK {
				t.Errorf("after another export: %+v; want ok", s)
			}
		})
	}
}
