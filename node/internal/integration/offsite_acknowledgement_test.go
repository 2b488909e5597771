package integration

import (
	"errors"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

func TestAnAcknowledgementCoversOnlyWhatWasMeasured(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(c *config.Config) { c.AuditEvery = 0 })
	ctx, now := c.Caller(t, "operator", identity.Operator), time.Now()
	server := func() offsite.ShortfallsServer { return offsite.ShortfallsServer{Service: c.Offsite} }
	wantWarnings := func(when string, at time.Time, copies, voters bool) {
		t.Helper()
		due, err := c.Offsite.DueCopies(at, at)
		if until := c.Offsite.VotersAcknowledgedUntil(at); err != nil || len(due) > 0 != copies || until == 0 != voters {
			t.Errorf("%s: due %v, %v, voters acknowledged until %d; want warnings: %t, %t", when, due, err, until, copies, voters)
		}
	}
	c.RegisteredRecords(t, "one")
	if _, err := server().Measure(ctx, nil); !errors.Is(err, rpc.ErrState) {
		t.Errorf("without a copy: %v", err)
	}

	c.copyHolder(t, "330100")
	known, err := server().Measure(ctx, nil)
	fixture.Must(t, err)
	wantWarnings("before", now, true, true)
	fixture.Must(t, errorOf(server().Acknowledge(ctx, known)))
	c.Rewire(t)
	wantWarnings("after a restart", now.AddDate(0, 11, 0), false, false)
	wantWarnings("after a year", now.AddDate(1, 0, 1), true, true)
	safety, err := c.Offsite.Safety(ctx)
	fixture.Must(t, err)
	if r := safety.GetRepositories()[0]; r.GetMet() || len(r.GetShortfalls()) == 0 || r.GetAcknowledgedUntilMillis() == 0 {
		t.Errorf("%v; want it acknowledged, and not met", r)
	}

	c.Rule(t, func(p *registrypb.Protection) {
		p.Classes = []*registrypb.ProtectionClass{{Name: "standard", Copies: 4}}
	})
	wantWarnings("under a stricter class", now, true, false)
	if _, err := server().Acknowledge(ctx, known); !errors.Is(err, rpc.ErrState) {
		t.Errorf("with outdated figures: %v", err)
	}
	c.Enrol(t, fixture.MemberOf(t, "330300"))
	wantWarnings("with a third member", now, true, true)
}
