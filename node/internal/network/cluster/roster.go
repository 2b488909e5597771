package cluster

import (
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// roster is the active members of a state, decoded once for each change of a member. They are shared, and must not be changed.
type roster struct {
	state   *registry.State
	version uint64
	active  []*registrypb.Member
	byID    map[string]*registrypb.Member
}

// currentRoster returns an empty one if the state cannot be read.
func (m *Membership) currentRoster() *roster {
	state := m.state()
	version := state.Roster() // before the members, so that a change in between is read again
	if r := m.roster.Load(); r != nil && r.state == state && r.version == version {
		return r
	}

	active, err := state.Members()
	if err != nil {
		return &roster{}
	}
	r := &roster{state, version, active, map[string]*registrypb.Member{}}
	for _, x := range active {
		r.byID[registry.MemberID(x)] = x
	}

	m.roster.Store(r)
	return r
}
