//go:build e2e && linux

package simulation

import (
	"crypto/ecdh"
	"crypto/sha512"
	"errors"
	"slices"
	"sync"
	_ "unsafe" // for go:linkname

	"golang.org/x/crypto/scrypt"
)

//go:linkname argon2Key golang.org/x/crypto/argon2.deriveKey
func argon2Key(mode int, password, salt, secret, data []byte, passes, memory uint32, threads uint8, size uint32) []byte

//go:linkname x25519 golang.org/x/crypto/curve25519.x25519
func x25519(dst *[32]byte, scalar, point []byte) ([]byte, error)

// useCheapCrypto replaces the password hashes, since officers sign in after every move of the clock. It also caches key agreements, since
// the checks have the same sealed fields opened again and again.
func useCheapCrypto() {
	hash := func(password, salt []byte, size int) []byte {
		sum := sha512.Sum512(slices.Concat(salt, password))
		return sum[:size]
	}

	patches.ApplyFunc(argon2Key, func(_ int, password, salt, _, _ []byte, _, _ uint32, _ uint8, size uint32) []byte {
		return hash(password, salt, int(size))
	})
	patches.ApplyFunc(scrypt.Key, func(password, salt []byte, _, _, _, size int) ([]byte, error) {
		return hash(password, salt, size), nil
	})
	patches.ApplyFunc(x25519, cachedX25519())
}

func cachedX25519() func(dst *[32]byte, scalar, point []byte) ([]byte, error) {
	var mu sync.Mutex
	known := map[[2]string][32]byte{}

	return func(dst *[32]byte, scalar, point []byte) ([]byte, error) {
		mu.Lock()
		defer mu.Unlock()

		inputs := [2]string{string(scalar), string(point)}
		if _, ok := known[inputs]; !ok {
			private, errPrivate := ecdh.X25519().NewPrivateKey(scalar)
			public, errPublic := ecdh.X25519().NewPublicKey(point)
			if err := errors.Join(errPrivate, errPublic); err != nil {
				return nil, err
			}
			shared, err := private.ECDH(public)
			if err != nil {
				return nil, err
			}
			known[inputs] = [32]byte(shared)
		}

		*dst = known[inputs]
		return dst[:], nil
	}
}
