package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// Peers keeps the connections to each centre this node talks to, by server ID. It is safe for concurrent use.
type Peers struct {
	cred    *identity.Current
	trust   *identity.Trust
	open    func(ctx context.Context, serverID string, bulk bool) (net.Conn, error)
	resolve func(serverID string) (address string, err error)
	options []grpc.DialOption

	mu    sync.Mutex // guards conns and closed; never held while dialling
	conns map[peerKey]peerConn
	dead  bool
	old   map[*grpc.ClientConn]time.Time // since when a credential at one of their ends is replaced
}

type peerKey struct {
	serverID string
	bulk     bool
}

type peerConn struct {
	address string
	conn    *grpc.ClientConn
	shown   *atomic.Pointer[tls.ConnectionState] // by the last handshake
	usedAt  *time.Time                           // guarded by Peers.mu
}

// NewPeers returns an empty pool. resolve gives the enrolled address of an active member.
func NewPeers(cred *identity.Current, trust *identity.Trust, proxy string, resolve func(string) (string, error), options ...grpc.DialOption) *Peers {
	direct := func(ctx context.Context, serverID string, _ bool) (net.Conn, error) {
		address, err := resolve(serverID)
		if err != nil {
			return nil, err
		}
		return (&identity.Dialer{Proxy: proxy}).DialContext(ctx, address)
	}
	return &Peers{cred: cred, trust: trust, open: direct, resolve: resolve, options: options,
		conns: map[peerKey]peerConn{}, old: map[*grpc.ClientConn]time.Time{}}
}

// DialWith has open make the plain connections, which need not lead to the member's address. Call it before first use.
func (p *Peers) DialWith(open func(ctx context.Context, serverID string, bulk bool) (net.Conn, error)) {
	p.open = open
}

// Open returns a new plain connection to a member.
func (p *Peers) Open(ctx context.Context, serverID string) (net.Conn, error) {
	return p.open(ctx, serverID, false)
}

// Conn returns the connection to the centre enrolled as serverID; the one who answers must show that very ID. A member
// that moved is dialled at its new address.
func (p *Peers) Conn(serverID string) (*grpc.ClientConn, error) {
	return p.conn(serverID, false)
}

// Bulk is [Peers.Conn] for the files of repositories. On a slow line they fill a connection's buffers, and a proposal would wait seconds
// behind them.
func (p *Peers) Bulk(serverID string) (*grpc.ClientConn, error) { return p.conn(serverID, true) }

func (p *Peers) conn(serverID string, bulk bool) (*grpc.ClientConn, error) {
	key := peerKey{serverID, bulk}
	address, err := p.resolve(serverID)
	if err != nil {
		return nil, fmt.Errorf("reach centre %s: %w", serverID, err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead {
		return nil, fmt.Errorf("reach centre %s: %w", serverID, net.ErrClosed)
	}
	if c, ok := p.conns[key]; ok {
		if c.address == address {
			*c.usedAt = time.Now()
			return c.conn, nil
		}
		c.conn.Close()
		delete(p.conns, key)
	}
	shown := new(atomic.Pointer[tls.ConnectionState])
	conn, err := p.dial(address, key, shown.Store)
	if err != nil {
		return nil, err
	}
	p.conns[key] = peerConn{address, conn, shown, new(time.Now())}
	return conn, nil
}

func (p *Peers) dial(address string, key peerKey, shown func(*tls.ConnectionState)) (*grpc.ClientConn, error) {
	conf := identity.ClientTLS(p.cred, p.trust, identity.ExpectServer(key.serverID), identity.ProtoGRPC)
	verify := conf.VerifyConnection
	conf.VerifyConnection = func(cs tls.ConnectionState) error {
		err := verify(cs)
		if err == nil {
			shown(&cs)
		}
		return err
	}
	opts := []grpc.DialOption{
		grpc.WithTransportCredentials(credentials.NewTLS(conf)),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return p.connect(ctx, key) }),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessageBytes), grpc.MaxCallSendMsgSize(MaxMessageBytes)),
		grpc.WithUnaryInterceptor(unaryErrors),
		grpc.WithStreamInterceptor(streamErrors),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(4 * streamWindow),
		grpc.WithReadBufferSize(0), // TLS has one
		experimental.WithBufferPool(newFrames()),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithIdleTimeout(2 * time.Minute), // each open connection is pinged, and a start opens one to every member
		// A centre that comes back is reached within a second or two, not after gRPC's default two minutes.
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 200 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 2 * time.Second},
			MinConnectTimeout: 5 * time.Second,
		}),
	}
	conn, err := grpc.NewClient("passthrough:///"+address, append(opts, p.options...)...)
	if err != nil {
		return nil, fmt.Errorf("reach centre %s at %s: %w", key.serverID, address, err)
	}
	return conn, nil
}

