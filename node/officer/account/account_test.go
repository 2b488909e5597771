package account

import (
	"errors"
	"net/netip"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/node/identity"
)

const password = "Pension-file-1987"

var (
	noon   = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	office = netip.MustParseAddr("192.0.2.7")
	policy = Policy{PasswordLength: 12, PasswordAge: 90 * 24 * time.Hour, PasswordHistory: 3, LockAfter: 5, LockFor: time.Hour, Idle: time.Hour, Session: 2 * time.Hour}
)

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: %v; want %v", what, got, want)
	}
}

// clerk is a store with one account, which has signed in at noon.
type clerk struct {
	*Store
	key, seed, secret string
}

func newClerk(t *testing.T, key string) *clerk {
	t.Helper()
	s, err := Open(filepath.Join(t.TempDir(), "accounts.json"), policy)
	want(t, "open", err, nil)
	s.hasher.cost = cost{8, 1}
	c, once := &clerk{Store: s, key: key}, NewOneTimePassword()
	c.seed, err = s.Assign(Assignment{Name: "clerk", Role: identity.Registrar, Key: key}, noon)
	want(t, "assign", errors.Join(err, s.Reset("clerk", once, noon)), nil)
	want(t, "the one-time password alone", c.signIn(once, "", noon), ErrNewPassword)
	want(t, "first sign-in", c.signIn(once, password, noon), nil)
	return c
}

func (c *clerk) signIn(password, next string, at time.Time) error {
	code, err := totp.GenerateCode(c.seed, at)
	if err != nil {
		return err
	}
	secret, _, err := c.SignIn(Attempt{Account: "clerk", Password: password, NewPassword: next, Key: c.key, Code: code, From: office}, at)
	if err == nil {
		c.secret = secret
	}
	return err
}

func (c *clerk) use(u Use, after time.Duration) error {
	_, _, err := c.Admit(u, noon.Add(after))
	return err
}

func TestPasswords(t *testing.T) {
	c, late := newClerk(t, "key"), noon.Add(policy.PasswordAge)
	want(t, "too old", c.signIn(password, "", late), ErrNewPassword)
	for _, weak := range []string{"Short-1", "onlysmalllettershere", "Aa1Aa1Aa1Aa1Aa1", "The-Clerk-of-1987", password} {
		want(t, weak, c.signIn(password, weak, late), ErrWeak)
	}
	want(t, "another", c.signIn(password, password+"!", late), nil)
	want(t, "the one before", c.signIn(password+"!", password, late), ErrWeak)
}

func TestGuessing(t *testing.T) {
	c := newClerk(t, "key")
	for i := range guessesEach + 1 {
		_, _, err := c.SignIn(Attempt{Account: "clerk", Password: password, From: office}, noon)
		want(t, "the password without the key", err, map[bool]error{true: ErrSignIn, false: ErrThrottled}[i < guessesEach])
	}
	want(t, "strangers lock nobody out", c.signIn(password, "", noon), nil)
	var tried atomic.Int64
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			if errors.Is(c.signIn("guess", "", noon), ErrSignIn) {
				tried.Add(1)
			}
		})
	}
	if all.Wait(); int(tried.Load()) != policy.LockAfter {
		t.Errorf("of 50 guesses at once %d were tried; want %d", tried.Load(), policy.LockAfter)
	}
	var err error
	c.Store, err = Open(c.path, policy)
	want(t, "open", err, nil)
	want(t, "locked, after a restart", c.signIn(password, "", noon), ErrLocked)
	want(t, "later", c.signIn(password, "", noon.Add(policy.LockFor)), nil)
}

func TestCodeCountsOnce(t *testing.T) {
	c := newClerk(t, "")
	want(t, "the same code", c.signIn(password, "", noon), ErrSignIn)
	want(t, "the next", c.signIn(password, "", noon.Add(30*time.Second)), nil)
	want(t, "the session", c.use(Use{Secret: c.secret, From: office}, time.Minute), nil)
	want(t, "from elsewhere", c.use(Use{Secret: c.secret, From: office.Next()}, time.Minute), ErrSession)
}

