package integration

import (
	"context"
	"slices"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// partnerAnswers has the centre look for copies of its bundles. A partner without a reply is off.
func (c shareCentre) partnerAnswers(reply *nodepb.PositionReply) {
	c.t.Helper()
	at := cluster.Position{PositionReply: reply}
	if reply == nil {
		at.Err = rpc.ErrNoLeader
	}

	_, err := c.Recovery.BundleCopiesJob(func(_ context.Context, ids []string) map[string]cluster.Position {
		return map[string]cluster.Position{ids[0]: at}
	}).Run(c.t.Context())
	fixture.Must(c.t, err)
}

func (c shareCentre) position() *nodepb.PositionReply {
	return &nodepb.PositionReply{AppliedIndex: c.Ledger.State().Applied()}
}

func (c shareCentre) wantKeepEarlier(when string, centre, ca bool) {
	c.t.Helper()
	all, err := recovery.SharesServer{Service: c.Recovery}.Show(c.Caller(c.t, "jia", identity.Custodian), &nodepb.ShowSharesRequest{})
	fixture.Must(c.t, err)
	if x, y := all.GetCentre().GetKeepEarlier(), all.GetCa().GetKeepEarlier(); x != centre || y != ca {
		c.t.Errorf("%s: keep the old shares of the centre %t, of the CA %t; want %t, %t", when, x, y, centre, ca)
	}
}

// renew retires the keys or replaces the CA. That takes effect with the next run of the job.
func (c shareCentre) renew(method func(context.Context, *nodepb.SplitAmongRequest) (*nodepb.SharesReply, error)) {
	c.t.Helper()
	_, err := method(c.Caller(c.t, "jia", identity.Operator), &nodepb.SplitAmongRequest{Holders: []string{"jia", "yi", recovery.Envelope}, Threshold: 2})
	fixture.Must(c.t, err)
	c.collect("jia")
	c.collect("yi")
}

func TestFirstSharesCountOnceAPartnerHasTheirBundle(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	c.Accepted(t, "one")
	c.Register(t)
	partner := fixture.MemberOf(t, "330100")
	partner.Voter = false
	c.Enrol(t, partner)
	c.splitAndCollect()

	want := func(when string, elsewhere bool) {
		t.Helper()
		onlyHere, err := c.Recovery.FirstBundleOnlyHere()
		if opens := c.Recovery.SharesOpen(fixture.Owned); err != nil || onlyHere == elsewhere || opens != elsewhere {
			t.Errorf("%s: only here %t, %v, shares open a copy %t", when, onlyHere, err, opens)
		}
	}
	c.partnerAnswers(nil)
	want("partner off", false)
	c.partnerAnswers(c.position())
	want("partner has caught up", true)
}

func TestOldSharesAreKeptUntilAPartnerHasTheBundle(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newShareCentre(t, "jia", "yi")
	partner := fixture.MemberOf(t, "330100")
	partner.Voter = false
	c.Enrol(t, partner)
	c.splitAndCollect()
	c.wantKeepEarlier("first split", false, false)

	behind := c.position()
	c.splitAndCollect()
	for when, reply := range map[string]*nodepb.PositionReply{
		"partner off": nil, "partner behind": behind,
		"partner diverged":             {AppliedIndex: 1000, Diverged: true},
		"partner with another history": {AppliedIndex: 1000, PublishedSize: 1000},
	} {
		c.partnerAnswers(reply)
		c.wantKeepEarlier(when, true, true)
	}
	if got := c.Recovery.EscrowState(t.Context()); got != "uncopied" {
		t.Errorf("EscrowState = %q; want uncopied", got)
	}

	c.partnerAnswers(c.position())
	c.restart()
	c.partnerAnswers(nil)
	c.wantKeepEarlier("partner caught up, and off again", false, false)

	c.renew(recovery.SharesServer{Service: c.Recovery}.ReplaceCA)
	behind = c.position()
	c.partnerAnswers(behind)
	c.runJob()
	c.partnerAnswers(behind)
	c.wantKeepEarlier("partner has the bundle, but the former CA", false, true)
	c.partnerAnswers(c.position())
	c.wantKeepEarlier("partner has the new CA", false, false)

	c.renew(recovery.SealingKeysServer{Service: c.Recovery}.Retire)
	if c.runJob(); c.status().GetKeysRetiredAtMillis() == 0 {
		t.Error("the retirement waits for the partner")
	}
	c.wantKeepEarlier("keys retired", true, true)
}

func TestOldSharesAreKeptUntilASetHasTheBundle(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	c := withTwoHolders(t, v.Centre)
	fixture.Must(t, c.Accounts.SetStaffing(account.Small))
	c.RegisteredRecords(t, "one")
	c.splitAndCollect()
	c.splitAndCollect()
	c.wantRecoverable("blocked no_set keep_earlier", 1)
	v.fill("a", 0)
	c.wantKeepEarlier("set written", false, false)

	c.renew(recovery.SharesServer{Service: c.Recovery}.ReplaceCA)
	v.fill("a", 0)
	c.runJob()
	c.wantKeepEarlier("the set has the former CA", false, true)
	c.wantRecoverable("blocked set_before_split", 1)
	v.fill("a", 0)
	c.wantKeepEarlier("the set has the new CA", false, false)
}

func TestSetFromBeforeASplitDoesNotCount(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	c := withTwoHolders(t, v.Centre)
	fixture.Must(t, c.Accounts.SetStaffing(account.Small))
	c.Rule(t, func(p *registrypb.Protection) {
		p.Classes = []*registrypb.ProtectionClass{{Name: "standard", Copies: 3, Media: 1, MediaDays: 30}}
	})
	c.RegisteredRecords(t, "one")

	addToTape := func() {
		req := v.request("a")
		req.Medium = "ltfs"
		v.await(v.Write(v.ctx, req))
	}
	wantCounted := func(when string, want bool) {
		t.Helper()
		safety, err := c.Offsite.Safety(v.ctx)
		fixture.Must(t, err)
		sets, err := v.Show(v.ctx, nil)
		fixture.Must(t, err)

		obstacle, escrowed := safety.GetSets()[0].GetObstacle(), sets.GetSets()[0].GetEscrowed()
		lacks := slices.ContainsFunc(safety.GetRepositories()[0].GetShortfalls(), func(x *nodepb.PlanShortfall) bool { return x.GetLack() == "medium" })
		if (obstacle == "") != want || escrowed != want || lacks == want {
			t.Errorf("%s: obstacle %q, escrowed %t, the class lacks a set %t; want the set to count: %t", when, obstacle, escrowed, lacks, want)
		}
	}

	c.splitAndCollect()
	addToTape()
	wantCounted("written", true)
	c.splitAndCollect()
	wantCounted("split again", false)
	addToTape()
	wantCounted("added to", true)

	partner := fixture.MemberOf(t, "330100")
	partner.Voter = false
	c.Enrol(t, partner)
	c.partnerAnswers(nil)
	c.wantKeepEarlier("the set has the bundles, and the partner has not", true, true)
}
