package integration

import (
	"bytes"
	"crypto/rand"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/chain"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/signer"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
)

// softwareSigner speaks the signer's protocol with SM2 keys in memory, as a vendor's program for an SDF device would.
func softwareSigner(t *testing.T, lies *atomic.Bool) (socket string) {
	socket = "@dengbei-test-" + rand.Text()
	l, err := net.Listen("unix", socket)
	fixture.Must(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		keys := map[string]*sm2.PrivateKey{}
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var r signer.Request
			var reply signer.Reply
			if _ = json.NewDecoder(conn).Decode(&r); keys[r.Key] == nil && r.Operation == "create" {
				keys[r.Key], _ = sm2.GenerateKey(rand.Reader)
			}
			if lies.Load() {
				r.Message = append(r.Message, '!')
			}
			if key := keys[r.Key]; key != nil {
				pair, _ := key.ECDH()
				reply.PublicKey = pair.PublicKey().Bytes()
				reply.Signature, _ = key.SignWithSM2(rand.Reader, nil, r.Message)
			}
			_ = json.NewEncoder(conn).Encode(reply)
			conn.Close()
		}
	}()
	return socket
}

// certify answers a request as a CA does, with a certificate for thirty days and the root.
func certify(t *testing.T, request []byte) (issued certificate.X509) {
	block, _ := pem.Decode(request)
	csr, err := smx509.ParseCertificateRequest(block.Bytes)
	fixture.Must(t, err)
	key, err := sm2.GenerateKey(rand.Reader)
	fixture.Must(t, errors.Join(err, csr.CheckSignature()))
	root := &smx509.Certificate{Subject: pkix.Name{CommonName: "CA"}, IsCA: true, BasicConstraintsValid: true, PublicKey: key.Public()}
	for _, c := range []*smx509.Certificate{{Subject: csr.Subject, PublicKey: csr.PublicKey}, root} {
		c.SerialNumber, c.NotBefore, c.NotAfter = big.NewInt(1), time.Now().Add(-time.Hour), time.Now().AddDate(0, 0, 30)
		der, errCreate := smx509.CreateCertificate(rand.Reader, c, root, c.PublicKey, key)
		parsed, err := certificate.ParseX509(der)
		fixture.Must(t, errors.Join(errCreate, err))
		issued = append(issued, parsed...)
	}
	return issued
}

func TestSM2KeyInADeviceIsCertified(t *testing.T) {
	var lies atomic.Bool
	socket := softwareSigner(t, &lies)
	c := servicetest.NewCentre(t, func(cfg *config.Config) {
		cfg.AuthoritySM2, cfg.Signer = true, config.Signer{Socket: socket, Algorithms: []string{"sm2"}}
	})
	fixture.Must(t, c.Cluster.TendKeysOnce(t.Context()))
	s, ctx := chain.Server{Centre: c.Config.Centre, Keys: c.Keys, Ledger: c.Ledger}, c.Caller(t, "operator", identity.Operator)
	number := c.RegisteredRecords(t, "one")[0].GetNumber()
	c.Certify(t)
	before := c.CertificateOf(t, number)

	lies.Store(true)
	if _, err := s.Request(ctx, &nodepb.CertificationRequest{Name: "档案局"}); !errors.Is(err, rpc.ErrSigner) || c.Keys.ProbeSigner() == nil || c.Keys.SignerFaults() == nil {
		t.Errorf("a wrong signature of the device: %v; want it refused, with an alarm", err)
	}
	present, err := c.Keys.Signing()
	if _, errNext := c.Keys.Next(present); err != nil || !errors.Is(errNext, rpc.ErrSigner) {
		t.Errorf("a rotation meanwhile: %v, %v", err, errNext)
	}
	if _, err := keyring.Load(c.Config, fixture.Origin, c.RegisteredMember); err != nil {
		t.Errorf("a start after that rotation: %v", err)
	}
	lies.Store(false)

	request, err := s.Request(ctx, &nodepb.CertificationRequest{Name: "档案局"})
	fixture.Must(t, err)
	issued := certify(t, request.GetRequest())
	install := func(issued certificate.X509, name string) (*nodepb.ChainsReply, error) {
		return s.Install(ctx, &nodepb.InstallChainRequest{Certificates: issued.PEM(), Name: name, Issuer: "CA"})
	}
	for want, given := range map[string]certificate.X509{"no X.509": nil, "incomplete": issued[:1], "present SM2 key": issued[1:], "certified name": issued} {
		if _, err := install(given, "别的名称"); !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	vkey, err := present.SM2.VKey()
	fixture.Must(t, err)
	unsigned := &registrypb.Command{Kind: &registrypb.Command_PutAuthorityChain{PutAuthorityChain: &registrypb.AuthorityChain{
		Authority: c.Config.Centre, Sm2Vkey: vkey, Certificates: issued.PEM(),
	}}}
	if _, err := c.Ledger.ProposeOne(ctx, unsigned); !errors.Is(err, registry.ErrSignature) {
		t.Errorf("a chain that the authority has not signed: %v", err)
	}
	for range 2 {
		if v, err := install(issued, "档案局"); err != nil || len(v.GetCertificates()) != 1 || !v.GetSm2InDevice() || v.GetEd25519InDevice() {
			t.Fatalf("Install = %v, %v", v, err)
		}
	}
	if !bytes.Equal(c.CertificateOf(t, number), before) {
		t.Error("the chain has changed a certificate's bytes")
	}
	wantDue := func(days, want int) {
		t.Helper()
		if items, err := s.Due(time.Now(), time.Now().AddDate(0, 0, days)); err != nil || len(items) != want {
			t.Errorf("due in %d days: %v, %v; want %d", days, items, err, want)
		}
	}
	wantDue(20, 0)
	wantDue(40, 1)
	c.Rotate(t)
	fixture.Must(t, c.Cluster.TendKeysOnce(t.Context()))
	wantDue(20, 1)
	v := c.Verify(t, before)
	file, err := c.Ledger.State().ChainFile(v.Authority, v.AuthorityKey)
	if _, errChain := v.CheckChain(issued, certificate.Trust{Roots: issued[1:]}); err != nil || errChain != nil || !bytes.Equal(file, issued.PEM()) {
		t.Errorf("the chain of a replaced key: %v, %v", err, errChain)
	}
}
