package integration

import (
	"context"
	"errors"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/people/features"
	"dengbei/node/rpc"
)

func TestUsed(t *testing.T) {
	const recheckAfter = 10 * time.Second

	var used bool
	var failure error
	asked := 0
	c := &features.Cache{Probes: []features.Probe{{Name: "series", Method: "Series/List", Used: func(context.Context) (bool, error) {
		asked++
		return used, failure
	}}}}
	start := time.Now()
	check := func(account string, role identity.Role, after time.Duration, want bool, wantAsked int) {
		t.Helper()
		ctx := rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Account: account, Roles: []identity.Role{role}}})
		if got := len(c.Used(ctx, start.Add(after))) > 0; got != want || asked != wantAsked {
			t.Errorf("%s after %s: used %t, %d probes so far; want %t, %d", account, after, got, asked, want, wantAsked)
		}
	}
	check("a", identity.Registrant, 0, false, 1)
	used = true
	check("a", identity.Registrant, time.Second, false, 1)
	check("a", identity.Registrant, recheckAfter, true, 2)
	check("a", identity.Registrant, time.Hour, true, 2)
	check("c", identity.Operator, 0, false, 2) // has no right to the list
	used, failure = false, errors.New("the catalogue is away")
	check("b", identity.Registrant, 0, true, 3)
	failure = nil
	check("b", identity.Registrant, 0, false, 4) // neither the failure nor another unit's answer was kept
}
