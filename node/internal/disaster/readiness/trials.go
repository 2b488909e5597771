package readiness

import (
	"slices"
	"strings"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// checkTrials says which shares are only believed to work. That does not change the answer.
func (a *assessment) checkTrials() error {
	var names []string
	var envelope error
	for _, split := range []*nodepb.SplitStatus{a.shares.GetCentre(), a.shares.GetCa()} {
		for i, h := range split.GetHolders() {
			switch {
			case !recovery.NeverTried(split, i+1), slices.Contains(names, h.GetName()):
			case h.GetAccount() != recovery.Envelope:
				names = append(names, h.GetName())
			case slices.ContainsFunc(split.GetHolders(), (*nodepb.ShareHolder).GetSlipUntried):
				envelope = message.New("recoverable.slips_untried")
			default:
				envelope = message.New("recoverable.slips_unknown")
			}
		}
	}
	if len(names) > 0 {
		a.caution(message.New("recoverable.untried", "names", strings.Join(names, "、")))
	}
	if envelope != nil {
		a.caution(envelope)
	}

	split := a.shares.GetCentre()
	if split == nil || len(split.GetHolders()) > 0 {
		return nil
	}
	rehearsed, err := a.Recovery.Rehearsed(split)
	if !rehearsed {
		a.caution(message.New("recoverable.unnamed_untried"))
	}
	return err
}

func (a *assessment) caution(what error) { a.cautions = append(a.cautions, noteOf(what, onEscrow)) }
