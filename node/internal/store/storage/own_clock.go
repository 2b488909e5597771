package storage

import (
	"time"

	"dengbei/registry/registrypb"
)

// clockTolerance is how far this centre's clock may be behind the leader's without delaying a disposal.
const clockTolerance = 5 * time.Minute

// comesEarly reports whether an order is a disposal whose waiting time is not over by this centre's own clock.
func (s *Service) comesEarly(x *registrypb.Release) bool {
	if !isDisposal(x) {
		return false
	}
	now := s.ledger.Now()
	until, err := s.ledger.State().DisposalDue(x.GetAuthority(), x.GetId(), now.UnixMilli())
	return err != nil || now.Add(clockTolerance).UnixMilli() < until
}

// hasWaitedInThisRun reports whether this node has known an order that is dated ahead for its whole disposal_wait. The date would keep
// the order, and every purge behind it, waiting until it comes. The monotonic clock counts, so a restart begins the wait again.
func (s *Service) hasWaitedInThisRun(x *registrypb.Release) bool {
	now := s.ledger.Now()
	if x.GetReleasedAtMillis() > now.Add(clockTolerance).UnixMilli() {
		s.datedAhead.LoadOrStore(string(x.GetId()), now)
	}
	seen, ok := s.datedAhead.Load(string(x.GetId()))
	return ok && now.Sub(seen.(time.Time)) >= s.cfg.Current().DisposalWait
}
