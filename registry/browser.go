package registry

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"fmt"
	"math/big"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

const (
	maxBrowsers         = 16 // of one unit: a signature is checked against each
	maxBrowserNameBytes = 100
	p256ScalarBytes     = 32
)

// SignedBy reports whether a registrant has signed a statement with a key that it has now: its own, or that of one of its browsers.
func SignedBy(r *registrypb.Registrant, statement, signature []byte) bool {
	if len(r.GetPublicKey()) == ed25519.PublicKeySize && ed25519.Verify(r.GetPublicKey(), statement, signature) {
		return true
	}
	return SigningBrowser(r, statement, signature) != nil
}

// SigningBrowser returns the registrant's browser that has signed a statement, or nil. The signature is what WebCrypto makes: ECDSA P-256 over
// SHA-256, with r and s in 32 bytes each.
func SigningBrowser(r *registrypb.Registrant, statement, signature []byte) *registrypb.Browser {
	if len(signature) != 2*p256ScalarBytes {
		return nil
	}
	sum := sha256.Sum256(statement)
	sigR, sigS := new(big.Int).SetBytes(signature[:p256ScalarBytes]), new(big.Int).SetBytes(signature[p256ScalarBytes:])
	for _, b := range r.GetBrowsers() {
		if public, err := browserKey(b); err == nil && ecdsa.Verify(public, sum[:], sigR, sigS) {
			return b
		}
	}
	return nil
}

func browserKey(b *registrypb.Browser) (*ecdsa.PublicKey, error) {
	return ecdsa.ParseUncompressedPublicKey(elliptic.P256(), b.GetPublicKey())
}

// BrowserCode returns a unit's unused enrolment code, which may have expired, or an error matching [ErrNotFound].
func (r *Reader) BrowserCode(unit string) (*registrypb.BrowserCode, error) {
	return one(r, fmt.Sprintf("enrolment code of %q", unit), key(keyBrowserCode, unit), &registrypb.BrowserCode{})
}

func (s *State) admitBrowsers(c *registrypb.ChangeBrowsers) error {
	if b := c.GetEnrol(); b != nil {
		if _, err := browserKey(b); err != nil {
			return fmt.Errorf("key of a browser of %.80q: want an uncompressed P-256 point: %w", c.GetRegistrant(), ErrMalformed)
		}
	}
	return first(admitID("registrant", c.GetRegistrant()), admitText("name of the computer", c.GetEnrol().GetName(), maxBrowserNameBytes),
		s.admitSuccession(&registrypb.Registrant{Id: c.GetRegistrant(), Authority: c.GetAuthority(), Succeeds: c.GetSucceeds()}))
}

func (t *tx) changeBrowsers(c *registrypb.ChangeBrowsers) Result {
	id := c.GetRegistrant()
	r, registered := load(t, key(keyRegistrant, id), &registrypb.Registrant{})
	if registered {
		r = proto.CloneOf(r)
	} else if u, ok := load(t, key(keyUnit, id), &registrypb.Unit{}); ok {
		r = registrantOf(u)
		r.Succeeds = c.GetSucceeds()
	} else {
		return refuse(RejectUnknownRegistrant, "browser of %q", id)
	}
	if r.GetAuthority() != c.GetAuthority() {
		return refuse(RejectUnknownRegistrant, "browser of %q at %q", id, c.GetAuthority())
	}
	switch code, enrol, revoke := c.GetCode() != nil, c.GetEnrol() != nil, len(c.GetRevoke()) > 0; {
	case code && !enrol && !revoke && len(c.GetCode().GetSha256()) == sha256.Size:
		made := proto.CloneOf(c.GetCode())
		made.MadeAtMillis = t.notedNow()
		t.store(key(keyBrowserCode, id), made)
		return Result{}
	case enrol && !code && !revoke:
		return t.enrolBrowser(r, registered, c.GetEnrol())
	case revoke && !code && !enrol:
		return t.revokeBrowser(r, c.GetRevoke())
	}
	return refuse(RejectMalformed, "change of the browsers of %s", id)
}

// unnamedPerson stands for the name of a natural person, which is sealed.
const unnamedPerson = "自然人"

// registrantOf returns the registrant that a unit becomes with its first browser.
func registrantOf(u *registrypb.Unit) *registrypb.Registrant {
	r := &registrypb.Registrant{Id: u.GetId(), Authority: u.GetAuthority(), Name: u.GetName(), Fonds: u.GetFonds()}
	if r.GetName() == "" {
		r.Name = unnamedPerson
	}
	return r
}

func (t *tx) enrolBrowser(r *registrypb.Registrant, registered bool, b *registrypb.Browser) Result {
	if i := browserIndex(r, b.GetId()); i >= 0 {
		if bytes.Equal(r.GetBrowsers()[i].GetPublicKey(), b.GetPublicKey()) { // a retry after a lost reply
			return Result{Existing: true}
		}
		return refuse(RejectInvitationUsed, "browser of %s", r.GetId())
	}
	code, ok := load(t, key(keyBrowserCode, r.GetId()), &registrypb.BrowserCode{})
	switch {
	case !ok || !bytes.Equal(code.GetSha256(), b.GetId()) || code.GetFirst() && registered:
		return refuse(RejectInvitation, "browser of %s", r.GetId())
	case code.GetUntilMillis() <= t.meta.now:
		return refuse(RejectInvitationExpired, "browser of %s", r.GetId())
	case len(r.GetBrowsers()) >= maxBrowsers:
		return refuse(RejectMalformed, "%s has %d browsers, revoke one first", r.GetId(), maxBrowsers)
	}
	b = proto.CloneOf(b)
	b.EnrolledAtMillis = t.meta.now
	r.Browsers = append(r.Browsers, b)
	t.store(key(keyRegistrant, r.GetId()), r)
	t.dropBrowserCode(r.GetId())
	return Result{}
}

func (t *tx) revokeBrowser(r *registrypb.Registrant, id []byte) Result {
	i := browserIndex(r, id)
	if i < 0 {
		return Result{Existing: true}
	}
	r.Browsers = slices.Delete(r.Browsers, i, i+1)
	t.store(key(keyRegistrant, r.GetId()), r)
	t.dropBrowserCode(r.GetId()) // the revoked browser may have made it
	return Result{}
}

func browserIndex(r *registrypb.Registrant, id []byte) int {
	return slices.IndexFunc(r.GetBrowsers(), func(b *registrypb.Browser) bool { return bytes.Equal(b.GetId(), id) })
}

func (t *tx) dropBrowserCode(unit string) {
	if k := key(keyBrowserCode, unit); t.has(k) {
		t.remove(k)
	}
}
