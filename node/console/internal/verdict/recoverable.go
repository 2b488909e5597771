package verdict

import (
	"slices"

	"dengbei/node/nodepb"
)

// Recoverable is a centre's answer to whether it could be recovered, as pages show it.
type Recoverable struct {
	State, Mood string
	Answer      *nodepb.RecoveryNote
	Means       []*nodepb.RecoveryNote
	Problems    []RecoveryProblem
}

// RecoveryProblem stands in the way of a recovery.
type RecoveryProblem struct {
	What *nodepb.RecoveryNote
	Page string // where it is remedied; empty if the reader has no such page
}

// RecoverableOf returns nil for a node that gives no answer. opens reports whether the reader may open a page.
func RecoverableOf(r *nodepb.Recoverability, opens func(path string) bool) *Recoverable {
	if r == nil {
		return nil
	}

	shown := &Recoverable{State: r.GetState(), Mood: recoveryMood(r), Answer: r.GetAnswer(), Means: r.GetMeans()}
	for _, n := range slices.Concat(r.GetProblems(), r.GetCautions()) {
		p := RecoveryProblem{What: n}
		if opens(n.GetTopic()) {
			p.Page = n.GetTopic()
		}
		shown.Problems = append(shown.Problems, p)
	}
	return shown
}

// recoveryMood is good only where the node has found nothing in the way of a recovery.
func recoveryMood(r *nodepb.Recoverability) string {
	switch r.GetState() {
	case "ready":
		return "good"
	case "blocked", "unknown":
		return "bad"
	}
	return "look"
}
