package offsite

import (
	"math"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/replication"
)

const (
	hoursPerWeek = 7 * 24
	noLimit      = -1

	// leastMeasured is how long a transfer has to run before its rate says something about the line.
	leastMeasured = 20 // seconds
)

// monday is the start of some week.
var monday = time.Date(2024, 1, 1, 0, 0, 0, 0, beijing.Zone)

// weekOf returns the bytes per second that rules allow with a centre, for each hour of the week. total is a further limit, or 0.
func weekOf(rules []config.Link, centre string, total int64) []int64 {
	week := slices.Repeat([]int64{noLimit}, hoursPerWeek)
	for hour := range week {
		if total > 0 {
			week[hour] = total
		}
		for _, line := range []string{"", centre} {
			fits := func(r config.Link) bool { return r.Centre == line && r.Fits(monday.Add(time.Duration(hour)*time.Hour)) }
			if i := slices.IndexFunc(rules, fits); i >= 0 && rules[i].Closed {
				week[hour] = 0
			} else if i >= 0 && rules[i].BytesPerSecond > 0 {
				week[hour] = lower(week[hour], rules[i].BytesPerSecond)
			}
		}
	}
	return week
}

func lower(a, b int64) int64 {
	if a < 0 || b < 0 {
		return max(a, b)
	}
	return min(a, b)
}

// estimate says in need how long the line would take: by this end's week, the holder's, and the rate of its transfers. A rate near the
// present limit shows that limit and not the line, so it is not applied to other hours. holder may be nil.
func estimate(need *nodepb.HolderNeed, week []int64, holder *nodepb.ProgressReply, now time.Time) {
	if theirs := holder.GetLimits(); len(theirs) == hoursPerWeek {
		for hour := range week {
			week[hour] = lower(week[hour], theirs[hour])
		}
	}
	var rate float64
	for _, p := range holder.GetCopies() {
		if p.GetState() == string(replication.StateFetching) && p.GetMeasuredSeconds() >= leastMeasured {
			rate += float64(p.GetBytesPerSecond())
		}
	}
	limit := week[int(now.Sub(monday).Hours())%hoursPerWeek]
	measured := rate > 0 && (limit < 0 || rate < 0.8*float64(limit))
	var sum float64
	for _, limit := range week {
		switch {
		case measured && (limit < 0 || rate < float64(limit)):
			sum += rate
		case limit < 0:
			return
		default:
			sum += float64(limit)
		}
	}
	if need.Closed = sum == 0 && need.GetLackingBytes() > 0; sum > 0 {
		need.LineSeconds, need.Measured = uint64(math.Ceil(float64(need.GetLackingBytes())*hoursPerWeek/sum)), measured
	}
}
