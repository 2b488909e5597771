//go:build e2e

package compat

import (
	"context"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"maps"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// device is a signer with its keys in memory, which speaks the protocol of docs/formats/signer.md. SoftHSM2 would have no SM2.
type device struct {
	socket string

	mu   sync.Mutex // guards keys
	keys map[string]*deviceKey
}

type deviceKey struct {
	public     []byte
	sign       func(message []byte) ([]byte, error)
	statements int // signed so far, without probes
}

type deviceRequest struct {
	Operation, Key, Algorithm string
	Message                   []byte
}

type deviceReply struct {
	PublicKey []byte `json:"public_key,omitempty"`
	Signature []byte `json:"signature,omitempty"`
	Error     string `json:"error,omitempty"`
}

func startDevice(t *testing.T) *device {
	dir, err := os.MkdirTemp("", "signer") // a socket's path must be short
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	d := &device{socket: filepath.Join(dir, "socket"), keys: map[string]*deviceKey{}}
	listener, err := net.Listen("unix", d.socket)
	check(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			var r deviceRequest
			if json.NewDecoder(conn).Decode(&r) == nil {
				_ = json.NewEncoder(conn).Encode(d.answer(r)) // the node may have been killed
			}
			conn.Close()
		}
	}()
	return d
}

func (d *device) configuration() string {
	return fmt.Sprintf("authority_sm2: true\nsigner: {socket: %q, algorithms: [ed25519, sm2]}\n", d.socket)
}

func (d *device) answer(r deviceRequest) (reply deviceReply) {
	d.mu.Lock()
	defer d.mu.Unlock()
	var err error
	switch key := d.keys[r.Key]; {
	case r.Operation == "destroy":
		delete(d.keys, r.Key)
	case r.Operation == "create" && key == nil:
		if key, err = newDeviceKey(r.Algorithm); err == nil {
			d.keys[r.Key], reply.PublicKey = key, key.public
		}
	case key == nil:
		reply.Error = "no_key"
	case r.Operation == "create":
		reply.PublicKey = key.public
	default:
		if !strings.HasPrefix(string(r.Message), "dengbei/signer-probe/") {
			key.statements++
		}
		reply.Signature, err = key.sign(r.Message)
	}
	if err != nil {
		reply.Error = "device"
	}
	return reply
}

func newDeviceKey(algorithm string) (*deviceKey, error) {
	if algorithm == "ed25519" {
		public, private, err := ed25519.GenerateKey(rand.Reader)
		return &deviceKey{public: public, sign: func(m []byte) ([]byte, error) { return ed25519.Sign(private, m), nil }}, err
	}
	private, err := sm2.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	public, err := sm2.PublicKeyToECDH(&private.PublicKey)
	if err != nil {
		return nil, err
	}
	return &deviceKey{public: public.Bytes(), sign: func(m []byte) ([]byte, error) { return private.SignWithSM2(rand.Reader, nil, m) }}, nil
}

// signed returns how many statements each key has signed, by its label.
func (d *device) signed() map[string]int {
	d.mu.Lock()
	defer d.mu.Unlock()
	counts := map[string]int{}
	for label, key := range d.keys {
		counts[label] = key.statements
	}
	return counts
}

// deviceKeys has this tree sign with the keys that the release made in the device, and replace them there.
func (c *storedNetwork) deviceKeys() func() {
	stored := slices.Sorted(maps.Keys(c.device.signed()))
	if len(stored) != 2 {
		c.t.Fatalf("the device has the keys %q; want one for Ed25519 and one for SM2", stored)
	}
	registerWithEachKey := func(title string) {
		before := c.device.signed()
		c.register(title)
		for label, count := range c.device.signed() {
			if count <= before[label] {
				c.t.Errorf("the key %s has not signed the record %q", label, title)
			}
		}
	}
	return func() {
		if got := slices.Sorted(maps.Keys(c.device.signed())); !slices.Equal(got, stored) {
			c.t.Fatalf("the device has the keys %q; want %q", got, stored)
		}
		registerWithEachKey("same keys")
		c.run(c.home, nil, "key", "rotate")
		network.Until(c.t, 2*time.Minute, "the device has only two new keys", func(context.Context) error {
			got := slices.Collect(maps.Keys(c.device.signed()))
			if len(got) != 2 || slices.Contains(got, stored[0]) || slices.Contains(got, stored[1]) {
				return fmt.Errorf("it has %q", got)
			}
			return nil
		})
		registerWithEachKey("new keys")
	}
}

