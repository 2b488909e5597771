package timestamp

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha1" //nolint:gosec // names a certificate in tokens of the older kind, and signs nothing
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"math/big"
	"time"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"
	"golang.org/x/crypto/cryptobyte"
	cryptoasn1 "golang.org/x/crypto/cryptobyte/asn1"

	"dengbei/registry/text/typed"
)

// MaxSize is the longest token that is looked at, in bytes.
const MaxSize = 64 << 10

// maxCertificates bounds the certificates in a token.
const maxCertificates = 16

// Token is a time-stamp token whose signature fits the certificate in it. Whose certificate that is, [Token.Verify] finds out.
type Token struct {
	Raw      []byte
	At       time.Time     // when the authority saw the message, in UTC
	Accuracy time.Duration // by how much it may be wrong; 0: it does not say
	Policy   asn1.ObjectIdentifier
	Hash     Hash

	imprint      []byte
	nonce        *big.Int
	signer       *smx509.Certificate
	certificates []*smx509.Certificate // all in the token
}

var (
	oidSignedData    = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 2}
	oidSignedDataSM2 = asn1.ObjectIdentifier{1, 2, 156, 10197, 6, 1, 4, 2, 2} // GM/T 0010
	oidTSTInfo       = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 16, 1, 4}
	oidContentType   = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 3}
	oidMessageDigest = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 4}
	oidSigningCert   = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 16, 2, 12}
	oidSigningCertV2 = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 16, 2, 47}
	oidPSS           = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 10} // RFC 4056
	oidExtKeyUsage   = asn1.ObjectIdentifier{2, 5, 29, 37}
)

func malformed(what string) error {
	return fmt.Errorf("time-stamp token: %s: %w", what, ErrMalformed)
}

// context is the tag of a field that ASN.1 marks [n].
func context(n uint8) cryptoasn1.Tag { return cryptoasn1.Tag(n).ContextSpecific() }

// Parse reads a TimeStampToken and checks its signature with the certificate in it. The error matches [ErrMalformed] or [ErrSignature].
func Parse(raw []byte) (*Token, error) {
	if len(raw) > MaxSize {
		return nil, malformed(fmt.Sprintf("%d bytes, at most %d", len(raw), MaxSize))
	}
	input := cryptobyte.String(raw)
	var info, wrapped, data, content, eContent, tst, signers, signer cryptobyte.String
	var kind, contentKind asn1.ObjectIdentifier
	if !input.ReadASN1(&info, cryptoasn1.SEQUENCE) || !input.Empty() || !info.ReadASN1ObjectIdentifier(&kind) ||
		!kind.Equal(oidSignedData) && !kind.Equal(oidSignedDataSM2) || !info.ReadASN1(&wrapped, context(0).Constructed()) || !info.Empty() ||
		!wrapped.ReadASN1(&data, cryptoasn1.SEQUENCE) || !wrapped.Empty() {
		return nil, malformed("no signed data in DER")
	}
	var version int
	if !data.ReadASN1Integer(&version) || !data.SkipASN1(cryptoasn1.SET) || !data.ReadASN1(&content, cryptoasn1.SEQUENCE) ||
		!content.ReadASN1ObjectIdentifier(&contentKind) || !contentKind.Equal(oidTSTInfo) || !content.ReadASN1(&eContent, context(0).Constructed()) ||
		!eContent.ReadASN1(&tst, cryptoasn1.OCTET_STRING) || !eContent.Empty() {
		return nil, malformed("the signed data holds no time-stamp")
	}
	t := &Token{Raw: bytes.Clone(raw)}
	if err := t.readInfo(tst); err != nil {
		return nil, err
	}
	var certificates cryptobyte.String
	if !data.ReadOptionalASN1(&certificates, nil, context(0).Constructed()) || !data.SkipOptionalASN1(context(1).Constructed()) ||
		!data.ReadASN1(&signers, cryptoasn1.SET) || !data.Empty() || !signers.ReadASN1(&signer, cryptoasn1.SEQUENCE) || !signers.Empty() {
		return nil, malformed("want certificates and one signer")
	}
	for !certificates.Empty() {
		var der cryptobyte.String
		var tag cryptoasn1.Tag
		if !certificates.ReadAnyASN1Element(&der, &tag) {
			return nil, malformed("certificates")
		}
		if isOtherCertificate(tag) {
			continue
		}
		if tag != cryptoasn1.SEQUENCE || len(t.certificates) == maxCertificates {
			return nil, malformed(fmt.Sprintf("want at most %d X.509 certificates", maxCertificates))
		}
		c, err := smx509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", malformed("certificate"), err)
		}
		t.certificates = append(t.certificates, c)
	}
	if err := t.checkSigner(signer, tst); err != nil {
		return nil, err
	}
	return t, checkUsage(t.signer)
}

