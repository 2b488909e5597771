package reach

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func (s *Service) updateAddresses(ctx context.Context) error {
	s.TryPeerAddresses(ctx)
	s.unregistered.set(s.registerOwn(ctx))
	return nil
}

// TryPeerAddresses uses a given or learned address for each member that answers only there. An outdated one thus does no harm.
// Of the [Config] it needs no more than a stopped node has.
func (s *Service) TryPeerAddresses(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	s.mu.Lock()
	candidates := slices.Concat(*s.local.Load(), s.learned)
	s.mu.Unlock()
	for _, m := range s.others() {
		for _, p := range candidates {
			if m.GetCode() != p.Centre || s.addressOf(m) == p.Address || m.GetOutgoingOnly() {
				continue
			}
			wg.Go(func() {
				if !s.answers(ctx, m) && connected(s.connectAt(ctx, m, p.Address)) {
					s.use(m, p.Address)
				}
			})
		}
	}
}

func (s *Service) use(m *registrypb.Member, address string) {
	s.c.Members.UseAddress(m, address)
	s.c.Log.Info("a centre answers at another address", "centre", registry.MemberID(m), "peer", address)
	s.audit("PROVISIONAL", m, address)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.learned = slices.DeleteFunc(s.learned, func(p config.PeerAddress) bool { return p.Centre == m.GetCode() })
	s.learned = append(s.learned, config.PeerAddress{Centre: m.GetCode(), Address: address})
	if err := s.learnedFile().Save(s.learned); err != nil {
		s.c.Log.Warn("that address is forgotten at the next start, unless it is registered", "err", err)
	}
}

func (s *Service) audit(reason string, m *registrypb.Member, addresses ...string) {
	object := registry.MemberID(m) + " " + strings.Join(addresses, " ")
	_ = s.c.Audit(logbook.Entry{Action: oversight.ActionAddress, Outcome: logbook.Done, Reason: reason, Object: object}) // a failure has its own alarm
}

// registerOwn tells the members this centre's addresses if the registry has others, and registers them once they are confirmed.
func (s *Service) registerOwn(ctx context.Context) error {
	own, err := s.c.Members.Member(s.c.ServerID)
	if err != nil || !registry.Active(own) || s.c.MayAnnounce(ctx) != nil {
		return nil
	}
	cfg := s.c.Node
	change := &registrypb.ChangeAddress{
		Code: own.GetCode(), Serial: own.GetSerial(), Generation: own.GetAddressGeneration() + 1,
		PeerAddress: advertised(cfg.Peer, own.GetPeerAddress()), GossipAddress: advertised(cfg.Gossip, own.GetGossipAddress()),
		WebAddress: advertised(cfg.Web, own.GetWebAddress()),
	}
	change.OutgoingOnly = s.staysOutgoingOnly(ctx, own, change.GetPeerAddress())

	switch isRegistered := registry.HasAddresses(own, change); {
	case isRegistered && change.GetOutgoingOnly():
		return nil
	case isRegistered:
		return s.remind(ctx, change.GetPeerAddress())
	case !change.GetOutgoingOnly():
		err = s.confirm(ctx, own, change.GetPeerAddress())
	}
	if err == nil {
		err = s.propose(ctx, own, change)
	}
	if err != nil {
		return message.New("address.unregistered", "address", change.GetPeerAddress()).Wrap(err)
	}
	return nil
}

// remind tells each member the registered address once, and the voters while there is no quorum. They may use one that was never registered,
// or whose registration this replica has missed.
func (s *Service) remind(ctx context.Context, address string) (err error) {
	// A member that is off is asked more and more seldom, or everybody would dial it all the time.
	running := time.Since(s.began)
	isDue := running >= s.remindAfter
	if isDue {
		s.remindAfter = running + min(running, retestEvery)
	}

	members := slices.DeleteFunc(s.others(), func(m *registrypb.Member) bool {
		told := s.told[registry.MemberID(m)]
		if m.GetVoter() {
			return told && s.c.HasQuorum()
		}
		return told || !isDue
	})
	for i, found := range s.announce(ctx, members, address) {
		id := registry.MemberID(members[i])
		if s.told[id] = found != nil && rpc.ConnectionCause(found) == nil; found.GetResult() == nodepb.Connection_DUPLICATE {
			err = rpc.ConnectionError(id, found)
		}
	}
	return err
}

