package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Members lists the network as the registry knows it, with whether each is alive, and its role in Raft.
func (s NetworkServer) Members(ctx context.Context, req *nodepb.MembersRequest) (*nodepb.MembersReply, error) {
	if err := s.ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	state := s.ledger.State()
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	if !req.GetAll() {
		members = slices.DeleteFunc(members, func(m *registrypb.Member) bool { return !registry.Active(m) })
	}
	reply := &nodepb.MembersReply{Leader: s.raft.Leader(), AppliedIndex: state.Applied(), CaHolder: s.CAHolder()}
	if reply.Members, err = s.memberStatus(members...); err != nil {
		return nil, err
	}

	awaited, err := state.BeingReplaced()
	if err != nil {
		return nil, err
	}
	reply.BeingReplaced, err = s.memberStatus(awaited...)
	return reply, err
}

// memberStatus adds whether members are alive, and their roles in Raft.
func (s *Service) memberStatus(members ...*registrypb.Member) ([]*nodepb.MemberStatus, error) {
	alive := map[string]bool{s.serverID: true}
	for _, id := range s.Alive() {
		alive[id] = true
	}
	servers, err := s.raft.Servers()
	if err != nil {
		return nil, err
	}
	role, leader := map[string]string{}, s.raft.Leader()
	for _, x := range servers {
		role[x.ID] = raftRole(x, leader)
	}
	var out []*nodepb.MemberStatus
	for _, m := range members {
		if m.GetRemoval() != nil { // people go by the clock
			m = proto.CloneOf(m)
			m.Removal.ExpiresAtMillis = s.ledger.State().PreparedUntil(m.GetRemoval(), s.ledger.Now().UnixMilli())
		}

		id := registry.MemberID(m)
		out = append(out, &nodepb.MemberStatus{Member: m, ServerId: id, Alive: alive[id], RaftRole: cmp.Or(role[id], "none")})
	}
	return out, nil
}

func raftRole(s consensus.Server, leader string) string {
	switch {
	case s.ID == leader:
		return "leader"
	case s.Voter:
		return "voter"
	}
	return "nonvoter"
}

// contactLimit is how long ago this node may have heard from the leader for the quorum to count as there.
const contactLimit = 10 * time.Second

// HasQuorum reports whether this node has heard from a leader lately, and knows of nothing that keeps entries from being committed.
func (s *Service) HasQuorum() bool {
	return s.raft.Leader() != "" && time.Since(s.raft.LastContact()) < contactLimit && !s.raft.Stalled()
}

// AccountSubject returns the subject of a credential for an account at the centre with this server ID.
func (s *Service) AccountSubject(serverID, account string, role identity.Role) identity.Subject {
	code, serial, err := registry.ParseServerID(serverID)
	if err != nil {
		return identity.Subject{}
	}
	return identity.Subject{Network: s.network.GetNetwork(), Code: code, Serial: serial, Account: account, Roles: []identity.Role{role}}
}