// isOtherCertificate reports one of the four choices beside an X.509 certificate (RFC 5652, 10.2.2), such as the attribute certificate that
// some authorities send. None has a part in the signature or in the chain.
func isOtherCertificate(tag cryptoasn1.Tag) bool {
	return context(0).Constructed() <= tag && tag <= context(3).Constructed()
}

// readInfo reads a TSTInfo (RFC 3161, 2.4.2).
func (t *Token) readInfo(der cryptobyte.String) error {
	var info, imprint, algorithm, digest, at cryptobyte.String
	var version int
	var hashOID asn1.ObjectIdentifier
	var err error
	serial := new(big.Int)
	if !der.ReadASN1(&info, cryptoasn1.SEQUENCE) || !der.Empty() || !info.ReadASN1Integer(&version) || version != 1 ||
		!info.ReadASN1ObjectIdentifier(&t.Policy) || !info.ReadASN1(&imprint, cryptoasn1.SEQUENCE) ||
		!imprint.ReadASN1(&algorithm, cryptoasn1.SEQUENCE) || !algorithm.ReadASN1ObjectIdentifier(&hashOID) ||
		!imprint.ReadASN1(&digest, cryptoasn1.OCTET_STRING) || !imprint.Empty() || !info.ReadASN1Integer(serial) ||
		!info.ReadASN1(&at, cryptoasn1.GeneralizedTime) {
		return malformed("no TSTInfo, version 1")
	}
	if t.Hash, err = hashByOID(hashOID); err != nil {
		return err
	}
	if t.At, err = time.Parse("20060102150405Z", string(at)); err != nil { // takes fractions of a second too
		return malformed(fmt.Sprintf("time %.40q", string(at)))
	}
	t.imprint = bytes.Clone(digest)
	if t.Accuracy, err = readAccuracy(&info); err != nil {
		return err
	}
	if !info.SkipOptionalASN1(cryptoasn1.BOOLEAN) {
		return malformed("ordering")
	}
	if info.PeekASN1Tag(cryptoasn1.INTEGER) {
		t.nonce = new(big.Int)
		if !info.ReadASN1Integer(t.nonce) {
			return malformed("nonce")
		}
	}
	if !info.SkipOptionalASN1(context(0).Constructed()) || !info.SkipOptionalASN1(context(1).Constructed()) || !info.Empty() {
		return malformed("what follows the nonce")
	}
	return nil
}

// maxAccuracy bounds what an authority may admit to be wrong by; a time-stamp that is worse proves little.
const maxAccuracy = time.Hour

func readAccuracy(info *cryptobyte.String) (time.Duration, error) {
	var accuracy cryptobyte.String
	var present bool
	if !info.ReadOptionalASN1(&accuracy, &present, cryptoasn1.SEQUENCE) {
		return 0, malformed("accuracy")
	}
	var sum time.Duration
	for _, part := range []struct {
		tag  cryptoasn1.Tag
		unit time.Duration
	}{{cryptoasn1.INTEGER, time.Second}, {context(0), time.Millisecond}, {context(1), time.Microsecond}} {
		if !accuracy.PeekASN1Tag(part.tag) {
			continue
		}
		var n int64
		if !accuracy.ReadASN1Int64WithTag(&n, part.tag) || n < 0 || n > int64(maxAccuracy/part.unit) {
			return 0, malformed("accuracy")
		}
		sum += time.Duration(n) * part.unit
	}
	if !accuracy.Empty() || sum > maxAccuracy {
		return 0, malformed("accuracy")
	}
	return sum, nil
}

