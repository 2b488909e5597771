package structure

import (
	"bytes"
	"cmp"
	"crypto/rsa"
	"encoding/asn1"
	"errors"
	"fmt"
	"time"

	"github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/cms"
	"dengbei/registry/timestamp"
)

// oidStampAttribute is where a CMS signature carries a time-stamp over itself (RFC 3161, appendix A).
var oidStampAttribute = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 16, 2, 14}

// maxKeyBits bounds the keys of signers: the time for a signature grows with the square of it.
const maxKeyBits = 16 << 10

// first returns the first DER value of b, or b if there is none.
func first(b []byte) []byte {
	var v asn1.RawValue
	if _, err := asn1.Unmarshal(b, &v); err != nil {
		return b
	}
	return v.FullBytes
}

// broken is the remark about a signature or seal that does not hold; signer is "" if nobody can be named.
func broken(code Code, signer, problem string) Remark {
	return Remark{Code: code, Params: map[string]string{"signer": clip.Remark(cmp.Or(signer, "?")), "problem": problem}}
}

// unread is the remark about a signature, seal or time-stamp that nobody here can judge.
func unread(code Code, problem string) Remark {
	return Remark{Code: code, Params: map[string]string{"problem": problem}}
}

// signature is one CMS signature (RFC 5652, GM/T 0010) and what it is said to cover.
type signature struct {
	covers  string
	roots   *smx509.CertPool
	differs string // said of one over other bytes
	signer  string // known after each
}

// each has every signature of a CMS message looked at by itself, if there are no more than most, and says what cannot be checked.
func (s *signature) each(raw []byte, most int, look func(*pkcs7.PKCS7) []Remark) (remarks []Remark) {
	all, err := cms.Parse(raw)
	if err != nil {
		return []Remark{unread(SignatureUnread, clip.Remark(err.Error()))}
	}
	for _, c := range all.Certificates {
		if key, ok := c.PublicKey.(*rsa.PublicKey); ok && key.N.BitLen() > maxKeyBits {
			return []Remark{unread(SignatureUnread, "a key larger than any program makes")}
		}
	}
	if n := len(all.Signers); n == 0 || n > most {
		return []Remark{unread(SignatureUnread, fmt.Sprintf("number of signers: %d", n))}
	}
	for i := range all.Signers {
		one := *all
		one.Signers = all.Signers[i : i+1]
		cert := one.GetOnlySigner()
		if cert == nil {
			remarks = append(remarks, unread(SignatureUnread, "its signer's certificate is not in it"))
			continue
		}
		s.signer = nameOf(cert)
		remarks = append(remarks, look(&one)...)
	}
	return remarks
}

// check holds the signature in der against the bytes that it covers.
func (s *signature) check(der, covered []byte) []Remark {
	s.differs = "the bytes were changed after it"
	return s.each(der, 1, func(p7 *pkcs7.PKCS7) []Remark {
		content := covered
		if len(p7.Content) > 0 { // a copy, or a digest as in adbe.pkcs7.sha1 and GB/T 35275
			if content = p7.Content; !bytes.Equal(content, covered) && !isDigestOf(content, covered) {
				return []Remark{broken(SignatureBroken, s.signer, s.differs)}
			}
		}
		return s.judge(p7, verifySigner(p7, digestsOf(content)))
	})
}

