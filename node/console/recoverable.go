package console

import (
	"cmp"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// recoverable is a centre's answer to whether it could be recovered, in the reader's language.
type recoverable struct {
	State, Mood, Answer string
	Means               []string
	Problems            []recoveryProblem
}

type recoveryProblem struct {
	Text   string
	Remedy *routine.Link // nil if the reader has no page for it
}

// recoverable returns nil for a node that gives no answer.
func (c *console) recoverable(v *visit, r *nodepb.Recoverability) *recoverable {
	if r == nil {
		return nil
	}
	text := func(n *nodepb.RecoveryNote) string {
		d := cmp.Or(c.reminder(v, rpc.MessageOf(n.GetText(), n.GetParts())), &detail{})
		return cmp.Or(strings.Join(d.Lines, " "), d.Original)
	}

	shown := &recoverable{State: r.GetState(), Mood: verdict.RecoveryMood(r), Answer: text(r.GetAnswer())}
	for _, n := range r.GetMeans() {
		shown.Means = append(shown.Means, text(n))
	}
	for _, n := range r.GetProblems() {
		p := recoveryProblem{Text: text(n)}
		if path := n.GetTopic(); path != "" && c.opens(path) {
			p.Remedy = &routine.Link{Text: v.l.word("menu", path), Href: path}
		}
		shown.Problems = append(shown.Problems, p)
	}
	return shown
}
