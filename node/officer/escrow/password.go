package escrow

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
)

// DerivePassword returns the password of a new repository. Every bundle holds the centre's sealing key, so shares that were made before the
// repository existed recover it too.
func DerivePassword(sealingKey, repository string) string {
	mac := hmac.New(sha256.New, []byte(sealingKey))
	mac.Write([]byte("dengbei repository password v1 " + repository))
	return hex.EncodeToString(mac.Sum(nil))
}

// Password returns the password that the bundle lists for a repository, or else the first derived one that opens it.
func (b Bundle) Password(repository string, opens func(password string) bool) (string, bool) {
	if password, ok := b.Passwords[repository]; ok {
		return password, true
	}
	for _, key := range b.Sealing {
		if password := DerivePassword(key, repository); opens(password) {
			return password, true
		}
	}
	return "", false
}
