package escrow

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"dengbei/node/durable"
	"dengbei/node/identity"
)

// OpenAll returns all keys that the secrets open of the bundles from carriers. The error matches [identity.ErrSealed] if they open none.
func OpenAll(bundles [][]byte, secrets ...identity.Secret) (Bundle, error) {
	out, opened := Bundle{Passwords: map[string]string{}}, false

	// Most carriers have the same bundle as the one before, and each attempt derives a key.
	for _, sealed := range slices.CompactFunc(slices.Clone(bundles), bytes.Equal) {
		for _, secret := range secrets {
			if b, err := Open(secret, sealed, ""); err == nil {
				maps.Copy(out.Passwords, b.Passwords)
				out.Sealing, opened = append(out.Sealing, b.Sealing...), true
			}
		}
	}

	if !opened {
		return out, fmt.Errorf("the shares open none of the %d escrow bundles on these carriers: take one that was written after that split: %w",
			len(bundles), identity.ErrSealed)
	}
	return out, nil
}

// Unpack extracts the regular files of a .tar.gz file that is encrypted to one of the bundle's sealing keys.
func (b Bundle) Unpack(file, dir string) error {
	identities, err := age.ParseIdentities(strings.NewReader(strings.Join(b.Sealing, "\n")))
	if err != nil {
		return err
	}

	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	plain, err := age.Decrypt(f, identities...)
	if err != nil {
		return err
	}
	z, err := gzip.NewReader(plain)
	if err != nil {
		return err
	}

	for t := tar.NewReader(z); ; {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg || !filepath.IsLocal(h.Name) {
			continue
		}
		target := filepath.Join(dir, h.Name)
		if err := os.MkdirAll(filepath.Dir(target), 0o700); err != nil {
			return err
		}
		if err := durable.ExportStream(target, 0o600, true, func(w io.Writer) error { _, err := io.Copy(w, t); return err }); err != nil {
			return err
		}
	}
}
