package account

import (
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"maps"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"dengbei/node/status/message"
)

// Factors says what a link of a small archive sets, and so what its holder has to prove.
type Factors string

// The kinds of links.
const (
	Initial  Factors = "initial"  // both, after the set-up, a replacement or a rescue; the link is enough
	Both     Factors = "both"     // with the approver's code
	Password Factors = "password" // with a one-time code
	Phone    Factors = "phone"    // the seed of one-time codes, with the password
)

// maxWrongProofs bounds the guesses at an account between two of its sign-ins. The lock alone would not: a colleague can end it.
const maxWrongProofs = 10

// NewApprovalCode draws the code for whoever approves that requester invites name. It replaces an earlier one, and only its hash is stored.
func (s *Store) NewApprovalCode(requester, name string) (string, error) {
	n, err := rand.Int(rand.Reader, big.NewInt(1e12))
	if err != nil {
		return "", err
	}
	digits := fmt.Sprintf("%012d", n)
	hash := s.hasher.hash(digits)
	return digits[:4] + "-" + digits[4:8] + "-" + digits[8:], s.alter(requester, func(_ *content, e *entry) {
		codes := map[string]string{}
		maps.Copy(codes, e.Approvals)
		codes[name], e.Approvals = hash, codes
	})
}

// Invite makes an account, or ends both its factors, and gives it a link that needs the code from [Store.NewApprovalCode].
func (s *Store) Invite(requester string, a Assignment, secret string, now time.Time) error {
	return s.change(func(c *content) error {
		by := c.Accounts[requester]
		code := by.Approvals[a.Name]
		if code == "" || c.Staffing != Small {
			return message.New("staffing.no_code").Wrap(ErrRule)
		}
		by.Approvals = maps.Clone(by.Approvals)
		delete(by.Approvals, a.Name)
		c.Accounts[requester] = by
		if err := c.assign(a, "", now); err != nil {
			return err
		}
		e := c.Accounts[a.Name]
		e.reset(NewOneTimePassword(), now) // which nobody is told
		e.External, e.WrongProofs = External{}, 0
		e.Link = link{Hash: hashOf(secret), Until: now.Add(LinkValid), Sets: Both, Code: code}
		c.Accounts[a.Name] = e
		return nil
	})
}

// OfferReset gives an account a link that replaces one factor, [Password] or [Phone]. Both go on working until it is used.
// The other factor must be one that only the account's holder has ever known, for the requester has the link.
func (s *Store) OfferReset(name string, lost Factors, secret string, now time.Time) error {
	return s.change(func(c *content) error {
		e := c.Accounts[name]
		switch {
		case lost != Password && lost != Phone:
			return fmt.Errorf("lost %.32q: want %s or %s: %w", lost, Password, Phone, ErrRule)
		case e.Name == "" || e.Closed:
			return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
		case e.Suspended:
			return message.New("staffing.suspended", "person", name).Wrap(ErrRule)
		case !e.Enrolled() || lost == Password && !e.OwnSeed || e.WrongProofs >= maxWrongProofs:
			return message.New("staffing.cannot_confirm", "person", name).Wrap(ErrRule)
		}
		e.Link = link{Hash: hashOf(secret), Until: now.Add(LinkValid), Sets: lost}
		c.Accounts[name] = e
		return nil
	})
}

// OfferRescue gives an account a link that sets both factors without any proof. A sign-in with its present factors ends the link.
func (s *Store) OfferRescue(name, secret string, now time.Time) error {
	return s.alter(name, func(_ *content, e *entry) { e.Link = initialLink(secret, now) })
}

func initialLink(secret string, now time.Time) link {
	return link{Hash: hashOf(secret), Until: now.Add(LinkValid), Sets: Initial}
}

// Confirmation is what the holder of a link sends.
type Confirmation struct {
	Account, Secret string
	Proof           string // for [Both] the approver's code, for [Phone] the password
	NewPassword     string // except for [Phone]
	Seed            string // except for [Password]; the holder draws it, so nobody who saw the link before knows it
	Code            string // one-time code of Seed; for [Password], of the present seed
	From            netip.Addr
}

// Enrol sets the factors that a link is for, and ends the link, the account's sessions and its API tokens. The one-time code stays good for
// [Store.SignIn]. Errors match [ErrUnknown], [ErrLocked], [ErrSignIn] or [ErrWeak]; a wrong proof counts as a failed sign-in does.
func (s *Store) Enrol(x Confirmation, now time.Time) error {
	s.judging.Lock()
	defer s.judging.Unlock()
	opened, err := s.OpenLink(x.Secret, now)
	if err != nil || opened.Name != x.Account || opened.Sets == "" {
		return fmt.Errorf("enrolment link: %w", ErrUnknown)
	}
	e, _ := s.entry(x.Account)
	if err := s.judge(e, opened.Sets, x, now); err != nil {
		return err
	}
	if opened.Sets == Initial { // its holder has proven nothing, and may be another person: she learns nothing of earlier passwords
		e.Passwords = nil
	}
	passwords := e.Passwords
	if opened.Sets != Phone { // after the proof, for the answer tells of earlier passwords
		if passwords, err = s.choose(e, x.Secret, x.NewPassword); err != nil {
			return err
		}
	}
	return s.change(func(c *content) error {
		is := c.Accounts[e.Name]
		if !equal(is.Link.Hash, hashOf(x.Secret)) || !is.Active() {
			return fmt.Errorf("enrolment link: %w", ErrUnknown) // it ended while the password was hashed
		}
		if opened.Sets != Phone {
			is.Passwords, is.PasswordSince, is.OneTime = passwords, now, false
		}
		if opened.Sets != Password {
			is.Seed, is.OwnSeed, is.Step, is.Key = x.Seed, true, 0, ""
		}
		is.LinkUses = append(slices.Clip(is.LinkUses), LinkUse{is.Link.Hash, now, x.From})
		is.Link, is.Failures, is.WrongProofs = link{}, 0, 0
		c.Accounts[e.Name] = is
		c.endSessions(e.Name)
		return nil
	})
}

// judge checks the new seed and the proof of a confirmation, and counts a wrong proof.
func (s *Store) judge(e entry, sets Factors, x Confirmation, now time.Time) error {
	if !e.open(now) {
		return fmt.Errorf("%s: %w", e.Name, ErrLocked)
	}
	if sets != Password {
		seed, err := base32.StdEncoding.DecodeString(x.Seed)
		if _, ok := (entry{Seed: x.Seed}).stepOf(x.Code, now); !ok || err != nil || len(seed) != seedBytes {
			return ErrSignIn
		}
	}
	proven := sets == Initial
	switch sets {
	case Both:
		proven = s.hasher.matches(strings.Join(strings.FieldsFunc(norm.NFKC.String(x.Proof), noDigit), ""), e.Link.Code)
	case Phone:
		proven = s.hasher.matches(x.Proof, e.password())
	case Password:
		_, proven = e.stepOf(x.Code, now)
	}
	if proven {
		return nil
	}
	s.mu.Lock()
	e = s.content.Accounts[e.Name]
	if e.WrongProofs++; e.WrongProofs >= maxWrongProofs {
		e.Link = link{}
	}
	s.content.Accounts[e.Name] = e
	s.mu.Unlock()
	return s.fail(e.Name, now)
}

func noDigit(r rune) bool { return r < '0' || r > '9' }
