package rpc

import (
	"context"
	"net"
	"net/url"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"dengbei/node/identity"
)

// Inside carries calls of this process to its own server, for people who came in by another door. It is the listener from which the server takes them.
type Inside struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

var _ net.Listener = (*Inside)(nil)

// NewInside returns a listener to be served beside that of the peer port.
func NewInside() *Inside { return &Inside{conns: make(chan net.Conn), closed: make(chan struct{})} }

// insideConn is the server's end of a connection whose caller is known.
type insideConn struct {
	net.Conn
	caller   identity.Peer
	from     net.Addr
	admitted func()
}

// RemoteAddr implements [net.Conn].
func (c insideConn) RemoteAddr() net.Addr { return c.from }

// Dial returns a client for somebody at another door: with the credential that he has shown there, if any, his host:port, and the secret of
// his session, if any. The server judges these as on the peer port, and calls admitted, unless it is nil, if they count. The
// caller of Dial closes the client.
func (i *Inside) Dial(caller identity.Peer, from, secret string, admitted func()) (*Client, error) {
	return i.DialFrom(caller, insideAddr(from), secret, admitted)
}

// DialFrom is [Inside.Dial] for an address that may be an [identity.Proxied].
func (i *Inside) DialFrom(caller identity.Peer, from net.Addr, secret string, admitted func()) (*Client, error) {
	secret = url.PathEscape(secret) // leaves a real one as it is, and makes of any other what gRPC carries
	return newClient("inside", secret, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			near, far := net.Pipe()
			select {
			case i.conns <- insideConn{far, caller, from, admitted}:
				return near, nil
			case <-i.closed:
				return nil, net.ErrClosed
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}))
}

// Accept implements [net.Listener].
func (i *Inside) Accept() (net.Conn, error) {
	select {
	case c := <-i.conns:
		return c, nil
	case <-i.closed:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (i *Inside) Close() error {
	i.once.Do(func() { close(i.closed) })
	return nil
}

// Addr implements [net.Listener].
func (i *Inside) Addr() net.Addr { return insideAddr("inside") }

type insideAddr string

func (insideAddr) Network() string  { return "inside" }
func (a insideAddr) String() string { return string(a) }
