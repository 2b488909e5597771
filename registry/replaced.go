package registry

import "dengbei/registry/registrypb"

// replacedReason is why an invitation revokes the member whose place it offers.
const replacedReason = "replaced"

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
