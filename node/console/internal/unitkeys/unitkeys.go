// Package unitkeys derives the keys with which a unit's programs sign in, and packs them for download.
package unitkeys

import (
	"archive/zip"
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"dengbei/node/console/internal/widget"
	"dengbei/node/identity"
	"dengbei/registry/intake"
)

// FromSeed returns the credential's key and the signing key.
func FromSeed(seed []byte) (*ecdsa.PrivateKey, ed25519.PrivateKey, error) {
	material, err := hkdf.Key(sha256.New, seed, nil, "dengbei unit credential v1", 64)
	if err != nil {
		return nil, nil, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), material[:32]) // fails for one seed in 2^32
	return key, ed25519.NewKeyFromSeed(material[32:]), err
}

// Archive returns a credential directory as a ZIP file.
func Archive(dir string, c *identity.Credential, key, signing crypto.Signer) ([]byte, error) {
	certificates := func(chain ...*x509.Certificate) (text []byte) {
		for _, x := range chain {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: x.Raw})...)
		}
		return text
	}
	keyDER, err1 := x509.MarshalPKCS8PrivateKey(key)
	signingDER, err2 := x509.MarshalPKCS8PrivateKey(signing)
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("credential: %w", err)
	}
	var b bytes.Buffer
	var names intake.ZipNames
	archive := zip.NewWriter(&b)
	for _, file := range []widget.File{
		{Name: "client.crt", Content: certificates(append([]*x509.Certificate{c.Leaf, c.CA}, c.Former...)...)},
		{Name: "client.key", Content: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})},
		{Name: "signing.key", Content: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: signingDER})},
		{Name: "ca.crt", Content: certificates(c.CA)},
	} {
		header := &zip.FileHeader{Name: names.File(dir + "/" + file.Name), Modified: time.Now()}
		header.SetMode(0o600)
		w, err := archive.CreateHeader(header)
		if err == nil {
			_, err = w.Write(file.Content)
		}
		if err != nil {
			return nil, fmt.Errorf("credential: %w", err)
		}
	}
	err := archive.Close()
	return b.Bytes(), err
}
