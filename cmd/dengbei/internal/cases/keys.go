package cases

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"

	"dengbei/registry/text/typed"
)

const minSecretBytes = 16

// Keys is what the files of a [Config] have.
type Keys struct {
	token, secret string
	certificates  []tls.Certificate // none without TLS
	authorities   *x509.CertPool    // nil for the system's
}

// ReadKeys reads the files that c names.
func (c *Config) ReadKeys() (k Keys, _ error) {
	var errToken, errSecret, errCertificate, errAuthorities error
	k.token, errToken = readSecret(c.Token)
	if c.Secret != "" {
		k.secret, errSecret = readSecret(c.Secret)
	}
	if c.Certificate != "" {
		k.certificates, errCertificate = readCertificate(c.Certificate, c.Key)
	}
	if c.CallbackCA != "" {
		k.authorities, errAuthorities = readAuthorities(c.CallbackCA)
	}
	return k, errors.Join(errToken, errSecret, errCertificate, errAuthorities)
}

func readText(path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	text, _ := typed.Decode(raw) // its reader refuses what does not decode
	return text, err
}

func readSecret(path string) (string, error) {
	text, err := readText(path)
	if err != nil {
		return "", err
	}

	secret := strings.TrimSpace(string(text))
	isInvisible := func(r rune) bool { return r <= ' ' || r > '~' }
	if len(secret) < minSecretBytes || strings.ContainsFunc(secret, isInvisible) {
		return "", fmt.Errorf("%s: want one line of at least %d ASCII characters without blanks", path, minSecretBytes)
	}
	return secret, nil
}

func readCertificate(path, keyPath string) ([]tls.Certificate, error) {
	chain, err := readText(path)
	key, errKey := readText(keyPath)
	if err := errors.Join(err, errKey); err != nil {
		return nil, err
	}

	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", path, keyPath, err)
	}
	return []tls.Certificate{pair}, nil
}

func readAuthorities(path string) (*x509.CertPool, error) {
	text, err := readText(path)
	pool := x509.NewCertPool()
	if err == nil && !pool.AppendCertsFromPEM(text) {
		err = fmt.Errorf("%s has no certificate in PEM", path)
	}
	return pool, err
}
