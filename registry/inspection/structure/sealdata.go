package structure

import (
	"bytes"
	"crypto/sha256"
	"time"

	"github.com/emmansun/gmsm/sm3"
	"github.com/emmansun/gmsm/smx509"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
)

// sealData is the electronic seal (电子印章, SES_Seal) that a signature was made with: its maker (制章者) gives it to certain signers for a time. The
// picture of it can be copied by anybody.
type sealData struct {
	info      []byte   // signed by the maker
	signers   [][]byte // their certificates, or digests of these
	from, to  time.Time
	maker     []byte // certificate
	algorithm []byte
	signature []byte
}

// parseSealData reads a seal by GB/T 38540-2020, or by GM/T 0031-2014, which keeps the maker's part in a sequence of its own.
func parseSealData(der cryptobyte.String) (*sealData, bool) {
	var seal, info, in, property, signers, maker, algorithm cryptobyte.String
	s := &sealData{}
	if !der.ReadASN1(&seal, asn1.SEQUENCE) || !seal.ReadASN1Element(&info, asn1.SEQUENCE) {
		return nil, false
	}
	s.info = info
	if !info.ReadASN1(&in, asn1.SEQUENCE) || !in.SkipASN1(asn1.SEQUENCE) || !in.SkipASN1(asn1.IA5String) || !in.ReadASN1(&property, asn1.SEQUENCE) ||
		!property.SkipASN1(asn1.INTEGER) || !property.SkipASN1(asn1.UTF8String) || !property.SkipOptionalASN1(asn1.INTEGER) || !property.ReadASN1(&signers, asn1.SEQUENCE) {
		return nil, false
	}
	for !signers.Empty() {
		var one cryptobyte.String
		if signers.PeekASN1Tag(asn1.SEQUENCE) { // a digest with the name of its algorithm
			var named cryptobyte.String
			if !signers.ReadASN1(&named, asn1.SEQUENCE) || !named.SkipASN1(asn1.PrintableString) || !named.ReadASN1(&one, asn1.OCTET_STRING) {
				return nil, false
			}
		} else if !signers.ReadASN1(&one, asn1.OCTET_STRING) {
			return nil, false
		}
		s.signers = append(s.signers, one)
	}
	var made time.Time
	if !readTime(&property, &made) || !readTime(&property, &s.from) || !readTime(&property, &s.to) {
		return nil, false
	}
	if seal.PeekASN1Tag(asn1.SEQUENCE) && !seal.ReadASN1(&seal, asn1.SEQUENCE) {
		return nil, false
	}
	if !seal.ReadASN1(&maker, asn1.OCTET_STRING) || !seal.ReadASN1Element(&algorithm, asn1.OBJECT_IDENTIFIER) || !seal.ReadASN1BitStringAsBytes(&s.signature) {
		return nil, false
	}
	s.maker, s.algorithm = maker, algorithm
	return s, true
}

func readTime(in *cryptobyte.String, at *time.Time) bool {
	if in.PeekASN1Tag(asn1.UTCTime) {
		return in.ReadASN1UTCTime(at)
	}
	return in.ReadASN1GeneralizedTime(at)
}

// isGivenTo reports whether a maker that roots vouch for has given the seal to the holder of a certificate, for a time that at lies in.
func (s *sealData) isGivenTo(cert []byte, at time.Time, roots *smx509.CertPool) bool {
	byDigest, byOther := sm3.Sum(cert), sha256.Sum256(cert)
	given := false
	for _, signer := range s.signers {
		given = given || bytes.Equal(signer, cert) || bytes.Equal(signer, byDigest[:]) || bytes.Equal(signer, byOther[:])
	}
	maker, err := smx509.ParseCertificate(s.maker)
	if err != nil || !given || at.Before(s.from) || at.After(s.to) {
		return false
	}
	return s.isSignedBy(maker) && vouched(SealHolds, SealUntrusted, maker, nil, roots, at, "").Code == SealHolds
}

// isSignedBy checks the maker's signature: over the seal's data, or by GM/T 0031 over these with the certificate and the algorithm.
func (s *sealData) isSignedBy(maker *smx509.Certificate) bool {
	if maker.CheckSignature(smx509.SM2WithSM3, s.info, s.signature) == nil {
		return true
	}
	var b cryptobyte.Builder
	b.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddBytes(s.info)
		b.AddASN1OctetString(s.maker)
		b.AddBytes(s.algorithm)
	})
	older, err := b.Bytes()
	return err == nil && maker.CheckSignature(smx509.SM2WithSM3, older, s.signature) == nil
}
