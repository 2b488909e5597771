// Package clitest makes the files that tests of several command packages need.
package clitest

import (
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/identity"
)

// WriteFile writes a file and makes its directory.
func WriteFile(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o644); err != nil {
		t.Fatal(err)
	}
}

// MakeCredential makes the credential directory of a registrant of a network that nobody runs.
func MakeCredential(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	ca, err := identity.CreateCA("test")
	if err != nil {
		return err
	}
	key, err := identity.LoadOrCreateKey(dir, cli.ClientName)
	if err != nil {
		return err
	}
	csr, err := identity.CSR(key)
	if err != nil {
		return err
	}
	der, err := ca.Issue(csr, identity.Subject{Network: "test", Code: "330102", Serial: 1, Account: "unit", Roles: []identity.Role{identity.Registrant}})
	if err != nil {
		return err
	}
	cred, err := identity.NewCredential(key, der, ca.Cert)
	if err != nil {
		return err
	}
	if err := cred.Save(dir, cli.ClientName); err != nil {
		return err
	}
	signing, err := identity.LoadOrCreateSigningKey(filepath.Join(dir, cli.SigningKeyFile))
	if err == nil && len(signing) != ed25519.PrivateKeySize {
		err = errors.New("signing key has the wrong length")
	}
	return err
}
