package fournature

import "slices"

// Concern is a finding that keeps an auto-approval policy with the default terms from accepting.
type Concern struct {
	Path    string // empty if it is about the whole
	Item    string
	IsGrave bool // a failure or a question, and no mere warning
}

// Concerns returns those of a new report. Scans that nothing has searched are not among them: see [Package.Unsearched].
func (r *Report) Concerns() (all []Concern) {
	for n := range r.Items {
		i := &r.Items[n]
		waits := i.Blocking && i.Result == Open
		for _, f := range i.Findings {
			isQuestion := f.isQuestion() || waits && f.Result == Open && !isNote(f.Code)
			if isGrave := isQuestion || f.Result == Fail; isGrave || f.Result == Warn {
				all = append(all, Concern{f.Path, i.ID, isGrave})
			}
		}
	}
	return all
}

func isNote(code string) bool {
	return slices.Contains([]string{pagesRead, pagesNotRead, scansUnsearched, textUnread}, code)
}
