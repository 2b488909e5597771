package identity

import (
	"crypto/tls"
	"os"

	"dengbei/registry/text/typed"
)

// LoadWebCertificate reads a certificate that browsers know, and its key, which only its owner may be able to read.
func LoadWebCertificate(certificateFile, keyFile string) (tls.Certificate, error) {
	chain, err := os.ReadFile(certificateFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPrivate(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(typed.PEM(chain), typed.PEM(key))
}
