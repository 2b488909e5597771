package webcert

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"slices"
	"strings"
	"time"

	"dengbei/node/identity"
)

const (
	namePrefix = "dengbei "
	validYears = 10
)

// WriteSelfSigned replaces a file with a certificate for localhost and some hosts. The first is its subject.
func WriteSelfSigned(path string, key crypto.Signer, notBefore time.Time, hosts ...string) error {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: namePrefix + hosts[0]}, NotBefore: notBefore, NotAfter: time.Now().AddDate(validYears, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, DNSNames: []string{"localhost"},
	}
	for _, host := range hosts {
		switch ip := net.ParseIP(host); {
		case slices.Contains(Names(template), host):
		case ip != nil:
			template.IPAddresses = append(template.IPAddresses, ip)
		default:
			template.DNSNames = append(template.DNSNames, strings.TrimSuffix(host, "."))
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	certificate, err := x509.ParseCertificate(der)
	if err != nil {
		return err
	}
	return identity.WriteChain(path, certificate)
}

// SelfSigned reports whether [WriteSelfSigned] has made a certificate.
func SelfSigned(c *x509.Certificate) bool {
	return strings.HasPrefix(c.Subject.CommonName, namePrefix) && bytes.Equal(c.RawIssuer, c.RawSubject)
}

// Names returns the host names and IP addresses that a certificate is for.
func Names(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	return names
}
