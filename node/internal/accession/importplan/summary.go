package importplan

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

// maxGroups is how many groups a summary lists.
const maxGroups = 2000

// summary is what a plan adds up to. It is stored with each change, so that nothing is counted twice.
type summary struct{ *nodepb.ImportStatus }

func newSummary() summary {
	count := func() *nodepb.ImportCount { return &nodepb.ImportCount{} }
	return summary{&nodepb.ImportStatus{
		Sums: &nodepb.ImportSums{Total: count(), Registered: count(), Waiting: count(), SetAside: count(), Missing: count()},
	}}
}

// add adds c to total, or with sign -1 takes it away.
func add(total, c *nodepb.ImportCount, sign int64) {
	total.Rows += uint64(sign) * c.Rows
	total.Items += uint64(sign) * c.Items
	total.Files += uint64(sign) * c.Files
	total.SizeBytes += sign * c.SizeBytes
}

// of returns the sum in which the items of a state count.
func (s summary) of(state State) *nodepb.ImportCount {
	switch state {
	case Waiting:
		return s.Sums.Waiting
	case Done:
		return s.Sums.Registered
	case Missing:
		return s.Sums.Missing
	}
	return s.Sums.SetAside
}

func (s summary) countProblem(kind string, change int64) {
	at := slices.IndexFunc(s.Problems, func(c *nodepb.ImportProblemCount) bool { return c.Kind == kind })
	if at < 0 {
		at, s.Problems = len(s.Problems), append(s.Problems, &nodepb.ImportProblemCount{Kind: kind})
	}
	if s.Problems[at].Count += uint64(change); s.Problems[at].Count == 0 {
		s.Problems = slices.Delete(s.Problems, at, at+1)
	}
}

func compareGroups(a, b *nodepb.ImportGroup) int {
	return cmp.Or(strings.Compare(a.Fonds, b.Fonds), cmp.Compare(a.Year, b.Year), strings.Compare(a.Retention, b.Retention))
}
