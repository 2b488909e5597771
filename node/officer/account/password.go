package account

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"
)

// cost is that of one hash.
type cost struct{ kib, passes uint32 }

// hasher hashes one password at a time, so that strangers can take neither a node's memory nor all its processors.
type hasher struct {
	cost      cost
	turn      chan struct{}
	strangers chan struct{} // who wait for their turn and have shown no credential
}

const (
	maxWaiting       = 8
	maxPasswordBytes = 256
	maxCostKiB       = 1 << 20 // of a hash in the file
	hashBytes        = 32
)

// newHasher has the least cost that OWASP recommends for argon2id: nodes are modest machines, and a password is never the only factor.
func newHasher() *hasher {
	return &hasher{cost{19 << 10, 2}, make(chan struct{}, 1), make(chan struct{}, maxWaiting)}
}

// with returns a hash in the PHC string format. Input methods for Chinese write letters in two widths, which count as the same.
func (h *hasher) with(password string, salt []byte, c cost) string {
	h.turn <- struct{}{}
	defer func() { <-h.turn }()
	sum, text := argon2.IDKey(norm.NFKC.Bytes([]byte(password)), salt, c.passes, c.kib, 1, hashBytes), base64.RawStdEncoding.EncodeToString
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=1$%s$%s", argon2.Version, c.kib, c.passes, text(salt), text(sum))
}

func (h *hasher) hash(password string) string {
	salt := make([]byte, 16)
	rand.Read(salt)
	return h.with(password, salt, h.cost)
}

// hashRandom is for a password that this program drew. Nobody can guess 130 bits, however fast the hash is.
func hashRandom(password string) string {
	return fmt.Sprintf("%s%x", randomMark, sha256.Sum256([]byte(password)))
}

const randomMark = "$sha256$"

// matches reports whether password gives a hash. A refusal takes as long whatever the hash is, an empty one too.
func (h *hasher) matches(password, hash string) bool {
	if equal(hashRandom(password), hash) {
		return true
	}
	if parts := strings.Split(hash, "$"); len(parts) == 6 {
		var c cost
		_, malformed := fmt.Sscanf(parts[3], "m=%d,t=%d,p=1", &c.kib, &c.passes)
		salt, err := base64.RawStdEncoding.DecodeString(parts[4])
		if malformed == nil && err == nil && c.passes > 0 && c.kib <= maxCostKiB {
			return equal(h.with(password, salt, c), hash)
		}
	}
	h.hash(password)
	return false
}

func equal(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// check returns an error matching [ErrWeak] for a password that an account may not choose.
func (p Policy) check(name, password string) error {
	const kindsWanted, differentWanted = 3, 6
	kinds, different := map[int]bool{}, map[rune]bool{}
	for _, r := range password {
		different[r] = true
		kind := 0
		for i, is := range []func(rune) bool{unicode.IsLetter, unicode.IsLower, unicode.IsUpper, unicode.IsDigit} {
			if is(r) {
				kind = i + 1
			}
		}
		kinds[kind] = true
	}
	switch {
	case utf8.RuneCountInString(password) < p.PasswordLength || len(password) > maxPasswordBytes:
		return fmt.Errorf("a password has at least %d characters and at most %d bytes: %w", p.PasswordLength, maxPasswordBytes, ErrWeak)
	case len(kinds) < kindsWanted || len(different) < differentWanted:
		return fmt.Errorf("a password has %d different characters, and %d of: small letters, capitals, digits, 汉字, signs: %w",
			differentWanted, kindsWanted, ErrWeak)
	case len(name) > 2 && strings.Contains(strings.ToLower(password), name):
		return fmt.Errorf("a password does not hold the name of its account: %w", ErrWeak)
	}
	return nil
}

// chosen returns the hashes of the passwords that an account's holder has chosen, the newest first.
func (e entry) chosen() []string {
	if e.OneTime && len(e.Passwords) > 0 {
		return e.Passwords[1:]
	}
	return e.Passwords
}

// choose returns the hashes of an account after it has changed its password.
func (s *Store) choose(e entry, old, password string) ([]string, error) {
	if err := s.policy.check(e.Name, password); err != nil {
		return nil, err
	}
	again, before := password == old, e.chosen()
	for _, hash := range before {
		again = again || s.hasher.matches(password, hash)
	}
	if again {
		return nil, fmt.Errorf("that is one of the last %d passwords of this account: %w", s.policy.PasswordHistory, ErrWeak)
	}
	return append([]string{s.hasher.hash(password)}, before[:min(len(before), s.policy.PasswordHistory-1)]...), nil
}

// NewOneTimePassword draws a password for [Store.Reset].
func NewOneTimePassword() string { return rand.Text() }

// Reset gives an account a password from [NewOneTimePassword], with which its holder can do nothing but choose his own. Its sessions and API
// tokens end; its second factor stays.
func (s *Store) Reset(name, password string, now time.Time) error {
	return s.alter(name, func(c *content, e *entry) {
		e.reset(password, now)
		c.endSessions(name)
	})
}

func (e *entry) reset(password string, now time.Time) {
	e.Passwords = append([]string{hashRandom(password)}, e.chosen()...)
	e.PasswordSince, e.OneTime, e.LockedUntil, e.Failures = now, true, time.Time{}, 0
}