// chains has a CA certify the SM2 key of home. This tree proves a certificate with that chain, and installs a second one.
func (c *storedNetwork) chains() func() {
	install := func(name string) (root string) {
		request := c.Path(name + ".csr")
		c.await(`{}`, "key", "chain", "request", "--name", "上城区档案局", "-o", request)
		issued, root := certify(c.t, request, name)
		c.run(c.home, nil, "key", "chain", "install", issued, root)
		return root
	}
	listed := func(issuer string) string {
		return fmt.Sprintf(`{"certificates": [{"name": "上城区档案局", "issuer": %q, "present_key": true}]}`, issuer)
	}
	root := install("first CA")
	shown := c.await(listed("first CA"), "key", "chain", "list")
	return func() {
		chain, certificate := c.Path("chain.pem"), c.Path("chain-certificate")
		c.await(shown, "key", "chain", "list", "-o", chain)
		c.run(c.home, nil, "certificate", "get", c.transferred, "-o", certificate)
		for _, b := range []build{c.old, current} {
			said := mustOutput(c.t, "", b.program("dengbei-verify"), certificate, "--policy", c.policy, "--chain", chain, "--ca-roots", root)
			if !strings.Contains(said, "first CA") {
				c.t.Errorf("dengbei-verify of %s does not name the CA:\n%s", b.name, said)
			}
		}
		install("second CA")
		c.await(listed("second CA"), "key", "chain", "list")
	}
}

// certify has a new CA answer the request in a file. It returns the files of the issued certificate and of the CA's own.
func certify(t *testing.T, requestFile, name string) (issuedFile, rootFile string) {
	text, err := os.ReadFile(requestFile)
	check(t, err)
	block, _ := pem.Decode(text)
	if block == nil {
		t.Fatalf("the request is not PEM: %s", text)
	}
	request, err := smx509.ParseCertificateRequest(block.Bytes)
	check(t, err)
	key, err := sm2.GenerateKey(rand.Reader)
	check(t, err)
	root := &smx509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, PublicKey: key.Public()}
	write := func(c *smx509.Certificate, serial int64) string {
		c.SerialNumber, c.NotBefore, c.NotAfter = big.NewInt(serial), time.Now().AddDate(0, 0, -1), time.Now().AddDate(1, 0, 0)
		der, err := smx509.CreateCertificate(rand.Reader, c, root, c.PublicKey, key)
		check(t, err)
		file := fmt.Sprintf("%s.%d.cer", requestFile, serial)
		check(t, os.WriteFile(file, der, 0o600))
		return file
	}
	return write(&smx509.Certificate{Subject: request.Subject, PublicKey: request.PublicKey}, 2), write(root, 1)
}

// provider is an OpenID Connect provider whose authorization code is the ID token itself.
type provider struct {
	issuer, secretFile string
	key                *ecdsa.PrivateKey
}

func startProvider(t *testing.T) *provider {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	discovery := &oidctest.Server{
		PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "key", Algorithm: oidc.ES256}}, Algorithms: []string{oidc.ES256},
	}
	mux := http.NewServeMux()
	mux.Handle("/", discovery)
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "unused", "id_token": %q}`, r.FormValue("code"))
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	discovery.SetIssuer(server.URL)
	p := &provider{issuer: server.URL, secretFile: filepath.Join(t.TempDir(), "secret"), key: key}
	check(t, os.WriteFile(p.secretFile, []byte("secret"), 0o600))
	return p
}

func (p *provider) configuration() string {
	return fmt.Sprintf("oidc: {issuer: %q, client_id: dengbei, secret_file: %q}\n", p.issuer, p.secretFile)
}

// vouch takes a subject through a centre's sign-in at the provider. The reply names the linked account, if there is one.
func (p *provider) vouch(t *testing.T, c *network.Centre, subject string) *nodepb.FinishSignOnReply {
	begun, err := c.Operator.SingleSignOn.Begin(t.Context(), &nodepb.ProviderRequest{})
	check(t, err)
	to, err := url.Parse(begun.GetUrl())
	check(t, err)
	claims := fmt.Sprintf(`{"iss": %q, "sub": %q, "aud": "dengbei", "nonce": %q, "exp": %d}`,
		p.issuer, subject, to.Query().Get("nonce"), time.Now().Add(time.Hour).Unix())
	reply, err := c.Operator.SingleSignOn.Finish(t.Context(), &nodepb.FinishSignOnRequest{
		Flow: begun.GetFlow(), State: to.Query().Get("state"), Code: oidctest.SignIDToken(p.key, "key", oidc.ES256, claims),
	})
	check(t, err)
	return reply
}

// linkedIdentities links an officer to a subject. Under this tree the officer signs in without a password, and gets another subject.
func (c *storedNetwork) linkedIdentities() func() {
	const account = "linked"
	officer := rpc.Target{Address: c.home.Config.Peer.Listen, CredentialDir: c.Path(account)}
	c.home.AddOfficer(c.t, account, identity.Custodian, officer.CredentialDir)
	c.run(c.home, nil, "account", "link", account, "1001")
	wantAccount := func(subject, want string) (ticket string) {
		reply := c.provider.vouch(c.t, c.home, subject)
		if reply.GetAccount() != want {
			c.t.Fatalf("the account of subject %s = %q; want %q", subject, reply.GetAccount(), want)
		}
		return reply.GetTicket()
	}
	return func() {
		_, err := officer.SignIn(c.t.Context(), &nodepb.SignInRequest{Ticket: wantAccount("1001", account)})
		check(c.t, err)
		c.run(c.home, nil, "account", "link", account, "1002")
		wantAccount("1001", "")
		wantAccount("1002", account)
	}
}
