// Package escrow is about the keys of a centre that its officers keep together (密钥分存): what can be neither rebuilt nor re-issued after a
// disaster. They lie in a [Bundle], which the registry has and only the officers' shares open.
package escrow

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"dengbei/node/identity"
)

// ErrForeign is returned for a bundle that opens, and is not the one that was expected.
var ErrForeign = errors.New("it is no bundle of this centre")

const format = "dengbei/escrow/v1"

// Bundle is the keys of one centre. Whoever has it can read everything that the centre has backed up.
type Bundle struct {
	Format    string            `json:"format"` // dengbei/escrow/v1; set by [Bundle.Seal]
	Centre    string            `json:"centre"`
	Sealing   []string          `json:"sealing"`   // age identities
	Passwords map[string]string `json:"passwords"` // by repository
}

// Seal encrypts the bundle under the secret that the shares give back.
func (b Bundle) Seal(secret identity.Secret) ([]byte, error) {
	b.Format = format
	plain, err := json.Marshal(b)
	if err != nil {
		return nil, fmt.Errorf("escrow bundle: %w", err)
	}
	return identity.SealBundle(secret, plain)
}

// Open returns what [Bundle.Seal] has sealed for a centre; an empty code stands for any. A wrong secret gives an error matching
// [identity.ErrSealed], a bundle of something else [ErrForeign].
func Open(secret identity.Secret, sealed []byte, centre string) (Bundle, error) {
	plain, err := identity.OpenBundle(secret, sealed)
	if err != nil {
		return Bundle{}, err
	}
	var b Bundle
	if err := json.Unmarshal(plain, &b); err != nil {
		return Bundle{}, fmt.Errorf("%w: %w", ErrForeign, err)
	}
	if b.Format != format || centre != "" && b.Centre != centre {
		return Bundle{}, fmt.Errorf("%w: it is of centre %.20q, format %.40q", ErrForeign, b.Centre, b.Format)
	}
	return b, nil
}

// Keys returns the keys by names that are no secret: passwords by their repositories, age identities by their recipients.
func (b Bundle) Keys() (map[string]string, error) {
	out := map[string]string{}
	maps.Copy(out, b.Passwords)
	for _, secret := range b.Sealing {
		k, err := identity.ParseSealingKey(secret)
		if err != nil {
			return nil, fmt.Errorf("escrowed sealing key: %w", err)
		}
		out[k.Recipient().String()] = secret
	}
	return out, nil
}
