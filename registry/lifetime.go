package registry

import (
	"bytes"
	"errors"
	"fmt"

	"dengbei/registry/registrypb"
)

// Apply ends invitations, codes for browsers and prepared decisions by the registry's time. That may stand still, so the leader and the
// serving node also end them by their own clocks.

// beginsLifetime reports whether a command makes such a thing.
func beginsLifetime(c *registrypb.Command) bool {
	return c.GetInviteMember() != nil || c.GetChangeBrowsers().GetCode() != nil ||
		c.GetPrepareCancellation() != nil || c.GetPrepareRemoval() != nil || c.GetPrepareProtection() != nil
}

// end returns when a lifetime that began at the instant ends by a clock. One that began under a clock that was ahead has no known age.
// It is over for whoever sees that, and for good from the correction on.
func (at instant) end(expiresMillis, clockMillis int64) int64 {
	began := min(at.millis, at.date())
	if k := at.correctionOf(began); k != nil {
		return min(k.GetClockMillis(), clockMillis)
	}
	if isAhead(began, clockMillis) {
		return clockMillis
	}
	return at.date() + expiresMillis - at.millis
}

// endByClock is [instant.end] for two instants of the registry's time. What cannot be read has ended.
func (r *Reader) endByClock(beganMillis, expiresMillis, clockMillis int64) int64 {
	began, err := r.instant(beganMillis)
	if err != nil {
		return clockMillis
	}
	return began.end(expiresMillis, clockMillis)
}

// Misdated reports whether a date that was given at an instant of the registry's time has since turned out to be ahead, or cannot be
// checked. That stays so when the date comes.
func (r *Reader) Misdated(atMillis, dateMillis int64) bool {
	at, err := r.instant(atMillis)
	return err != nil || at.correctionOf(dateMillis) != nil
}

// secretEnded reports whether an invitation or a code has ended. Of one that was made before any clock was noted, the age is not
// known while the registry is ahead, nor after that.
func (r *Reader) secretEnded(madeAtMillis, expiresMillis, clockMillis int64) bool {
	if madeAtMillis != 0 {
		return clockMillis >= r.endByClock(madeAtMillis, expiresMillis, clockMillis)
	}

	clocks, err := r.clocks()
	ageUnknown := err != nil || len(clocks.GetCorrections()) > 0 || isAhead(r.NowMillis(), clockMillis)
	return ageUnknown || clockMillis >= expiresMillis
}

// InvitationEnded reports whether an invitation's lifetime is over by a clock.
func (r *Reader) InvitationEnded(x *registrypb.Invitation, clockMillis int64) bool {
	return r.secretEnded(x.GetMadeAtMillis(), x.GetInvite().GetExpiresAtMillis(), clockMillis)
}

// CodeEnded reports whether the lifetime of a code for a browser is over by a clock.
func (r *Reader) CodeEnded(x *registrypb.BrowserCode, clockMillis int64) bool {
	return r.secretEnded(x.GetMadeAtMillis(), x.GetUntilMillis(), clockMillis)
}

// Preparation is one officer's half of a cancellation, a removal or a change of the rules of protection.
type Preparation interface {
	GetPreparedAtMillis() int64
	GetExpiresAtMillis() int64
}

// PreparedUntil returns when a preparation ends by a clock. That is 0 for a nil message.
func (r *Reader) PreparedUntil(p Preparation, clockMillis int64) int64 {
	if p.GetExpiresAtMillis() == 0 {
		return 0
	}
	return r.endByClock(p.GetPreparedAtMillis(), p.GetExpiresAtMillis(), clockMillis)
}

// StillPrepared reports whether a preparation, which may be a nil message, can still be decided by a clock.
func (r *Reader) StillPrepared(p Preparation, clockMillis int64) bool {
	return clockMillis < r.PreparedUntil(p, clockMillis)
}

// AdmitLifetime refuses a command that uses an invitation or a preparation whose lifetime is over by the leader's clock. It leaves a
// retry, and the use of something unknown, to Apply. A code for a browser is checked where it is shown.
func (s *State) AdmitLifetime(c *registrypb.Command, clockMillis int64) error {
	// Then nothing has a known age here. A recovery must go on, and so must the removal of a member that holds up the upgrade.
	unnoted := c.GetClockMillis() == 0 && isAhead(s.NowMillis(), clockMillis)

	var prepared Preparation
	var refusal, err error
	switch k := c.GetKind().(type) {
	case *registrypb.Command_EnrolMember:
		x, err := s.Invitation(k.EnrolMember.GetTokenSha256())
		if err == nil && x.GetUsedBySerial() == 0 && !unnoted && s.InvitationEnded(x, clockMillis) {
			return fmt.Errorf("enrolment of %s: %w", x.GetInvite().GetCode(), ErrInvitationExpired)
		}
		return err
	case *registrypb.Command_CancelRecord:
		prepared, err = s.openCancellation(k.CancelRecord)
		refusal = ErrPreparationExpired
	case *registrypb.Command_RemoveMember:
		prepared, err = s.openRemoval(k.RemoveMember, unnoted)
		refusal = ErrOrderExpired
	case *registrypb.Command_DecideProtection:
		prepared, err = s.openProtection(k.DecideProtection)
		refusal = registrypb.ErrProtectionNotPrepared
	}

	if err == nil && prepared != nil && !s.StillPrepared(prepared, clockMillis) {
		return refusal
	}
	return err
}

func (s *State) openCancellation(c *registrypb.CancelRecord) (Preparation, error) {
	r, err := s.RecordBySeq(c.GetSeq())
	if err != nil || r.GetEnded() != nil {
		return nil, err
	}
	return r.GetCancellation(), nil
}

func (s *State) openRemoval(c *registrypb.RemoveMember, unnoted bool) (Preparation, error) {
	m, err := s.MemberByServerID(ServerID(c.GetCode(), c.GetSerial()))
	if err != nil || m.GetRemovedBy() != "" || unnoted && LevelOf(m) < clockLevel {
		return nil, err
	}
	return m.GetRemoval(), nil
}

func (s *State) openProtection(c *registrypb.DecideProtection) (Preparation, error) {
	inForce, err := s.Protection()
	if err != nil || bytes.Equal(inForce.GetOrder(), c.GetId()) {
		return nil, err
	}

	prepared, err := s.ProtectionOrder()
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	}
	return prepared, err
}
