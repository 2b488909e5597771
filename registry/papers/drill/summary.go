package drill

import (
	"cmp"
	"encoding/json"
	"slices"
)

// listedTrials is how many trials a scheduled drill lists one by one. Every centre keeps each report for ever.
const listedTrials = 8

// maxTrialBytes leaves room in a file for the rest of the report, the key and the signature.
const maxTrialBytes = MaxSize - 8<<10

// Summarised returns the report to register. In a long one, what came back without findings is summed up, and as many other trials as there
// is no room for. Result, counts and recovery time stay as they were. A drill that an officer has asked for is long only if it would not fit
// otherwise.
func (r *Report) Summarised() *Report {
	scheduled := r.Kind == Copies && r.By == System && !r.Whole
	if fits(r.Trials) && (!scheduled || len(r.Trials) <= listedTrials) {
		return r
	}

	parts, sum := slices.Collect(slices.Chunk(r.Trials, 1)), sumSingle
	if r.Whole {
		parts, sum = byRepository(r.Trials), sumWhole
	}
	slices.SortStableFunc(parts, func(a, b []Trial) int { return cmp.Compare(concern(b), concern(a)) })
	notable := slices.IndexFunc(parts, func(part []Trial) bool { return concern(part) == 0 })
	if notable < 0 {
		notable = len(parts)
	}

	// The last attempt lists nothing and names no holder. It has a few lines for each cause, so it fits.
	short := *r
	for _, byHolder := range []bool{true, false} {
		for listed := min(notable, MaxTrials); listed >= 0; listed -= 1 + listed/16 {
			short.Trials = append(slices.Concat(parts[:listed]...), sum(parts[listed:], byHolder)...)
			if fits(short.Trials) {
				return &short
			}
		}
	}
	return &short
}

func fits(trials []Trial) bool {
	if len(trials) > MaxTrials {
		return false
	}
	text, err := json.Marshal(trials)
	return err == nil && len(text) <= maxTrialBytes
}

// concern ranks trials that are listed together by how much they need to be: 0 for those that came back without findings.
func concern(trials []Trial) (rank int) {
	for _, t := range trials {
		switch {
		case t.Result == Failed:
			return 2
		case t.Result == NotRun, t.Findings > 0:
			rank = 1
		}
	}
	return rank
}

// sumSingle makes one line, without a repository, of the drawn records or the keys that have the same holder and outcome.
func sumSingle(parts [][]Trial, byHolder bool) (sums []Trial) {
	for _, t := range slices.Concat(parts...) {
		if !byHolder {
			t.Holder = ""
		}
		i := slices.IndexFunc(sums, func(s Trial) bool { return s.Holder == t.Holder && s.Result == t.Result && s.Cause == t.Cause })
		if i < 0 {
			i, sums = len(sums), append(sums, Trial{Holder: t.Holder, Result: t.Result, Cause: t.Cause})
		}

		count := sums[i].Records + uint64(t.standsFor())
		sums[i].add(t)
		sums[i].Records = count
	}
	return sums
}

// add counts what a trial has brought back.
func (t *Trial) add(other Trial) {
	if other.Result != Back {
		return
	}
	t.Records += other.Records
	t.Files += other.Files
	t.SizeBytes += other.SizeBytes
	t.Millis += other.Millis
	t.Opened += other.Opened
	t.Findings += other.Findings
	t.DestroyedItems += other.DestroyedItems
}

// standsFor returns how many trials a line of a report stands for.
func (t Trial) standsFor() int {
	if t.Repository == "" {
		return int(max(t.Records, 1))
	}
	if _, copies, ok := t.group(); ok {
		return copies
	}
	return 1
}
