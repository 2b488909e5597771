package escrow_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
)

func TestCeremony(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret, shares, err := identity.Split("zj", "330102", 3, 2)
		_, others, err2 := identity.Split("zj", "330102", 3, 2)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		var c escrow.Ceremony
		suspended := ""
		step := func(what, account string, s identity.Share, want error) {
			t.Helper()
			_, err := c.Present(account, s)
			var got identity.Secret
			if err == nil {
				got, err = c.Secret(func(account string) bool { return account != suspended })
			}
			if !errors.Is(err, want) || err == nil && got != secret {
				t.Fatalf("%s: %v; want %v", what, err, want)
			}
		}
		step("one", "custodian", shares[0], identity.ErrTooFewShares)
		step("one person with two", "custodian", shares[1], identity.ErrTooFewShares)
		step("two people with one", "registrar", shares[1], identity.ErrDuplicateShare)
		step("of another split", "auditor", others[0], identity.ErrTooFewShares)
		step("two", "registrar", shares[2], nil)
		shares[0].Value[31] ^= 1
		step("a false one beside them", "operator", shares[0], nil)
		suspended = "registrar"
		step("and one of them is suspended", "operator", shares[0], identity.ErrShare)
		suspended = ""
		time.Sleep(escrow.Kept + time.Second)
		step("the next day", "registrar", shares[2], identity.ErrTooFewShares)
		c.End()
		step("afterwards", "custodian", shares[1], identity.ErrTooFewShares)
	})
}
