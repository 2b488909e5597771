package node

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/registry/registrypb"
)

// disposal prepares the destruction of a record, and returns the function that releases it.
func (w *orderNetwork) disposal(t *testing.T, rec *registrypb.Record) (prepare, release func() error) {
	t.Helper()
	x, r := w.DestructionOf(t, rec)
	prepare = func() error {
		_, err := x.Prepare(t.Context(), r)
		return err
	}
	return prepare, func() error {
		_, err := preservation.DisposalsServer{Service: w.services.Preservation}.Release(w.Caller(t, "deputy", identity.Registrar),
			&nodepb.ReleaseDisposalRequest{Id: fmt.Sprintf("%x", x.ID), Witnesses: []string{"甲", "乙"}})
		return err
	}
}

func (n *Node) hasAlarm(kind alarm.Kind) bool {
	return slices.ContainsFunc(n.alarms.With(nil, n.ledger.Now()), func(a alarm.Alarm) bool { return a.Kind == kind })
}

func TestHolderKeepsReleasedFilesWhileTheirReplacementIsDamaged(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	holder := w.addHolder(t, "330100", 0)
	w.settle(t)
	old, _ := holder.onDisk(t, fixture.Owned)
	prepare, release := w.disposal(t, records[0])
	if err := prepare(); err != nil {
		t.Fatal(err)
	}
	w.settle(t)
	if err := release(); err != nil {
		t.Fatal(err)
	}
	w.fetch(t)

	all, _ := holder.onDisk(t, fixture.Owned)
	written := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(old, name) })
	servicetest.Rot(t, holder.pathOf(t, fixture.Owned, written[0]))
	err := holder.base.Storage.FollowAll(t.Context())
	if now, _ := holder.onDisk(t, fixture.Owned); !errors.Is(err, rpc.ErrUndeleted) || !slices.Equal(now, all) || !holder.hasAlarm(alarm.Undeleted) {
		t.Fatalf("with %s damaged: %v, and it has %v; want an alarm, and all of %v", written[0], err, now, all)
	}

	servicetest.Rot(t, holder.pathOf(t, fixture.Owned, written[0])) // flips the bit back
	w.settle(t)
	own, _ := w.onDisk(t, fixture.Owned)
	if held, _ := holder.onDisk(t, fixture.Owned); !slices.Equal(own, held) {
		t.Errorf("once it is sound, the holder has %v; want %v", held, own)
	}
}

func TestOwnerRepairsItsFilesBeforeItDeletes(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	alone := w.dial
	w.addHolder(t, "330100", 0)
	w.settle(t)
	prepare, release := w.disposal(t, records[0])
	old, _ := w.onDisk(t, fixture.Owned)
	for _, name := range old {
		if err := os.Remove(w.pathOf(t, fixture.Owned, name)); err != nil {
			t.Fatal(err)
		}
	}

	linked := w.dial
	w.dial = alone
	if err := prepare(); err == nil || rpc.ReasonOf(err) == "INTERNAL" || !w.hasAlarm(alarm.Undeleted) {
		t.Fatalf("while the holder is away: %v, and the alarms %q; want the cause in both", err, fixture.AlarmTexts(&w.alarms))
	}
	w.dial = linked
	if err := prepare(); err != nil {
		t.Fatal(err)
	}
	w.settle(t)

	all, _ := w.onDisk(t, fixture.Owned)
	for _, name := range all {
		if !slices.Contains(old, name) {
			servicetest.Rot(t, w.pathOf(t, fixture.Owned, name))
		}
	}
	if err := release(); err != nil {
		t.Fatal(err)
	}
	if own := w.Sound(t); servicetest.Has(own, "goes") || !servicetest.Has(own, "stays") {
		t.Error("the repository has not just the record that stays")
	}
}

