// Package chain requests and registers an outside CA's certificate for the authority's SM2 key.
package chain

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Server implements [nodepb.AuthorityChainsServer].
type Server struct {
	nodepb.UnimplementedAuthorityChainsServer
	Centre string
	Keys   *keyring.Keys
	Ledger *ledger.Ledger
}

// Show implements [nodepb.AuthorityChainsServer].
func (s Server) Show(_ context.Context, req *nodepb.ShowChainsRequest) (*nodepb.ChainsReply, error) {
	return s.view(cmp.Or(req.GetAuthority(), s.Centre))
}

func (s Server) view(code string) (*nodepb.ChainsReply, error) {
	state, reply := s.Ledger.State(), &nodepb.ChainsReply{}
	if len(code) != len(s.Centre) {
		return nil, fmt.Errorf("authority %.20q: want a code of six digits: %w", code, rpc.ErrInvalid)
	}
	if m, err := state.Member(code); err == nil { // a centre that is closed keeps its chains
		key, _ := state.AuthorityKey(m.GetAuthorityVkey())
		reply.Sm2Vkey = key.SM2
	}
	if keys, err := s.Keys.Signing(); err == nil && code == s.Centre {
		reply.Ed25519InDevice, reply.Sm2InDevice = keys.Authority.InDevice(), keys.SM2.InDevice()
	}
	chains, err := state.AuthorityChains(code)
	for _, c := range chains {
		path, err := certificate.ParseX509(c.GetCertificates())
		if err != nil {
			return nil, err
		}
		about := path.Describe()
		reply.Chain = append(reply.Chain, c.GetCertificates()...)
		reply.Certificates = append(reply.Certificates, &nodepb.CertifiedKey{
			Name: about.Name, Issuer: about.Issuer, UntilMillis: about.Until.UnixMilli(), Present: c.GetSm2Vkey() == reply.GetSm2Vkey(),
		})
	}
	slices.SortFunc(reply.Certificates, func(a, b *nodepb.CertifiedKey) int { return cmp.Compare(b.UntilMillis, a.UntilMillis) })
	return reply, err
}

// presentKey is the authority's SM2 key as a [crypto.Signer]. For SM2, smx509 passes the message and no digest.
type presentKey struct {
	key  *keyring.AuthorityKey
	vkey string
}

func (k presentKey) Public() crypto.PublicKey {
	public, _ := sm2.NewPublicKey(tlog.SM2PublicKey(k.vkey)) // VKey has checked it
	return public
}

func (k presentKey) Sign(_ io.Reader, message []byte, _ crypto.SignerOpts) ([]byte, error) {
	return k.key.SignRaw(message)
}

func (s Server) present(ctx context.Context) (presentKey, error) {
	keys, err := s.Keys.Signing()
	if err := cmp.Or(call.RequireOwnCentre(ctx, s.Centre), err); err != nil {
		return presentKey{}, err
	}
	if keys.SM2 == nil {
		return presentKey{}, message.New("chain.no_key").Wrap(rpc.ErrState)
	}
	vkey, err := keys.SM2.VKey()
	return presentKey{keys.SM2, vkey}, err
}

// Request implements [nodepb.AuthorityChainsServer].
func (s Server) Request(ctx context.Context, req *nodepb.CertificationRequest) (*nodepb.CertificationReply, error) {
	key, err := s.present(ctx)
	if err != nil {
		return nil, err
	}
	name := strings.TrimSpace(req.GetName())
	if name == "" || !account.ValidFullName(name) { // X.520 has the same bound
		return nil, message.New("chain.name").Wrap(rpc.ErrInvalid)
	}
	subject := pkix.Name{Country: []string{"CN"}, Organization: []string{name}, CommonName: name}
	der, err := smx509.CreateCertificateRequest(rand.Reader, &smx509.CertificateRequest{Subject: subject}, key)
	return &nodepb.CertificationReply{Request: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})}, err
}

// command checks that the certificates lead from the present key to a root among them. Whether to trust that root is for whoever verifies.
func (s Server) command(ctx context.Context, req *nodepb.InstallChainRequest) (*registrypb.AuthorityChain, error) {
	key, err := s.present(ctx)
	if err != nil {
		return nil, err
	}
	all, err := certificate.ParseX509(req.GetCertificates())
	if err != nil || len(all.PEM()) > registry.MaxChainBytes {
		return nil, message.New("chain.unreadable").Wrap(rpc.ErrInvalid)
	}
	own := all.For(key.vkey)
	if len(own) == 0 {
		return nil, message.New("chain.other_key").Wrap(rpc.ErrInvalid)
	}
	roots := slices.DeleteFunc(slices.Clone(all), func(c *smx509.Certificate) bool { return !bytes.Equal(c.RawIssuer, c.RawSubject) })
	path, err := all.Path(own[0], roots, time.Now())
	if err != nil {
		return nil, message.New("chain.incomplete").Wrap(fmt.Errorf("%s: %w", strings.TrimPrefix(err.Error(), "x509: "), rpc.ErrInvalid))
	}
	if about := path.Describe(); about.Name != req.GetName() || about.Issuer != req.GetIssuer() {
		return nil, message.New("chain.other_name", "name", about.Name+" / "+about.Issuer).Wrap(rpc.ErrInvalid)
	}
	c := &registrypb.AuthorityChain{Authority: s.Centre, Sm2Vkey: key.vkey, Certificates: path.PEM()}
	return c, nil
}

func put(c *registrypb.AuthorityChain) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_PutAuthorityChain{PutAuthorityChain: c}}
}

// Preconditions returns the checks of the methods that need two officers.
func (s Server) Preconditions() call.Checks {
	return call.Checks{nodepb.AuthorityChains_Install_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.InstallChainRequest) error {
		_, err := s.command(ctx, req)
		return err
	})}
}

// Install implements [nodepb.AuthorityChainsServer].
func (s Server) Install(ctx context.Context, req *nodepb.InstallChainRequest) (*nodepb.ChainsReply, error) {
	c, err := s.command(ctx, req)
	if err != nil {
		return nil, err
	}
	if c.Signature, err = s.Keys.SignNow(s.Ledger.State(), func(origin string) []byte { return registry.ChainStatement(origin, c) }); err != nil {
		return nil, err
	}
	if _, err := s.Ledger.ProposeOne(ctx, put(c)); err != nil {
		return nil, err
	}
	return s.view(s.Centre)
}

// Due reminds an authority that has had a certificate when it ends, or when a rotation or recovery has left the present key without one.
func (s Server) Due(_, horizon time.Time) ([]*nodepb.DueItem, error) {
	v, err := s.view(s.Centre)
	if len(v.GetCertificates()) == 0 || v.GetSm2Vkey() == "" {
		return nil, err
	}
	item := &nodepb.DueItem{Kind: "chain", Subject: s.Centre}
	i := slices.IndexFunc(v.Certificates, (*nodepb.CertifiedKey).GetPresent)
	if i < 0 {
		return []*nodepb.DueItem{call.Remind(item, message.New("due.chain_missing"))}, nil
	}
	if item.UntilMillis = v.Certificates[i].GetUntilMillis(); item.UntilMillis > horizon.UnixMilli() {
		return nil, nil
	}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.chain_ending"))}, nil
}
