package reach

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	dialTimeout = 5 * time.Second
	askTimeout  = 3 * dialTimeout // of a call in which the callee dials
)

func connected(c *nodepb.Connection) bool { return c.GetResult() == nodepb.Connection_CONNECTED }

type opener func(ctx context.Context, address string) (net.Conn, error)

func openerOf(cfg config.Config) opener { return (&identity.Dialer{Proxy: cfg.ProxyURL()}).DialContext }

// dial makes a new connection, and has greet find out who answers. Nothing of the answer is passed on.
func dial(ctx context.Context, open opener, address string, greet func(net.Conn) error) nodepb.Connection_Result {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := open(ctx, address)
	switch _, unresolved := errors.AsType[*net.DNSError](err); {
	case unresolved:
		return nodepb.Connection_UNRESOLVED
	case errors.Is(err, errUnusable):
		return nodepb.Connection_UNUSABLE
	case errors.Is(err, syscall.ECONNREFUSED):
		return nodepb.Connection_REFUSED
	case err != nil:
		return nodepb.Connection_NO_ANSWER
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	switch err := greet(conn); {
	case err == nil:
		return nodepb.Connection_CONNECTED
	case ctx.Err() != nil:
		return nodepb.Connection_NO_ANSWER
	}
	return nodepb.Connection_WRONG_PEER
}

func (s *Service) handshake(m *registrypb.Member) func(net.Conn) error {
	conf := identity.ClientTLS(s.c.Credential, s.c.Trust, identity.ExpectServer(registry.MemberID(m)), identity.ProtoGRPC)
	return func(c net.Conn) error { return tls.Client(c, conf).Handshake() }
}

// connectAt tests whether a member answers at an address.
func (s *Service) connectAt(ctx context.Context, m *registrypb.Member, address string) *nodepb.Connection {
	return &nodepb.Connection{ServerId: registry.MemberID(m), Address: address, Result: dial(ctx, openerOf(s.c.Node), address, s.handshake(m))}
}

// connect tests whether a member answers on the way that this node takes to it.
func (s *Service) connect(ctx context.Context, m *registrypb.Member) *nodepb.Connection {
	id, address := registry.MemberID(m), s.addressOf(m)
	open := func(ctx context.Context, _ string) (net.Conn, error) { return s.c.Peers.Open(ctx, id) }
	return &nodepb.Connection{ServerId: id, Address: address, Result: dial(ctx, open, address, s.handshake(m))}
}

func (s *Service) addressOf(m *registrypb.Member) string {
	address, _ := s.c.Members.Resolve(registry.MemberID(m)) // one that was just revoked has none
	return address
}

func (s *Service) connectAll(ctx context.Context, members []*registrypb.Member) []*nodepb.Connection {
	return each(members, func(m *registrypb.Member) *nodepb.Connection { return s.connect(ctx, m) })
}

// answers reports whether a member answers on the connection that this node keeps to it. Every release has that call.
func (s *Service) answers(ctx context.Context, m *registrypb.Member) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	client, err := s.c.Peers.Peering(registry.MemberID(m))
	if err == nil {
		_, err = client.Clock(ctx, &nodepb.ClockRequest{})
	}
	return err == nil
}

// instanceAt returns which process answers as a member at an address, or "". Without an address it takes this node's usual way.
func (s *Service) instanceAt(ctx context.Context, m *registrypb.Member, address string) string {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	peers := rpc.NewPeers(s.c.Credential, s.c.Trust, s.c.Node.ProxyURL(), func(string) (string, error) { return cmp.Or(address, s.addressOf(m)), nil })
	defer peers.Close()
	if address == "" {
		peers.DialWith(s.c.Dialer.Dial)
	}
	conn, err := peers.Conn(registry.MemberID(m))
	if err != nil {
		return ""
	}
	reply, _ := nodepb.NewReachabilityClient(conn).Ping(ctx, &nodepb.PingRequest{})
	return reply.GetInstance()
}

// mayDial reports whether a caller may have this node connect to an address. Link-local addresses are never dialled, and loopback only for a
// caller on this machine.
func mayDial(ctx context.Context, address string) bool {
	if config.LocalOnly(address) {
		return identity.Address(rpc.AddressOf(ctx)).IsLoopback()
	}
	return config.ValidAddress(address)
}

var errUnusable = errors.New("not an address of another machine")

// callBack is [dial] for an address that the caller has named. What a name resolves to is checked too, unless a proxy resolves it.
func callBack(ctx context.Context, cfg config.Config, address string, greet func(net.Conn) error) nodepb.Connection_Result {
	check := func(_, resolved string, _ syscall.RawConn) error {
		if !mayDial(ctx, resolved) {
			return errUnusable
		}
		return nil
	}
	return dial(ctx, func(ctx context.Context, address string) (net.Conn, error) {
		switch {
		case !mayDial(ctx, address):
			return nil, errUnusable
		case cfg.Proxy != "":
			return openerOf(cfg)(ctx, address)
		}
		return (&net.Dialer{Control: check}).DialContext(ctx, "tcp", address)
	}, address, greet)
}
