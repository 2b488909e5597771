package cadence

import (
	"slices"
	"testing"
	"time"
)

func TestWhenTheNextDeliveryIsOverdue(t *testing.T) {
	every := func(hours, times int) []int { return slices.Repeat([]int{hours}, times) }
	week := []int{24, 24, 24, 24, 72}

	for _, tt := range []struct {
		name           string
		gapHours       []int
		series, folder int // hours after the last; 0 for never
	}{
		{"nightly", every(24, 10), 36, 36},
		{"nightly, after a backlog", slices.Concat(every(0, 30), every(24, 8)), 36, 36},
		{"nightly, with an outage", slices.Concat(every(24, 8), []int{240}, every(24, 3)), 36, 36},
		{"the first five nights", every(24, 4), 84, 0},
		{"working days", slices.Concat(week, week, week, every(24, 4)), 84, 0},
		{"two weeks of working days", slices.Concat(week, every(24, 4)), 84, 0},
		{"hourly", every(1, 400), 36, 0},
		{"weekly", every(168, 8), 252, 0},
		{"monthly", []int{744, 672, 744, 720, 744}, 1116, 0},
		{"now and then", []int{50, 3, 400, 26, 170, 95, 700, 30, 120}, 0, 0},
		{"three times", every(24, 2), 0, 0},
		{"many on one day", every(0, 50), 0, 0},
	} {
		last := time.Date(2026, 3, 2, 2, 30, 0, 0, time.UTC)
		times := []time.Time{last}
		for _, hours := range tt.gapHours {
			last = last.Add(time.Duration(hours) * time.Hour)
			times = append(times, last)
		}

		check := func(kind string, c Cadence, hours int) {
			limit := last.Add(time.Duration(hours) * time.Hour)
			if hours == 0 && c.Overdue(last.AddDate(5, 0, 0)) || hours > 0 && (c.Overdue(limit) || !c.Overdue(limit.Add(time.Minute))) {
				t.Errorf("%s, as a %s: %+v; want overdue after %d hours", tt.name, kind, c, hours)
			}
		}
		check("series", OfSeries(times), tt.series)
		check("folder", OfFolder(times), tt.folder)
	}
}
