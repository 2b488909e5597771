package registry

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"dengbei/registry/registrypb"
)

// Invitations, codes for browsers and prepared decisions expire by the registry's time. While that is far from the clocks, they also get
// an end by the leader's clock, which the leader and the serving node check. Apply only stores it.

// clockGapMillis is how far the registry's time may be from a clock, and still end what expires.
const clockGapMillis = 60 * 60 * 1000

// lifetimeIn returns when what a command makes expires, and the field for its end by the clock. That is nil if it makes no such thing.
func lifetimeIn(c *registrypb.Command) (expiresMillis int64, clockEnd *int64) {
	if x := c.GetInviteMember(); x != nil {
		return x.GetExpiresAtMillis(), &x.ClockEndMillis
	}
	if x := c.GetChangeBrowsers().GetCode(); x != nil {
		return x.GetUntilMillis(), &x.ClockEndMillis
	}
	if x := c.GetPrepareCancellation(); x != nil {
		return x.GetExpiresAtMillis(), &x.ClockEndMillis
	}
	if x := c.GetPrepareRemoval(); x != nil {
		return x.GetExpiresAtMillis(), &x.ClockEndMillis
	}
	if x := c.GetPrepareProtection(); x != nil {
		return x.GetExpiresAtMillis(), &x.ClockEndMillis
	}
	return 0, nil
}

// readsClockLevel reports whether every member can read what is counted by the clock.
func (s *State) readsClockLevel() bool {
	probe := &registrypb.NoteSilence{RegistryAhead: true}
	return s.AdmitLevel(&registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: probe}}) == nil
}

// CountsByClock reports whether the registry's time is so far ahead of a clock that it stands still, and commands may say so.
func (s *State) CountsByClock(clockMillis int64) bool {
	return s.NowMillis() > clockMillis+clockGapMillis && s.readsClockLevel()
}

// NoteClockEnd is the leader's last change to a dated command. It replaces whatever end the proposer has given.
func (s *State) NoteClockEnd(c *registrypb.Command, clockMillis int64) {
	expires, clockEnd := lifetimeIn(c)
	if clockEnd == nil {
		return
	}

	*clockEnd = 0
	if ahead := max(c.GetAtMillis(), s.NowMillis()) - clockMillis; max(ahead, -ahead) > clockGapMillis && s.readsClockLevel() {
		*clockEnd = expires - ahead
	}
}

// endedByClock reports whether a lifetime is over. One that began in the future, and has no end by the clock, began under a wrong clock.
// Its age is not known, so it is over too.
func endedByClock(beganMillis, expiresMillis, clockEndMillis, clockMillis int64) bool {
	misdated := clockEndMillis == 0 && beganMillis > clockMillis+clockGapMillis
	return misdated || clockMillis >= cmp.Or(clockEndMillis, expiresMillis)
}

// secretEnded is [endedByClock] for a secret, of which it is only known that it was made by the registry's present time. Beside an older
// member none has an end by the clock, and a recovery needs its invitation all the same.
func (s *State) secretEnded(expiresMillis, clockEndMillis, clockMillis int64) bool {
	var began int64
	if s.CountsByClock(clockMillis) {
		began = s.NowMillis()
	}
	return endedByClock(began, expiresMillis, clockEndMillis, clockMillis)
}

// InvitationEnded reports whether an invitation's lifetime is over by a clock.
func (s *State) InvitationEnded(x *registrypb.Invitation, clockMillis int64) bool {
	return s.secretEnded(x.GetInvite().GetExpiresAtMillis(), x.GetInvite().GetClockEndMillis(), clockMillis)
}

// CodeEnded reports whether the lifetime of a code for a browser is over by a clock.
func (s *State) CodeEnded(x *registrypb.BrowserCode, clockMillis int64) bool {
	return s.secretEnded(x.GetUntilMillis(), x.GetClockEndMillis(), clockMillis)
}

// Preparation is one officer's half of a cancellation, a removal or a change of the rules of protection.
type Preparation interface {
	GetPreparedAtMillis() int64
	GetExpiresAtMillis() int64
	GetClockEndMillis() int64
}

// PreparedUntil returns when a preparation ends by a clock. For one that began under a wrong clock, that is now.
func PreparedUntil(p Preparation, clockMillis int64) int64 {
	end := cmp.Or(p.GetClockEndMillis(), p.GetExpiresAtMillis())
	if !StillPrepared(p, clockMillis) {
		return min(end, clockMillis)
	}
	return end
}

// StillPrepared reports whether a preparation, which may be a nil message, can still be decided by a clock.
func StillPrepared(p Preparation, clockMillis int64) bool {
	return !endedByClock(p.GetPreparedAtMillis(), p.GetExpiresAtMillis(), p.GetClockEndMillis(), clockMillis)
}

// AdmitClockEnd refuses a command that uses an invitation or a preparation whose lifetime is over by the leader's clock. It leaves a
// retry, and the use of something unknown, to Apply. A code for a browser is checked where it is shown.
func (s *State) AdmitClockEnd(c *registrypb.Command, clockMillis int64) error {
	var prepared Preparation
	var refusal, err error
	switch k := c.GetKind().(type) {
	case *registrypb.Command_EnrolMember:
		x, err := s.Invitation(k.EnrolMember.GetTokenSha256())
		if err == nil && x.GetUsedBySerial() == 0 && s.readsClockLevel() && s.InvitationEnded(x, clockMillis) {
			return fmt.Errorf("enrolment of %s: %w", x.GetInvite().GetCode(), ErrInvitationExpired)
		}
		return err
	case *registrypb.Command_CancelRecord:
		prepared, err = s.openCancellation(k.CancelRecord)
		refusal = ErrPreparationExpired
	case *registrypb.Command_RemoveMember:
		prepared, err = s.openRemoval(k.RemoveMember)
		refusal = ErrOrderExpired
	case *registrypb.Command_DecideProtection:
		prepared, err = s.openProtection(k.DecideProtection)
		refusal = registrypb.ErrProtectionNotPrepared
	}

	if err == nil && prepared != nil && !StillPrepared(prepared, clockMillis) && s.readsClockLevel() {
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

func (s *State) openRemoval(c *registrypb.RemoveMember) (Preparation, error) {
	m, err := s.MemberByServerID(ServerID(c.GetCode(), c.GetSerial()))
	if err != nil || m.GetRemovedBy() != "" {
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
