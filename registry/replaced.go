package registry

import "dengbei/registry/registrypb"

// replacedReason is why an invitation revokes the member whose place it offers.
const replacedReason = "replaced"

// replacedRemovalLevel is the level from which on a centre that is being replaced can be removed.
const replacedRemovalLevel = 9

// BeingReplaced returns the revoked servers of the centres that were invited again, and have neither enrolled a new server nor been
// removed. Such a centre still belongs to the network, also after its invitation has expired, so its partner is not alone.
func (r *Reader) BeingReplaced() ([]*registrypb.Member, error) {
	all, err := r.AllMembers()

	var found []*registrypb.Member
	for _, m := range newestServers(all) {
		if awaitsSuccessor(m) {
			found = append(found, m)
		}
	}
	return found, err
}

// awaitsSuccessor reports whether the newest server of a centre is being replaced.
func awaitsSuccessor(m *registrypb.Member) bool {
	return m.GetRevokedReason() == replacedReason && m.GetRemovedBy() == ""
}

// newestServers returns the last member of each centre, given all by code and serial.
func newestServers(all []*registrypb.Member) (newest []*registrypb.Member) {
	for i, m := range all {
		if i+1 == len(all) || all[i+1].GetCode() != m.GetCode() {
			newest = append(newest, m)
		}
	}
	return newest
}

// beingReplaced returns a server that is among [Reader.BeingReplaced].
func (t *tx) beingReplaced(code string, serial uint64) (*registrypb.Member, Result) {
	if validCode(code) {
		place, _ := t.value(key(keyPlace, code))
		newest, _ := decodePlace(place)
		if m, ok := load(t, memberKey(code, serial), &registrypb.Member{}); ok && serial == newest && awaitsSuccessor(m) {
			return m, Result{}
		}
	}
	return nil, refuse(RejectNotMember, "%.80q as a server that is being replaced", ServerID(code, serial))
}

// removeReplaced gives up waiting for a centre. The time of its revocation stays, since its keys have not counted from then on.
func (t *tx) removeReplaced(m *registrypb.Member, officer string) Result {
	if _, refused := t.beingReplaced(m.GetCode(), m.GetSerial()); refused.Reject != RejectNone {
		return refused
	}
	return t.changeMember(m, func(m *registrypb.Member) { m.RemovedBy = officer })
}
