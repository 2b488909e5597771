package forwarded

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/pires/go-proxyproto"

	"dengbei/node/config"
	"dengbei/node/identity"
)

// maxPending bounds the connections whose header has not come.
const maxPending = 512

// Listen opens the port "peer" or "web", with the PROXY protocol if the configuration asks for it.
func Listen(cfg config.Config, port, address string, log *slog.Logger) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%s port: %w", port, err)
	}
	if proxies := cfg.HeaderFrom(port); len(proxies) > 0 {
		l = Proxies(proxies).Listener(l, log)
	}
	return l, nil
}

// Listener requires the header of the PROXY protocol, version 1 or 2, on connections from trusted proxies: the specification forbids guessing
// whether there is one, for then a client could send its own. Unlike the library's listener it returns a connection only after the header,
// because the ports count connections by address as they accept them.
func (p Proxies) Listener(inner net.Listener, log *slog.Logger) net.Listener {
	l := &listener{Listener: inner, log: log, ready: make(chan accepted), pending: identity.NewLobby(maxPending)}
	l.open, l.cancel = context.WithCancel(context.Background())
	go l.run(p)
	return l
}

type accepted struct {
	conn net.Conn
	err  error
}

type listener struct {
	net.Listener
	ready   chan accepted
	pending *identity.Lobby
	open    context.Context
	cancel  context.CancelFunc
	log     *slog.Logger
	warned  atomic.Int64 // the minute of the last warning
}

func (l *listener) run(proxies Proxies) {
	for l.open.Err() == nil {
		if c, err := l.Listener.Accept(); err == nil && proxies.trust(identity.Address(c.RemoteAddr().String())) {
			go l.readHeader(l.pending.Enter(c))
		} else {
			l.deliver(accepted{c, err})
		}
	}
}

func (l *listener) deliver(a accepted) {
	select {
	case l.ready <- a:
	case <-l.open.Done():
		if a.err == nil {
			a.conn.Close()
		}
	}
}

func (l *listener) readHeader(seat *identity.Seat) {
	stop := context.AfterFunc(l.open, func() { seat.Close() })
	c := &conn{Conn: seat.Conn, buffered: bufio.NewReader(seat.Conn), from: seat.RemoteAddr()}
	_ = c.SetReadDeadline(time.Now().Add(identity.HandshakeTimeout)) // it fails only if the read does too
	header, err := proxyproto.Read(c.buffered)
	if errors.Is(err, proxyproto.ErrNoProxyProtocol) && c.buffered.Buffered() > 0 { // a health check may only connect
		l.warn(c.from)
	}
	if stop(); err != nil || c.SetReadDeadline(time.Time{}) != nil {
		seat.Close()
		return
	}
	if header.Command.IsProxy() { // a health check has no client
		if client, _, ok := header.TCPAddrs(); ok {
			c.from = identity.Proxied{Client: netip.AddrPortFrom(client.AddrPort().Addr().Unmap(), uint16(client.Port)), Proxy: identity.Address(c.from.String())}
		}
	}
	seat.Move(nil)
	l.deliver(accepted{conn: c})
}

// warn tells the operator, once a minute at most, why a gateway's connections fail.
func (l *listener) warn(from net.Addr) {
	if minute := time.Now().Unix() / 60; l.warned.Swap(minute) != minute {
		l.log.Warn("a trusted proxy is refused: it sends no PROXY header to a port in proxy_protocol", "peer", from.String(), "port", l.Addr().String())
	}
}

// Accept implements [net.Listener].
func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.ready:
		return a.conn, a.err
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (l *listener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

type conn struct {
	net.Conn
	buffered *bufio.Reader
	from     net.Addr
}

func (c *conn) Read(b []byte) (int, error) { return c.buffered.Read(b) }
func (c *conn) RemoteAddr() net.Addr       { return c.from }
