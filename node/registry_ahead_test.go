package node

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/guard"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// putRegistryAhead commits an entry of a clock that is a year ahead at this node, which votes alone.
func (n *Node) putRegistryAhead(t *testing.T) {
	t.Helper()
	command := fixture.NoteKeys()
	command.AtMillis = time.Now().AddDate(1, 0, 0).UnixMilli()
	entry, err := registry.EncodeEntry(command)
	fixture.Must(t, err)
	_, _, err = n.raft.Propose(t.Context(), entry)
	fixture.Must(t, err)
}

func TestCentresJoinAndLeaveARegistryThatIsAhead(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	founder := all[0]
	founder.node().putRegistryAhead(t)

	voter := founder.admit("330100", true)
	awaitWhole(t, founder, voter)

	command := fixture.NoteKeys()
	command.AtMillis = time.Now().AddDate(2, 0, 0).UnixMilli()
	entry, err := registry.EncodeEntry(command)
	fixture.Must(t, err)
	if voter.node().accept(entry) == nil {
		t.Error("once it votes, it takes an entry that moves the registry further ahead")
	}

	network := cluster.NetworkServer{Service: founder.node().services.Cluster}
	leaving := founder.admit("330200", false)
	awaitWhole(t, founder, voter, leaving)
	prepared, err := network.PrepareRemoval(founder.as("zhang"), &nodepb.PrepareRemovalRequest{Code: "330200", Reason: "机构撤并"})
	fixture.Must(t, err)
	_, err = network.Remove(founder.as("li"), &nodepb.RemoveRequest{Code: "330200", Id: prepared.GetMember().GetMember().GetRemoval().GetId()})
	fixture.Must(t, err)
	awaitWhole(t, founder, voter)
}

// The only voter is replaced, with the CA. Its partner guards it.
func TestRecoveryAndPurgeInARegistryThatIsAhead(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	partner.holds(founder)
	founder.node().putRegistryAhead(t)
	rec := founder.newUnit()("classified")
	await(t, "the copy", func() bool {
		copies, _ := founder.node().ledger.State().OffsiteCopies(rec)
		return len(copies) > 0
	})
	shares := founder.split()
	secrets, err := shares.CentreSecrets("test", "330000")
	fixture.Must(t, err)
	await(t, "a guardian", func() bool {
		guardians, _ := founder.node().ledger.State().Guardians("330000", nil, 0)
		return len(guardians) == 1
	})
	settle(t, founder, partner)
	founder.stop()

	fixture.Must(t, partner.declare(founder))
	machine := newLiveCentre(t, "330000")
	fixture.Must(t, machine.recoverWith(partner.recoveryCode(replacement.WayLead), shares))
	machine.start()
	awaitWhole(t, machine, partner)
	report, err := machine.node().Recover(t.Context(), &secrets[0], nil, servicetest.Quiet)
	if err != nil || report.GetRecords() != 1 || len(report.GetLost()) > 0 {
		t.Fatalf("the recovery reports %v, %v; want the record back", report, err)
	}
	fixture.Must(t, machine.node().ledger.Gaps().Confirm())

	blocked, err := machine.block(rec)
	fixture.Must(t, err)
	_, err = purge.Server{Service: machine.node().services.Purge}.Approve(machine.as("li"), &nodepb.ApprovePurgeRequest{Number: rec.GetNumber(), Id: blocked.GetId()})
	fixture.Must(t, err)

	guardian := guard.Server{Service: partner.node().services.Guard}
	var shown *nodepb.GuardsReply
	await(t, "the request at the guardian", func() bool {
		shown, _ = guardian.Show(partner.as("zhang"), nil)
		return len(shown.GetRequests()) > 0
	})
	_, err = guardian.Decide(partner.as("zhang"), &nodepb.DecideDeletionRequest{Id: shown.GetRequests()[0].GetId(), Agree: true})
	fixture.Must(t, err)
	await(t, "the purge", func() bool { return machine.node().current(t, rec).GetPurgedAtMillis() != 0 })
}

func TestALossIsRegisteredInARegistryThatIsAhead(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	silent, other := w.addHolder(t, "330100", 0), w.addHolder(t, "330200", 0)
	rec := w.Expired(t, largeText(1, "lost"))[0]
	w.settle(t)
	w.pass(t, 366*oneDay)
	w.ahead.Store(0)

	w.loseWithout(t, silent, rec, dataLoss, w.Node, other)
	if !registry.Lost(w.current(t, rec)) {
		t.Error("the loss is not registered")
	}
}

func TestAHolderWaitsItsOwnTimeForAnOrderThatIsDatedAhead(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "good")
	holder := w.addHolder(t, "330100", 30*oneDay)
	w.settle(t)
	files, _ := w.onDisk(t, fixture.Owned)
	w.pass(t, 366*oneDay)
	w.ahead.Store(0)
	fixture.Must(t, (&guardedNetwork{orderNetwork: w, t: t}).order(unusedOrder(), files, nil))

	for _, days := range []time.Duration{0, 29, 31} {
		w.ahead.Store(int64(days * oneDay))
		w.settle(t)
		held, _ := holder.onDisk(t, fixture.Owned)
		if has := slices.Contains(held, files[0]); has != (days < 30) {
			t.Errorf("after %d days the holder has the files: %t", days, has)
		}
	}
}