// checkSigner reads a SignerInfo (RFC 5652, 5.3), finds its certificate and checks what it signed: that the content is this TSTInfo.
func (t *Token) checkSigner(der, tst cryptobyte.String) error {
	var version int
	var who, algorithm, scheme, element, attributes, signature cryptobyte.String
	var tag cryptoasn1.Tag
	var digestOID, schemeOID asn1.ObjectIdentifier
	if !der.ReadASN1Integer(&version) || !der.ReadAnyASN1(&who, &tag) || !der.ReadASN1(&algorithm, cryptoasn1.SEQUENCE) ||
		!algorithm.ReadASN1ObjectIdentifier(&digestOID) || !der.ReadASN1Element(&element, context(0).Constructed()) ||
		!der.ReadASN1(&scheme, cryptoasn1.SEQUENCE) || !scheme.ReadASN1ObjectIdentifier(&schemeOID) ||
		!der.ReadASN1(&signature, cryptoasn1.OCTET_STRING) || !der.SkipOptionalASN1(context(1).Constructed()) || !der.Empty() {
		return malformed("want a signer with signed attributes")
	}
	digest, err := hashByOID(digestOID)
	if err != nil {
		return err
	}
	signed := bytes.Clone(element)
	signed[0] = byte(cryptoasn1.SET) // what is signed is the set, not the field
	if !element.ReadASN1(&attributes, context(0).Constructed()) {
		return malformed("signed attributes")
	}
	var contentType, messageDigest bool
	for !attributes.Empty() {
		var attribute, values cryptobyte.String
		var kind asn1.ObjectIdentifier
		if !attributes.ReadASN1(&attribute, cryptoasn1.SEQUENCE) || !attribute.ReadASN1ObjectIdentifier(&kind) || !attribute.ReadASN1(&values, cryptoasn1.SET) {
			return malformed("signed attribute")
		}
		switch {
		case kind.Equal(oidContentType):
			var oid asn1.ObjectIdentifier
			contentType = values.ReadASN1ObjectIdentifier(&oid) && oid.Equal(oidTSTInfo)
		case kind.Equal(oidMessageDigest):
			var sum cryptobyte.String
			messageDigest = values.ReadASN1(&sum, cryptoasn1.OCTET_STRING) && bytes.Equal(sum, digest.sum(tst))
		case kind.Equal(oidSigningCertV2), kind.Equal(oidSigningCert) && t.signer == nil:
			if t.signer, err = t.named(values, kind.Equal(oidSigningCertV2)); err != nil {
				return err
			}
		}
	}
	if t.signer == nil {
		return malformed("it does not name the certificate of its signer (RFC 5816)")
	}
	if !contentType || !messageDigest {
		return fmt.Errorf("time-stamp of %s: signed for another content: %w", t.Authority(), ErrSignature)
	}
	algorithmOf, err := signatureAlgorithm(t.signer.PublicKey, digest)
	if err != nil {
		return err
	}
	if key, ok := t.signer.PublicKey.(*rsa.PublicKey); ok && schemeOID.Equal(oidPSS) { // with a salt of any length
		err = rsa.VerifyPSS(key, map[Hash]crypto.Hash{SHA256: crypto.SHA256, SHA384: crypto.SHA384, SHA512: crypto.SHA512}[digest], digest.sum(signed), signature, nil)
	} else {
		err = t.signer.CheckSignature(algorithmOf, signed, signature)
	}
	if err != nil {
		return fmt.Errorf("time-stamp of %s: %w: %w", t.Authority(), ErrSignature, err)
	}
	return nil
}

// named returns the certificate that a SigningCertificate attribute names by its digest: version 2 with a hash of choice, version 1 SHA-1.
func (t *Token) named(values cryptobyte.String, v2 bool) (*smx509.Certificate, error) {
	var attribute, list, id, algorithm, want cryptobyte.String
	if !values.ReadASN1(&attribute, cryptoasn1.SEQUENCE) || !attribute.ReadASN1(&list, cryptoasn1.SEQUENCE) || !list.ReadASN1(&id, cryptoasn1.SEQUENCE) {
		return nil, malformed("certificate of its signer")
	}
	sum := func(der []byte) []byte {
		d := sha1.Sum(der)
		return d[:]
	}
	if v2 {
		digest := SHA256
		if id.PeekASN1Tag(cryptoasn1.SEQUENCE) {
			var oid asn1.ObjectIdentifier
			if !id.ReadASN1(&algorithm, cryptoasn1.SEQUENCE) || !algorithm.ReadASN1ObjectIdentifier(&oid) {
				return nil, malformed("certificate of its signer")
			}
			var err error
			if digest, err = hashByOID(oid); err != nil {
				return nil, err
			}
		}
		sum = digest.sum
	}
	if !id.ReadASN1(&want, cryptoasn1.OCTET_STRING) {
		return nil, malformed("certificate of its signer")
	}
	for _, c := range t.certificates {
		if bytes.Equal(sum(c.Raw), want) {
			return c, nil
		}
	}
	return nil, malformed("the certificate of its signer is not in it; the authority has to send it along")
}

