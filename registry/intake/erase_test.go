package intake

import (
	"slices"
	"testing"

	"dengbei/chunkstore/digest"
)

func TestACorrectionReachesOnlyItsOwnUnitsSubmission(t *testing.T) {
	for unit, reaches := range map[string]bool{submission("", nil).Registrant: true, "330102/other": false} {
		q := openQuarantine(t, t.TempDir())
		returned := receive(t, q, submission("退回", contents()), contents())
		must(t, q.SetState(returned, func(s *State) error {
			s.Phase, s.DecidedBy, s.Reasons = Returned, "officer", []Reason{{Record: -1, Text: "缺少附件"}}
			return nil
		}))

		correction := submission("补正", contents())
		correction.Registrant, correction.Corrects = unit, returned
		id := receive(t, q, correction, contents())

		var waiting []digest.Digest
		for _, s := range q.List(Filter{Phases: []Phase{Returned}, Uncorrected: true}) {
			waiting = append(waiting, s.ID)
		}
		if waits := slices.Contains(waiting, returned); waits == reaches {
			t.Errorf("after a correction by %s, the returned submission waits for one: %t", unit, waits)
		}

		must(t, q.Erase(id))
		if _, kept := q.Summary(returned); kept == reaches {
			t.Errorf("after erasing a correction by %s, the returned submission is kept: %t", unit, kept)
		}
	}
}
