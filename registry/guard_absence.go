package registry

import (
	"slices"

	"dengbei/registry/registrypb"
)

// AbsentGuardian is a former guardian because of which a centre without any still deletes nothing. Otherwise the officers of the centre
// with the CA could get round their guardian by replacing, removing or demoting it.
type AbsentGuardian struct {
	Code        string
	UntilMillis int64 // 0 while it is being replaced, which no time ends
}

// AbsentGuardian returns nil unless a guarded centre has no guardian by a clock, and its last one is being replaced, or has left less
// than a disposal's waiting time before. That centre's own node applies it, as it is then the only voter. Apply does not, for earlier
// logs have such orders.
func (s *State) AbsentGuardian(centre string, millis int64) (*AbsentGuardian, error) {
	g, errGuard := s.Guard(centre)
	present, err := s.Guardians(centre, nil, millis)
	if err := first(errGuard, err); err != nil || !Guarded(g) || len(present) > 0 {
		return nil, err
	}
	members, errMembers := s.AllMembers()
	agreements, err := s.Agreements(centre, "")
	if err := first(errMembers, err); err != nil {
		return nil, err
	}

	guarded := func(m *registrypb.Member) bool {
		held := func(a *registrypb.Agreement) bool {
			return a.GetHolder() == m.GetCode() && Approved(a) && a.GetByMedia() == nil
		}
		guardedAsHolder := g.GetHoldersSinceMillis() != 0 && slices.ContainsFunc(agreements, held)
		return m.GetVoter() || s.Divisions().Supervises(m.GetCode(), centre) || guardedAsHolder
	}

	// A centre that has closed has agreed to that itself.
	members = slices.DeleteFunc(members, func(m *registrypb.Member) bool {
		return m.GetCode() == centre || s.CentreOf(m.GetCode()) != m.GetCode()
	})
	for _, m := range newestServers(members) {
		if awaitsSuccessor(m) && guarded(m) {
			return &AbsentGuardian{Code: m.GetCode()}, nil
		}
	}

	clocks, err := s.clocks()
	if err != nil {
		return nil, err
	}
	noted := min(clocks.GetNewest().GetClockMillis(), millis)

	var last *AbsentGuardian
	onSince := slices.Max(g.GetChangedAtMillis())
	for _, m := range members {
		var left int64
		if votes := m.GetVoteChangedAtMillis(); guarded(m) {
			left = m.GetRevokedAtMillis()
		} else if len(votes) > 0 { // it was demoted
			left = slices.Max(votes)
		}

		// A wait that was over by the leader's clock does not begin again when the registry's date comes.
		until := s.WaitBegan(left, millis) + s.wait.Milliseconds()
		over := until <= millis || s.WaitBegan(left, noted)+s.wait.Milliseconds() <= noted
		if left >= onSince && !over && (last == nil || until > last.UntilMillis) {
			last = &AbsentGuardian{Code: m.GetCode(), UntilMillis: until}
		}
	}
	return last, nil
}
