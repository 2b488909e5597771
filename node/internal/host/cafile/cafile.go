// Package cafile reads the authorities that the node trusts when it calls another service over TLS.
package cafile

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/text/typed"
)

// Read returns the certificates in a file that [typed.PEM] can read. A damaged one is an error. Keys and text between them are skipped.
func Read(path string) (*x509.CertPool, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text = typed.PEM(text)

	pool, found, usable := x509.NewCertPool(), 0, false
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		found++
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			pool.AddCert(c)
			usable = true
		} else if !unsupported(block.Bytes) {
			return nil, fmt.Errorf("%s: certificate %d is damaged: %w", path, found, err)
		}
	}

	// pem.Decode skips what it cannot decode.
	if found < max(bytes.Count(text, []byte("-BEGIN CERTIFICATE-")), bytes.Count(text, []byte("-END CERTIFICATE-"))) {
		return nil, fmt.Errorf("%s: a certificate is damaged or cut short", path)
	}
	if !usable {
		return nil, fmt.Errorf("%s has no certificate that TLS can use", path)
	}
	return pool, nil
}

// unsupported reports whether a certificate is of a kind that sound bundles have and Go refuses: with an SM2 key or a negative serial number.
func unsupported(der []byte) bool {
	if _, err := smx509.ParseCertificate(der); err == nil {
		return true
	}
	var c struct {
		Body struct {
			Version int `asn1:"optional,explicit,tag:0"`
			Serial  *big.Int
		}
	}
	_, err := asn1.Unmarshal(der, &c)
	return err == nil && c.Body.Serial.Sign() < 0
}
