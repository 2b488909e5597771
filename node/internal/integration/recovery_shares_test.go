package integration

import (
	"errors"
	"testing"
	"time"

	"dengbei/node/account"
	"dengbei/node/escrow"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/rpc"
)

func TestSharesBelongToTheirHolders(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s, holders := c.Recovery, []string{"jia", "yi", "bing"}
	for _, name := range holders {
		_, err := c.Accounts.Assign(account.Assignment{Name: name, Role: identity.Custodian}, time.Now())
		fixture.Must(t, err)
	}
	wantAlarms := func(when string, n int) {
		t.Helper()
		if got, err := s.ShareAlarms(); err != nil || len(got) != n {
			t.Errorf("%s: alarms %v, %v; want %d", when, got, err, n)
		}
	}
	collect := func(name string, ca bool) (string, error) {
		return s.CollectShare(c.Caller(t, name, identity.Custodian), ca)
	}
	fixture.Must(t, s.SplitAmong(t.Context(), holders, 2))
	fixture.Must(t, s.LoadShares()) // as after a restart
	wantAlarms("before the collection", 2)
	secrets := map[bool]identity.Secret{}
	for _, ca := range []bool{false, true} {
		var shares []identity.Share
		for _, name := range holders[:2] {
			text, err := collect(name, ca)
			share, unread := identity.ParseShare([]byte(text))
			fixture.Must(t, errors.Join(err, unread))
			shares = append(shares, share)
		}
		var err error
		secrets[ca], err = identity.Combine(shares)
		fixture.Must(t, err)
	}
	wantAlarms("after it", 0)
	bundles, err := c.Ledger.State().CAEscrows()
	fixture.Must(t, err)
	for ca, secret := range secrets {
		if _, err := escrow.OpenCA(secret, bundles[0].Sealed); (err == nil) != ca {
			t.Errorf("shares of the CA: %t; opening it: %v", ca, err)
		}
	}

	fixture.Must(t, s.DropShares(time.Now()))
	for _, name := range []string{"jia", "stranger"} {
		if _, err := collect(name, false); !errors.Is(err, rpc.ErrNotFound) {
			t.Errorf("%s collects: %v", name, err)
		}
	}
	fixture.Must(t, c.Accounts.CloseAccount("yi"))
	wantAlarms("after a holder has left", 2)
	_, err = collect("bing", false)
	fixture.Must(t, err)
	wantAlarms("after the last has collected one", 1)
}
