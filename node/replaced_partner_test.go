package node

import (
	"errors"
	"strings"
	"testing"

	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/guard"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// approvePurge has two officers order a purge, and returns a function that says what it waits for.
func (c *liveCentre) approvePurge(rec *registrypb.Record) (show func() *nodepb.RecordPurge) {
	c.t.Helper()
	server := func() purge.Server { return purge.Server{Service: c.node().services.Purge} }
	p, err := server().Block(c.asRegistrar(), &nodepb.BlockRecordRequest{Number: rec.GetNumber(), Reason: "涉密"})
	fixture.Must(c.t, err)
	_, err = server().Approve(c.as("deputy"), &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()})
	fixture.Must(c.t, err)

	return func() *nodepb.RecordPurge {
		p, err := server().Show(c.asRegistrar(), &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
		fixture.Must(c.t, err)
		return p
	}
}

func TestPartnerThatIsBeingReplacedStillCounts(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	partner.holds(founder)
	await(t, "the guardian", func() bool {
		guardians, _ := founder.node().ledger.State().Guardians(founder.cfg.Centre, nil, 0)
		return len(guardians) == 1
	})
	submit := founder.newUnit()
	classified := submit("classified")
	await(t, "the partner's copy", func() bool {
		copies, _ := founder.node().ledger.State().OffsiteCopies(founder.node().current(t, classified))
		return len(copies) > 0
	})
	show := founder.approvePurge(classified)
	waitsFor := func(text string) {
		t.Helper()
		await(t, "a purge that says "+text, func() bool { return strings.Contains(show().GetWaitsFor(), text) })
	}
	waitsFor("the purge goes on by itself")

	partner.stop()
	founder.withLeader(func() error {
		_, err := founder.node().services.Cluster.InviteWith(t.Context(), &nodepb.InviteRequest{Code: partner.cfg.Centre, Replace: true}, nil)
		return err
	})
	waitsFor("is being replaced")
	waiting := submit("meanwhile")
	founder.wantUnvouched(waiting)
	guards := guard.Server{Service: founder.node().services.Guard}
	_, err := guards.TurnOff(founder.asRegistrar(), nil)
	wantRefusal(t, "turning the guard off", err, "deletion.guardian_replaced")

	// The way on ends the wait for certificates, and is no short cut around the guardian.
	network := cluster.NetworkServer{Service: founder.node().services.Cluster}
	prepared, err := network.PrepareRemoval(founder.asRegistrar(), &nodepb.PrepareRemovalRequest{Code: partner.cfg.Centre, Reason: "不再恢复"})
	fixture.Must(t, err)
	_, err = network.Remove(founder.as("deputy"), &nodepb.RemoveRequest{Code: partner.cfg.Centre, Id: prepared.GetMember().GetMember().GetRemoval().GetId()})
	fixture.Must(t, err)
	founder.awaitCertificate(waiting)
	waitsFor("guards this one no more")
	_, err = guards.TurnOff(founder.asRegistrar(), nil)
	wantRefusal(t, "turning the guard off after the removal", err, "deletion.guardian_left")
	err = founder.node().base.Storage.Issue(t.Context(), &registrypb.ReleaseRecords{Terms: &registrypb.OrderTerms{}})
	wantRefusal(t, "the order of a disposal", err, "deletion.guardian_left")
}

func TestNothingIsDestroyedWhileTheServerWithholds(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	rec := founder.newUnit()("classified")
	partner.stop()
	founder.stop()
	founder.start()
	founder.wantWithheld()

	show := founder.approvePurge(rec)
	await(t, "the purge to wait", func() bool { return strings.Contains(show().GetWaitsFor(), "was not put back") })
	order := &registrypb.ReleaseRecords{Terms: &registrypb.OrderTerms{Reason: registrypb.OrderReason_ORDER_REASON_PURGE}}
	if err := founder.node().base.Storage.Issue(t.Context(), order); !errors.Is(err, registry.ErrRebuilding) {
		t.Errorf("the order of a purge: %v; want ErrRebuilding", err)
	}

	founder.ruleOutRollback()
	await(t, "the purge", func() bool { return show().GetState() != "approved" })
}
