package account

import (
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/pquerna/otp/hotp"

	"dengbei/node/identity"
)

// Attempt is what somebody shows to sign in.
type Attempt struct {
	Account     string
	Password    string
	NewPassword string // takes the place of Password; empty: that stays
	Key         string // of the credential that the connection has proven, as in [Account]; empty: none
	Code        string // one-time code
	From        netip.Addr
	External    External // that the caller has verified; it stands in for Password, and NewPassword does not count
}

// SignIn begins a session and returns it with its secret. Errors match [ErrSignIn], [ErrLocked], [ErrThrottled], and, once both factors were
// right, [ErrNewPassword] or [ErrWeak].
//
// Only who has one factor right counts towards locking the account: strangers cannot lock officers out. They are throttled by address.
func (s *Store) SignIn(a Attempt, now time.Time) (secret string, _ Session, err error) {
	e, step, err := s.prove(a, now)
	if err != nil {
		return "", Session{}, err
	}
	external := a.External != External{}
	if external {
		a.NewPassword = ""
	}
	passwords := e.Passwords
	if a.NewPassword != "" {
		if passwords, err = s.choose(e, a.Password, a.NewPassword); err != nil {
			return "", Session{}, err
		}
	} else if e.OneTime || !external && now.Sub(e.PasswordSince) >= s.policy.PasswordAge {
		return "", Session{}, ErrNewPassword
	}
	x := Session{Account: e.Name, Key: e.Key, From: a.From, Began: now, Seen: now, Until: now.Add(s.policy.Session)}
	err = s.change(func(c *content) error {
		is := c.Accounts[e.Name]
		if !is.maySignIn(now) || is.password() != e.password() || is.Key != e.Key || is.External != e.External || is.Seed != e.Seed || is.Key == "" && step <= is.Step {
			return ErrSignIn // it changed while the password was hashed
		}
		if a.NewPassword != "" {
			is.Passwords, is.PasswordSince, is.OneTime = passwords, now, false
			maps.DeleteFunc(c.Sessions, func(_ string, x Session) bool { return x.Account == e.Name && x.Token == nil })
		}
		if is.Link.Hash != "" && is.Link.Sets == "" {
			is.LinkUses = append(slices.Clip(is.LinkUses), LinkUse{is.Link.Hash, now, a.From})
		}
		is.SignedIn, is.Failures, is.WrongProofs, is.Step, is.Link = now, 0, 0, step, link{}
		c.Accounts[e.Name] = is
		secret, err = s.begin(c, &x, sessionMark, now)
		return err
	})
	if err != nil {
		return "", Session{}, err
	}
	return secret, x, nil
}

// Present returns the account whose password somebody gives who stands at the stopped node's machine, which is the second factor then. Failures
// count and are answered as by [Store.SignIn].
func (s *Store) Present(name, password string, now time.Time) (Account, error) {
	e, _ := s.entry(name)
	if !e.open(now) {
		return Account{}, ErrSignIn
	}
	if e.OneTime { // somebody else knows it too
		return Account{}, ErrNewPassword
	}
	if !s.hasher.matches(password, e.password()) {
		return Account{}, s.fail(name, now)
	}
	return e.Account, nil
}

func (e entry) open(now time.Time) bool { return e.Active() && !now.Before(e.LockedUntil) }

// maySignIn includes a replaced account even if it is suspended, or whoever replaces it would suspend it first.
func (e entry) maySignIn(now time.Time) bool {
	return e.open(now) || now.Before(e.UndoUntil) && !now.Before(e.LockedUntil)
}

func (e entry) password() string {
	if len(e.Passwords) == 0 {
		return ""
	}
	return e.Passwords[0]
}

// prove checks both factors, and returns the account with the step of its one-time code.
func (s *Store) prove(a Attempt, now time.Time) (e entry, step int64, err error) {
	e, _ = s.entry(a.Account)
	holder := e.Key != "" && e.Key == a.Key
	if !holder {
		if !s.guesses.take(a.From, now) {
			return e, 0, fmt.Errorf("%d sign-ins from %s have failed within %s: %w", guessesEach, a.From, guessWindow, ErrThrottled)
		}
		select {
		case s.hasher.strangers <- struct{}{}:
			defer func() { <-s.hasher.strangers }()
		default:
			return e, 0, ErrThrottled
		}
	}
	// One attempt at a time is judged and counted, or a thousand sent at once would all come before the lock.
	s.judging.Lock()
	defer s.judging.Unlock()
	if e, _ = s.entry(a.Account); holder && (!e.maySignIn(now) || e.Key != a.Key) {
		return e, 0, fmt.Errorf("%s: %w", e.Name, ErrLocked)
	}
	hash := e.password()
	if e.Key != "" && !holder {
		hash = "" // without its credential nobody gets to try a password
	}
	first := hash != "" && a.External == e.External
	if a.External == (External{}) {
		first = s.hasher.matches(a.Password, hash)
	}
	step, coded := e.stepOf(a.Code, now)
	switch second := holder || coded; {
	case !e.maySignIn(now) || !first && !second:
		return e, 0, ErrSignIn
	case !first || !second:
		return e, 0, s.fail(e.Name, now)
	}
	if !holder {
		s.guesses.giveBack(a.From)
	}
	return e, step, nil
}

// fail counts a failure of an account and returns the error for it. It counts also if that cannot be written.
func (s *Store) fail(name string, now time.Time) error {
	s.mu.Lock()
	e := s.content.Accounts[name]
	if e.Failures++; e.Failures >= s.policy.LockAfter {
		e.Failures, e.LockedUntil = 0, now.Add(s.policy.LockFor)
	}
	s.content.Accounts[name], s.touched = e, true
	s.mu.Unlock()
	_ = s.Flush() // the next one reports it: another answer here would tell a guesser that one factor was right
	return ErrSignIn
}

// codeSeconds is the time step of RFC 6238, as every authenticator has it.
const codeSeconds = 30

const seedBytes = 20 // RFC 4226, section 4

func newSeed() string {
	b := make([]byte, seedBytes)
	rand.Read(b)
	return base32.StdEncoding.EncodeToString(b)
}

// stepOf returns the time step of a code: the present one or one beside it, and none that was used (RFC 6238, section 5.2).
func (e entry) stepOf(code string, now time.Time) (int64, bool) {
	at := now.Unix() / codeSeconds
	for step := max(at-1, e.Step+1); e.Seed != "" && step <= at+1; step++ {
		if hotp.Validate(code, uint64(step), e.Seed) {
			return step, true
		}
	}
	return 0, false
}

const (
	guessesEach = 20
	guessWindow = 10 * time.Minute
	maxGuessers = 4096
)

// guesses counts the sign-ins that have not succeeded, by where they come from.
type guesses struct {
	mu    sync.Mutex // guards the rest
	since time.Time
	from  map[netip.Prefix]int
}

// take counts an attempt, unless there were too many.
func (g *guesses) take(from netip.Addr, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.since).Abs() >= guessWindow {
		g.since, g.from = now, map[netip.Prefix]int{}
	}
	host := identity.Host(from)
	n, known := g.from[host]
	if n >= guessesEach || !known && len(g.from) >= maxGuessers {
		return false
	}
	g.from[host]++
	return true
}

func (g *guesses) giveBack(from netip.Addr) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if host := identity.Host(from); g.from[host] > 0 {
		g.from[host]--
	}
}
