package keyring

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Remedies for a key that is wrong or missing on disk.
var (
	signingRemedy = message.New("key.restore_signing")
	sealingRemedy = message.New("key.restore_sealing")
)

func errWrongKey(path string, remedy error) error {
	return fmt.Errorf("%w; %w: %w", message.New("key.wrong", "path", path), remedy, rpc.ErrState)
}

// checkReceipt keeps a key that one flipped bit has turned into another valid key from signing receipts that nobody can verify.
func (s *SigningKeys) checkReceipt(m *registrypb.Member) error {
	if !bytes.Equal(s.Receipt.Public().(ed25519.PublicKey), m.GetReceiptKey()) {
		return errWrongKey(filepath.Join(s.dir, receiptKeyFile), signingRemedy)
	}
	return nil
}

// remember keeps the bytes of key files that were just loaded, for [Keys.Check]. k.mu is held, or k is not shared yet.
func (k *Keys) remember(paths ...string) error {
	for _, path := range paths {
		content, err := identity.ReadPrivate(path)
		if errors.Is(err, fs.ErrNotExist) { // the SM2 key is optional
			continue
		}
		if err != nil {
			return err
		}
		k.loaded[path] = content
	}
	return nil
}

// Check compares the keys in use with what the registry knows of this centre's member m. A key that is right is written again if its file
// has changed since it was loaded. One that was already wrong when it was loaded is a fault, and its file is left alone.
func (k *Keys) Check(state *registry.State, m *registrypb.Member) (f datadir.Findings, err error) {
	authority, err := state.AuthorityKey(m.GetAuthorityVkey())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return f, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	check := func(path string, right bool, remedy error) {
		if right {
			f.Restore(path, k.loaded[path])
		} else {
			f.Faults = append(f.Faults, errWrongKey(path, remedy))
		}
	}
	if i := k.find(m.GetAuthorityVkey()); i < 0 {
		check(filepath.Join(k.signing[len(k.signing)-1].dir, authorityKeyFile), false, signingRemedy)
	} else {
		s := k.signing[i]
		check(filepath.Join(s.dir, authorityKeyFile), true, nil)
		check(filepath.Join(s.dir, receiptKeyFile), s.checkReceipt(m) == nil, signingRemedy)
		check(filepath.Join(s.dir, cosignerKeyFile), s.Cosigner.VKey() == m.GetCosignerVkey(), signingRemedy)
		if authority.SM2 != "" {
			vkey, err := s.SM2.VKey()
			check(filepath.Join(s.dir, sm2KeyFile), err == nil && vkey == authority.SM2, message.New("key.restore_or_rotate"))
		}
	}
	// After a recovery from escrow the registered sealing key is among the recovered ones. These have a checksum of their own.
	registered := func(s *identity.SealingKey) bool { return s.Recipient().String() == m.GetSealingRecipient() }
	own := filepath.Join(k.dir, sealingKeyFile)
	if !slices.ContainsFunc(k.sealing, registered) {
		check(own, false, sealingRemedy)
	} else if registered(k.sealing[0]) || slices.Contains(m.GetRetiredRecipients(), k.sealing[0].Recipient().String()) {
		check(own, true, nil)
	}
	for _, path := range slices.Sorted(maps.Keys(k.loaded)) {
		if strings.HasPrefix(filepath.Base(path), recoveredKeyPrefix) {
			check(path, true, nil)
		}
	}
	return f, nil
}

// CheckEscrowed names the sealing keys that a list of escrowed keys has and this disk has not.
func (k *Keys) CheckEscrowed(escrowed []string) (faults []error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, name := range escrowed {
		_, noKey := identity.ParseRecipient(name)
		if noKey == nil && !slices.ContainsFunc(k.sealing, func(s *identity.SealingKey) bool { return s.Recipient().String() == name }) {
			faults = append(faults, message.New("key.sealing_missing", "key", fmt.Sprintf("%.16s", name), "path", filepath.Join(k.dir, "sealing*.key")).Wrap(rpc.ErrState))
		}
	}
	return faults
}