func TestSessionsAndTokensEnd(t *testing.T) {
	c := newClerk(t, "key")
	own := Use{Secret: c.secret, Key: "key"}
	want(t, "without its key", c.use(Use{Secret: c.secret, From: office}, 0), ErrSession)
	want(t, "idle", c.use(own, policy.Idle), ErrSession)
	want(t, "in use", errors.Join(c.use(own, 50*time.Minute), c.use(own, 100*time.Minute)), nil)
	want(t, "old", c.use(own, policy.Session), ErrSession)

	secret, x, err := c.AddToken("clerk", Token{"watch", []string{"Network/Status"}, []netip.Prefix{identity.Host(office)}}, 5*time.Hour, noon)
	token := Use{Secret: secret, From: office}
	want(t, "a token", errors.Join(err, c.use(token, 4*time.Hour)), nil)
	want(t, "from elsewhere", c.use(Use{Secret: secret, From: office.Next()}, 0), ErrSession)
	want(t, "expired", c.use(token, 5*time.Hour), ErrSession)
	want(t, "revoked by another", c.Revoke("other", x.ID), ErrUnknown)
	want(t, "revoke", c.Revoke("clerk", x.ID), nil)
	want(t, "revoked", c.use(token, 0), ErrSession)
}

func TestLastUseOutlastsTheSession(t *testing.T) {
	c := newClerk(t, "key")
	before, _ := c.Get("clerk")
	want(t, "a call", c.use(Use{Secret: c.secret, Key: "key"}, 19*time.Minute), nil)
	want(t, "sign out", c.Revoke("clerk", c.Sessions("clerk", noon)[0].ID), nil)
	if got := c.LastUse("clerk"); !got.Equal(noon.Add(19 * time.Minute)) {
		t.Errorf("LastUse = %v; want 19 minutes after %v", got, noon)
	}
	if after, _ := c.Get("clerk"); !after.SignedIn.Equal(before.SignedIn) {
		t.Errorf("a call has moved the sign-in from %v to %v", before.SignedIn, after.SignedIn)
	}
}

func TestDutiesStayApart(t *testing.T) {
	c := newClerk(t, "key")
	want(t, "one of the three", c.Assignable(Assignment{Name: "clerk", Role: identity.Security, Replace: true}), ErrConflict)
	want(t, "one key twice", c.Assignable(Assignment{Name: "deputy", Role: identity.Registrar, Key: "key"}), ErrConflict)
	want(t, "a centre", c.Assignable(Assignment{Name: "deputy", Role: identity.Centre}), ErrRule)
	_, err := c.Assign(Assignment{Name: "clerk", Role: identity.Custodian, Key: "key", Replace: true}, noon)
	want(t, "the other desk", err, nil)
	want(t, "with the password of the role before", c.signIn(password, "", noon), ErrSignIn)
	_, err = c.Assign(Assignment{Name: "watcher", Role: identity.Auditor}, noon)
	want(t, "the only auditor is suspended", errors.Join(err, c.Suspend("watcher")), ErrConflict)
}

func TestUnwritableFileTellsAGuesserNothing(t *testing.T) {
	c := newClerk(t, "")
	c.path = filepath.Join(c.path, "below a file")
	_, _, err := c.SignIn(Attempt{Account: "clerk", Password: password, From: office}, noon)
	want(t, "the right password without a code", err, ErrSignIn)
}

func TestWhatBeganUnderAClockThatWasAheadStaysEnded(t *testing.T) {
	c, link := newClerk(t, "key"), NewLinkSecret()
	want(t, "a link", c.AssignByLink(Assignment{Name: "new", Role: identity.Registrar}, link, noon), nil)
	check := func(when string, after time.Duration, session, opened error) {
		t.Helper()
		want(t, "the session "+when, c.use(Use{Secret: c.secret, Key: "key"}, after), session)
		_, err := c.OpenLink(link, noon.Add(after))
		want(t, "the link "+when, err, opened)
	}

	want(t, "under a right clock", c.EndMisdated(noon), nil)
	check("under a right clock", 0, nil, nil)

	const correction = -40 * 24 * time.Hour
	check("after the correction", correction, ErrSession, ErrUnknown)
	want(t, "the correction", c.EndMisdated(noon.Add(correction)), nil)
	var err error
	c.Store, err = Open(c.path, policy)
	want(t, "a restart", err, nil)
	check("when the date has come", 0, ErrSession, ErrUnknown)
}
