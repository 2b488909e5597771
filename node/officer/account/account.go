// Package account keeps the accounts of one centre's officers (账户): who has which role, how each proves who he is, and who is signed in.
//
// Signing in takes two factors (GB/T 22239-2019, 8.1.4.1 d): a password, and the key of a credential or a one-time code (RFC 6238). They are
// given out by different methods, so that different people can hand them over. Passwords are kept as argon2id hashes (RFC 9106), the secrets
// of sessions and API tokens as SHA-256. What a role may do is decided elsewhere.
//
// The package reads no clock: callers say what time it is. The file is described in docs/formats/accounts.md.
package account

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/status/message"
)

// Policy is what a centre asks of passwords and sessions. All values are above zero.
type Policy struct {
	PasswordLength  int           // characters, at least
	PasswordAge     time.Duration // after which a password has to be changed
	PasswordHistory int           // passwords of an account, the present one among them, that are not taken again
	LockAfter       int           // failures in a row
	LockFor         time.Duration
	Idle            time.Duration // without a call, after which a session ends
	Session         time.Duration // after which it ends in any case
}

// Account is one person at a centre. It holds no secret.
type Account struct {
	Name   string          `json:"name"`
	Role   identity.Role   `json:"role"`
	Limits identity.Limits `json:"limits,omitzero"`
	Key    string          `json:"key,omitempty"` // hex of [identity.KeySHA256] of its credential; empty: one-time codes are its second factor

	Further RoleSet `json:"further_roles,omitempty"` // besides Role, in a small archive; a credential carries Role alone

	FullName  string `json:"full_name,omitempty"`  // of the person
	FromSetup bool   `json:"from_setup,omitempty"` // [Store.AssignFirst] has made it

	External External `json:"external,omitzero"`

	Added         time.Time `json:"added"`
	SignedIn      time.Time `json:"signed_in,omitzero"`      // last time
	PasswordSince time.Time `json:"password_since,omitzero"` // zero: it has none
	OneTime       bool      `json:"one_time,omitempty"`      // the password is good for nothing but to choose another
	LockedUntil   time.Time `json:"locked_until,omitzero"`   // after failures
	Suspended     bool      `json:"suspended,omitempty"`
	Closed        bool      `json:"closed,omitempty"` // for good unless it is replaced; the name stays taken, for it stands in decisions

	UndoUntil time.Time `json:"undo_until,omitzero"` // a successor has replaced it: although closed, it can sign in for [Store.Object]
}

// entry is an account as it is stored.
type entry struct {
	Account
	Passwords []string  `json:"passwords,omitempty"` // hashes, the newest first
	Seed      string    `json:"seed,omitempty"`      // of one-time codes, base32
	Step      int64     `json:"step,omitempty"`      // of the last code that was taken
	Failures  int       `json:"failures,omitempty"`
	Link      link      `json:"link,omitzero"`
	LinkUses  []LinkUse `json:"link_uses,omitempty"`
	Seen      time.Time `json:"seen,omitzero"` // its last call; not in Account, whose digest the audit log compares

	FormerNames []FormerName `json:"former_names,omitempty"`

	OwnSeed     bool              `json:"own_seed,omitempty"`     // its holder drew Seed, so no other officer has seen it
	WrongProofs int               `json:"wrong_proofs,omitempty"` // given to [Store.Enrol] since the last sign-in
	Approvals   map[string]string `json:"approvals,omitempty"`    // hashes of the approvers' codes, by the account that this one invites
}

const format = "dengbei/accounts/v1"

// content is the file. Slices in it, and maps in its entries, are replaced, never written to.
type content struct {
	Format   string             `json:"format"`
	Staffing Staffing           `json:"staffing,omitempty"`
	Accounts map[string]entry   `json:"accounts"`
	Sessions map[string]Session `json:"sessions"` // by the SHA-256 of their secret, hex

	Replacements    []Replacement `json:"replacements,omitempty"`    // oldest first
	RestrictedUntil time.Time     `json:"restricted_until,omitzero"` // see [Store.RestrictAll]
}

// Store is the accounts of a centre. It is safe for concurrent use. A change that returned nil survives a loss of power; after an error
// nothing is changed.
type Store struct {
	path    string
	policy  Policy
	hasher  *hasher
	guesses guesses
	judging sync.Mutex // held while the factors of a sign-in are checked

	mu      sync.Mutex // guards the rest, held while the file is written and never while a password is hashed
	content content
	write   func(save func() error) error
	touched bool // the content has changed since the file was written
}

// maxFileBytes bounds the file: some thousand accounts.
const maxFileBytes = 16 << 20

