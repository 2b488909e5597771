package webcert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"strings"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

const maxUploadBytes = 64 << 10

// Upload is a certificate with its chain and key, as a CA delivers them: in PEM, in any order, or in PKCS #12.
type Upload struct {
	Certificate, Key []byte
	Password         string
}

// Bundle returns one PEM file with the chain and the key. It refuses what would shut browsers out of host.
func (u Upload) Bundle(host string, now time.Time) ([]byte, *message.Message) {
	chain, key, problem := u.blocks()
	if problem != nil {
		return nil, problem
	}
	for i, leaf := range chain {
		if pair, err := tls.X509KeyPair(leaf, key); err == nil {
			return slices.Concat(leaf, slices.Concat(chain[:i]...), slices.Concat(chain[i+1:]...), key), check(pair.Leaf, host, now)
		}
	}
	return nil, message.New("web.other_key")
}

// blocks returns the certificates and the key, each in PEM.
func (u Upload) blocks() (chain [][]byte, key []byte, _ *message.Message) {
	if len(u.Certificate)+len(u.Key) > maxUploadBytes {
		return nil, nil, message.New("web.unreadable")
	}
	text, err := fromPKCS12(u.Certificate, u.Password)
	if errors.Is(err, pkcs12.ErrIncorrectPassword) {
		return nil, nil, message.New("web.wrong_password")
	} else if err != nil {
		text = slices.Concat(typed.PEM(u.Certificate), []byte("\n"), typed.PEM(u.Key))
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch {
		case block.Type == "CERTIFICATE":
			if _, err := x509.ParseCertificate(block.Bytes); err != nil {
				return nil, nil, message.New("web.unreadable")
			}
			chain = append(chain, pem.EncodeToMemory(block))
		case strings.HasSuffix(block.Type, "PRIVATE KEY") && !strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED"):
			key = pem.EncodeToMemory(block)
		}
	}
	switch {
	case len(chain) == 0:
		return nil, nil, message.New("web.unreadable")
	case key == nil:
		return nil, nil, message.New("web.no_key")
	}
	return chain, key, nil
}

func fromPKCS12(file []byte, password string) ([]byte, error) {
	key, leaf, others, err := pkcs12.DecodeChain(file, password)
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	for _, c := range append([]*x509.Certificate{leaf}, others...) {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text, err
}

func check(c *x509.Certificate, host string, now time.Time) *message.Message {
	forBrowsers := false
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		forBrowsers = key.N.BitLen() >= 2048
	case *ecdsa.PublicKey:
		forBrowsers = key.Curve == elliptic.P256() || key.Curve == elliptic.P384()
	}
	switch {
	case !forBrowsers, len(c.ExtKeyUsage) > 0 && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth),
		c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageDigitalSignature == 0:
		return message.New("web.not_for_browsers")
	case now.Before(c.NotBefore) || now.After(c.NotAfter):
		return message.New("web.not_valid", "text", c.NotBefore.Format(time.DateOnly), "date", c.NotAfter.Format(time.DateOnly))
	case c.VerifyHostname(host) != nil:
		return message.New("web.other_host", "address", host)
	}
	return nil
}
