package setup

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"time"

	"dengbei/node/identity"
)

// The self-signed certificate of the set-up pages. The node goes on using it, so that a browser asks about it once.
const (
	webName        = "web"
	webCertificate = webName + ".crt"
	webKey         = webName + ".key"
	webYears       = 10
)

// loadCertificate returns the certificate in dir, and makes one for host if there is none.
func loadCertificate(dir, host string) (tls.Certificate, error) {
	path := filepath.Join(dir, webCertificate)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := makeCertificate(dir, host); err != nil {
			return tls.Certificate{}, fmt.Errorf("make %s: %w", path, err)
		}
	}
	return tls.LoadX509KeyPair(path, filepath.Join(dir, webKey))
}

func makeCertificate(dir, host string) error {
	key, err := identity.LoadOrCreateKey(dir, webName)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "dengbei " + host}, NotBefore: time.Now().AddDate(0, 0, -1), NotAfter: time.Now().AddDate(webYears, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, DNSNames: []string{"localhost"},
	}
	if ip := net.ParseIP(host); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else if host != "localhost" {
		template.DNSNames = append(template.DNSNames, host)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	return identity.WriteChain(filepath.Join(dir, webCertificate), certificate)
}

// fingerprint returns the SHA-256 of the certificate in dir as browsers show it, or nothing if it cannot be read.
func fingerprint(dir string) string {
	c, err := tls.LoadX509KeyPair(filepath.Join(dir, webCertificate), filepath.Join(dir, webKey))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(c.Certificate[0]))
}