// Open reads the accounts in a file that only its owner may read. There are none if it is not there.
func Open(path string, p Policy) (*Store, error) {
	s := &Store{path: path, policy: p, hasher: newHasher(), write: func(save func() error) error { return save() }}
	c := &s.content
	found, err := s.file().Load(c)
	switch {
	case err != nil && !errors.Is(err, durable.ErrDamaged):
		return nil, fmt.Errorf("accounts: %w", err)
	case !found:
		s.content = content{Format: format, Accounts: map[string]entry{}, Sessions: map[string]Session{}}
	case err != nil || c.Format != format || c.Accounts == nil || c.Sessions == nil: // err would quote from the file
		return nil, fmt.Errorf("accounts: %s is damaged, or not of format %s: put it aside, and the node makes its first accounts anew", path, format)
	}
	return s, nil
}

// WriteWith has every write of the file made by write, which may make room on the disk and call save again.
func (s *Store) WriteWith(write func(save func() error) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.write = write
}

func (s *Store) file() durable.JSONFile[content] {
	read := func(path string) ([]byte, error) { return identity.ReadPrivateUpTo(path, maxFileBytes) }
	return durable.JSONFile[content]{Path: s.path, Indent: " ", MaxBytes: maxFileBytes, Checksum: true, Read: read}
}

// change has f change a copy of the content, which counts once it is on disk.
func (s *Store) change(f func(*content) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.content
	next.Accounts, next.Sessions = maps.Clone(next.Accounts), maps.Clone(next.Sessions)
	if err := f(&next); err != nil {
		return err
	}
	err := s.write(func() error { return s.file().Save(next) })
	if errors.Is(err, durable.ErrTooLarge) {
		err = fmt.Errorf("more than %d bytes: %w", maxFileBytes, ErrRule)
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return ErrFull
	}
	if err != nil {
		return fmt.Errorf("accounts: %w", err)
	}
	s.content, s.touched = next, false
	return nil
}

// alter changes an account that is not closed.
func (s *Store) alter(name string, f func(*content, *entry)) error {
	return s.change(func(c *content) error {
		e, ok := c.Accounts[name]
		if !ok || e.Closed {
			return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
		}
		f(c, &e)
		c.Accounts[name] = e
		return nil
	})
}

func (c *content) endSessions(name string) {
	maps.DeleteFunc(c.Sessions, func(_ string, x Session) bool { return x.Account == name })
}

func (s *Store) entry(name string) (entry, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, ok := s.content.Accounts[name]
	return e, ok
}

// Get returns an account, a closed one too.
func (s *Store) Get(name string) (Account, bool) {
	e, ok := s.entry(name)
	return e.Account, ok
}

