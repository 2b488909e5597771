package replacement

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/relay"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Members that accept no connection are reached through voters. When the voters are lost, they keep calling the voters' addresses, and
// the machine that recovers the network stands in there.

func outgoingOnly(members []*registrypb.Member) (ids []string) {
	for _, m := range members {
		if m.GetOutgoingOnly() {
			ids = append(ids, registry.MemberID(m))
		}
	}
	return ids
}

// meetAtNewMachine returns the survivors that nobody can reach before the new machine runs. Each still has to commit.
func meetAtNewMachine(route Route) []string {
	if route.Way != WayLead || slices.ContainsFunc(route.Survivors, (*registrypb.Member).GetVoter) {
		return nil
	}
	return outgoingOnly(route.Survivors)
}

// awaitPositions is [Service.positionsNow], with time for members that accept no connection to find the new machine.
func (s *Service) awaitPositions(ctx context.Context, ids []string) map[string]cluster.Position {
	at := s.positionsNow(ctx, ids)
	members, _ := s.c.Ledger.State().Members() // without them nobody is awaited

	for deadline := time.Now().Add(2 * relay.CallWait); time.Now().Before(deadline) && ctx.Err() == nil; {
		awaited := slices.DeleteFunc(outgoingOnly(members), func(id string) bool { return answered(at[id].Err) })
		if len(awaited) == 0 {
			break
		}
		job.Sleep(ctx, time.Second)
		maps.Copy(at, s.positionsNow(ctx, awaited))
	}
	return at
}

// declarerOf returns the server ID of the centre that has made a recovery code, unless that accepts connections.
func declarerOf(token identity.Token) (serverID string, accepts bool) {
	serverID, isOutgoingOnly := relay.MemberAt(token.Addresses[0])
	return serverID, !isOutgoingOnly
}

func listenAsStandIn(cfg config.Config, token identity.Token) (*relay.StandIn, error) {
	return relay.ListenAsStandIn(cfg, identity.EnrolTLS(token, nil).VerifyConnection)
}

// replaceAsStandIn is for a code from a centre that accepts no connection. That centre calls this machine.
func replaceAsStandIn(ctx context.Context, cfg config.Config, token identity.Token, serverID string, shares Shares) error {
	standIn, err := listenAsStandIn(cfg, token)
	if err != nil {
		return err
	}
	defer standIn.Close()

	if !standIn.Await(ctx, serverID) {
		return message.New("loss.no_call", "centre", codeOf(serverID), "address", cfg.Peer.Advertise).Wrap(rpc.ErrState)
	}
	open := func(ctx context.Context) (net.Conn, error) { return standIn.Dial(ctx, serverID) }
	client, err := rpc.DialOver(open, identity.EnrolTLS(token, nil, identity.ProtoGRPC))
	if err != nil {
		return err
	}
	defer client.Close()

	s := survivor{client: client.Replacement, token: token, standIn: standIn}
	declared, err := s.describe(ctx)
	if err != nil {
		return err
	}
	return s.replace(ctx, cfg, declared, shares)
}

// awaitLost gives a member that was declared lost, and that nobody could ask, time to call. The survivors then find that it answers.
func (s survivor) awaitLost(ctx context.Context, m *Machine, lost []string) error {
	members, err := m.State().Members()
	if err != nil || s.standIn == nil {
		return err
	}

	unasked := slices.DeleteFunc(outgoingOnly(members), func(id string) bool { return !slices.Contains(lost, id) })
	s.standIn.Await(ctx, unasked...)
	return nil
}

// MeetOutgoingOnly returns the hub of a stopped voter, once the members that accept no connection have had time to call it.
func MeetOutgoingOnly(ctx context.Context, cfg config.Config, trust *identity.Trust, members []*registrypb.Member, onClose func(func() error)) (*relay.Hub, error) {
	awaited := outgoingOnly(members)
	if len(awaited) == 0 {
		return relay.NewHub(), nil
	}

	standIn, err := relay.ListenAsStandIn(cfg, func(cs tls.ConnectionState) error {
		_, err := trust.Verify(cs.PeerCertificates[0], x509.ExtKeyUsageClientAuth, cs.PeerCertificates[1:]...)
		return err
	})
	if err != nil {
		return nil, err
	}
	onClose(standIn.Close)

	standIn.Await(ctx, awaited...) // the survey names those that are missing
	return standIn.Hub, nil
}

// checkNobodyCalls finds a living member that cannot be probed. Like [Machine.checkSilentAt], it goes by the unverified name.
func (m *Machine) checkNobodyCalls(ctx context.Context, network string) error {
	standIn, err := relay.ListenAsStandIn(m.cfg, func(cs tls.ConnectionState) error {
		if s, err := identity.SubjectOf(cs.PeerCertificates[0]); err != nil || s.Network != network {
			return identity.ErrUntrusted
		}
		return nil
	})
	if err != nil {
		return err
	}
	defer standIn.Close()

	if code := standIn.AwaitAny(ctx); code != "" {
		return message.New("loss.set_answers", "centre", code, "address", m.cfg.Peer.Advertise).Wrap(rpc.ErrState)
	}
	return nil
}
