package retrieval

import (
	"cmp"
	"strconv"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/registrypb"
)

// The time of a registry that is ahead stands still. It then ends nothing, and tells nothing of what came first.
const (
	sealedOwnEnd   = "own_end"  // when a request or an approval ends by this centre's clock
	sealedPosition = "position" // the size of the public log at an approval
)

// noteOwnEnd seals an end by the registry's time as one by this centre's clock.
func (s *Service) noteOwnEnd(hidden keyring.Hidden, endMillis int64) {
	term := endMillis - s.ledger.Date().UnixMilli()
	hidden.Fields[sealedOwnEnd] = strconv.FormatInt(s.ledger.Now().UnixMilli()+term, 10)
}

// noteApproval adds those fields to what is sealed with a decision.
func (s *Service) noteApproval(c *registrypb.DecideUse, hidden keyring.Hidden) {
	if c.GetApproved() {
		s.noteOwnEnd(hidden, c.GetUntilMillis())
		hidden.Fields[sealedPosition] = strconv.FormatUint(s.ledger.State().Size(), 10)
	}
}

// approvedBefore reports whether a record is known to have been registered after a request's approval.
func (a *asked) approvedBefore(rec *registrypb.Record) bool {
	size, err := strconv.ParseUint(a.decision.Fields[sealedPosition], 10, 64)
	return err == nil && rec.GetSeq() >= size
}

// endByOwnClock ends a request or an approval whose term is over by this centre's clock, whatever the registry's time is.
func (s *Service) endByOwnClock(a *asked, request keyring.Hidden) {
	switch d := a.GetDecision(); {
	case d == nil:
		a.ExpiresAtMillis = s.ownEnd(request, a.GetRequestedAtMillis(), a.GetExpiresAtMillis())
	case d.GetApproved():
		d.UntilMillis = s.ownEnd(a.decision, d.GetDecidedAtMillis(), d.GetUntilMillis())
	}
}

// ownEnd returns the end of a term by the registry's time, or one that has passed if the term is over by this centre's clock.
func (s *Service) ownEnd(hidden keyring.Hidden, fromMillis, untilMillis int64) int64 {
	now, date := s.ledger.Now().UnixMilli(), s.ledger.Date().UnixMilli()
	end := cmp.Or(hidden.Millis(sealedOwnEnd), untilMillis)

	// If it began in the future by the clock too, that clock was wrong, and its age is not known. The registry remembers that.
	began := min(fromMillis, end-(untilMillis-fromMillis))
	misdated := began > now+useClock.Milliseconds() || s.ledger.State().Misdated(cmp.Or(hidden.Millis(sealedServedAt), fromMillis), began)

	if date < untilMillis && (now >= end || misdated) {
		return min(end, now, date)
	}
	return untilMillis
}

// hasWaitedTooLong reports whether it is too late to decide a request.
func (s *Service) hasWaitedTooLong(a *asked) bool {
	return a.GetDecision() == nil && s.ledger.Date().UnixMilli() >= a.GetExpiresAtMillis()
}