// List returns all accounts by name.
func (s *Store) List() []Account {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []Account
	for _, e := range s.content.Accounts {
		all = append(all, e.Account)
	}
	slices.SortFunc(all, func(a, b Account) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Assignment gives an account its role and its second factor.
type Assignment struct {
	Name    string
	Role    identity.Role
	Key     string // as in [Account]
	Replace bool   // the account may be there: its role and second factor end, with its sessions and API tokens

	FullName string  // empty: it stays as it is
	Further  RoleSet // as in [Account]
}

// Assignable returns why [Store.Assign] would refuse, matching [ErrRule] or [ErrConflict].
func (s *Store) Assignable(a Assignment) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.content.assignable(a)
}

func (c *content) assignable(a Assignment) error {
	if !identity.ValidAccount(a.Name) {
		return fmt.Errorf("account %.64q: want 1 to 64 of a-z, 0-9, '.', '_', '-': %w", a.Name, ErrRule)
	}
	if !slices.Contains(identity.OfficerRoles(), a.Role) {
		return fmt.Errorf("role %.32q: want one of %v: %w", a.Role, identity.OfficerRoles(), ErrRule)
	}
	if !ValidFullName(a.FullName) {
		return fmt.Errorf("name %.64q: want at most %d characters on one line: %w", a.FullName, maxFullName, ErrRule)
	}
	if a.Further != 0 && c.Staffing != Small {
		return fmt.Errorf("under full separation (三员分立) %s has one role: %w", a.Name, ErrConflict)
	}
	for _, other := range c.Accounts {
		if a.Key != "" && other.Key == a.Key && other.Name != a.Name {
			return fmt.Errorf("that is the key of %s, and two accounts are two people: give %s a key of his own: %w", other.Name, a.Name, ErrConflict)
		}
	}
	had, there := c.Accounts[a.Name]
	switch {
	case !there:
	case had.Closed:
		return fmt.Errorf("account %s was closed, and its name stands in decisions: take another one: %w", a.Name, ErrRule)
	case c.Staffing != Small && had.Role != a.Role && (had.Role.Administers() || a.Role.Administers()):
		return fmt.Errorf("%s is %s, and none of the three officers (三员) has another role, before or after: make another person %s: %w",
			a.Name, had.Role, a.Role, ErrConflict)
	case !a.Replace && !a.repeats(had):
		return fmt.Errorf("account %s is there: give --replace to end its second factor and give it another: %w", a.Name, ErrRule)
	}
	return nil
}

// repeats reports whether a was done already, as after a lost reply.
func (a Assignment) repeats(e entry) bool { return a.Key != "" && a.Key == e.Key && a.Role == e.Role }

// Assign makes an account or changes it. Only a password that its holder chose in the same role stays: see [Store.Reset]. Without a key it returns the
// seed of the account's one-time codes in base32.
func (s *Store) Assign(a Assignment, now time.Time) (seed string, err error) {
	if a.Key == "" {
		seed = newSeed()
	}
	return seed, s.change(func(c *content) error { return c.assign(a, seed, now) })
}

func (c *content) assign(a Assignment, seed string, now time.Time) error {
	e, there := c.Accounts[a.Name]
	if err := c.assignable(a); err != nil || a.repeats(e) {
		return err
	}
	if !there {
		e.Name, e.Added = a.Name, now
	}
	if there && (e.Role != a.Role || e.OneTime) {
		e.reset(NewOneTimePassword(), now) // which nobody is told
		e.External = External{}
	}
	if e.FullName != "" && a.FullName != "" && a.FullName != e.FullName {
		e.FormerNames = append(slices.Clip(e.FormerNames), FormerName{e.FullName, now})
	}
	e.Role, e.Key, e.Seed, e.Link, e.FullName = a.Role, a.Key, seed, link{}, cmp.Or(a.FullName, e.FullName)
	e.Further, e.OwnSeed = a.Further, false
	c.Accounts[a.Name] = e
	c.endSessions(a.Name)
	return nil
}

// Limit replaces the limits of an account. They count from its next call on.
func (s *Store) Limit(name string, l identity.Limits) error {
	if err := s.CheckLimits(name, l); err != nil {
		return err
	}
	return s.alter(name, func(_ *content, e *entry) { e.Limits = l })
}

// Suspend refuses an account until [Store.Unlock], and ends its sessions and API tokens. The only auditor stays: the error then matches [ErrConflict].
func (s *Store) Suspend(name string) error {
	return s.change(func(c *content) error {
		e, ok := c.Accounts[name]
		if !ok || e.Closed {
			return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
		}
		if e.Role == identity.Auditor && len(e.Roles()) == 1 && c.only(e) { // with more roles, a stolen account does more than read the log
			return fmt.Errorf("%w; if his second factor was stolen, have it replaced: %w", message.New("account.last_auditor", "person", name), ErrConflict)
		}
		e.Suspended = true
		c.Accounts[name] = e
		c.endSessions(name)
		return nil
	})
}

// only reports whether nobody else could do an account's duty.
func (c *content) only(e entry) bool {
	for _, x := range c.Accounts {
		if x.Name != e.Name && x.Has(e.Role) && x.Active() && !x.SignedIn.IsZero() {
			return false
		}
	}
	return true
}

// Unlock ends a suspension, and a lock after failures.
func (s *Store) Unlock(name string) error {
	return s.alter(name, func(_ *content, e *entry) { e.Suspended, e.LockedUntil, e.Failures = false, time.Time{}, 0 })
}

// CloseAccount ends an account for good. Under full separation the last of each of the three officers stays: see [ErrConflict].
func (s *Store) CloseAccount(name string) error {
	return s.change(func(c *content) error {
		if err := c.closable(name); err != nil {
			return err
		}
		c.close(name)
		return nil
	})
}

func (c *content) close(name string) {
	e := c.Accounts[name]
	e.Closed, e.UndoUntil = true, time.Time{}
	c.Accounts[name] = entry{Account: e.Account, FormerNames: e.FormerNames}
	c.endSessions(name)
}

// Active reports whether a is an account that is neither suspended nor closed.
func (a Account) Active() bool { return a.Name != "" && !a.Suspended && !a.Closed }

// Enrolled reports whether the holder of an account has chosen its password.
func (a Account) Enrolled() bool { return !a.OneTime && !a.PasswordSince.IsZero() }

// unusedAfter is when an account that nobody signs in to counts as unused (GB/T 22239-2019, 8.1.4.2 c).
const unusedAfter = 90 * 24 * time.Hour

// InUse reports whether a is active and enrolled, and its holder has signed in within 90 days.
func (a Account) InUse(now time.Time) bool {
	return a.Active() && a.Enrolled() && now.Sub(a.SignedIn) <= unusedAfter
}
