package identity

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/node/durable"
)

// maxFileBytes bounds every file this package reads: keys, chains and shares are a few KiB.
const maxFileBytes = 1 << 20

const (
	privateMode fs.FileMode = 0o600
	publicMode  fs.FileMode = 0o644
)

// writeFile replaces path with data; after power loss the old or the new content is there, whole.
func writeFile(path string, data []byte, mode fs.FileMode) error {
	return put(path, data, mode, true)
}

// createFile writes data to path, or returns an error matching [fs.ErrExist] and changes nothing if path is taken: of two processes
// that start together, both end with the same key.
func createFile(path string, data []byte, mode fs.FileMode) error {
	return put(path, data, mode, false)
}

func put(path string, data []byte, mode fs.FileMode, replace bool) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return durable.WriteFile(path, data, mode, replace)
}

// ReadPrivate reads a file of at most 1 MiB that only its owner may open; others give an error matching [ErrFileMode].
func ReadPrivate(path string) ([]byte, error) {
	return readFile(path, true)
}

// ReadPrivateUpTo is [ReadPrivate] with another bound, in bytes.
func ReadPrivateUpTo(path string, most int) ([]byte, error) { return readUpTo(path, true, most) }

func readFile(path string, private bool) ([]byte, error) {
	return readUpTo(path, private, maxFileBytes)
}

func readUpTo(path string, private bool, most int) (data []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("read %s: not a regular file", path)
	}
	if private {
		if err := checkPrivate(f, info); err != nil {
			return nil, err
		}
	}
	data, err = io.ReadAll(io.LimitReader(f, int64(most)+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if len(data) > most {
		return nil, fmt.Errorf("read %s: larger than %d bytes", path, most)
	}
	return data, nil
}

// onePEM returns the single block of the given type in data.
func onePEM(data []byte, blockType string) ([]byte, error) {
	b, rest := pem.Decode(data)
	if b == nil || b.Type != blockType || len(rest) != 0 {
		return nil, fmt.Errorf("want exactly one PEM block %q", blockType)
	}
	return b.Bytes, nil
}

// readChain reads a file of one or more certificates in PEM.
func readChain(path string) (chain []*x509.Certificate, _ error) {
	data, err := readFile(path, false)
	if err != nil {
		return nil, err
	}
	for len(data) > 0 || chain == nil {
		var b *pem.Block
		if b, data = pem.Decode(data); b == nil || b.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("read %s: want certificates in PEM, and nothing else", path)
		}
		c, err := x509.ParseCertificate(b.Bytes)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		chain = append(chain, c)
	}
	return chain, nil
}

// WriteChain replaces a file with certificates in PEM, durably.
func WriteChain(path string, chain ...*x509.Certificate) error {
	var text []byte
	for _, c := range chain {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return writeFile(path, text, publicMode)
}
