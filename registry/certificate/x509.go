package certificate

import (
	"bytes"
	"cmp"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/internal/cms"
	"dengbei/registry/text/typed"
	"dengbei/registry/tlog"
)

// ChainFileName is the name of the file with a CA's certificates for an authority, wherever it lies beside a certificate.
const ChainFileName = "authority-chain.pem"

// Limits of files with X.509 certificates, and with revocation lists, in bytes.
const (
	MaxX509Size = 1 << 20
	MaxCRLSize  = 64 << 20
)

// X509 is a list of X.509 certificates.
type X509 []*smx509.Certificate

// derBlocks returns the content of a file in PEM, DER or bare base64.
func derBlocks(file []byte, limit int) (blocks [][]byte, _ error) {
	if len(file) > limit {
		return nil, fmt.Errorf("more than %d bytes: %w", limit, tlog.ErrMalformed)
	}
	if rest, err := asn1.Unmarshal(file, new(asn1.RawValue)); err == nil && len(rest) == 0 {
		return [][]byte{file}, nil
	}
	text := typed.PEM(file)
	if der, err := base64.StdEncoding.DecodeString(string(text)); err == nil && len(der) > 0 {
		return [][]byte{der}, nil
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block.Bytes)
	}
	if len(blocks) == 0 || len(blocks) != bytes.Count(text, []byte("-----BEGIN")) {
		return nil, fmt.Errorf("neither DER nor whole PEM blocks: %w", tlog.ErrMalformed)
	}
	return blocks, nil
}

// ParseX509 reads certificates as CAs hand them out: PEM, DER, base64 or PKCS #7.
func ParseX509(file []byte) (all X509, _ error) {
	blocks, err := derBlocks(file, MaxX509Size)
	for i, der := range blocks {
		if c, err := parseCertificate(der); err == nil {
			all = append(all, c)
		} else if bundle, errBundle := cms.Parse(der); errBundle == nil && len(bundle.Certificates) > 0 {
			all = append(all, bundle.Certificates...)
		} else {
			return nil, fmt.Errorf("part %d is no X.509 certificate (%v): %w", i+1, err, tlog.ErrMalformed)
		}
	}
	return all, err
}

// ParseCRLs reads revocation lists in PEM or DER.
func ParseCRLs(file []byte) (all []*smx509.RevocationList, _ error) {
	blocks, err := derBlocks(file, MaxCRLSize)
	for i, der := range blocks {
		list, err := smx509.ParseRevocationList(der)
		if err != nil {
			return nil, fmt.Errorf("part %d is no revocation list of version 2 (%v): %w", i+1, err, tlog.ErrMalformed)
		}
		all = append(all, list)
	}
	return all, err
}

// PEM returns the certificates as a file.
func (x X509) PEM() (file []byte) {
	for _, c := range x {
		file = append(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return file
}

// For returns those that certify an SM2 verifier key for signing.
func (x X509) For(vkey string) X509 {
	public, err := sm2.NewPublicKey(tlog.SM2PublicKey(vkey))
	return slices.DeleteFunc(slices.Clone(x), func(c *smx509.Certificate) bool {
		signs := c.KeyUsage == 0 || c.KeyUsage&(smx509.KeyUsageDigitalSignature|smx509.KeyUsageContentCommitment) != 0
		return err != nil || !public.Equal(c.PublicKey) || !signs
	})
}

// Path returns the certificates from leaf, through some of x, to one of the roots. All are valid at the given time.
func (x X509) Path(leaf *smx509.Certificate, roots X509, at time.Time) (X509, error) {
	paths, err := leaf.Verify(smx509.VerifyOptions{
		Roots: roots.pool(), Intermediates: x.pool(), CurrentTime: at, KeyUsages: []smx509.ExtKeyUsage{smx509.ExtKeyUsageAny},
	})
	if err != nil {
		return nil, err
	}
	return paths[0], nil
}

func (x X509) pool() *smx509.CertPool {
	pool := smx509.NewCertPool()
	for _, c := range x {
		pool.AddCert(c)
	}
	return pool
}

// Describe says what a path certifies.
func (x X509) Describe() *Certified {
	name := func(n pkix.Name) string { return Printable(cmp.Or(n.CommonName, n.String())) }
	first := slices.MinFunc(x, func(a, b *smx509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return &Certified{Name: name(x[0].Subject), Subject: x[0].Subject.String(), Issuer: name(x[0].Issuer), Until: first.NotAfter.In(beijing.Zone)}
}
