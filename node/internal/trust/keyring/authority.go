package keyring

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/internal/trust/signer"
	"dengbei/registry/tlog"
)

// devicePrefix begins a key file that only names a key in a device: DEVICE+label+verifier key.
const devicePrefix = "DEVICE+"

// AuthorityKey is the authority's Ed25519 or SM2 key, in a file or in a device.
type AuthorityKey struct {
	algorithm signer.Algorithm
	stored    string // the content of its file
	socket    string
}

// loadOrCreateAuthority derives a device key's label from the receipt key, which is on disk before it: a retry leaves no second key there.
func (k *Keys) loadOrCreateAuthority(s *SigningKeys, file string, algorithm signer.Algorithm) (*AuthorityKey, error) {
	generate := tlog.GenerateAuthorityKey
	if algorithm == signer.SM2 {
		generate = tlog.GenerateSM2Key
	}
	if slices.Contains(k.signer.Algorithms, string(algorithm)) {
		generate = func(name string) (stored, vkey string, err error) {
			label := fmt.Sprintf("dengbei-%s-%x-%s", k.code, s.Receipt.Public().(ed25519.PublicKey)[:8], algorithm)
			key := signer.Key{Socket: k.signer.Socket, Label: label, Algorithm: algorithm}
			if err = key.Create(); err == nil {
				vkey, err = tlog.VerifierKeyOf(name, key.Public)
			}
			return devicePrefix + label + "+" + vkey, vkey, err
		}
	}
	stored, err := loadOrCreateNoteKey(filepath.Join(s.dir, file), tlog.AuthorityKeyName(k.origin, k.code), generate)
	return &AuthorityKey{algorithm, stored, k.signer.Socket}, err
}

// device returns nil for a key in a file.
func (a *AuthorityKey) device() (key *signer.Key, vkey string) {
	if !a.InDevice() {
		return nil, ""
	}
	label, vkey, _ := strings.Cut(a.stored[len(devicePrefix):], "+")
	key = &signer.Key{Socket: a.socket, Label: label, Algorithm: a.algorithm, Public: tlog.PublicKey(vkey)}
	if a.algorithm == signer.SM2 {
		key.Public = tlog.SM2PublicKey(vkey)
	}
	return key, vkey
}

// InDevice reports whether there is a key, and it is in a device.
func (a *AuthorityKey) InDevice() bool { return a != nil && strings.HasPrefix(a.stored, devicePrefix) }

// VKey returns the public half. a may be nil.
func (a *AuthorityKey) VKey() (string, error) {
	switch key, vkey := a.device(); {
	case a == nil:
		return "", fs.ErrNotExist
	case key != nil && key.Public == nil:
		return "", tlog.ErrMalformed
	case key != nil:
		return vkey, nil
	case a.algorithm == signer.SM2:
		return tlog.SM2VerifierKey(a.stored)
	}
	return tlog.VerifierKey(a.stored)
}

// Sign returns a signature in base64.
func (a *AuthorityKey) Sign(statement []byte) (string, error) {
	if key, _ := a.device(); key != nil {
		signature, err := key.Sign(statement)
		return base64.StdEncoding.EncodeToString(signature), err
	}
	if a.algorithm == signer.SM2 {
		return tlog.SignSM2(rand.Reader, a.stored, statement)
	}
	return tlog.SignStatement(a.stored, statement)
}

// SignRaw is [AuthorityKey.Sign] without base64.
func (a *AuthorityKey) SignRaw(statement []byte) ([]byte, error) {
	text, err := a.Sign(statement)
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(text)
}

type noteSigner struct {
	note.Verifier
	key *AuthorityKey
}

func (s noteSigner) Sign(text []byte) ([]byte, error) { return s.key.SignRaw(text) }

// SignNote returns a text as a note that the authority has signed.
func (s *SigningKeys) SignNote(text []byte) ([]byte, error) {
	verifier, err := note.NewVerifier(s.VKey)
	if err != nil {
		return nil, err
	}
	return note.Sign(&note.Note{Text: string(text)}, noteSigner{verifier, s.Authority})
}
