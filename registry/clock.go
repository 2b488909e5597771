package registry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// clockLevel is the level from which on the leader's clock is noted, and a check can be placed apart from its date.
const clockLevel = 9

func usesClockLevel(c *registrypb.Command) bool {
	e := c.GetPutEvent()
	return c.GetClockMillis() != 0 || e.GetAfterMillis() != 0 || e.GetMisdated() || c.GetChangeBrowsers().GetCode().GetMadeAtMillis() != 0
}

// AdmitDate is the part of the leader's admission that depends on its clock, which at_millis carries. With inDoubt, that clock has taken
// a step which nobody has confirmed, and the command carries an earlier time.
func (s *State) AdmitDate(c *registrypb.Command, inDoubt bool) error {
	if inDoubt && s.needsDate(c) {
		return ErrDateUnconfirmed
	}

	order := c.GetReleaseRecords()
	if order == nil {
		return nil
	}
	until, err := s.DisposalDue(order.GetAuthority(), order.GetId(), c.GetAtMillis())
	if err == nil && c.GetAtMillis() < until {
		return fmt.Errorf("disposal %x, until %s: %w", order.GetId(), FormatTime(until), ErrDisposalWaits)
	}
	return err
}

// needsDate reports whether a command puts its date on a paper, begins a waiting time, or destroys what is old enough.
// Whatever restricts, copies, reads or purges does not.
func (s *State) needsDate(c *registrypb.Command) bool {
	switch k := c.GetKind().(type) {
	case *registrypb.Command_RegisterSubmission:
		return !s.registered(k.RegisterSubmission) // else a lost reply is asked for
	case *registrypb.Command_PutAppraisal, *registrypb.Command_CancelRecord, *registrypb.Command_PutTransferStep:
		return true
	case *registrypb.Command_DecideAppraisal:
		return !k.DecideAppraisal.GetStop()
	case *registrypb.Command_RewriteBackup:
		return k.RewriteBackup.GetReason() != purgeReason
	case *registrypb.Command_ReleaseRecords:
		return k.ReleaseRecords.GetTerms().GetReason() != purgeReason
	}
	return false
}

// ReleasableBy is [ReleasableAt] for somebody whose clock shows an instant.
func (r *Reader) ReleasableBy(d *registrypb.Disposal, clockMillis int64) int64 {
	approved, err := r.instant(d.GetApprovedAtMillis())
	if err != nil {
		return ReleasableAt(d)
	}
	return releasableBy(d, approved, clockMillis)
}

// releasableBy counts from the leader's clock only if the approval itself has carried that: no later correction brings a destruction nearer.
func releasableBy(d *registrypb.Disposal, approved instant, clockMillis int64) int64 {
	if !approved.isNoted() {
		return ReleasableAt(d)
	}
	return approved.waitBegan(clockMillis) + d.GetAppraisal().GetWaitMillis()
}

// DisposalDue returns [Reader.ReleasableBy] of the appraisal that an order's ID names, or 0 if it names none that is approved.
func (r *Reader) DisposalDue(authority string, id []byte, clockMillis int64) (int64, error) {
	d, err := r.Disposal(authority, id)
	if errors.Is(err, ErrNotFound) {
		return 0, nil
	}
	if err != nil || d.GetApproval() == nil {
		return 0, err
	}
	return r.ReleasableBy(d, clockMillis), nil
}

// appendPlace appends to a key what orders an event among those of its subject.
func appendPlace(k []byte, afterMillis, atMillis int64) []byte {
	if afterMillis != 0 {
		k = binary.BigEndian.AppendUint64(k, uint64(afterMillis))
	}
	return binary.BigEndian.AppendUint64(k, uint64(atMillis))
}

func placeOf(e *registrypb.Event) int64 { return max(e.GetAfterMillis(), e.GetAtMillis()) }

func isCheck(e *registrypb.Event) bool {
	return slices.Contains([]life.Event{life.FixityOK, life.FixityFailed, life.Audited, life.AuditFailed, life.Drilled}, life.Event(e.GetKind()))
}

// PlaceCheck returns the after_millis with which a new check follows the registered ones of its subject that are dated later than
// the present, or 0 if it needs none. Asked again for the same event, it gives the same answer.
func (r *Reader) PlaceCheck(check *registrypb.Event, presentMillis int64) (afterMillis int64, err error) {
	if !isCheck(check) {
		return 0, nil
	}

	prefix := eventPrefix(check)
	from := appendPlace(slices.Clone(prefix), 0, min(presentMillis, check.GetAtMillis()))
	err = r.reading(func() error {
		return scan(r.db, prefix, from, func(_, v []byte) (bool, error) {
			e, err := decode("event", v, &registrypb.Event{})
			switch {
			case err != nil || !isCheck(e):
			case string(e.GetId()) == string(check.GetId()):
				afterMillis = e.GetAfterMillis()
				return false, nil
			case e.GetAtMillis() > presentMillis:
				afterMillis = max(afterMillis, placeOf(e)+1)
			default: // checks that follow the same one are in the order of their dates
				afterMillis = max(afterMillis, e.GetAfterMillis())
			}
			return true, err
		})
	})
	if afterMillis <= check.GetAtMillis() {
		return 0, err
	}
	return afterMillis, err
}
