package account

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"dengbei/node/identity"
	"dengbei/node/status/message"
)

// LinkValid is how long an enrolment link works.
const LinkValid = 7 * 24 * time.Hour

const maxFullName = 64

// link shows its holder the seed of an account's one-time codes, until the account signs in.
type link struct {
	Hash  string    `json:"hash"` // SHA-256 of its secret, hex
	Until time.Time `json:"until"`
	Sets  Factors   `json:"sets,omitempty"` // if set, the link shows no seed and is for [Store.Enrol]
	Code  string    `json:"code,omitempty"` // hash of the approver's code
}

func (l link) works(now time.Time) bool { return now.Before(l.Until) && !l.isAhead(now) }

func (l link) isAhead(now time.Time) bool { return isAhead(l.Until.Add(-LinkValid), now) }

// ValidFullName reports whether a person's name can be stored. An empty one can.
func ValidFullName(name string) bool {
	return utf8.ValidString(name) && utf8.RuneCountInString(name) <= maxFullName &&
		!strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) })
}

// NewLinkSecret draws the secret of an enrolment link.
func NewLinkSecret() string { return rand.Text() }

// AssignByLink is [Store.Assign] for one-time codes whose seed the holder of a link gets. The link is one factor: the password comes from
// [Store.Reset], as for any account.
func (s *Store) AssignByLink(a Assignment, secret string, now time.Time) error {
	return s.assignByLink(a, secret, false, now)
}

// AssignFirst is [Store.AssignByLink] for the officers of a new centre, where nobody is there yet to issue a password. The link's secret is
// the one-time password too. For an account whose holder has enrolled, the error matches [ErrConflict].
func (s *Store) AssignFirst(a Assignment, secret string, now time.Time) error {
	return s.assignByLink(a, secret, true, now)
}

// NeedsFirstLink reports whether an account is missing, or has never been enrolled and has no link that works.
func (s *Store) NeedsFirstLink(name string, now time.Time) bool {
	e, exists := s.entry(name)
	return !exists || e.Active() && !e.claimed() && !e.Link.works(now)
}

// claimed reports whether the holder has ever set the account's factors. In a small archive that comes before the first sign-in.
func (e entry) claimed() bool { return len(e.LinkUses) > 0 || !e.SignedIn.IsZero() }

func (s *Store) assignByLink(a Assignment, secret string, isPassword bool, now time.Time) error {
	a.Key = ""
	return s.change(func(c *content) error {
		if isPassword && c.Accounts[a.Name].claimed() {
			return fmt.Errorf("%s has enrolled already: %w", a.Name, ErrConflict)
		}
		if err := c.assign(a, newSeed(), now); err != nil {
			return err
		}
		e := c.Accounts[a.Name]
		e.Link = link{Hash: hashOf(secret), Until: now.Add(LinkValid)}
		if isPassword {
			e.FromSetup = true
			e.reset(secret, now)
		}
		c.Accounts[a.Name] = e
		return nil
	})
}

// Enrolment is what the holder of a link needs for the first [Store.SignIn].
type Enrolment struct {
	Account
	Seed          string // base32
	NeedsPassword bool   // else the link's secret stands in for it

	Sets Factors // in a small archive, what [Store.Enrol] sets; with any but [Initial] there is no Seed
}

// OpenLink returns whom a link is for. One that is wrong, used, replaced or expired gives the same error, which matches [ErrUnknown].
func (s *Store) OpenLink(secret string, now time.Time) (Enrolment, error) {
	hash := hashOf(secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.content.Accounts {
		if equal(e.Link.Hash, hash) && e.Link.works(now) && e.Active() {
			x := Enrolment{Account: e.Account, Sets: e.Link.Sets}
			if x.Sets == "" {
				x.Seed, x.NeedsPassword = e.Seed, !equal(e.password(), hashRandom(secret))
			}
			if x.Sets == "" && !x.NeedsPassword && s.content.Staffing == Small {
				x.Sets = Initial
			}
			return x, nil
		}
	}
	return Enrolment{}, fmt.Errorf("enrolment link: %w", ErrUnknown)
}

// LinkUse is the sign-in that has ended an enrolment link.
type LinkUse struct {
	Hash string     `json:"hash"` // of the link's secret
	At   time.Time  `json:"at"`
	From netip.Addr `json:"from"`
}

// LinkUses returns those of an account, oldest first. A new link does not end them.
func (s *Store) LinkUses(name string) []LinkUse {
	e, _ := s.entry(name)
	return e.LinkUses
}

// UseOfLink says when a link was used, if it was.
func (s *Store) UseOfLink(secret string) (LinkUse, bool) {
	hash := hashOf(secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.content.Accounts {
		for _, use := range e.LinkUses {
			if equal(use.Hash, hash) {
				return use, true
			}
		}
	}
	return LinkUse{}, false
}

// Rescuable returns the assignment that gives the only operator or security administrator a new second factor. For any other account the
// error matches [ErrRule].
func (s *Store) Rescuable(name string) (Assignment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.content.Staffing == Small {
		return Assignment{}, message.New("staffing.use_lost").Wrap(ErrRule)
	}
	e := s.content.Accounts[name]
	if e.Closed || e.Role != identity.Operator && e.Role != identity.Security || !s.content.only(e) {
		return Assignment{}, message.New("account.not_rescuable").Wrap(ErrRule)
	}
	return Assignment{Name: name, Role: e.Role, Replace: true}, nil
}
