package retrieval

import (
	"cmp"
	"strconv"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/registrypb"
)

// sealedOwnEnd is when an approval ends by this centre's clock. The time of a registry that is ahead stands still, and would not end it.
const sealedOwnEnd = "own_end"

// noteOwnEnd adds that to what is sealed with a decision.
func (s *Service) noteOwnEnd(c *registrypb.DecideUse, hidden keyring.Hidden) {
	if c.GetApproved() {
		term := c.GetUntilMillis() - s.ledger.Date().UnixMilli()
		hidden.Fields[sealedOwnEnd] = strconv.FormatInt(s.ledger.Now().UnixMilli()+term, 10)
	}
}

// endByOwnClock ends an approval whose term is over by this centre's clock, whatever the registry's time is.
func (s *Service) endByOwnClock(a *asked) {
	d := a.GetDecision()
	end := cmp.Or(a.decision.Millis(sealedOwnEnd), d.GetUntilMillis())
	if !d.GetApproved() || s.ledger.Now().UnixMilli() < end {
		return
	}
	if date := s.ledger.Date().UnixMilli(); date < d.GetUntilMillis() {
		d.UntilMillis = min(end, date)
	}
}
