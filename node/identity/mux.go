package identity

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// HandshakeTimeout bounds one TLS handshake.
	HandshakeTimeout = 10 * time.Second

	// maxStrangers bounds the connections that are in their handshake, or have no credential that is known. strangerTime is how long each may
	// stay, strangerBytes how much it may send: they are there to enrol or to sign in. See [Conn.Admitted].
	maxStrangers  = 512
	strangerBytes = 64 << 10
	strangerTime  = 2 * time.Minute

	// maxEach bounds the connections of one credential.
	maxEach = 2 * maxStrangers

	// acceptBacklog is how many ready connections wait for one protocol's Accept; more are closed.
	acceptBacklog = 128
)

// Conn is an accepted connection whose handshake is done.
type Conn struct {
	*tls.Conn
	Peer Peer

	proto string
	seat  *Seat // nil if this node has dialled
	mux   *Mux
	ends  *time.Timer  // of a stranger
	left  atomic.Int64 // bytes that it may send
	once  sync.Once
	err   error
}

// Read implements [net.Conn].
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.left.Add(-int64(n)) < 0 {
		return 0, fmt.Errorf("%w: more than %d bytes from somebody who has proven nothing", ErrNotAllowed, strangerBytes)
	}
	return n, err
}

// Admitted frees a connection from what bounds strangers: its caller has proven since who he is.
func (c *Conn) Admitted() {
	if c.left.Load() > strangerBytes {
		return
	}
	c.left.Store(math.MaxInt64)
	c.ends.Stop()
	c.seat.Move(nil)
}

// Close closes the connection. It may be called more than once.
func (c *Conn) Close() error {
	c.once.Do(func() {
		c.mux.forget(c)
		c.err = c.Conn.Close()
	})
	return c.err
}

// Mux splits the connections of one TLS listener by their negotiated protocol. It is safe for concurrent use.
type Mux struct {
	inner  net.Listener
	config *tls.Config
	logger *slog.Logger
	lobby  *Lobby
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the accept loop and every handshake

	mu      sync.Mutex // guards all below; never held over I/O
	closed  bool
	protos  map[string]*protoListener
	allow   map[string]func(Peer) error
	raw     map[net.Conn]struct{} // in handshake
	live    map[*Conn]struct{}
	refused func(from net.Addr, err error)
	known   func(Peer) bool

	strangerTime time.Duration
}

// NewMux takes over l and accepts from it at once, under a configuration made by [ServerTLS]. Refused connections are logged at
// Debug; nil logs nothing.
func NewMux(l net.Listener, config *tls.Config, logger *slog.Logger) *Mux {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &Mux{
		inner: l, config: config, logger: logger, lobby: NewLobby(maxStrangers), ctx: ctx, cancel: cancel,
		protos: map[string]*protoListener{}, allow: map[string]func(Peer) error{},
		raw: map[net.Conn]struct{}{}, live: map[*Conn]struct{}{},
		strangerTime: strangerTime,
	}
	m.wg.Go(m.accept)
	return m
}

// Addr returns the address of the underlying listener.
func (m *Mux) Addr() net.Addr { return m.inner.Addr() }

// Listener returns the connections of one protocol as they come. Its Accept returns a *Conn. A connection for a protocol without
// a listener is closed. Listener panics if the protocol has one already; a closed one may be taken anew.
func (m *Mux) Listener(proto string) net.Listener {
	l := &protoListener{mux: m, proto: proto, ready: make(chan *Conn, acceptBacklog), done: make(chan struct{})}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		close(l.done)
		return l
	}
	if m.protos[proto] != nil {
		panic(fmt.Sprintf("identity: two listeners for protocol %s", proto))
	}
	m.protos[proto] = l
	return l
}

// Allow sets who may open proto, beside what [ServerTLS] asks. It is asked once per connection, after the connection became visible
// to [Mux.CloseWhere]: change the table first and call CloseWhere then, and no connection slips through. It must not block.
func (m *Mux) Allow(proto string, allow func(Peer) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.allow[proto] = allow
}

// Refused has f told of every connection that is refused because of the credential it shows, or for want of one. It may be called by several
// goroutines at once.
func (m *Mux) Refused(f func(from net.Addr, err error)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused = f
}

// Known has f asked about the credential of every connection. One that it does not know, as that of a closed account, is held to what bounds
// strangers. It may be called by several goroutines at once.
func (m *Mux) Known(f func(Peer) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = f
}