// The receipts of the other holders may be years old.
func TestOwnerRepairsItsCopyBeforeASurplusOneGoes(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "a record")
	leaving := w.addHolder(t, "330100", 0)
	w.addHolder(t, "330200", 0)
	w.settle(t)
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: "330000",
		Agreement: &registrypb.Agreement{Id: "330100", Owner: "330000", Holder: "330100", Ended: true}}}})
	w.addHolder(t, "330300", 0)
	w.settle(t)

	all, _ := w.onDisk(t, fixture.Owned)
	for _, n := range []*Node{w.Node, w.holders[1], w.holders[2]} {
		servicetest.Rot(t, n.pathOf(t, fixture.Owned, all[0]))
	}
	r, err := w.ledger.State().Repository(fixture.Owned)
	if err == nil {
		err = w.base.Storage.ReleaseSurplusCopies(t.Context(), r)
	}
	if err == nil {
		err = leaving.base.Storage.FollowAll(t.Context())
	}
	if left, _ := leaving.onDisk(t, fixture.Owned); err != nil || len(left) > 0 {
		t.Fatalf("the surplus copy has %v, %v; want it deleted", left, err)
	}
	w.Sound(t)
}

// The holder has not obeyed the order yet, and has lost the packs that replace the old ones.
func TestRecoveryUsesReleasedPacksOfAHolder(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, doomedText, "stays")
	w.Certify(t)
	secret := identity.Secret{1}
	fixture.Must(t, w.Recovery.Escrow(t.Context(), secret, 2, 3))
	holder := w.addHolder(t, "330100", 0)
	w.settle(t)
	old, _ := holder.onDisk(t, fixture.Owned)
	prepare, release := w.disposal(t, records[0])
	fixture.Must(t, prepare())
	w.settle(t)
	fixture.Must(t, release())
	w.fetch(t)

	w.Burn(t)
	all, _ := holder.onDisk(t, fixture.Owned)
	for _, name := range all {
		if strings.HasPrefix(name, "data/") && !slices.Contains(old, name) {
			fixture.Must(t, os.Remove(holder.pathOf(t, fixture.Owned, name)))
		}
	}
	report, err := w.Recovery.Recover(w.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
	if err != nil || report.GetRecords() != 1 || len(report.GetMismatches()) > 0 {
		t.Fatalf("Recover = %v, %v; want the record that stays", report, err)
	}
	if !w.hasText(t, w.repositoryDir(), "stays") || w.hasText(t, w.repositoryDir(), doomedText) {
		t.Error("the packs have not just the record that stays")
	}
}

func TestLostManifestAlarmsOnlyADecidedDeletion(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "stays")
	head, err := w.ledger.State().Head(fixture.Owned)
	if err != nil {
		t.Fatal(err)
	}
	lost, err := digest.FromBytes(digest.SHA256, head.GetDigest())
	if err := errors.Join(err, os.Remove(w.Docs.Path(fixture.Owned, lost)), w.Repos.Close(fixture.Owned, "a manifest is lost")); err != nil {
		t.Fatal(err)
	}
	w.Repos.Forget(fixture.Owned)

	if _, err := w.services.Preservation.Reclaim(t.Context()); err != nil || w.hasAlarm(alarm.Undeleted) {
		t.Errorf("the search for unused files = %v, with the alarms %q; want neither", err, fixture.AlarmTexts(&w.alarms))
	}
	if err := w.base.Storage.RewriteToDelete(t.Context(), fixture.Owned, nil); !errors.Is(err, rpc.ErrLost) || !w.hasAlarm(alarm.Undeleted) {
		t.Errorf("a decided deletion = %v, with the alarms %q; want the loss in both", err, fixture.AlarmTexts(&w.alarms))
	}
}

func TestHolderThatStillFetchesAReplacementRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	old, _ := w.holder.onDisk(t, fixture.Owned)
	w.orderOnly(t, w.another)
	fixture.Must(t, w.base.Storage.FollowAll(t.Context()))
	w.fetch(t)

	all, _ := w.holder.onDisk(t, fixture.Owned)
	written := slices.DeleteFunc(all, func(name string) bool { return slices.Contains(old, name) })
	fixture.Must(t, os.Remove(w.holder.pathOf(t, fixture.Owned, written[0])))
	err := w.holder.base.Storage.FollowAll(t.Context())
	if !errors.Is(err, rpc.ErrUndeleted) || w.holder.hasAlarm(alarm.Undeleted) || !w.hasText(t, w.holder.repositoryDir(), doomedText) {
		t.Fatalf("without %s: %v, alarms %q; want it to wait without an alarm", written[0], err, fixture.AlarmTexts(&w.holder.alarms))
	}

	w.repair(t, w.holder)
	w.settle(t)
	w.wantNowhere(t, doomedText)
}
