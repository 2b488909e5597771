package escrow

import (
	"encoding/json"
	"fmt"

	"dengbei/node/identity"
)

const caFormat = "dengbei/ca-escrow/v1"

type caBundle struct {
	Format       string `json:"format"`
	Key          []byte `json:"key"`
	Certificates []byte `json:"certificates"`
}

// SealCA encrypts the network's CA under the secret that its shares give back.
func SealCA(secret identity.Secret, ca *identity.CA) ([]byte, error) {
	key, err := ca.ExportKey()
	if err != nil {
		return nil, fmt.Errorf("escrow bundle of the CA: %w", err)
	}
	plain, err := json.Marshal(caBundle{caFormat, key, ca.DER()})
	if err != nil {
		return nil, fmt.Errorf("escrow bundle of the CA: %w", err)
	}
	return identity.SealBundle(secret, plain)
}

// OpenCA returns what [SealCA] has sealed. Its errors are those of [Open].
func OpenCA(secret identity.Secret, sealed []byte) (*identity.CA, error) {
	plain, err := identity.OpenBundle(secret, sealed)
	if err != nil {
		return nil, err
	}
	var b caBundle
	if err := json.Unmarshal(plain, &b); err != nil || b.Format != caFormat {
		return nil, fmt.Errorf("%w: it holds no CA", ErrForeign)
	}
	return identity.ImportCA(b.Key, b.Certificates)
}