func (m *Mux) knows(p Peer) bool {
	m.mu.Lock()
	f := m.known
	m.mu.Unlock()
	return p.Verified && (f == nil || f(p))
}

// takesMore reports whether a caller may have one more connection: one credential, or one host without any. m.mu is held.
func (m *Mux) takesMore(c *Conn) bool {
	n := 0
	for other := range m.live {
		if other.Peer.Key == c.Peer.Key && (c.Peer.Verified || other.seat.host == c.seat.host) {
			n++
		}
	}
	return n < maxEach
}

// Adopt has a connection that this node has dialled under [ClientTLS] closed like the accepted ones, when the other end counts no more.
func (m *Mux) Adopt(conn *tls.Conn) (net.Conn, error) {
	peer, err := PeerOf(conn.ConnectionState())
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil || m.closed {
		return nil, errors.Join(cmp.Or(err, net.ErrClosed), conn.NetConn().Close())
	}
	c := &Conn{Conn: conn, Peer: peer, mux: m}
	c.left.Store(math.MaxInt64)
	m.live[c] = struct{}{}
	return c, nil
}

// tell passes on why a connection was refused. Those that break off or speak something else are not worth a word.
func (m *Mux) tell(from net.Addr, err error) {
	if !errors.Is(err, ErrUntrusted) && !errors.Is(err, ErrSubject) && !errors.Is(err, ErrNotAllowed) {
		return
	}
	m.mu.Lock()
	f := m.refused
	m.mu.Unlock()
	if f != nil {
		f(from, err)
	}
}

// CloseWhere closes every live connection of a verified peer for which revoked is true, and returns how many.
func (m *Mux) CloseWhere(revoked func(Subject) bool) int {
	return m.closeAll(func(c *Conn) bool { return c.Peer.Verified && revoked(c.Peer.Subject) })
}

// CloseUntrusted closes every live connection whose credential t would refuse now: it has ended, or its key or its CA was replaced.
func (m *Mux) CloseUntrusted(t *Trust) int {
	return m.closeAll(func(c *Conn) bool {
		if !c.Peer.Verified {
			return false
		}
		shown := c.ConnectionState().PeerCertificates
		_, err := t.Verify(shown[0], x509.ExtKeyUsageClientAuth, shown[1:]...)
		return err != nil
	})
}

// CloseProto is [Mux.CloseWhere] for one protocol: a demoted voter loses Raft and keeps its calls.
func (m *Mux) CloseProto(proto string, revoked func(Subject) bool) int {
	return m.closeAll(func(c *Conn) bool { return c.proto == proto && c.Peer.Verified && revoked(c.Peer.Subject) })
}

func (m *Mux) closeAll(which func(*Conn) bool) int {
	m.mu.Lock()
	conns := make([]*Conn, 0, len(m.live))
	for c := range m.live {
		conns = append(conns, c)
	}
	m.mu.Unlock()
	n := 0
	for _, c := range conns {
		if which(c) {
			// The socket first: a polite TLS farewell to a peer that does not read would wait for it.
			_ = c.NetConn().Close()
			_ = c.Close()
			n++
		}
	}
	return n
}

// Live returns how many connections are open, handshakes not counted.
func (m *Mux) Live() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.live)
}

// Close closes the listener and every connection, and waits for all goroutines of m.
func (m *Mux) Close() error {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		m.wg.Wait()
		return nil
	}
	m.closed = true
	for _, l := range m.protos {
		close(l.done)
	}
	clear(m.protos)
	raw := make([]net.Conn, 0, len(m.raw))
	for c := range m.raw {
		raw = append(raw, c)
	}
	m.mu.Unlock()

	m.cancel()
	err := m.inner.Close()
	for _, c := range raw {
		_ = c.Close() // ends the handshake
	}
	m.closeAll(func(*Conn) bool { return true })
	m.wg.Wait()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	return err
}

func (m *Mux) forget(c *Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.ends != nil {
		c.ends.Stop()
	}
	delete(m.live, c)
}

func (m *Mux) accept() {
	delay := time.Duration(0)
	for {
		conn, err := m.inner.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || m.ctx.Err() != nil {
				return
			}
			// Out of descriptors, most likely: wait for some to come free.
			delay = min(max(2*delay, 5*time.Millisecond), time.Second)
			m.logger.Error("accept peer connection", "err", err, "dur", delay)
			select {
			case <-time.After(delay):
				continue
			case <-m.ctx.Done():
				return
			}
		}
		delay = 0
		m.Take(conn, false)
	}
}

