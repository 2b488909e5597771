// Package cadence tells from the times at which deliveries have come whether they were regular, and when the next is overdue. The agent
// and the centre both use it, so that they agree.
package cadence

import (
	"slices"
	"time"
)

const (
	day = 24 * time.Hour

	// Deliveries that are closer together count as one, such as a backlog, a second attempt, or those of an hourly export.
	shortestGap = 20 * time.Hour
	recentGaps  = 14

	// A series that has not run for a week has not shown yet whether it rests at weekends.
	weekend = 3 * day
)

// Cadence is how deliveries have come. The zero value stands for no regularity, and is never overdue.
type Cadence struct {
	Last  time.Time
	Every time.Duration // the usual gap
	Limit time.Time     // after which the next is overdue
}

// Overdue reports whether the deliveries have stopped.
func (c Cadence) Overdue(now time.Time) bool { return c.Every > 0 && now.After(c.Limit) }

// Days returns the usual gap in whole days.
func (c Cadence) Days() int { return int(c.Every.Round(day) / day) }

// OfSeries judges the versions of one data set. Weekends and a few failed runs do not make them irregular.
func OfSeries(times []time.Time) Cadence {
	last, gaps := recent(times)
	if len(gaps) < 4 {
		return Cadence{}
	}

	usual := median(gaps)
	if 3*countNear(gaps, usual, usual/8) < 2*len(gaps) {
		return Cadence{}
	}
	return expect(last, gaps)
}

// OfFolder judges deliveries that people may have made. It takes them for a program's only if they came at the same time every day,
// weekends included.
func OfFolder(times []time.Time) Cadence {
	last, gaps := recent(times)
	if len(gaps) < 7 || 10*countNear(gaps, day, 2*time.Hour) < 9*len(gaps) {
		return Cadence{}
	}
	return expect(last, gaps)
}

// recent returns the newest of some times in any order, and the gaps before it.
func recent(times []time.Time) (last time.Time, gaps []time.Duration) {
	if len(times) == 0 {
		return time.Time{}, nil
	}
	sorted := slices.SortedFunc(slices.Values(times), time.Time.Compare)
	last = sorted[len(sorted)-1]

	later := last
	for _, at := range slices.Backward(sorted) {
		if gap := later.Sub(at); gap >= shortestGap && len(gaps) < recentGaps {
			gaps, later = append(gaps, gap), at
		}
	}
	return last, gaps
}

// expect allows the longest gap that is no outage, and half a usual one more.
func expect(last time.Time, gaps []time.Duration) Cadence {
	usual := max(median(gaps), day)
	longest, span := usual, time.Duration(0)
	for _, gap := range gaps {
		span += gap
		if gap <= usual+weekend {
			longest = max(longest, gap)
		}
	}

	if span < 7*day-shortestGap {
		longest = max(longest, weekend)
	}
	return Cadence{Last: last, Every: usual, Limit: last.Add(longest + usual/2)}
}

func median(gaps []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(gaps))[(len(gaps)-1)/2]
}

func countNear(gaps []time.Duration, usual, tolerance time.Duration) (n int) {
	for _, gap := range gaps {
		if (gap - usual).Abs() <= tolerance {
			n++
		}
	}
	return n
}
