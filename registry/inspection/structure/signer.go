package structure

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"math/big"
	"slices"
	"strings"

	"github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/sm3"

	"dengbei/registry/internal/cms"
	"dengbei/registry/timestamp"
)

// Only the first two mean that a signature was checked and does not hold.
var (
	errOtherContent   = errors.New("the bytes were changed after it")
	errSignatureValue = errors.New("its signature does not hold")
	errAlgorithm      = errors.New("its algorithm is not known here")
)

var oidPSS = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 10}

// digester returns the digest of what is signed, by h unless it is known under its name.
type digester func(name timestamp.Hash, h hash.Hash) ([]byte, error)

func digestsOf(content []byte) digester {
	return func(_ timestamp.Hash, h hash.Hash) ([]byte, error) {
		h.Write(content)
		return h.Sum(nil), nil
	}
}

// signedDigest is a digest algorithm of signatures.
type signedDigest struct {
	oid  asn1.ObjectIdentifier
	name timestamp.Hash
	new  func() hash.Hash
	rsa  crypto.Hash // 0 if RSA has none for it
}

var signedDigests = []signedDigest{
	{pkcs7.OIDDigestAlgorithmSM3, timestamp.SM3, sm3.New, 0},
	{pkcs7.OIDDigestAlgorithmSHA256, timestamp.SHA256, sha256.New, crypto.SHA256},
	{pkcs7.OIDDigestAlgorithmSHA1, "sha1", sha1.New, crypto.SHA1},
	{pkcs7.OIDDigestAlgorithmSHA384, timestamp.SHA384, sha512.New384, crypto.SHA384},
	{pkcs7.OIDDigestAlgorithmSHA512, timestamp.SHA512, sha512.New, crypto.SHA512},
	{pkcs7.OIDDigestAlgorithmSM2SM3, timestamp.SM3, sm3.New, 0},
}

// isDigest reports whether stated is a digest of the content: raw, in Base64 or in hex.
func isDigest(stated []byte, content digester) (bool, error) {
	text := strings.TrimSpace(string(stated[:min(len(stated), 256)]))
	forms := [][]byte{stated}
	for _, decode := range []func(string) ([]byte, error){base64.StdEncoding.DecodeString, hex.DecodeString} {
		if b, err := decode(text); err == nil && len(stated) <= 256 {
			forms = append(forms, b)
		}
	}
	for _, form := range forms {
		for _, d := range signedDigests {
			if h := d.new(); h.Size() == len(form) {
				if sum, err := content(d.name, h); err != nil || bytes.Equal(sum, form) {
					return err == nil, err
				}
			}
		}
	}
	return false, nil
}

func isDigestOf(stated, content []byte) bool {
	is, _ := isDigest(stated, digestsOf(content)) // bytes in memory can be read
	return is
}

// verifySigner checks the only signer of p7 (RFC 5652, 5.6). The library would sort the signed attributes first, and knows no RSA-PSS.
func verifySigner(p7 *pkcs7.PKCS7, content digester) error {
	signer := &p7.Signers[0]
	at := slices.IndexFunc(signedDigests, func(d signedDigest) bool { return d.oid.Equal(signer.DigestAlgorithm.Algorithm) })
	if at < 0 {
		return fmt.Errorf("digests by %s", signer.DigestAlgorithm.Algorithm)
	}
	d := signedDigests[at]
	verify := func(signed digester) error {
		return verifyValue(p7.GetOnlySigner().PublicKey, d, signer.DigestEncryptionAlgorithm, signed, signer.EncryptedDigest)
	}
	if len(signer.AuthenticatedAttributes) == 0 {
		err := verify(content)
		if errors.Is(err, errSignatureValue) {
			return errOtherContent
		}
		return err
	}
	var stated []byte
	var attributes [][]byte
	for _, a := range signer.AuthenticatedAttributes {
		der, err := asn1.Marshal(a)
		if err == nil && a.Type.Equal(pkcs7.OIDAttributeMessageDigest) {
			_, err = asn1.Unmarshal(a.Value.Bytes, &stated)
		}
		if err != nil {
			return err
		}
		attributes = append(attributes, der)
	}
	switch sum, err := content(d.name, d.new()); {
	case err != nil:
		return err
	case stated == nil:
		return cms.ErrNested
	case !bytes.Equal(sum, stated):
		return errOtherContent
	}
	var err error
	for _, order := range [][][]byte{attributes, slices.SortedFunc(slices.Values(attributes), bytes.Compare)} { // as stored, then as DER has them
		set, _ := asn1.Marshal(asn1.RawValue{Tag: asn1.TagSet, IsCompound: true, Bytes: bytes.Join(order, nil)}) // a raw value always encodes
		if err = verify(digestsOf(set)); !errors.Is(err, errSignatureValue) {
			break
		}
	}
	return err
}

func verifyValue(key crypto.PublicKey, d signedDigest, scheme pkix.AlgorithmIdentifier, signed digester, value []byte) (err error) {
	h := d.new()
	var check func(sum []byte) error
	switch key := key.(type) {
	case *rsa.PublicKey:
		if d.rsa == 0 || scheme.Algorithm.Equal(oidPSS) && !isPlainPSS(scheme.Parameters.FullBytes, d.oid) {
			return errAlgorithm
		}
		check = func(sum []byte) error {
			if scheme.Algorithm.Equal(oidPSS) {
				return rsa.VerifyPSS(key, d.rsa, sum, value, nil)
			}
			return rsa.VerifyPKCS1v15(key, d.rsa, sum, value)
		}
	case *ecdsa.PublicKey:
		verify := ecdsa.VerifyASN1
		if sm2.IsSM2PublicKey(key) { // the signer goes into the digest: GB/T 32918.2, 5.5
			if h, err = sm2.NewHash(key); err != nil {
				return err
			}
			d.name, verify, value = "", sm2.VerifyASN1, sm2InDER(value)
		}
		check = func(sum []byte) error {
			if !verify(key, sum, value) {
				return errSignatureValue
			}
			return nil
		}
	default:
		return errAlgorithm
	}
	sum, err := signed(d.name, h)
	if err != nil {
		return err
	}
	if err = check(sum); errors.Is(err, rsa.ErrVerification) {
		return errSignatureValue
	}
	return err
}

// isPlainPSS reports parameters (RFC 4055, 3.1) that use the signer's digest throughout, which is all that the library can check.
func isPlainPSS(parameters []byte, digest asn1.ObjectIdentifier) bool {
	var p struct {
		Hash pkix.AlgorithmIdentifier `asn1:"explicit,tag:0,optional"`
		Mask pkix.AlgorithmIdentifier `asn1:"explicit,tag:1,optional"`
	}
	if _, err := asn1.Unmarshal(parameters, &p); err != nil {
		return false
	}
	if p.Hash.Algorithm == nil && p.Mask.Algorithm == nil {
		return digest.Equal(pkcs7.OIDDigestAlgorithmSHA1)
	}
	var mask pkix.AlgorithmIdentifier
	_, err := asn1.Unmarshal(p.Mask.Parameters.FullBytes, &mask)
	return err == nil && p.Hash.Algorithm.Equal(digest) && mask.Algorithm.Equal(digest)
}

// sm2InDER also takes a signature as its two numbers side by side, as smart cards give it.
func sm2InDER(value []byte) []byte {
	const number = 32
	if len(value) != 2*number {
		return value
	}
	der, _ := asn1.Marshal(struct{ R, S *big.Int }{new(big.Int).SetBytes(value[:number]), new(big.Int).SetBytes(value[number:])}) // numbers always encode
	return der
}
