package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"dengbei/node/identity"
)

// callerInfo is what gRPC keeps of a connection: who is at its other end is found out once.
type callerInfo struct {
	credentials.TLSInfo
	peer     identity.Peer
	admitted func() // tells the door that the caller has proven who he is; may be nil
}

// accepted hands connections to gRPC whose TLS handshake the multiplexer of the peer port has done, and those of [Inside].
type accepted struct{}

var _ credentials.TransportCredentials = accepted{}

// ServerHandshake implements [credentials.TransportCredentials].
func (accepted) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	private := credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity}
	if inside, ok := c.(insideConn); ok {
		return c, callerInfo{credentials.TLSInfo{CommonAuthInfo: private}, inside.caller, inside.admitted}, nil
	}
	state, err := connectionState(c)
	if err != nil {
		return nil, nil, err
	}
	caller, err := identity.PeerOf(state)
	if err != nil {
		return nil, nil, err
	}
	info := callerInfo{TLSInfo: credentials.TLSInfo{State: state, CommonAuthInfo: private}, peer: caller}
	if conn, ok := c.(*identity.Conn); ok {
		info.admitted = conn.Admitted
	}
	return c, info, nil
}

func connectionState(c net.Conn) (tls.ConnectionState, error) {
	t, ok := c.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return tls.ConnectionState{}, fmt.Errorf("connection from %s is not TLS", c.RemoteAddr())
	}
	state := t.ConnectionState()
	if !state.HandshakeComplete {
		return tls.ConnectionState{}, fmt.Errorf("connection from %s has not finished its handshake", c.RemoteAddr())
	}
	return state, nil
}

// ClientHandshake implements [credentials.TransportCredentials]; a server never dials.
func (accepted) ClientHandshake(context.Context, string, net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return nil, nil, errors.New("server credentials cannot dial")
}

// Info implements [credentials.TransportCredentials].
func (accepted) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone implements [credentials.TransportCredentials].
func (accepted) Clone() credentials.TransportCredentials { return accepted{} }

// OverrideServerName implements [credentials.TransportCredentials].
func (accepted) OverrideServerName(string) error { return nil }

// WithCaller returns a context of a call that caller makes, as the server makes it for calls that come in.
func WithCaller(ctx context.Context, caller identity.Peer) context.Context {
	p := &peer.Peer{AuthInfo: callerInfo{peer: caller}}
	if before, ok := peer.FromContext(ctx); ok {
		p.Addr = before.Addr
	}
	return peer.NewContext(ctx, p)
}

// CallerOf returns who makes the call of ctx. Without a credential the zero, unverified Peer comes back.
func CallerOf(ctx context.Context) identity.Peer { return infoOf(ctx).peer }

func infoOf(ctx context.Context) (info callerInfo) {
	if p, ok := peer.FromContext(ctx); ok {
		info, _ = p.AuthInfo.(callerInfo)
	}
	return info
}

// AddressOf returns the host:port from which the call of ctx comes.
func AddressOf(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok && p.Addr != nil {
		return p.Addr.String()
	}
	return ""
}

// ViaOf returns the trusted proxy through which the call of ctx comes, or "".
func ViaOf(ctx context.Context) string {
	if p, ok := peer.FromContext(ctx); ok {
		return identity.Via(p.Addr)
	}
	return ""
}
