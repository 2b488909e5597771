package relay

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/forwarded"
)

const (
	protoStandIn = "dengbei-stand-in/1"

	// CallWait is how long a running member takes at most to open its tunnel to an address that has begun to answer.
	CallWait = 2*connectTimeout + wrongAddressPause
)

// noAddress ends a name that no resolver knows (RFC 2606).
const noAddress = ".invalid"

// AddressOf returns what a recovery code names in place of the address of a member that accepts no connection.
func AddressOf(serverID string) string { return net.JoinHostPort(serverID+noAddress, "0") }

// MemberAt is the inverse of [AddressOf].
func MemberAt(address string) (serverID string, ok bool) {
	return strings.CutSuffix(config.HostOf(address), noAddress)
}

// StandIn is a hub on the peer port of a machine that runs no node: the new server of a lost voter, or a stopped one. When no voter
// is left, members that accept no connection can meet nowhere else.
type StandIn struct {
	Hub *Hub

	mux     *identity.Mux
	serving sync.WaitGroup
}

// ListenAsStandIn takes the members whose credentials verify accepts. Close it before the node starts.
func ListenAsStandIn(cfg config.Config, verify func(tls.ConnectionState) error) (*StandIn, error) {
	certificate, err := throwawayCertificate()
	if err != nil {
		return nil, err
	}
	l, err := forwarded.Listen(cfg, "peer", cfg.Peer.Listen, slog.Default())
	if err != nil {
		return nil, fmt.Errorf("wait for the centres that accept no connection: %w", err)
	}

	conf := &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, NextProtos: []string{protoStandIn},
		Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAnyClientCert, VerifyConnection: verify,
	}
	s := &StandIn{Hub: NewHub(), mux: identity.NewMux(l, conf, nil)}

	members := s.mux.Listener(protoStandIn)
	s.serving.Go(func() { s.Hub.Serve(members, nil) })
	return s, nil
}

// throwawayCertificate proves nothing. TLS needs one so that the members can show theirs.
func throwawayCertificate() (tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return tls.Certificate{}, err
	}

	template := &x509.Certificate{NotAfter: time.Now().Add(24 * time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, err
}

// Await waits for the tunnels of some members, at most for [CallWait], and reports whether all are open.
func (s *StandIn) Await(ctx context.Context, serverIDs ...string) bool {
	ctx, cancel := context.WithTimeout(ctx, CallWait)
	defer cancel()

	areOpen := func() bool {
		return !slices.ContainsFunc(serverIDs, func(id string) bool { return !s.Hub.has(id, fileLane) })
	}
	s.Hub.await(ctx, areOpen)
	return areOpen()
}

// AwaitAny returns the code of a centre that calls within [CallWait], or "".
func (s *StandIn) AwaitAny(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, CallWait)
	defer cancel()

	code := ""
	s.Hub.await(ctx, func() bool {
		if all := s.Hub.codes(); len(all) > 0 {
			code = slices.Min(all)
		}
		return code != ""
	})
	return code
}

// Dial returns a plain connection to a member's peer port.
func (s *StandIn) Dial(ctx context.Context, serverID string) (net.Conn, error) {
	return s.Hub.open(ctx, serverID, fileLane)
}

// Close ends all tunnels, and frees the port.
func (s *StandIn) Close() error {
	err := s.mux.Close()
	s.Hub.Close()
	s.serving.Wait()
	return err
}
