package reach

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/network/gossip"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Server answers the calls of the Reachability service.
type Server struct {
	nodepb.UnimplementedReachabilityServer
	*Service
}

// Probe implements [nodepb.ReachabilityServer]. The caller names no address.
func (s Server) Probe(ctx context.Context, req *nodepb.ProbeRequest) (*nodepb.ProbeReply, error) {
	caller := rpc.CallerOf(ctx).Subject.ServerID()
	members := slices.DeleteFunc(s.others(), func(m *registrypb.Member) bool { return !req.GetAll() && registry.MemberID(m) != caller })
	return &nodepb.ProbeReply{Connections: s.connectAll(ctx, members)}, nil
}

// Show implements [nodepb.ReachabilityServer].
func (s Server) Show(ctx context.Context, req *nodepb.ShowReachabilityRequest) (*nodepb.ReachabilityReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	peers := each(s.others(), func(m *registrypb.Member) *nodepb.PeerReachability { return s.test(ctx, m, req.GetAllPairs()) })
	return &nodepb.ReachabilityReply{Peers: peers}, nil
}

// test connects to a member, and has it call back.
func (s *Service) test(ctx context.Context, m *registrypb.Member, allPairs bool) *nodepb.PeerReachability {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	p := &nodepb.PeerReachability{
		Outgoing: s.connect(ctx, m), Provisional: s.addressOf(m) != m.GetPeerAddress(),
		OutgoingRelayed: m.GetOutgoingOnly(), IncomingRelayed: s.isOutgoingOnly(),
		Gossip: slices.ContainsFunc(s.c.Gossip.Alive(), func(p gossip.Peer) bool { return p.ServerID == registry.MemberID(m) }),
	}
	client, err := s.client(m)
	if err != nil || !connected(p.GetOutgoing()) {
		return p
	}
	reply, _ := client.Probe(ctx, &nodepb.ProbeRequest{All: allPairs}, grpc.WaitForReady(true)) // else it stays untested
	for _, c := range reply.GetConnections() {
		if c.GetServerId() == s.c.ServerID {
			p.Incoming = c
		} else if !connected(c) {
			p.Failed = append(p.Failed, c)
		}
	}
	return p
}

// watch finds the members that run, and with which Raft cannot connect. One that is switched off has other alarms.
func (s *Service) watch(ctx context.Context) error {
	tests := each(s.suspects(ctx), func(m *registrypb.Member) *nodepb.PeerReachability { return s.test(ctx, m, false) })
	s.noteIncoming(tests)

	s.unreachable.set(each(tests, func(p *nodepb.PeerReachability) error {
		id := p.GetOutgoing().GetServerId()
		if !connected(p.GetOutgoing()) && !s.c.Gossip.Answers(id) {
			return nil
		}
		if err := rpc.ConnectionError(s.c.ServerID, p.GetOutgoing()); err != nil {
			return err
		}
		return rpc.ConnectionError(id, p.GetIncoming())
	})...)
	return nil
}

// suspects returns the members that this node needs for Raft and does not hear from.
func (s *Service) suspects(ctx context.Context) []*registrypb.Member {
	if !s.c.HasQuorum() {
		return s.otherVoters()
	}
	leader := s.c.Raft.Leader()
	health, _ := s.c.Raft.Health() // only the leader has it
	return slices.DeleteFunc(s.others(), func(m *registrypb.Member) bool {
		id := registry.MemberID(m)
		if id == leader {
			return s.answers(ctx, m)
		}
		return health == nil || !slices.ContainsFunc(health.Members, func(h consensus.MemberHealth) bool { return h.ID == id && !h.Healthy })
	})
}
