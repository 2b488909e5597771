package setup

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/host/webcert"
)

// The self-signed certificate of the set-up pages. The node goes on using it, so that a browser asks about it once.
const (
	webName        = "web"
	webCertificate = webName + ".crt"
	webKey         = webName + ".key"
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
	return webcert.WriteSelfSigned(filepath.Join(dir, webCertificate), key, time.Now().AddDate(0, 0, -1), host)
}

// fingerprint returns the SHA-256 of the certificate in dir as browsers show it, or nothing if it cannot be read.
func fingerprint(dir string) string {
	c, err := tls.LoadX509KeyPair(filepath.Join(dir, webCertificate), filepath.Join(dir, webKey))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256(c.Certificate[0]))
}
