package rpc

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/status/message"
)

// Files beside a credential, or in its place.
const (
	sessionSuffix = ".session" // the secret of a session or API token
	centreSuffix  = ".centre"  // the code of the only centre that is told that secret
	caFile        = "ca.crt"
)

const (
	authorization = "authorization"
	bearerPrefix  = "Bearer "
)

// bearer sends a secret with every call (RFC 6750).
type bearer string

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (b bearer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{authorization: bearerPrefix + string(b)}, nil
}

// RequireTransportSecurity implements [credentials.PerRPCCredentials]. Every connection has TLS but those that stay inside the process.
func (bearer) RequireTransportSecurity() bool { return false }

// home keeps calls with the mark [access.Home] from leaving for another centre than the one of this code. gRPC asks credentials when it knows
// who has answered, and before it sends anything.
type home string

// GetRequestMetadata implements [credentials.PerRPCCredentials].
func (code home) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	call, _ := credentials.RequestInfoFromContext(ctx)
	if !access.Of(call.Method).Has(access.Home) {
		return nil, nil
	}
	conn, _ := call.AuthInfo.(credentials.TLSInfo)
	if there, err := identity.PeerOf(conn.State); err != nil || there.Subject.Code != string(code) {
		return nil, withReason(codes.PermissionDenied, ReasonOf(ErrElsewhere), // gRPC lets credentials give few codes
			&message.Message{Text: fmt.Sprintf("this is for the node of your own centre %s, and %s has answered: nothing was sent", code, there.Subject)})
	}
	return nil, nil
}

// RequireTransportSecurity implements [credentials.PerRPCCredentials].
func (home) RequireTransportSecurity() bool { return true }

func secretOf(ctx context.Context) string {
	if values := metadata.ValueFromIncomingContext(ctx, authorization); len(values) == 1 {
		return strings.TrimPrefix(values[0], bearerPrefix)
	}
	return ""
}

func (t Target) name() string              { return cmp.Or(t.Name, "client") }
func (t Target) path(suffix string) string { return filepath.Join(t.CredentialDir, t.name()+suffix) }

// tls returns how to reach the node, and as much as is known of who does.
func (t Target) tls() (*tls.Config, identity.Subject, error) {
	cred, err := identity.Load(t.CredentialDir, t.name())
	if err == nil {
		if t.Expect == nil {
			t.Expect = identity.ExpectCentre
		}
		trust := identity.NewTrust(cred.Subject.Network, cred.CA)
		return identity.ClientTLS(identity.NewCurrent(cred), trust, t.Expect, identity.ProtoGRPC), cred.Subject, nil
	}
	code, unpinned := os.ReadFile(t.path(centreSuffix))
	if !errors.Is(err, fs.ErrNotExist) || unpinned != nil {
		return nil, identity.Subject{}, err
	}
	ca, err := identity.LoadCACert(filepath.Join(t.CredentialDir, caFile))
	if err != nil {
		return nil, identity.Subject{}, err
	}
	s := identity.Subject{Network: ca.Subject.CommonName, Code: strings.TrimSpace(string(code))}
	return identity.ClientTLS(nil, identity.NewTrust(s.Network, ca), expectHome(s.Code), identity.ProtoGRPC), s, nil
}

// expectHome accepts one centre alone: any other could act with a password, or with a secret that needs no key.
func expectHome(code string) func(identity.Subject) error {
	return func(s identity.Subject) error {
		if !s.Has(identity.Centre) || s.Code != code {
			return fmt.Errorf("%w: this account is at centre %s, %s answered", identity.ErrUnexpectedPeer, code, s)
		}
		return nil
	}
}

// Pin makes t's directory that of a caller without a credential, who talks to one centre under a CA, given in DER.
func (t Target) Pin(code string, caDER []byte) error {
	ca, err := x509.ParseCertificate(caDER)
	if err != nil {
		return fmt.Errorf("CA of centre %s: %w", code, err)
	}
	if err := identity.WriteChain(filepath.Join(t.CredentialDir, caFile), ca); err != nil {
		return err
	}
	return durable.WriteFile(t.path(centreSuffix), []byte(code+"\n"), 0o644, true)
}

// Keep writes the secret of a session or API token where [Dial] finds it, for this user alone.
func (t Target) Keep(secret string) error {
	return durable.WriteFile(t.path(sessionSuffix), []byte(secret+"\n"), 0o600, true)
}

// Forget removes what [Target.Keep] wrote.
func (t Target) Forget() error {
	if err := os.Remove(t.path(sessionSuffix)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// SignIn begins a session at the account's own centre, which clients that are dialled afterwards use.
func (t Target) SignIn(ctx context.Context, req *nodepb.SignInRequest) (*nodepb.Session, error) {
	c, err := Dial(ctx, t)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	reply, err := c.Accounts.SignIn(ctx, req)
	if err != nil {
		return nil, err
	}
	return reply.GetSession(), t.Keep(reply.GetSecret())
}

// LimitsOf reads limits as they travel.
func LimitsOf(m *nodepb.Limits) identity.Limits {
	return identity.Limits{Centres: m.GetCentres(), Units: m.GetUnits(), Fonds: m.GetFonds(), PublicOnly: m.GetPublicOnly()}
}

// LimitsMessage is the inverse of [LimitsOf].
func LimitsMessage(l identity.Limits) *nodepb.Limits {
	return &nodepb.Limits{Centres: l.Centres, Units: l.Units, Fonds: l.Fonds, PublicOnly: l.PublicOnly}
}