// judge says what the outcome of a signature's verification means, and what the time-stamps over it hold.
func (s *signature) judge(p7 *pkcs7.PKCS7, outcome error) []Remark {
	switch {
	case errors.Is(outcome, errOtherContent):
		return []Remark{broken(SignatureBroken, s.signer, s.differs)}
	case errors.Is(outcome, errSignatureValue):
		return []Remark{broken(SignatureBroken, s.signer, outcome.Error())}
	case outcome != nil:
		return []Remark{unread(SignatureUnread, clip.Remark(outcome.Error()))}
	}
	var at time.Time // unknown if it does not say
	for _, attribute := range p7.Signers[0].AuthenticatedAttributes {
		if attribute.Type.Equal(pkcs7.OIDAttributeSigningTime) {
			if _, err := asn1.Unmarshal(attribute.Value.Bytes, &at); err != nil {
				return []Remark{unread(SignatureUnread, "its time cannot be read")}
			}
		}
	}
	if cert := p7.GetOnlySigner(); !at.IsZero() && (at.Before(cert.NotBefore) || at.After(cert.NotAfter)) {
		return []Remark{outsideValidity(SignatureBroken, s.signer, at)}
	}
	remarks := []Remark{vouched(SignatureHolds, SignatureUntrusted, p7.GetOnlySigner(), p7.Certificates, s.roots, at, s.covers)}
	for _, attribute := range p7.Signers[0].UnauthenticatedAttributes {
		if len(remarks) > maxSignatures {
			return append(remarks, tooManySignatures(SignatureUnread))
		}
		if attribute.Type.Equal(oidStampAttribute) {
			remarks = append(remarks, stamp(attribute.Value.Bytes, p7.Signers[0].EncryptedDigest, s.roots))
		}
	}
	return remarks
}

// vouched says of a signature that holds whether the signer's certificate leads to a root that is believed, at the time of signing.
func vouched(holds, untrusted Code, cert *smx509.Certificate, with []*smx509.Certificate, roots *smx509.CertPool, at time.Time, covers string) Remark {
	r := Remark{Code: untrusted, Params: map[string]string{"signer": clip.Remark(nameOf(cert)), "time": "?", "covers": covers}}
	if at.IsZero() {
		return r
	}
	r.Params["time"] = at.UTC().Format(time.RFC3339)
	if roots == nil {
		return r
	}
	between := smx509.NewCertPool()
	for _, c := range with {
		between.AddCert(c)
	}
	_, err := cert.Verify(smx509.VerifyOptions{Roots: roots, Intermediates: between, CurrentTime: at, KeyUsages: []smx509.ExtKeyUsage{smx509.ExtKeyUsageAny}})
	if err == nil {
		r.Code = holds
	}
	return r
}

func nameOf(c *smx509.Certificate) string {
	if c.Subject.CommonName != "" {
		return c.Subject.CommonName
	}
	return c.Subject.String()
}

// stamp holds a time-stamp token against the bytes that it covers.
func stamp(raw, covered []byte, roots *smx509.CertPool) Remark {
	t, err := timestamp.Parse(raw)
	if err != nil {
		return stampFault(err)
	}
	if t.Covers(covered) != nil {
		return broken(StampBroken, t.Authority(), "the bytes were changed after it")
	}
	return vouchedStamp(t, roots)
}

// stampFault is the remark about a token that [timestamp.Parse] refuses: broken only if its signature was checked and does not fit.
func stampFault(err error) Remark {
	if errors.Is(err, timestamp.ErrSignature) {
		return broken(StampBroken, "", "its signature does not hold")
	}
	return unread(StampUnread, "its value cannot be read, lacks the authority's certificate, or uses an algorithm such as SHA-1")
}

// vouchedStamp says of a time-stamp that holds whether its authority's certificate leads to a root that is believed.
func vouchedStamp(t *timestamp.Token, roots *smx509.CertPool) Remark {
	r := Remark{Code: StampUntrusted, Params: map[string]string{"authority": clip.Remark(t.Authority()), "time": t.At.UTC().Format(time.RFC3339)}}
	if roots == nil {
		return r
	}
	if _, err := t.Verify(timestamp.RootsIn(roots), t.At); err == nil {
		r.Code = StampHolds
	}
	return r
}

// outsideValidity is about a signature that fits its content, and was made while its certificate was not valid.
func outsideValidity(code Code, signer string, at time.Time) Remark {
	when := at.UTC().Format(time.RFC3339)
	r := broken(code, signer, "its certificate was not valid at "+when)
	r.Params["invalid_at"] = when
	return r
}
