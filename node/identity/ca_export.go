package identity

import (
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
)

// ExportKey returns ca's secret key in PKCS #8, for escrow.
func (ca *CA) ExportKey() ([]byte, error) { return x509.MarshalPKCS8PrivateKey(ca.key) }

// ImportCA returns the CA that [CA.ExportKey] and [CA.DER] came from.
func ImportCA(key, certificates []byte) (*CA, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("import CA: %w", err)
	}
	chain, err := x509.ParseCertificates(certificates)
	if err != nil {
		return nil, fmt.Errorf("import CA: %w", err)
	}
	signer, ok := parsed.(*ecdsa.PrivateKey)
	if !ok || len(chain) == 0 || !chain[0].IsCA || !signer.PublicKey.Equal(chain[0].PublicKey) {
		return nil, errors.New("import CA: key and certificate do not belong together")
	}
	return &CA{Cert: chain[0], Chain: chain, network: chain[0].Subject.CommonName, key: signer}, nil
}
