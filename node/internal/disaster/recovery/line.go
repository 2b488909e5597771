package recovery

import (
	"slices"
	"time"

	"dengbei/registry/papers/drill"
	"dengbei/registry/papers/plan"
)

const (
	// leastMeasured is how long a trial has to take before its rate says more about the line than about round trips.
	leastMeasured = 20 * time.Second

	// recentDrills is how many reports are searched for such a trial: those of about a year.
	recentDrills = 16
)

// measuredLine returns the rate of the newest drill that was long enough to have one, or nil. Other centres' reports may be sealed.
func (s *Service) measuredLine(p *plan.Plan) (*plan.Line, error) {
	all, err := s.ledger.State().Drills(p.Centre)
	if err != nil {
		return nil, err
	}

	for _, d := range slices.Backward(all[max(0, len(all)-recentDrills):]) {
		report, err := drill.Parse(s.drillView(d).GetReport())
		if err != nil {
			continue
		}
		if line := lineOf(report, p.Copies); line != nil {
			return line, nil
		}
	}
	return nil, nil
}

// lineOf returns the mean rate of a report's long trials, or nil.
func lineOf(r *drill.Report, copies []plan.Copy) *plan.Line {
	var sizeBytes, millis uint64
	for _, t := range r.Trials {
		i := slices.IndexFunc(copies, func(c plan.Copy) bool { return c.Repository == t.Repository })
		if i >= 0 && t.Result == drill.Back && t.Millis >= leastMeasured.Milliseconds() {
			sizeBytes += min(t.SizeBytes, copies[i].SizeBytes) // a trial counts its files before compression
			millis += uint64(t.Millis)
		}
	}

	if sizeBytes == 0 {
		return nil
	}
	return &plan.Line{BytesPerSecond: max(1, sizeBytes*1000/millis), Measured: r.Began}
}
