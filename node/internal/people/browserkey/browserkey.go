// Package browserkey holds the two texts by which a unit's browser proves itself: the one-time enrolment code, and the session that the browser
// signs with its key. A session is stored nowhere, so revoking the key ends it. docs/formats/statements.md describes both.
package browserkey

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/width"

	"dengbei/node/identity"
)

// Lifetimes.
const (
	CodeLife    = 72 * time.Hour // lasts over a weekend
	SessionLife = 8 * time.Hour
)

// A code is the unit's short name and four groups of five base32 characters: 100 bits.
const codeGroups, groupLength = 4, 5

// NewCode returns an enrolment code for a unit of this centre.
func NewCode(shortName string) string {
	code, secret := shortName, rand.Text()
	for i := range codeGroups {
		code += "-" + secret[i*groupLength:(i+1)*groupLength]
	}
	return code
}

// ParseCode returns the unit's short name and the digest by which the registry knows the code. It accepts what people type or paste: the whole
// link, any case, blanks, full-width characters, and 0, 1 and 8 for O, I and B.
func ParseCode(typed string) (shortName string, sum []byte, ok bool) {
	typed = width.Fold.String(typed[strings.LastIndexByte(typed, '#')+1:])
	typed = strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, typed)
	at := len(typed) - codeGroups*(groupLength+1)
	if at < 1 || !identity.ValidAccount(typed[:at]) {
		return "", nil, false
	}
	digest := sha256.Sum256([]byte(typed[:at] + strings.NewReplacer("0", "o", "1", "i", "8", "b").Replace(typed[at:])))
	return typed[:at], digest[:], true
}

// Session lets a browser call as its unit from one address for a limited time.
type Session struct {
	ShortName string // of the unit
	Until     time.Time
	Signature []byte // over Statement
}

// Statement returns what the browser signs.
func (s Session) Statement(from netip.Addr) []byte {
	return fmt.Appendf(nil, "dengbei/browser-session/v1\nunit %s\nhost %s\nuntil %d\n", s.ShortName, identity.Host(from), s.Until.Unix())
}

const sessionMark = "dengbei-browser-"

// Secret returns the session as it travels with each call.
func (s Session) Secret() string {
	return fmt.Sprintf("%s%d-%x-%s", sessionMark, s.Until.Unix(), s.Signature, s.ShortName)
}

// ParseSession is the inverse of [Session.Secret]. It checks no signature.
func ParseSession(secret string) (Session, bool) {
	rest, marked := strings.CutPrefix(secret, sessionMark)
	parts := strings.SplitN(rest, "-", 3)
	if !marked || len(parts) != 3 || !identity.ValidAccount(parts[2]) {
		return Session{}, false
	}
	until, err := strconv.ParseInt(parts[0], 10, 40)
	if err != nil {
		return Session{}, false
	}
	signature, err := hex.DecodeString(parts[1])
	return Session{ShortName: parts[2], Until: time.Unix(until, 0), Signature: signature}, err == nil
}
