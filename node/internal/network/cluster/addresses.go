package cluster

import (
	"fmt"
	"net"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/internal/network/gossip"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// provisional is a peer address at which a member has answered this node. It holds until the registry has newer addresses of that member.
type provisional struct {
	address    string
	generation uint64
}

// Active returns the active members. The caller may change the slice, but no member.
func (m *Membership) Active() []*registrypb.Member {
	if members := m.currentRoster().active; len(members) > 0 {
		return slices.Clone(members)
	}
	return slices.Clone(m.initial)
}

// UseAddress has this node dial a member at an address that the registry lacks.
func (m *Membership) UseAddress(x *registrypb.Member, address string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.provisional[registry.MemberID(x)] = provisional{address, x.GetAddressGeneration()}
}

func (m *Membership) peerAddress(x *registrypb.Member) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p, ok := m.provisional[registry.MemberID(x)]; ok && p.generation >= x.GetAddressGeneration() {
		return p.address
	}
	return x.GetPeerAddress()
}

// Resolve returns the peer address of an active member.
func (m *Membership) Resolve(serverID string) (string, error) {
	x, err := m.Member(serverID)
	if err != nil {
		return "", err
	}
	if !registry.Active(x) {
		return "", fmt.Errorf("%s was revoked: %w", serverID, registry.ErrNotMember)
	}
	return m.peerAddress(x), nil
}

// Gossip lists the members for the rejoin loop. A gossip port on the peer port's host moves with it. A member that accepts no connection
// takes no part: it would join, fail every probe, and join again.
func (m *Membership) Gossip(ownID string) (out []gossip.Peer) {
	if own, _ := m.Member(ownID); own.GetOutgoingOnly() { // one that is not known has no flag
		return nil
	}

	for _, x := range m.Active() {
		host, port, err := net.SplitHostPort(x.GetGossipAddress())
		if err != nil || x.GetOutgoingOnly() {
			continue
		}
		if host == config.HostOf(x.GetPeerAddress()) {
			host = config.HostOf(m.peerAddress(x))
		}
		out = append(out, gossip.Peer{ServerID: registry.MemberID(x), Address: net.JoinHostPort(host, port)})
	}
	return out
}

// checkAnswers refuses a change to an address at which this leader has not reached the member.
func (m *Membership) checkAnswers(c *registrypb.ChangeAddress) error {
	if c == nil || c.GetOutgoingOnly() {
		return nil
	}
	address, err := m.Resolve(registry.ServerID(c.GetCode(), c.GetSerial()))
	if err == nil && address != c.GetPeerAddress() {
		err = fmt.Errorf("the leader has not reached %s at %.80q: %w", c.GetCode(), c.GetPeerAddress(), rpc.ErrState)
	}
	return err
}

// MembersAsDialled returns the active members with the peer addresses in use, for a new member. A change may not be registered yet.
func (s *Service) MembersAsDialled() (all []*registrypb.Member, _ error) {
	members, err := s.members.state().Members()
	for _, x := range members {
		x = proto.CloneOf(x)
		x.PeerAddress = s.members.peerAddress(x)
		if registry.MemberID(x) == s.serverID && config.ValidAddress(s.cfg.Peer.Advertise) {
			x.PeerAddress = s.cfg.Peer.Advertise
		}
		all = append(all, x)
	}
	return all, err
}

// invitingAddresses returns where an invited centre finds this node: now, and after the restart that a changed address waits for.
func (s *Service) invitingAddresses() []string {
	all := []string{s.cfg.Peer.Advertise}
	if next, err := config.Load(s.cfg.File()); err == nil && config.ValidAddress(next.Peer.Advertise) {
		all = append(all, next.Peer.Advertise)
	}
	return slices.Compact(all)
}
