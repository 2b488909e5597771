package drill

import "slices"

// listedTrials is how many trials a scheduled drill lists one by one. Every centre keeps each report for ever.
const listedTrials = 8

// Summarised returns the report to register. In a long one, the drawn records that came back without findings make one trial for each
// holder, without a repository. A drill that an officer has asked for is long only if it would not fit otherwise.
func (r *Report) Summarised() *Report {
	if r.Kind != Copies || r.Whole || len(r.Trials) <= listedTrials || r.By != System && len(r.Trials) <= MaxTrials {
		return r
	}
	var listed, sums []Trial
	for _, t := range r.Trials {
		if t.Result != Back || t.Findings > 0 {
			listed = append(listed, t)
			continue
		}
		i := slices.IndexFunc(sums, func(s Trial) bool { return s.Holder == t.Holder })
		if i < 0 {
			i, sums = len(sums), append(sums, Trial{Holder: t.Holder, Result: Back})
		}
		sum := &sums[i]
		sum.Records += t.Records
		sum.Files += t.Files
		sum.SizeBytes += t.SizeBytes
		sum.Millis += t.Millis
		sum.Opened += t.Opened
		sum.DestroyedItems += t.DestroyedItems
	}
	short := *r
	short.Trials = append(listed, sums...)
	return &short
}

// standsFor returns how many trials a line of a report stands for.
func (t Trial) standsFor() int {
	if t.Repository == "" {
		return int(max(t.Records, 1))
	}
	return 1
}
