package certificate

import (
	"bytes"
	"cmp"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/internal/beijing"
)

var (
	// ErrRevoked is returned for a key that its CA has revoked, unless a checked time-stamp is earlier.
	ErrRevoked = errors.New("revoked")
	// ErrNoChain is returned when the chain has no certificate for the key that signed.
	ErrNoChain = errors.New("no CA's certificate is given for the SM2 key that signed")
	// ErrCRL is returned when the revocation lists say nothing about the key at the time in question.
	ErrCRL = errors.New("want a complete revocation list by the certificate's issuer, current at the registration or later, and issued before the certificate ended")
)

// Trust is what the person who verifies has from outside CAs.
type Trust struct {
	Roots X509
	CRLs  []*smx509.RevocationList // none: revocation is not checked
}

// Certified is what a CA says about an authority's SM2 key. The JSON names are public.
type Certified struct {
	Name      string    `json:"name"`
	Subject   string    `json:"subject"`
	Issuer    string    `json:"issuer"`
	Until     time.Time `json:"until"`
	Stamped   bool      `json:"time_stamped"`        // it was judged at a checked time-stamp, else at the registry's time
	CRLAt     time.Time `json:"crl_at,omitzero"`     // when the newest list that covers it was issued
	RevokedAt time.Time `json:"revoked_at,omitzero"` // after the time-stamp
}

// CheckChain checks that a CA under one of the roots has certified the SM2 key that signed. Call [Verified.CheckTimes] first: only a checked
// time-stamp counts. The error is a [*RefusedError] of [RuleChain], or matches [ErrNoChain] or [ErrCRL] if nothing was found out.
func (v *Verified) CheckChain(chain X509, trust Trust) (found *Certified, _ error) {
	var failure error
	for _, leaf := range chain.For(v.SM2Key) { // a key may have been certified several times
		c, err := v.checkLeaf(leaf, chain, trust)
		if r, is := errors.AsType[revocation](err); is && !r.replaced() {
			return nil, err
		}
		if failure = cmp.Or(failure, err); err == nil && (found == nil || c.Until.Before(found.Until)) {
			found = c
		}
	}
	if found == nil {
		return nil, cmp.Or(failure, ErrNoChain)
	}
	return found, nil
}

func (v *Verified) checkLeaf(leaf *smx509.Certificate, chain X509, trust Trust) (*Certified, error) {
	at, stamped := v.RegisteredAt, len(v.Times) > 0 && v.Times[0].Checked
	if stamped {
		at = v.Times[0].Before
	}
	valid := at
	if at.Before(leaf.NotBefore) { // a key signs from its rotation on, and is certified afterwards
		valid = leaf.NotBefore
	}
	path, err := chain.Path(leaf, trust.Roots, valid)
	if err != nil {
		return nil, refuse(RuleChain, err)
	}
	c := path.Describe()
	c.Stamped = stamped
	for i, cert := range path[:len(path)-1] {
		for _, list := range trust.CRLs {
			if !bytes.Equal(list.RawIssuer, cert.RawIssuer) || list.CheckSignatureFrom(path[i+1]) != nil {
				continue
			}
			r, revoked := revocationOf(cert, list)
			if revoked && (!stamped || !at.Before(r.at)) {
				return nil, refuse(RuleChain, r)
			}
			if revoked {
				c.RevokedAt = r.at
			}
			if i == 0 && (revoked || covers(list, leaf, valid)) && list.ThisUpdate.After(c.CRLAt) {
				c.CRLAt = list.ThisUpdate.In(beijing.Zone)
			}
		}
	}
	if len(trust.CRLs) > 0 && c.CRLAt.IsZero() {
		return nil, ErrCRL
	}
	return c, nil
}

// covers reports whether a list would name a certificate that was revoked by a time. CAs drop certificates that have ended, and a critical
// extension narrows a list down (RFC 5280, 5.2).
func covers(list *smx509.RevocationList, c *smx509.Certificate, at time.Time) bool {
	current := !at.After(list.ThisUpdate) || !at.After(list.NextUpdate)
	return current && !list.ThisUpdate.After(c.NotAfter) && !slices.ContainsFunc(list.Extensions, func(e pkix.Extension) bool {
		ownPartition := e.Id.String() == oidDistributionPoint && slices.ContainsFunc(c.CRLDistributionPoints, func(url string) bool {
			name, _ := asn1.Marshal(asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 6, Bytes: []byte(url)})
			return bytes.HasSuffix(e.Value, name) // no further restriction follows
		})
		return e.Critical && !ownPartition
	})
}

const oidInvalidityDate, oidDistributionPoint = "2.5.29.24", "2.5.29.28"

type revocation struct {
	subject string
	at      time.Time
	reason  int
}

func (r revocation) Error() string {
	return fmt.Sprintf("%q is revoked as of %s", r.subject, r.at.Format(pageTime))
}
func (r revocation) Unwrap() error { return ErrRevoked }

// replaced reports whether only this certificate has ended, and another one of the same key still counts (RFC 5280, 5.3.1).
func (r revocation) replaced() bool {
	const affiliationChanged, superseded = 3, 4
	return r.reason == affiliationChanged || r.reason == superseded
}

// revocationOf counts from the day on which the key was compromised, if the list states one.
func revocationOf(c *smx509.Certificate, list *smx509.RevocationList) (revocation, bool) {
	for _, entry := range list.RevokedCertificateEntries {
		if entry.SerialNumber.Cmp(c.SerialNumber) != 0 {
			continue
		}
		at := entry.RevocationTime
		for _, e := range entry.Extensions {
			var since time.Time
			if _, err := asn1.Unmarshal(e.Value, &since); e.Id.String() == oidInvalidityDate && err == nil && since.Before(at) {
				at = since
			}
		}
		return revocation{c.Subject.String(), at.In(beijing.Zone), entry.ReasonCode}, true
	}
	return revocation{}, false
}

// ChainText says in words what [Verified.CheckChain] has returned.
func (t *Texts) ChainText(c *Certified, err error) string {
	switch {
	case errors.Is(err, ErrRevoked):
		return t.Text("chain.revoked")
	case errors.Is(err, ErrNoChain):
		return t.Text("chain.none")
	case errors.Is(err, ErrCRL):
		return t.Text("chain.other_crl")
	case err != nil:
		return t.Text("rule.chain")
	}
	text := t.Text("chain.certified", "name", c.Name, "issuer", c.Issuer)
	switch {
	case !c.RevokedAt.IsZero():
		return text + t.Text("chain.revoked_later", "time", c.RevokedAt.Format(time.DateTime))
	case c.CRLAt.IsZero():
		return text + t.Text("chain.no_crl")
	}
	return text + t.Text("chain.not_revoked", "time", c.CRLAt.Format(time.DateTime))
}
