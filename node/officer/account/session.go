package account

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"dengbei/node/identity"
)

// Session is what a secret stands for: somebody who has signed in, or a program with an API token.
type Session struct {
	ID      string     `json:"id"` // no secret
	Account string     `json:"account"`
	Key     string     `json:"key,omitempty"` // of the credential without which the secret is good for nothing
	From    netip.Addr `json:"from,omitzero"` // where it began; without Key and Token it is good from there alone
	Began   time.Time  `json:"began"`
	Seen    time.Time  `json:"seen"`
	Until   time.Time  `json:"until"`
	Token   *Token     `json:"token,omitempty"`
}

// Token is what an API token is good for.
type Token struct {
	Name     string         `json:"name"`
	Methods  []string       `json:"methods"`
	Networks []netip.Prefix `json:"networks"`
}

// Secrets begin with a mark, by which one that was left somewhere is found.
const (
	sessionMark = "dengbei-session-"
	tokenMark   = "dengbei-token-"
)

const (
	maxSessions  = 16 // of one account, and as many API tokens
	maxTokenLife = 366 * 24 * time.Hour
	maxNetworks  = 16
)

func hashOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

func (s *Store) ended(x Session, now time.Time) bool {
	return s.expired(x, now) || isAhead(x.Began, now)
}

func (s *Store) expired(x Session, now time.Time) bool {
	return !now.Before(x.Until) || x.Token == nil && now.Sub(x.Seen) >= s.policy.Idle
}

// begin adds a session. One too many pushes out the one that was idle longest; a token pushes out none, for a program would stop.
func (s *Store) begin(c *content, x *Session, mark string, now time.Time) (secret string, _ error) {
	maps.DeleteFunc(c.Sessions, func(_ string, x Session) bool { return s.expired(x, now) })
	var alike []string
	for hash, other := range c.Sessions {
		if other.Account == x.Account && (other.Token == nil) == (x.Token == nil) {
			alike = append(alike, hash)
		}
	}
	if len(alike) >= maxSessions {
		if x.Token != nil {
			return "", fmt.Errorf("%s has %d API tokens: revoke one: %w", x.Account, len(alike), ErrRule)
		}
		delete(c.Sessions, slices.MinFunc(alike, func(a, b string) int { return c.Sessions[a].Seen.Compare(c.Sessions[b].Seen) }))
	}
	secret, x.ID = mark+rand.Text(), hashOf(rand.Text())[:12]
	c.Sessions[hashOf(secret)] = *x
	return secret, nil
}

// AddToken makes an API token of an account and returns it with its secret. Whether the account may call its methods is for the caller to see.
func (s *Store) AddToken(name string, t Token, life time.Duration, now time.Time) (secret string, _ Session, err error) {
	if !identity.ValidAccount(t.Name) || len(t.Methods) == 0 || len(t.Networks) == 0 || len(t.Networks) > maxNetworks || life <= 0 || life > maxTokenLife {
		return "", Session{}, fmt.Errorf("an API token has a name of a-z and 0-9, methods, 1 to %d address ranges, and ends within a year: %w",
			maxNetworks, ErrRule)
	}
	x := Session{Account: name, Began: now, Seen: now, Until: now.Add(life), Token: &t}
	err = s.change(func(c *content) error {
		if !c.Accounts[name].Active() {
			return ErrRevoked
		}
		secret, err = s.begin(c, &x, tokenMark, now)
		return err
	})
	if err != nil {
		return "", Session{}, err
	}
	return secret, x, nil
}

// Holder returns the active or replaced account that has this role and key, or an error matching [ErrRevoked].
func (s *Store) Holder(name string, role identity.Role, key string) (Account, error) {
	a, _ := s.Get(name)
	if !a.Active() && a.UndoUntil.IsZero() || a.Role != role || a.Key == "" || a.Key != key {
		return Account{}, fmt.Errorf("%.64s: %w", name, ErrRevoked)
	}
	return a, nil
}

// Use is one use of a secret.
type Use struct {
	Secret string
	Key    string // as in [Attempt]
	From   netip.Addr

	// Lasting says that a call goes on that began earlier. Age does not end a session under such a call: a recovery may take days.
	Lasting bool
}

// Admit returns whose secret it is, or [ErrSession]. It writes nothing: see [Store.Flush].
func (s *Store) Admit(u Use, now time.Time) (Account, Session, error) {
	hash := hashOf(u.Secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	x, ok := s.content.Sessions[hash]
	if !ok || s.ended(x, now) || !x.takes(u) {
		return Account{}, Session{}, ErrSession
	}
	e, known := s.content.Accounts[x.Account]
	if e.Seen = now; known {
		s.content.Accounts[x.Account] = e
	}
	if end := now.Add(s.policy.Idle); u.Lasting && x.Token == nil && x.Until.Before(end) && now.Sub(x.Began) < maxLasting {
		x.Until = end
	}
	x.Seen, s.touched = now, true
	s.content.Sessions[hash] = x
	return e.Account, x, nil
}

// LastUse returns when an account last signed in or made a call, also in a session that has ended; zero if never.
func (s *Store) LastUse(name string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.content.Accounts[name]
	if e.Seen.After(e.SignedIn) {
		return e.Seen
	}
	return e.SignedIn
}

// maxLasting is the age at which a session ends under any call.
const maxLasting = 14 * 24 * time.Hour

func (x Session) takes(u Use) bool {
	switch {
	case x.Key != u.Key:
		return false
	case x.Token != nil:
		return slices.ContainsFunc(x.Token.Networks, func(p netip.Prefix) bool { return p.Contains(u.From) })
	}
	return x.Key != "" || identity.Host(x.From) == identity.Host(u.From)
}

// Flush writes when sessions were used last. What a crash loses of that lets them end sooner, never later.
func (s *Store) Flush() error {
	s.mu.Lock()
	touched := s.touched
	s.mu.Unlock()
	if !touched {
		return nil
	}
	return s.change(func(*content) error { return nil })
}

// Sessions returns the sessions and API tokens that have not ended, oldest first: of one account, or of all if name is empty.
func (s *Store) Sessions(name string, now time.Time) []Session {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.DeleteFunc(slices.Collect(maps.Values(s.content.Sessions)), func(x Session) bool {
		return s.ended(x, now) || name != "" && x.Account != name
	})
	slices.SortFunc(all, func(a, b Session) int { return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID)) })
	return all
}

// Revoke ends a session or API token by its ID: of one account, or of any if name is empty.
func (s *Store) Revoke(name, id string) error {
	return s.change(func(c *content) error {
		before := len(c.Sessions)
		maps.DeleteFunc(c.Sessions, func(_ string, x Session) bool { return x.ID == id && (name == "" || x.Account == name) })
		if len(c.Sessions) == before {
			return fmt.Errorf("session %.12q: %w", id, ErrUnknown)
		}
		return nil
	})
}

// SessionID returns that of a person's session, "" if it does not count. Unlike [Store.Admit] it does not keep it from ending.
func (s *Store) SessionID(u Use, now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x, ok := s.content.Sessions[hashOf(u.Secret)]; ok && x.Token == nil && !s.ended(x, now) && x.takes(u) {
		return x.ID
	}
	return ""
}
