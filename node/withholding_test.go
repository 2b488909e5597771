package node

import (
	"crypto/ed25519"
	"errors"
	"slices"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func (c *liveCentre) ruleOutRollback() {
	c.t.Helper()
	_, err := rollback.Server{Service: c.node().services.Rollbacks}.RuleOut(c.as("zhang"), nil)
	fixture.Must(c.t, err)
}

// wantWithheld wants all that shows, takes or destroys a record refused, and copies and restrictions to go on.
func (c *liveCentre) wantWithheld() {
	c.t.Helper()
	n, ctx := c.node(), c.t.Context()
	for method, open := range map[string]bool{
		"Records/Show": false, "ItemSearch/List": false, "Viewer/RecordPage": false, "Uses/Restore": false, "REST/GET": false,
		"Submissions/Submit": false, "Submissions/Show": false, "Verifications/Ask": false, "Disposals/Release": false,
		"Purges/Block": true, "Disposals/Hold": true, "Browsers/Revoke": true, "Openings/Withdraw": true, "Transfer/Fetch": true,
		"Accounts/SignIn": true, "Rollbacks/RuleOut": true, "LostCentres/Declare": true, "Carriers/Load": true,
	} {
		if err := n.mayCall(ctx, access.Full(method)); (err == nil) != open {
			c.t.Errorf("%s at %s: %v; want it open: %t", method, n.serverID, err, open)
		}
	}
	if n.ready(ctx) == nil || n.ledger.CheckDecisions(c.cfg.Centre) == nil {
		c.t.Error("/verify answers, or a job may delete")
	}

	due, err := n.reminders(c.as("zhang"), &nodepb.DueRequest{})
	if err != nil || !slices.ContainsFunc(due, func(i *nodepb.DueItem) bool { return i.GetKind() == "withheld" }) {
		c.t.Errorf("tasks %v, %v; want one that says why", due, err)
	}
}

func TestServerThatStartsAloneWaitsForAMemberOrAnOfficer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	founder := all[0]
	restart := func() {
		founder.stop()
		founder.start()
	}

	restart() // a lone centre has nobody to wait for
	fixture.Must(t, founder.givesOut())
	partner := founder.admit("330100", false)
	settle(t, founder, partner)
	partner.stop()
	fixture.Must(t, founder.givesOut())

	restart()
	founder.wantWithheld()
	founder.ruleOutRollback()
	fixture.Must(t, founder.givesOut())

	restart() // the word was about the last start
	founder.wantWithheld()
	partner.start()
	await(t, "the partner's answer", func() bool { return founder.givesOut() == nil })
}

func TestDivergedReplicaGivesNothingOut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	c := all[0]
	c.stop()
	fixture.Must(t, datadir.WriteFile(datadir.Verdict.Path(c.cfg), []byte(`{"contradicted_by": ["330100-2", "330200-3"]}`)))
	c.start()

	c.ruleOutRollback() // no word ends this
	wantRefusal(t, "giving out", c.givesOut(), "registry.withheld")
	c.wantWithheld()
}

// keepsFor returns how many restrictions a member keeps for a centre.
func (c *liveCentre) keepsFor(owner *liveCentre) int {
	c.t.Helper()
	return len(c.leave(owner, &nodepb.KeepRestrictionsRequest{}))
}

// leave calls a member in an owner's name.
func (c *liveCentre) leave(owner *liveCentre, req *nodepb.KeepRestrictionsRequest) (names []string) {
	c.t.Helper()
	ctx := rpc.WithCaller(c.t.Context(), identity.Peer{Subject: owner.node().cred.Load().Subject, Verified: true})
	reply, err := witnessing.Server{Service: c.node().services.Witnessing}.KeepRestrictions(ctx, req)
	fixture.Must(c.t, err)
	return reply.GetNames()
}

func (c *liveCentre) hold(rec *registrypb.Record) {
	c.t.Helper()
	req := &nodepb.HoldRecordRequest{Number: rec.GetNumber(), Reason: "诉讼"}
	_, err := preservation.DisposalsServer{Service: c.node().services.Preservation}.Hold(c.as("zhang"), req)
	fixture.Must(c.t, err)
}

func TestRestrictionsWithoutAQuorumComeBackFromAMember(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false, false)
	voter, county, neighbour := all[0], all[1], all[2]
	submit := county.newUnit()
	blocked, held, spared := submit("classified"), submit("in dispute"), submit("harmless")
	settle(t, all...)
	isRestricted := func(c *liveCentre) bool {
		return registry.Blocked(c.node().current(t, blocked)) && len(c.node().current(t, held).GetHolds()) == 1
	}

	voter.stop()
	snapshot := county.snapshot()
	_, err := county.block(blocked)
	fixture.Must(t, err)
	county.hold(held)
	await(t, "the copies of both", func() bool { return neighbour.keepsFor(county) == 2 })

	// What the centre has not signed restricts nothing.
	forged := &nodepb.SignedRestriction{
		Name: "000000000000001,block," + spared.GetNumber() + ",01,00000000.restriction", Signature: make([]byte, ed25519.SignatureSize),
	}
	neighbour.leave(county, &nodepb.KeepRestrictionsRequest{Add: []*nodepb.SignedRestriction{forged}})

	// A snapshot from the same outage differs in nothing else.
	county.putBack(snapshot)
	await(t, "the neighbour's answer", func() bool { return county.givesOut() == nil })
	if !isRestricted(county) || registry.Blocked(county.node().current(t, spared)) {
		t.Fatal("when the county gives out again, it lacks a restriction, or has the forged one")
	}
	neighbour.leave(county, &nodepb.KeepRestrictionsRequest{Drop: []string{forged.GetName()}})

	// Then the disk is lost, and a new server registers them.
	county.stop()
	voter.start()
	await(t, "a quorum", voter.node().services.Cluster.HasQuorum)
	fixture.Must(t, voter.declare(county))
	machine := newLiveCentre(t, county.cfg.Centre)
	fixture.Must(t, machine.recoverWith(voter.recoveryCode(replacement.WayInvite), nil))
	machine.start()
	await(t, "their registration", func() bool { return isRestricted(voter) })
	await(t, "the end of the copies", func() bool {
		machine.node().services.Witnessing.ShareRestrictions(t.Context())
		return neighbour.keepsFor(machine) == 0
	})
}

// A member may be off from before a block is registered until after it has ended.
func TestRestrictionThatHasEndedDoesNotComeBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	voter, county := all[0], all[1]
	rec := county.newUnit()("harmless")
	settle(t, all...)

	voter.stop()
	_, err := county.block(rec)
	fixture.Must(t, err)
	copies := county.node().base.Outbox.RestrictionFiles()
	voter.start()
	await(t, "the registered block", func() bool { return !county.node().ledger.IsPending(ledger.Block, rec.GetNumber(), nil) })
	_, err = purge.Server{Service: county.node().services.Purge}.Unblock(county.as("li"), &nodepb.BlockRecordRequest{Number: rec.GetNumber(), Reason: "误封"})
	fixture.Must(t, err)
	settle(t, all...)

	county.stop()
	county.start()
	outbox := county.node().base.Outbox
	fixture.Must(t, outbox.TakeBack(copies[0]))
	if registry.Blocked(county.node().current(t, rec)) || !outbox.IsSettled(copies[0].Name) {
		t.Error("the block counts again, or the member has to keep it")
	}
	if err := outbox.TakeBack(ledger.RestrictionFile{Name: "../" + copies[0].Name}); !errors.Is(err, registry.ErrMalformed) {
		t.Errorf("a name with a path: %v; want ErrMalformed", err)
	}
}
