package relay

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/xtaci/smux"

	"dengbei/node/identity"
)

const (
	// tunnelWait is how long a dial waits for a member that is about to open its tunnel, as after a restart of either side.
	tunnelWait = 2 * retryEvery

	// incumbentWait is how long the process that has a member's tunnel gets to show that it still runs.
	incumbentWait = 3 * time.Second
)

// Hub keeps the tunnels that members have opened to this machine. It is safe for concurrent use.
type Hub struct {
	mu      sync.Mutex // guards the rest; never held over I/O
	tunnels map[string]*tunnel
	changed chan struct{} // closed and replaced when a lane is opened
	closed  bool
}

// tunnel is what one process of a member has opened.
type tunnel struct {
	instance string
	lanes    map[string]*smux.Session
}

// NewHub returns one without tunnels.
func NewHub() *Hub { return &Hub{tunnels: map[string]*tunnel{}, changed: make(chan struct{})} }

// Serve answers the connections of a [identity.Mux] listener until that is closed. forward connects this centre's own commands to a member;
// it may be nil.
func (h *Hub) Serve(l net.Listener, forward func(ctx context.Context, caller identity.Peer, serverID string) (net.Conn, error)) {
	var serving sync.WaitGroup
	defer serving.Wait()

	for {
		accepted, err := l.Accept()
		if err != nil {
			return
		}
		serving.Go(func() {
			defer accepted.Close()
			h.serve(accepted.(*identity.Conn), forward)
		})
	}
}

// serve refuses a request by returning, which closes the connection.
func (h *Hub) serve(conn *identity.Conn, forward func(context.Context, identity.Peer, string) (net.Conn, error)) {
	request, err := identity.ReadRelayRequest(conn)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), identity.HandshakeTimeout)
	defer cancel()

	isMember := conn.Peer.Subject.Has(identity.Centre)
	isLane := request.Lane == callLane || request.Lane == fileLane

	var onward net.Conn
	switch {
	case request.Verb == identity.RelayForward && forward != nil:
		onward, err = forward(ctx, conn.Peer, request.Object)
	case request.Verb == identity.RelayConnect && isMember && isLane:
		onward, err = h.open(ctx, request.Object, request.Lane)
	case request.Verb == identity.RelayAttach && isMember && isLane:
		h.attach(conn, request.Object, request.Lane)
		return
	default:
		return
	}
	if err != nil {
		return
	}

	defer onward.Close()
	if identity.GrantRelay(conn) == nil {
		join(conn, onward)
	}
}

// attach keeps a lane until it ends.
func (h *Hub) attach(conn *identity.Conn, instance, lane string) {
	id := conn.Peer.Subject.ServerID()

	// A copy of a running server, such as a restored virtual machine, must not take its place. Its witnesses then find the original.
	incumbent, callSession := h.find(id, callLane)
	if callSession != nil && incumbent != instance && answers(callSession) {
		return
	}
	if identity.GrantRelay(conn) != nil {
		return
	}

	session, err := smux.Client(conn, sessionConfig())
	if err != nil {
		return
	}
	defer h.remove(id, lane, session)

	for _, replaced := range h.add(id, instance, lane, session) {
		_ = replaced.Close() // its line is dead, or its process
	}
	_, _ = session.AcceptStream() // a member opens none, so this returns at the session's end
}

// answers reports whether a process answers in a session. Any reply to a TLS greeting shows that.
func answers(session *smux.Session) bool {
	stream, err := session.OpenStream()
	if err != nil {
		return false
	}
	defer stream.Close()

	ctx, cancel := context.WithTimeout(context.Background(), incumbentWait)
	defer cancel()
	answered := false
	conf := identity.EnrolTLS(identity.Token{}, nil, identity.ProtoGRPC)
	conf.VerifyConnection = func(tls.ConnectionState) error {
		answered = true
		return identity.ErrUntrusted
	}

	_ = tls.Client(stream, conf).HandshakeContext(ctx) // it always fails
	return answered
}

// add returns the sessions that have to be closed.
func (h *Hub) add(id, instance, lane string, session *smux.Session) (replaced []*smux.Session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return []*smux.Session{session}
	}

	next := &tunnel{instance: instance, lanes: map[string]*smux.Session{lane: session}}
	if before := h.tunnels[id]; before != nil {
		for otherLane, other := range before.lanes {
			if before.instance == instance && otherLane != lane {
				next.lanes[otherLane] = other
			} else {
				replaced = append(replaced, other)
			}
		}
	}
	h.tunnels[id] = next

	close(h.changed)
	h.changed = make(chan struct{})
	return replaced
}

func (h *Hub) remove(id, lane string, session *smux.Session) {
	h.mu.Lock()
	if t := h.tunnels[id]; t != nil && t.lanes[lane] == session {
		delete(t.lanes, lane)
		if len(t.lanes) == 0 {
			delete(h.tunnels, id)
		}
	}
	h.mu.Unlock()

	_ = session.Close() // it may be closed already
}

// find returns nil if the member has not opened that lane.
func (h *Hub) find(id, lane string) (instance string, _ *smux.Session) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if t := h.tunnels[id]; t != nil {
		return t.instance, t.lanes[lane]
	}
	return "", nil
}

func (h *Hub) has(id, lane string) bool {
	_, session := h.find(id, lane)
	return session != nil
}

// await returns when done reports true, or ctx has ended.
func (h *Hub) await(ctx context.Context, done func() bool) {
	for ctx.Err() == nil {
		h.mu.Lock()
		changed, closed := h.changed, h.closed
		h.mu.Unlock()
		if closed || done() {
			return
		}

		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// open returns a stream to a member's peer port.
func (h *Hub) open(ctx context.Context, id, lane string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, tunnelWait)
	defer cancel()
	h.await(ctx, func() bool { return h.has(id, lane) })

	_, session := h.find(id, lane)
	if session == nil {
		return nil, fmt.Errorf("reach centre %s: %w", id, ErrNoTunnel)
	}
	stream, err := session.OpenStream()
	if err != nil {
		return nil, fmt.Errorf("reach centre %s through its tunnel: %w", id, err)
	}
	return stream, nil
}

// codes returns the centres that have a tunnel here.
func (h *Hub) codes() (all []string) {
	h.mu.Lock()
	defer h.mu.Unlock()

	for id := range h.tunnels {
		code, _, _ := strings.Cut(id, "-")
		all = append(all, code)
	}
	return all
}

// Close ends all tunnels, and takes no more.
func (h *Hub) Close() {
	h.mu.Lock()
	var sessions []*smux.Session
	for _, t := range h.tunnels {
		for _, session := range t.lanes {
			sessions = append(sessions, session)
		}
	}
	h.closed = true
	close(h.changed)
	h.changed = make(chan struct{})
	h.mu.Unlock()

	var closing sync.WaitGroup
	for _, session := range sessions {
		closing.Go(func() { _ = session.Close() }) // each may wait for a silent line
	}
	closing.Wait()
}
