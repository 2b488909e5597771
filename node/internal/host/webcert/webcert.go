// Package webcert keeps the certificate of the web port current: it reloads its files, renews a self-signed one, and checks an upload.
package webcert

import (
	"context"
	"crypto"
	"crypto/tls"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
	"dengbei/node/status/message"
)

// Store has the certificate in use. The zero Store has none. It is safe for concurrent use.
type Store struct {
	current atomic.Pointer[tls.Certificate]

	mu                       sync.Mutex // guards the rest; held while the files are read or replaced
	certificateFile, keyFile string
}

// Use loads a certificate, and from then on follows its files. After a failure the last one stays.
func (s *Store) Use(certificateFile, keyFile string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.load(certificateFile, keyFile)
}

func (s *Store) load(certificateFile, keyFile string) error {
	if certificateFile == "" {
		return nil
	}
	c, err := identity.LoadWebCertificate(certificateFile, keyFile)
	if err != nil {
		return fmt.Errorf("web_certificate: %w", err)
	}
	s.current.Store(&c)
	s.certificateFile, s.keyFile = certificateFile, keyFile
	return nil
}

// Current returns the certificate, or nil.
func (s *Store) Current() *tls.Certificate { return s.current.Load() }

// Job reloads and renews the certificate, given the web address now and at enrolment.
func (s *Store) Job(address, enrolled string) job.Job {
	return job.Job{
		Name: "web-certificate", Every: time.Hour, Failure: job.Warn("the web certificate stays as it is"),
		Run: job.Plain(func(context.Context) error { return s.refresh(config.HostOf(address), address != enrolled, time.Now()) }),
	}
}

// refresh leaves the names alone until the address changes, because every browser asks again about a new self-signed certificate.
func (s *Store) refresh(host string, moved bool, now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.load(s.certificateFile, s.keyFile)
	c := s.Current()
	if err != nil || c == nil || !SelfSigned(c.Leaf) || s.certificateFile == s.keyFile {
		return err
	}
	if now.Before(c.Leaf.NotAfter.AddDate(0, -2, 0)) && (!moved || c.Leaf.VerifyHostname(host) == nil) {
		return nil
	}
	// The key stays, so only one file is replaced. So does the start, in case the clock is ahead.
	if err := WriteSelfSigned(s.certificateFile, c.PrivateKey.(crypto.Signer), c.Leaf.NotBefore, append([]string{host}, Names(c.Leaf)...)...); err != nil {
		return err
	}
	return s.load(s.certificateFile, s.keyFile)
}

// Alarms reports a certificate in its last month. Browsers that have seen our HSTS header let nobody go on after its end.
func (s *Store) Alarms(now time.Time) []error {
	if c := s.Current(); c != nil && now.After(c.Leaf.NotAfter.AddDate(0, -1, 0)) {
		return []error{message.New("credential.web_ending", "date", c.Leaf.NotAfter.Format(time.DateOnly))}
	}
	return nil
}