// Take serves a connection that has come by another way than the listener. With membersOnly it is closed unless a known centre calls.
func (m *Mux) Take(conn net.Conn, membersOnly bool) {
	raw := m.lobby.Enter(conn)
	if !m.begin(raw) {
		_ = raw.Close()
		return
	}
	go func() {
		defer m.wg.Done()
		defer m.end(raw)
		if err := m.handshake(raw, membersOnly); err != nil {
			_ = raw.Close()
			m.logger.Debug("peer connection refused", "peer", raw.RemoteAddr().String(), "err", err)
			m.tell(raw.RemoteAddr(), err)
		}
	}()
}

func (m *Mux) begin(raw net.Conn) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	m.raw[raw] = struct{}{}
	m.wg.Add(1) // under the lock, so that Close waits for it
	return true
}

func (m *Mux) end(raw net.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.raw, raw)
}

func (m *Mux) handshake(raw *Seat, membersOnly bool) error {
	ctx, cancel := context.WithTimeout(m.ctx, HandshakeTimeout)
	defer cancel()
	tc := tls.Server(&batch{Conn: raw}, m.config)
	if err := tc.HandshakeContext(ctx); err != nil {
		return err
	}
	cs := tc.ConnectionState()
	peer, err := PeerOf(cs)
	if err != nil {
		return err
	}
	c := &Conn{Conn: tc, Peer: peer, proto: cs.NegotiatedProtocol, seat: raw, mux: m}
	known := m.knows(peer)
	if isMember := known && peer.Subject.Has(Centre); membersOnly && !isMember {
		return errors.New("only members may call this way")
	}
	c.left.Store(math.MaxInt64)

	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return net.ErrClosed
	}
	if !m.takesMore(c) {
		m.mu.Unlock()
		return fmt.Errorf("%w: %d connections of %s are open", ErrNotAllowed, maxEach, peer.Subject)
	}
	if known {
		raw.Move(nil)
	} else {
		c.left.Store(strangerBytes)
		c.ends = time.AfterFunc(m.strangerTime, func() { _ = c.NetConn().Close() })
	}
	m.live[c] = struct{}{} // before Allow: see its comment
	allow, l := m.allow[c.proto], m.protos[c.proto]
	m.mu.Unlock()

	if allow != nil {
		if err = allow(peer); err != nil {
			err = fmt.Errorf("%w: %w", ErrNotAllowed, err)
		}
	}
	if err == nil && l == nil {
		err = fmt.Errorf("nobody serves %q: %w", c.proto, net.ErrClosed) // as while the node stops, which says nothing about the caller
	}
	if err == nil {
		err = l.deliver(c)
	}
	if err != nil {
		m.forget(c)
		return err
	}
	return nil
}

// protoListener is one protocol's share of a Mux.
type protoListener struct {
	mux   *Mux
	proto string
	ready chan *Conn
	done  chan struct{} // closed under mux.mu
}

func (l *protoListener) deliver(c *Conn) error {
	// Under the lock, so that nothing is put into a queue that Close has emptied.
	l.mux.mu.Lock()
	defer l.mux.mu.Unlock()
	select {
	case <-l.done:
		return net.ErrClosed
	default:
	}
	select {
	case l.ready <- c:
		return nil
	default:
		return fmt.Errorf("protocol %s: %d connections wait already", l.proto, acceptBacklog)
	}
}

// Accept implements [net.Listener].
func (l *protoListener) Accept() (net.Conn, error) {
	select {
	case <-l.done:
		return nil, net.ErrClosed
	default:
	}
	select {
	case c := <-l.ready:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener]. Accepted connections stay open; those not yet accepted are closed.
func (l *protoListener) Close() error {
	l.mux.mu.Lock()
	if l.mux.protos[l.proto] == l {
		delete(l.mux.protos, l.proto)
		close(l.done)
	}
	l.mux.mu.Unlock()
	for {
		select {
		case c := <-l.ready:
			_ = c.NetConn().Close()
			_ = c.Close()
		default:
			return nil
		}
	}
}

// Addr implements [net.Listener].
func (l *protoListener) Addr() net.Addr { return l.mux.Addr() }

var _ io.Closer = (*Mux)(nil)
