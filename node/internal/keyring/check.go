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
	"dengbei/node/internal/datadir"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Remedies for a key that is wrong or missing on disk.
const (
	signingRemedy = "put the file back from a copy of the data directory and restart the node; without a copy, have the centre enrolled again " +
		"(`dengbei network invite CODE --replace`) and run `dengbei recover`"
	sealingRemedy = "put the file back from a copy of the data directory and restart the node; without a copy, move the file aside, restart the " +
		"node, and run `dengbei recover` with the escrow shares"
)

func errWrongKey(path, remedy string) error {
	return fmt.Errorf("%s is damaged or was missing: it is not the key that the registry knows for this centre; %s: %w", path, remedy, rpc.ErrState)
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
	check := func(path string, right bool, remedy string) {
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
		check(filepath.Join(s.dir, authorityKeyFile), true, "")
		check(filepath.Join(s.dir, receiptKeyFile), s.checkReceipt(m) == nil, signingRemedy)
		check(filepath.Join(s.dir, cosignerKeyFile), s.Cosigner.VKey() == m.GetCosignerVkey(), signingRemedy)
		if authority.SM2 != "" {
			vkey, err := tlog.SM2VerifierKey(s.SM2)
			check(filepath.Join(s.dir, sm2KeyFile), err == nil && vkey == authority.SM2, "put the file back from a copy of the data directory, "+
				"or change the keys with `dengbei key rotate`")
		}
	}
	// After a recovery from escrow the registered sealing key is among the recovered ones. These have a checksum of their own.
	registered := func(s *identity.SealingKey) bool { return s.Recipient().String() == m.GetSealingRecipient() }
	own := filepath.Join(k.dir, sealingKeyFile)
	if !slices.ContainsFunc(k.sealing, registered) {
		check(own, false, sealingRemedy)
	} else if registered(k.sealing[0]) {
		check(own, true, "")
	}
	for _, path := range slices.Sorted(maps.Keys(k.loaded)) {
		if strings.HasPrefix(filepath.Base(path), recoveredKeyPrefix) {
			check(path, true, "")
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
			faults = append(faults, fmt.Errorf("the sealing key %.16s… is in escrow and in no file %s, so older records cannot be opened; put the file back "+
				"and restart the node, or run `dengbei recover` with the escrow shares; to give the key up, remove escrowed.json there: %w",
				name, filepath.Join(k.dir, "sealing*.key"), rpc.ErrState))
		}
	}
	return faults
}