// advertised keeps the registered address if the configuration has none that others could dial, such as 0.0.0.0.
func advertised(e config.Endpoint, registered string) string {
	if config.ValidAddress(e.Advertise) {
		return e.Advertise
	}
	return registered
}

// announce returns what each member found at the address, or nil if it could not be asked.
func (s *Service) announce(ctx context.Context, to []*registrypb.Member, address string) []*nodepb.Connection {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return each(to, func(m *registrypb.Member) (found *nodepb.Connection) {
		if client, err := s.client(m); err == nil {
			found, _ = client.Announce(ctx, &nodepb.AnnounceAddressRequest{PeerAddress: address, Instance: s.instance})
		}
		return found
	})
}

// confirm returns nil if a member reaches this node at the address, and no voter has tried in vain. A lone centre calls itself.
func (s *Service) confirm(ctx context.Context, own *registrypb.Member, address string) error {
	members := s.others()
	found := s.announce(ctx, members, address)
	if len(members) == 0 {
		members, found = append(members, own), append(found, s.connectAt(ctx, own, address))
	}
	confirmed := slices.ContainsFunc(found, connected)
	for i, m := range members {
		if err := rpc.ConnectionError(registry.MemberID(m), found[i]); err != nil && (m.GetVoter() || !confirmed) {
			return err
		}
	}
	if !confirmed {
		return message.New("address.nobody_answers")
	}
	return nil
}

func command(c *registrypb.ChangeAddress) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_ChangeAddress{ChangeAddress: c}}
}

func (s *Service) propose(ctx context.Context, own *registrypb.Member, c *registrypb.ChangeAddress) (err error) {
	if _, c.Signature, err = s.c.Keys.SignStatement(func(origin string) []byte { return registry.AddressStatement(origin, c) }); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout) // without a leader, announcing again is more useful than waiting
	defer cancel()
	if _, err = s.c.Ledger.ProposeOne(ctx, command(c)); err != nil {
		if !s.c.HasQuorum() {
			return message.New("network.no_quorum")
		}
		return err
	}
	s.c.Log.Info("this centre's new addresses are registered", "peer", c.GetPeerAddress(), "outgoing_only", c.GetOutgoingOnly())
	reason := ""
	if c.GetOutgoingOnly() {
		reason = "OUTGOING_ONLY"
	}
	s.audit(reason, own, c.GetPeerAddress(), c.GetGossipAddress(), c.GetWebAddress())
	return nil
}

// Ping implements [nodepb.ReachabilityServer].
func (s Server) Ping(context.Context, *nodepb.PingRequest) (*nodepb.PingReply, error) {
	return &nodepb.PingReply{Instance: s.instance}, nil
}

// Announce implements [nodepb.ReachabilityServer]. A copy of a running node, such as a restored virtual machine, does not take its place.
func (s Server) Announce(ctx context.Context, req *nodepb.AnnounceAddressRequest) (*nodepb.Connection, error) {
	m, err := s.c.Members.Member(rpc.CallerOf(ctx).Subject.ServerID())
	if err != nil {
		return nil, err
	}
	address := req.GetPeerAddress()
	found := &nodepb.Connection{ServerId: registry.MemberID(m), Address: address, Result: nodepb.Connection_CONNECTED}
	if address == s.addressOf(m) && !m.GetOutgoingOnly() {
		return found, nil
	}
	if found.Result = callBack(ctx, s.c.Node, address, s.handshake(m)); connected(found) {
		instances := each([]string{"", address}, func(at string) string { return s.instanceAt(ctx, m, at) })
		switch {
		case instances[1] == "" || ctx.Err() != nil:
			found.Result = nodepb.Connection_NO_ANSWER
		case instances[1] != req.GetInstance(), s.duplicate(found.GetServerId(), req.GetInstance(), instances[0]):
			found.Result = nodepb.Connection_DUPLICATE
		default:
			s.use(m, address)
		}
	}
	return found, nil
}

// duplicate reports whether an instance runs beside another, or has: it must not win while that one restarts.
func (s *Service) duplicate(serverID, instance, other string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if other != "" && other != instance {
		s.duplicates[serverID] = instance
	}
	return s.duplicates[serverID] == instance
}
