package keyring

import (
	"cmp"
	"path/filepath"
	"slices"

	"filippo.io/age"

	"dengbei/node/identity"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// NewSealing stores a new sealing key durably, and returns its recipient. Every later split holds it. Nothing uses it until the registry names it.
func (k *Keys) NewSealing() (string, error) {
	//lint:ignore SA1019 the released formats have X25519 keys
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	return id.Recipient().String(), k.AddRecovered([]string{id.String()})
}

// sealingOf returns the key of a recipient, or nil if it is not here.
func (k *Keys) sealingOf(recipient string) *identity.SealingKey {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.sealing {
		if s.Recipient().String() == recipient {
			return s
		}
	}
	return nil
}

// Current are the sealing keys that may protect new data.
type Current struct {
	// Keys has the present key first. Those of earlier enrolments follow, back to the last retirement: after a recovery the officers'
	// shares hold only these.
	Keys []*identity.SealingKey

	RetiredAtMillis int64 // of the last retirement; 0 if there was none
}

// Current returns at least one key. It fails, rather than fall back to a retired key, if the disk lacks the key that replaced it.
func (k *Keys) Current(state *registry.State) (Current, error) {
	members, err := state.AllMembers()
	if err != nil {
		return Current{}, err
	}
	members = slices.DeleteFunc(slices.Clone(members), func(m *registrypb.Member) bool { return m.GetCode() != k.code })
	slices.SortFunc(members, func(a, b *registrypb.Member) int { return cmp.Compare(b.GetSerial(), a.GetSerial()) })
	var c Current
	if len(members) == 0 || members[0].GetKeysRetiredAtMillis() == 0 {
		c.Keys = append(c.Keys, k.Own())
	}
	for _, m := range members {
		if s := k.sealingOf(m.GetSealingRecipient()); s != nil && !slices.Contains(c.Keys, s) {
			c.Keys = append(c.Keys, s)
		}
		if c.RetiredAtMillis = m.GetKeysRetiredAtMillis(); c.RetiredAtMillis != 0 {
			break
		}
	}
	if len(c.Keys) == 0 {
		return c, errWrongKey(filepath.Join(k.dir, "sealing*.key"), sealingRemedy)
	}
	return c, nil
}

// SealForRecovery seals to all [Current] keys, so that the shares which the officers have now open it.
func (k *Keys) SealForRecovery(state *registry.State, plain []byte) ([]byte, error) {
	c, err := k.Current(state)
	if err != nil {
		return nil, err
	}
	var recipients []age.Recipient
	for _, s := range c.Keys {
		recipients = append(recipients, s.Recipient())
	}
	return identity.Seal(plain, recipients...)
}
