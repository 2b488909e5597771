package registry

import (
	"cmp"

	"dengbei/registry/internal/division"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// leaderLevel returns the lowest level whose builds admit a command when they lead. Older ones can still apply it, and released logs have
// such commands, so unlike levelOf this must not raise the level of the log.
func (s *State) leaderLevel(c *registrypb.Command) uint32 {
	if e := c.GetPutEvent(); e != nil {
		if e.GetKind() == string(life.OpeningDecided) && e.GetRepository() == "" {
			// Release 0.3 opened items beside older members, and this may withdraw one.
			if _, err := s.NewestEvent(e.GetSeq(), life.OpeningDecided); err == nil {
				return 1
			}
		}
		return eventLevel(life.Event(e.GetKind()))
	}
	code := cmp.Or(c.GetInviteMember().GetCode(), c.GetEnrolMember().GetMember().GetCode(),
		c.GetPutRegistrant().GetRegistrant().GetAuthority(), c.GetPutUnit().GetUnit().GetAuthority())
	if code != "" && division.AdmitCurrent(s.admitted(), code) != nil && s.admitCentre(code) == nil {
		return closureLevel // the centre of a merged division
	}
	return 1
}

// eventLevel returns the level that brought a kind of event.
func eventLevel(kind life.Event) uint32 {
	switch kind {
	case life.TransferInspected:
		return 4
	case life.ConversionDiffers, life.ReloadFailed, life.VersionConfirmed, life.OpeningDecided:
		return 5
	case life.MarkReviewed:
		return 6
	}
	return 1
}
