package cli

import (
	"crypto"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
)

// OpenSigningKey reads the key that signs a registrant's submissions; it makes none.
func OpenSigningKey(dir string) (crypto.Signer, error) {
	path := filepath.Join(dir, SigningKeyFile)
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("signing key of the registrant: %w", err)
	}
	return identity.LoadOrCreateSigningKey(path)
}

// ClientName names the connection's certificate (.crt) and key (.key) in a credential directory.
const ClientName = "client"

// SigningKeyFile is the key in a credential directory that signs submissions.
const SigningKeyFile = "signing.key"

// CAFile is the network's CA in a credential directory, for whoever wants to look.
const CAFile = "ca.crt"

// CheckCredentialDir refuses a directory with the credential of anybody but holder, "<code>/<account>": the keys that are there would
// be certified for both.
func CheckCredentialDir(dir, holder string) error {
	there, err := identity.Load(dir, ClientName)
	if errors.Is(err, fs.ErrNotExist) { // no directory, or what an attempt left that was cut off
		return nil
	}
	if err != nil {
		return fmt.Errorf("credential directory: %w", err)
	}
	if known := there.Subject.Code + "/" + there.Subject.Account; known != holder {
		return term.Usagef("--out %s: the credential of %s is there: give %s a directory of its own", dir, known, holder)
	}
	return nil
}

// SaveClient writes a person's TLS credential and the network's CA into dir.
func SaveClient(dir string, key crypto.Signer, certificate, caCertificate []byte) error {
	cred, err := identity.ParseCredential(key, certificate, caCertificate)
	if err != nil {
		return err
	}
	if err := cred.Save(dir, ClientName); err != nil {
		return err
	}
	return identity.WriteChain(filepath.Join(dir, CAFile), cred.CA)
}