// connect gives up a connection that is refused and not asked for. gRPC would dial it again every two seconds, and so every member would
// dial every one that is off. One that times out stays, so that calls fail at once.
func (p *Peers) connect(ctx context.Context, key peerKey) (net.Conn, error) {
	const unusedAfter = 5 * time.Second

	conn, err := p.open(ctx, key.serverID, key.bulk)
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return conn, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if c, ok := p.conns[key]; ok && time.Since(*c.usedAt) > unusedAfter {
		delete(p.conns, key)
		go c.conn.Close() // not from within its own attempt
	}
	return nil, err
}

// Peering returns the client of another node's Peering service.
func (p *Peers) Peering(serverID string) (nodepb.PeeringClient, error) {
	c, err := p.Conn(serverID)
	if err != nil {
		return nil, err
	}
	return nodepb.NewPeeringClient(c), nil
}

// Network returns the client of another node's Network service.
func (p *Peers) Network(serverID string) (nodepb.NetworkClient, error) {
	c, err := p.Conn(serverID)
	if err != nil {
		return nil, err
	}
	return nodepb.NewNetworkClient(c), nil
}

// Forget drops the connection to a centre that was revoked.
func (p *Peers) Forget(serverID string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, c := range p.conns {
		if key.serverID == serverID {
			c.conn.Close()
			delete(p.conns, key)
		}
	}
}

// Redial has calls from now on go over new connections, which show the credential as it is now. Those before carry their calls until
// [Peers.CloseOld].
func (p *Peers) Redial() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		p.old[c.conn] = time.Now()
	}
	clear(p.conns)
}

// DropUntrusted puts aside the connections whose other end has shown a credential that counts no more, and ends those that have been aside for
// longer than grace: calls under way to a centre that has just changed its key are to end well.
func (p *Peers) DropUntrusted(grace time.Duration) {
	p.mu.Lock()
	suspects := maps.Clone(p.conns)
	p.mu.Unlock()
	maps.DeleteFunc(suspects, func(_ peerKey, c peerConn) bool {
		cs := c.shown.Load()
		if cs == nil || c.conn.GetState() == connectivity.Idle { // its next handshake checks anew
			return true
		}
		_, err := p.trust.Verify(cs.PeerCertificates[0], x509.ExtKeyUsageServerAuth, cs.PeerCertificates[1:]...)
		return err == nil
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, c := range suspects {
		if p.conns[id] == c {
			p.old[c.conn] = time.Now()
			delete(p.conns, id)
		}
	}
	for conn, since := range p.old {
		if time.Since(since) >= grace {
			conn.Close()
			delete(p.old, conn)
		}
	}
}

// CloseOld ends the connections that [Peers.Redial] has put aside.
func (p *Peers) CloseOld() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn := range p.old {
		conn.Close()
	}
	clear(p.old)
}

// Close ends all connections.
func (p *Peers) Close() {
	p.CloseOld()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dead = true
	for id, c := range p.conns {
		c.conn.Close()
		delete(p.conns, id)
	}
}

// DialEnrolment returns a client of a node for a machine that has no credential yet; conf is made by
// [identity.EnrolTLS]. Only the enrolment service answers it.
func DialEnrolment(address, proxy string, conf *tls.Config) (*Client, error) {
	return dial(Target{Address: address, Proxy: proxy}, "", conf)
}

// DialOver is [DialEnrolment] over the plain connections that open makes.
func DialOver(open func(context.Context) (net.Conn, error), conf *tls.Config) (*Client, error) {
	over := grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return open(ctx) })
	return dial(Target{Address: "member"}, "", conf, over)
}
