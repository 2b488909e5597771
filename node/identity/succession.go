package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/node/durable"
)

// A key and its certificate are two files, and have to change as one. Their successors are written beside them under [Next]; [Promote]
// renames the key, which is the moment of the change, and then the certificate. A next certificate without its key is the present one.

// Next returns the name under which the successor of a credential is made ready.
func Next(name string) string { return name + "-next" }

func keyPath(dir, name string) string { return filepath.Join(dir, name+".key") }

func certPath(dir, name string) string {
	next := filepath.Join(dir, Next(name)+".crt")
	if _, err := os.Stat(next); err == nil && !HasKey(dir, Next(name)) {
		return next
	}
	return filepath.Join(dir, name+".crt")
}

// HasKey reports whether there is a key of that name in dir, or may be.
func HasKey(dir, name string) bool {
	_, err := os.Stat(keyPath(dir, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// Promote puts the successor of a credential, which is saved whole, in its place. After a loss of power one of the two is there, whole.
func Promote(dir, name string) error {
	err := os.Rename(keyPath(dir, Next(name)), keyPath(dir, name))
	if err == nil {
		err = durable.SyncDir(dir)
	}
	if err != nil {
		return fmt.Errorf("new key of %s: %w", name, err)
	}
	return Settle(dir, name)
}

// Settle ends a [Promote] that was cut off. It comes before the next successor is made.
func Settle(dir, name string) error {
	from, to := certPath(dir, name), filepath.Join(dir, name+".crt")
	if from == to {
		return nil
	}
	if err := os.Rename(from, to); err != nil {
		return fmt.Errorf("new certificate of %s: %w", name, err)
	}
	return durable.SyncDir(dir)
}

// Successor returns the CA that is to follow ca, which lies in dir, and makes it there if need be. ca certifies it: whoever trusts ca
// alone, for he was away, trusts what the successor issues (as "new with old" in RFC 4210, section 4.4).
func (ca *CA) Successor(dir string) (*CA, error) {
	if err := Settle(dir, caName); err != nil {
		return nil, err
	}
	next, err := LoadNextCA(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return next, err
	}
	key, err := LoadOrCreateKey(dir, Next(caName))
	if err != nil {
		return nil, err
	}
	if next, err = certify(ca.network, key, ca); err != nil {
		return nil, err
	}
	return next, next.SaveNext(dir)
}

// SaveNext is [CA.Save] for the successor of the CA in dir.
func (ca *CA) SaveNext(dir string) error { return ca.save(dir, Next(caName)) }

// LoadNextCA reads what [CA.Successor] made. The error matches [io/fs.ErrNotExist] if there is none.
func LoadNextCA(dir string) (*CA, error) { return loadCA(dir, Next(caName)) }

// PromoteCA is [Promote] for the CA in dir: the key of the one before is gone then.
func PromoteCA(dir string) error { return Promote(dir, caName) }

// DropNextCA removes the successor of the CA in dir, if there is one.
func DropNextCA(dir string) error {
	err := Settle(dir, caName)
	for _, suffix := range []string{".crt", ".key"} { // a certificate that is left alone would pass for the present one
		if err == nil {
			err = durable.RemoveAll(filepath.Join(dir, Next(caName)+suffix))
		}
		if err == nil {
			err = durable.SyncDir(dir)
		}
	}
	return err
}