func signatureAlgorithm(key any, digest Hash) (smx509.SignatureAlgorithm, error) {
	var known map[Hash]smx509.SignatureAlgorithm
	switch k := key.(type) {
	case *rsa.PublicKey:
		known = map[Hash]smx509.SignatureAlgorithm{SHA256: smx509.SHA256WithRSA, SHA384: smx509.SHA384WithRSA, SHA512: smx509.SHA512WithRSA}
	case *ecdsa.PublicKey:
		known = map[Hash]smx509.SignatureAlgorithm{SHA256: smx509.ECDSAWithSHA256, SHA384: smx509.ECDSAWithSHA384, SHA512: smx509.ECDSAWithSHA512}
		if sm2.IsSM2PublicKey(k) {
			known = map[Hash]smx509.SignatureAlgorithm{SM3: smx509.SM2WithSM3}
		}
	}
	if a, ok := known[digest]; ok {
		return a, nil
	}
	return 0, malformed(fmt.Sprintf("signature by %T with %s is not known here", key, digest))
}

// checkUsage wants a certificate that is for time-stamping and nothing else (RFC 3161, 2.3).
func checkUsage(c *smx509.Certificate) error {
	for _, e := range c.Extensions {
		if e.Id.Equal(oidExtKeyUsage) && e.Critical && len(c.ExtKeyUsage) == 1 && c.ExtKeyUsage[0] == smx509.ExtKeyUsageTimeStamping && len(c.UnknownExtKeyUsage) == 0 {
			return nil
		}
	}
	return fmt.Errorf("certificate of %s is not for time-stamping alone: %w", c.Subject, ErrSignature)
}

// Covers returns nil if the token is over message, and else an error matching [ErrMismatch].
func (t *Token) Covers(message []byte) error { return t.CoversDigest(t.Hash.sum(message)) }

// CoversDigest is [Token.Covers] for a message whose digest by t.Hash is known.
func (t *Token) CoversDigest(sum []byte) error {
	if !bytes.Equal(sum, t.imprint) {
		return fmt.Errorf("token of %s: %w", t.Authority(), ErrMismatch)
	}
	return nil
}

// Authority returns the name of who signed the token, for people.
func (t *Token) Authority() string {
	if name := t.signer.Subject.CommonName; name != "" {
		return name
	}
	return t.signer.Subject.String()
}

// Ends returns when the certificate of who signed the token ends. Those above it may end before: see [Token.Verify].
func (t *Token) Ends() time.Time { return t.signer.NotAfter }

// Verify checks that the token's certificate leads to one of the roots, and that all on the way were valid at a time: that of the token
// itself or, if another one has renewed it, the time of that. It returns until when they are. The error matches [ErrUntrusted].
func (t *Token) Verify(roots *Roots, at time.Time) (until time.Time, err error) {
	above := smx509.NewCertPool()
	for _, c := range t.certificates {
		above.AddCert(c)
	}
	chains, err := t.signer.Verify(smx509.VerifyOptions{
		Roots: roots.pool, Intermediates: above, CurrentTime: at, KeyUsages: []smx509.ExtKeyUsage{smx509.ExtKeyUsageTimeStamping},
	})
	if err != nil {
		return time.Time{}, fmt.Errorf("%s at %s: %w: %w", t.Authority(), at.UTC().Format(time.RFC3339), ErrUntrusted, err)
	}
	for _, chain := range chains {
		ends := chain[0].NotAfter
		for _, c := range chain {
			if c.NotAfter.Before(ends) {
				ends = c.NotAfter
			}
		}
		if ends.After(until) {
			until = ends
		}
	}
	return until, nil
}

// Roots are certificates of authorities that somebody trusts.
type Roots struct{ pool *smx509.CertPool }

// RootsIn returns the authorities whose certificates are in pool.
func RootsIn(pool *smx509.CertPool) *Roots { return &Roots{pool} }

// ParseRoots reads certificates in a form that [typed.PEM] knows. What is neither a certificate nor text between them is refused.
func ParseRoots(text []byte) (*Roots, error) {
	text = typed.PEM(text)
	r := &Roots{smx509.NewCertPool()}
	for n := 0; ; n++ {
		block, rest := pem.Decode(text)
		if block == nil {
			if n == 0 {
				return nil, fmt.Errorf("no certificate in PEM: %w", ErrMalformed)
			}
			return r, nil
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("a %.40q among the certificates: %w", block.Type, ErrMalformed)
		}
		c, err := smx509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w: %w", n+1, ErrMalformed, err)
		}
		r.pool.AddCert(c)
		text = rest
	}
}
