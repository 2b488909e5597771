package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestNothingLeavesBeforeLaterDecisionsAreConfirmed(t *testing.T) {
	t.Parallel()
	media := t.TempDir()
	c, ctx := newTestCentre(t, servicetest.Waiting(0), func(c *config.Config) { c.Carriers.Folders = []string{media} }), t.Context()
	c.staffSmall(t)
	first, second := c.serveTwo(t, c.guard(), c.registerServices)
	records := c.Expired(t, "held", "classified", "expired")
	c.Certify(t)
	_, err := first.Disposals.Hold(ctx, &nodepb.HoldRecordRequest{Number: records[0].GetNumber(), Reason: "诉讼"})
	fixture.Must(t, err)

	const refusal = "decisions.unconfirmed"
	c.Jump(t, "330100", false)
	fixture.Must(t, c.ledger.CheckDecisions("330000"))
	c.Jump(t, "330200", true)

	for _, short := range strings.Fields("Uses/Restore Items/Get Readers/Serve Viewer/RecordPage Openings/Publish Custody/Export Disposals/Release") {
		method := access.Full(short)
		wantRefusal(t, short, invoke(ctx, first, method, newMessage(access.Descriptor(method).Input())), refusal)
	}
	_, err = first.OfflineSets.Write(ctx, &nodepb.WriteSetRequest{Set: "r", Readable: true, Medium: "drive", Folder: media, OwnDisk: true})
	wantRefusal(t, "a readable set", err, refusal)
	_, err = (&resticDoor{n: c.Node}).open(c.Caller(t, zhang, identity.Custodian), records[0].GetRepository())
	wantRefusal(t, "restic", err, refusal)
	for number, name := range registrypb.OrderReason_name {
		if reason := registrypb.OrderReason(number); reason != registrypb.OrderReason_ORDER_REASON_PURGE {
			wantRefusal(t, name, c.base.Storage.Issue(ctx, &registrypb.ReleaseRecords{Terms: &registrypb.OrderTerms{Reason: reason}}), refusal)
		}
	}

	// Submissions, blocks and purges go on.
	c.RegisteredRecords(t, "new")
	c.FinishPurge(t, c.Block(t, records[1].GetNumber()))

	hasTask := func() bool {
		inbox, err := first.Inbox.List(ctx, &nodepb.DueRequest{})
		fixture.Must(t, err)
		return slices.ContainsFunc(inbox.GetItems(), func(i *nodepb.DueItem) bool { return i.GetKind() == "later_decisions" })
	}
	shown, err := first.LaterDecisions.Show(ctx, &nodepb.ShowLaterDecisionsRequest{})
	if logged := shown.GetLogged(); err != nil || !hasTask() || len(logged) != 1 || logged[0].GetObject() != records[0].GetNumber() {
		t.Fatalf("Show = %v, %v; want a task, and the hold from the audit log", shown, err)
	}

	_, err = first.LaterDecisions.Confirm(ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: 1})
	wantRefusal(t, "a confirmation for the first recovery alone", err, "decisions.changed")
	_, err = first.LaterDecisions.Confirm(ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: shown.GetRecoveries()})
	wantRefusal(t, "before the approval", c.ledger.CheckDecisions("330000"), refusal)
	_, err = second.Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: waitingID(t, err), Approve: true})
	fixture.Must(t, err)

	fixture.Must(t, c.services.Decisions.Restrict(nodepb.Uses_Restore_FullMethodName))
	if d := c.Destroyed(t, records[2]); hasTask() || d.GetState() != preservation.DisposalDone {
		t.Errorf("after the confirmation, the disposal is %s; want it done, and no task", d.GetState())
	}
}

// confirmDecisions stands for the two officers of a centre.
func (n *Node) confirmDecisions(t *testing.T) {
	t.Helper()
	own, err := n.ledger.State().Member(n.cfg.Centre)
	fixture.Must(t, err)

	c := &registrypb.ConfirmDecisions{Code: own.GetCode(), Serial: own.GetSerial(), Recoveries: 1}
	_, c.Signature, err = n.keys.SignStatement(func(origin string) []byte { return registry.DecisionsStatement(origin, c) })
	fixture.Must(t, err)
	_, err = n.ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_ConfirmDecisions{ConfirmDecisions: c}})
	fixture.Must(t, err)
}

// confirmShown wants a task for later decisions that keeps records in, and ends it.
func (n *Node) confirmShown(officer context.Context, t *testing.T) {
	t.Helper()
	s := n.services.Decisions
	due, errDue := s.Due()
	shown, err := s.Show(officer, nil)
	fixture.Must(t, errors.Join(errDue, err))
	if refusal := s.Restrict(nodepb.Uses_Restore_FullMethodName); len(due) != 1 || shown.GetSinceMillis() <= 0 || refusal == nil {
		t.Fatalf("tasks %v about %v, and a restore: %v; want one task, and a refusal", due, shown, refusal)
	}

	left, err := s.Confirm(officer, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: shown.GetRecoveries()})
	if err != nil || left.GetRecoveries() != 0 || left.GetRestricted() {
		t.Fatalf("Confirm = %v, %v; want nothing left", left, err)
	}
}

func TestReleaseAsksForLaterDecisions(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	release := &nodepb.ReleaseNodeRequest{Rollback: c.rollBack(t)}
	if err := c.services.Decisions.Restrict(nodepb.Uses_Restore_FullMethodName); !errors.Is(err, rpc.ErrRolledBack) {
		t.Errorf("a unit's restore before the release: %v; want ErrRolledBack", err)
	}

	_, err := rollback.Server{Service: c.services.Rollbacks}.Release(c.Caller(t, "operator", identity.Operator), release)
	fixture.Must(t, err)
	c.rewire(t)
	c.confirmShown(c.Caller(t, "registrar", identity.Registrar), t)
}

func TestReplacedServerAsksForLaterDecisions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, lost := all[0], all[1]
	lost.stop()
	fixture.Must(t, founder.declare(lost))
	machine := newLiveCentre(t, lost.cfg.Centre)
	fixture.Must(t, machine.recoverWith(founder.recoveryCode(replacement.WayInvite), nil))
	machine.start()
	settle(t, founder, machine)

	n := machine.node()
	fixture.Must(t, n.services.Reinstate.Restore(t.Context()))
	officer := identity.Peer{Subject: n.services.Cluster.AccountSubject(n.serverID, "registrar", identity.Registrar), Verified: true}
	n.confirmShown(rpc.WithCaller(t.Context(), officer), t)

	machine.stop()
	machine.start()
	for _, c := range []*liveCentre{founder, machine} {
		if due, err := c.node().services.Decisions.Due(); err != nil || len(due) > 0 {
			t.Errorf("tasks at %s: %v, %v; want none", c.cfg.Centre, due, err)
		}
	}
}
