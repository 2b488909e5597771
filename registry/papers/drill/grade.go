package drill

import (
	"cmp"
	"slices"
	"time"
)

// Verdict is how a measured figure stands to a criterion.
type Verdict string

// The verdicts.
const (
	Met         Verdict = "met"
	NotMet      Verdict = "not_met"
	NotMeasured Verdict = "not_measured"
)

// Edition names the edition of the standard that [Grades] are from. The one of 2025, in force since 2026-01-01, has figures of its own.
const Edition = "GB/T 20988-2007"

// Unbounded is the limit of a grade that bounds a figure from below only.
const Unbounded = time.Duration(-1)

// Grade is a grade of recovery capability (灾难恢复能力等级) with the longest times that the examples in the standard give for it.
type Grade struct {
	Level int
	RPO   time.Duration // what was registered in this time before a disaster may be lost
	RTO   time.Duration // until the data are back
}

// Grades returns the grades of [Edition]. Where it says "minutes" ten are meant here.
func Grades() []Grade {
	const day = 24 * time.Hour
	return []Grade{
		{1, 7 * day, Unbounded}, {2, 7 * day, Unbounded}, {3, day, Unbounded},
		{4, day, 2 * day}, {5, 30 * time.Minute, 2 * day}, {6, 0, 10 * time.Minute},
	}
}

// RPO returns the longest time that something registered was without a copy elsewhere. ok is false if nothing was registered, or nothing measured.
func (r *Report) RPO() (worst time.Duration, ok bool) {
	if r.Exposed == nil || r.Exposed.Backups == 0 {
		return 0, false
	}
	return time.Duration(r.Exposed.Millis) * time.Millisecond, true
}

// RTO returns how long it takes until all data are back, one repository after the other, each from the centre that was quickest. back is false if
// a repository comes back from nobody. Only a whole drill measures it: ok is false for another, and if a repository was not tried.
func (r *Report) RTO() (all time.Duration, back, ok bool) {
	if r.Kind != Copies || !r.Whole {
		return 0, false, false
	}
	back, ok = true, true
	for _, t := range r.decidingTrials() {
		switch {
		case t.Result == Back:
			all += time.Duration(t.Millis) * time.Millisecond
		case t.Result == Failed, t.Cause == NoCopy, t.Cause == NoKey:
			back = false
		default:
			ok = false
		}
	}
	return all, back, ok || !back
}

// decidingTrials returns the best trial of each repository.
func (r *Report) decidingTrials() map[string]Trial {
	best := map[string]Trial{}
	for _, t := range r.Trials {
		if b, known := best[t.Repository]; !known || compareTrials(t, b) < 0 {
			best[t.Repository] = t
		}
	}
	return best
}

// receiptsRefuted reports whether a repository has failed and come back from nobody. [Report.RPO] goes by receipts, which then prove nothing.
func (r *Report) receiptsRefuted() bool {
	for _, t := range r.decidingTrials() {
		if t.Result == Failed {
			return true
		}
	}
	return false
}

// compareTrials puts first the trial of a repository that decides its recovery time.
func compareTrials(a, b Trial) int {
	rank := func(t Trial) int { return slices.Index([]Result{Back, Failed, NotRun}, t.Result) }
	return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Millis, b.Millis))
}

// Against holds what was measured against a grade.
func (r *Report) Against(g Grade) (rpo, rto Verdict) {
	rpo, rto = NotMeasured, NotMeasured
	if worst, ok := r.RPO(); ok && r.receiptsRefuted() {
		rpo = NotMet
	} else if ok {
		rpo = within(worst, g.RPO)
	}
	if all, back, ok := r.RTO(); ok && back {
		rto = within(all, g.RTO)
	} else if ok {
		rto = NotMet
	}
	return rpo, rto
}

func within(d, limit time.Duration) Verdict {
	if limit == Unbounded || d <= limit {
		return Met
	}
	return NotMet
}