// purgeWithTwoGuardians approves a purge, and returns the guardian whose turn comes second.
func (w *guardedNetwork) purgeWithTwoGuardians(before func()) (rec *registrypb.Record, second *guardedNetwork) {
	holder := w.addHolder(w.t, "330200", 30*oneDay)
	second = &guardedNetwork{
		orderNetwork: w.orderNetwork, t: w.t, holder: holder, guardian: guard.Server{Service: holder.services.Guard},
		officer: rpc.WithCaller(w.t.Context(), identity.Peer{Subject: identity.Subject{Code: "330200", Account: "zhao"}}),
	}

	rec = w.Expired(w.t, "classified")[0]
	before()
	w.purge(rec, "deputy")
	return rec, second
}

func (w *guardedNetwork) wantNoRequest() {
	w.t.Helper()
	if shown, err := w.guardian.Show(w.officer, nil); err != nil || len(shown.GetRequests()) > 0 {
		w.t.Fatalf("Show = %v, %v; want no request yet", shown, err)
	}
}

func TestAPurgePassesASilentGuardianWhileTheRegistryIsAhead(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	rec, second := w.purgeWithTwoGuardians(func() {
		w.pass(t, 366*oneDay)
		w.ahead.Store(0)
	})

	w.pass(t, 23*time.Hour)
	w.orderPurges()
	second.wantNoRequest()

	w.pass(t, 2*time.Hour)
	w.orderPurges()
	second.agree()
	w.orderPurges()
	if w.current(t, rec).GetPurgedAtMillis() == 0 {
		t.Error("the record is not purged")
	}
}

func TestTheNextGuardianIsAskedAsSoonAsOneHasLeft(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	rec, second := w.purgeWithTwoGuardians(func() {})
	second.wantNoRequest()

	w.revoke(t, w.holder)
	_, err := w.Purge.Jobs()[0].Run(t.Context())
	fixture.Must(t, err)
	second.request()
	shown, err := purge.Server{Service: w.Purge}.Show(w.Caller(t, "registrar", identity.Registrar), &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
	if err != nil || !strings.Contains(shown.GetWaitsFor(), "330200") {
		t.Errorf("the purge waits for %q, %v; want the next guardian", shown.GetWaitsFor(), err)
	}
}

func TestAVoterThatWasOffFollowsARegistryThatIsAhead(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, true, true)
	away := all[2]
	away.stop()

	// The others take the date, as they would under wrong clocks.
	for _, c := range all[:2] {
		c.node().votersReached.Store(math.MaxInt64)
	}
	command := fixture.NoteKeys()
	command.AtMillis = time.Now().AddDate(1, 0, 0).UnixMilli()
	entry, err := registry.EncodeEntry(command)
	fixture.Must(t, err)
	await(t, "the entry", func() bool {
		return slices.ContainsFunc(all[:2], func(c *liveCentre) bool {
			_, _, err := c.node().raft.Propose(t.Context(), entry)
			return err == nil
		})
	})

	away.start()
	await(t, "the voter's replica", func() bool { return away.node().ledger.State().NowMillis() >= command.GetAtMillis() })

	command.AtMillis = time.Now().AddDate(2, 0, 0).UnixMilli()
	entry, err = registry.EncodeEntry(command)
	fixture.Must(t, err)
	if err := away.node().accept(entry); !errors.Is(err, registry.ErrFuture) {
		t.Errorf("an entry that the others have not reached: %v; want ErrFuture", err)
	}
}

func TestOnlyARecoveryEnrolsWhileNoClockCanBeNoted(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	founder := newLiveCentre(t, "330000")
	founder.cfg.Level = 8
	_, err := cluster.Found(founder.cfg, cluster.FoundOptions{Name: "test"})
	fixture.Must(t, err)
	founder.start()
	await(t, "the founding", func() bool { return founder.network() != nil })
	lost := founder.admit("330100", false)
	awaitWhole(t, founder, lost)
	founder.node().putRegistryAhead(t)

	invitation, err := founder.node().services.Cluster.InviteWith(t.Context(), &nodepb.InviteRequest{Code: "330200"}, nil)
	fixture.Must(t, err)
	if _, err := cluster.Enrol(t.Context(), newLiveCentre(t, "330200").cfg, invitation.GetToken(), false); !errors.Is(err, registry.ErrInvitationExpired) {
		t.Errorf("an invitation of unknown age: %v; want ErrInvitationExpired", err)
	}

	lost.stop()
	fixture.Must(t, founder.declare(lost))
	fixture.Must(t, newLiveCentre(t, "330100").recoverWith(founder.recoveryCode(replacement.WayInvite), nil))
}
