package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
	"dengbei/replication/manifest"
)

// guardedNetwork is a guarded centre whose only holder is also its guardian.
type guardedNetwork struct {
	*orderNetwork
	t        *testing.T
	holder   *Node
	guardian guard.Server
	officer  context.Context // there
}

func newGuardedNetwork(t *testing.T) *guardedNetwork {
	w := &guardedNetwork{orderNetwork: newOrderNetwork(t), t: t}
	w.do(guard.Server{Service: w.services.Guard}.TurnOn(w.Caller(t, "registrar", identity.Registrar), nil))
	w.holder = w.addHolder(t, "330100", 30*oneDay)
	w.guardian.Service = w.holder.services.Guard
	w.officer = rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: "330100", Account: "wang"}})
	return w
}

func (w *guardedNetwork) do(_ *nodepb.GuardsReply, err error) {
	w.t.Helper()
	fixture.Must(w.t, err)
}

func (w *guardedNetwork) request() *nodepb.DeletionRequest {
	w.t.Helper()
	shown, err := w.guardian.Show(w.officer, nil)
	if err != nil || len(shown.GetRequests()) != 1 {
		w.t.Fatalf("Show = %v, %v; want one request", shown, err)
	}
	return shown.GetRequests()[0]
}

func (w *guardedNetwork) agree() {
	w.t.Helper()
	w.do(w.guardian.Decide(w.officer, &nodepb.DecideDeletionRequest{Id: w.request().GetId(), Agree: true}))
}

// order releases any files, as a changed program would.
func (w *guardedNetwork) order(c *registrypb.ReleaseRecords, files []string, change func(*registrypb.Manifest)) error {
	return w.base.Storage.Rewrite(w.t.Context(), fixture.Owned, func(r *storage.Rewriter) error {
		return r.ReleaseAndDelete(w.t.Context(), files, func(m *registrypb.Manifest) error {
			if c.Manifest = m; change != nil {
				change(m)
			}
			return w.base.Storage.Issue(w.t.Context(), c)
		})
	})
}

func unusedOrder() *registrypb.ReleaseRecords {
	return &registrypb.ReleaseRecords{Id: storage.NewOrderID(), Terms: &registrypb.OrderTerms{Reason: registrypb.OrderReason_ORDER_REASON_UNUSED_FILES}}
}

func (w *guardedNetwork) holds(when string, want bool, files ...string) {
	w.t.Helper()
	if held, _ := w.holder.onDisk(w.t, fixture.Owned); slices.ContainsFunc(files, func(f string) bool { return slices.Contains(held, f) != want }) {
		w.t.Errorf("%s the holder has %v; want %v there: %t", when, held, files, want)
	}
}

func (w *guardedNetwork) told(text string) {
	w.t.Helper()
	_, err := w.guardian.Job().Run(w.t.Context())
	if all := fixture.AlarmTexts(&w.holder.alarms); err != nil || !strings.Contains(fmt.Sprint(all), text) {
		w.t.Errorf("the holder's alarms are %q, %v; want %q", all, err, text)
	}
}

func TestPersonAgreesToJustWhatIsReleased(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	records := w.Expired(t, "goes", "stays")
	x, r := w.DestructionOf(t, records[0])
	_, err := x.Prepare(t.Context(), r)
	fixture.Must(t, err)
	w.settle(t)
	release := func() error {
		_, err := preservation.DisposalsServer{Service: w.services.Preservation}.Release(w.Caller(t, "deputy", identity.Registrar),
			&nodepb.ReleaseDisposalRequest{Id: fmt.Sprintf("%x", x.ID), Witnesses: []string{"甲", "乙"}})
		return err
	}
	if err := release(); !errors.Is(err, storage.ErrAwaitsPerson) || w.request().GetExcessive() || w.request().GetRecords()[0] != records[0].GetNumber() {
		t.Fatalf("release: %v, request %v; want it to wait", err, w.request())
	}
	w.agree()
	w.Expired(t, "registered meanwhile")
	w.settle(t)

	all, size := w.onDisk(t, r.GetId())
	everything := &registrypb.ReleaseRecords{Id: x.ID, Sealed: x.Order.GetSealed(), Witnesses: x.Order.GetWitnesses(), Terms: &registrypb.OrderTerms{AgreedBy: "wang"}}
	if err := w.order(everything, all, func(m *registrypb.Manifest) { m.SizeBytes += uint64(size) }); !strings.Contains(fmt.Sprint(err), "other amounts") {
		t.Errorf("all files, declared as no bytes: %v", err)
	}
	if err := w.order(everything, all, nil); !errors.Is(err, storage.ErrAwaitsPerson) || !w.request().GetExcessive() || int64(w.request().GetSizeBytes()) != size {
		t.Errorf("all files under the same appraisal: %v, request %v; want another request, with a warning", err, w.request())
	}
	fixture.Must(t, release())
	w.settle(t)
	own, _ := w.onDisk(t, r.GetId())
	if held, _ := w.holder.onDisk(t, r.GetId()); !slices.Equal(own, held) || w.Restore(t, records[0].GetNumber()) == nil {
		t.Errorf("the owner has %v, the holder %v; want the same, without the record", own, held)
	}
}

func TestStandInDoesNotAgreeToHerOwnApproval(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	fixture.Must(t, w.holder.keys.AddRecovered(w.keys.SealingSecrets())) // it reads what a superior would
	w.purge(w.Expired(t, "classified")[0], "wang@330100")
	if _, err := w.guardian.Decide(w.officer, &nodepb.DecideDeletionRequest{Id: w.request().GetId(), Agree: true}); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Decide = %v; want it refused", err)
	}
}

func (w *guardedNetwork) purge(rec *registrypb.Record, approver string) {
	p, by := w.Block(w.t, rec.GetNumber()), rpc.WithCaller(w.t.Context(), identity.Peer{Subject: w.Officer(approver)})
	_, err := purge.Server{Service: w.Purge}.Approve(by, &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()})
	fixture.Must(w.t, err)
	w.orderPurges()
}

func (w *guardedNetwork) orderPurges() {
	for range 2 {
		_, err := w.Purge.Jobs()[0].Run(w.t.Context())
		fixture.Must(w.t, err)
		w.settle(w.t)
	}
}

func TestNothingShortensTheWaitUnderAGuard(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	w.Expired(t, "good")
	w.settle(t)
	good, _ := w.onDisk(t, fixture.Owned)
	fixture.Must(t, w.order(unusedOrder(), good, nil))
	w.told("unusual amount")
	rec := w.Expired(t, "classified")[0]
	classified, _ := w.onDisk(t, fixture.Owned)
	w.settle(t)
	w.purge(rec, "deputy")
	w.holds("before anybody agrees", true, classified...)
	w.agree()
	w.orderPurges()
	w.holds("after the purge", false, classified...)
	w.holds("after the purge", true, good...)
	confirmed := func(want int) {
		t.Helper()
		head, _ := w.ledger.State().Head(fixture.Owned)
		if all, err := w.ledger.State().Deletions(fixture.Owned, head.GetSequence()); len(all) != want {
			t.Errorf("the purge is confirmed by %v, %v; want %d", all, err, want)
		}
	}
	confirmed(1)

	w.do(w.guardian.Stop(w.officer, &nodepb.GuardRequest{Centre: "330000"}))
	w.pass(t, 31*oneDay)
	w.settle(t)
	w.holds("while it is stopped", true, good...)
	w.do(w.guardian.Resume(w.officer, &nodepb.GuardRequest{Centre: "330000"}))
	w.settle(t)
	w.holds("after its wait", false, good...)
	confirmed(2)
}

func TestFormerHolderObeysAnOrderThatAPurgeHasOvertaken(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	former := w.addHolder(t, "330200", 30*oneDay)
	w.Expired(t, "earlier")
	w.settle(t)
	earlier, _ := w.onDisk(t, fixture.Owned)
	fixture.Must(t, w.order(unusedOrder(), earlier, nil))
	rec := w.Expired(t, "classified")[0]
	w.settle(t)

	w.endAgreement(t, former)
	w.purge(rec, "deputy")
	w.agree()
	w.orderPurges()
	if held, _ := former.onDisk(t, fixture.Owned); !slices.Equal(held, earlier) {
		t.Fatalf("after the purge it has %v; want only the files of the order that waits, %v", held, earlier)
	}

	w.pass(t, 31*oneDay)
	w.settle(t)
	head, err := w.ledger.State().Head(fixture.Owned)
	fixture.Must(t, err)
	confirmed, err := w.ledger.State().Deletions(fixture.Owned, head.GetSequence())
	if held, _ := former.onDisk(t, fixture.Owned); len(held) > 0 || len(confirmed) != 3 {
		t.Errorf("after the wait it has %v, and the purge is confirmed by %v, %v; want no file, and all three", held, confirmed, err)
	}
}

func TestRevocationSuspendsWaitingOrders(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	w.Expired(t, "good")
	w.settle(t)
	good, _ := w.onDisk(t, fixture.Owned)
	fixture.Must(t, w.order(unusedOrder(), good, nil))
	w.settle(t)
	w.pass(t, 31*oneDay)
	ca := w.HeldCA(t)
	move := &registrypb.MoveCA{Code: "330100", Serial: 2}
	invite := &registrypb.InviteMember{TokenSha256: storage.NewOrderID(), Code: "330000", Replaces: w.serverID, ExpiresAtMillis: w.ledger.Now().Add(oneDay).UnixMilli()}
	move.Signature, _ = ca.Sign(registry.CAStatement(fixture.Origin, w.holder.serverID, 1))
	invite.Signature, _ = ca.Sign(registry.InvitationStatement(fixture.Origin, invite))
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_MoveCa{MoveCa: move}})
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invite}})
	fixture.Must(t, w.holder.base.Storage.FollowAll(t.Context()))
	w.holds("after the revocation", true, good...)
	if waiting, err := w.holder.base.Storage.Waiting(); len(waiting) != 1 || !waiting[0].GetStopped() {
		t.Errorf("Waiting = %v, %v; want the order, stopped", waiting, err)
	}
}

func TestManifestsTakeNoFileFromAHolder(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	w.Expired(t, "good")
	w.settle(t)
	good, _ := w.onDisk(t, fixture.Owned)
	pack, _ := w.RegisteredFiles(t, w.Sound(t)).File(good[0])
	unused := registrypb.OrderReason_ORDER_REASON_UNUSED_FILES
	fixture.Must(t, w.base.Storage.Rewrite(t.Context(), fixture.Owned, func(r *storage.Rewriter) error {
		fixture.Must(t, r.Release(good, func(m *registrypb.Manifest) error {
			w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_RewriteBackup{RewriteBackup: &registrypb.RewriteBackup{Authority: "330000", Manifest: m, Reason: unused}}})
			return nil
		}))
		w.fetch(t)
		pack.SizeBytes++
		_, err := r.Add(t.Context(), storage.Removal{Reason: unused}, []manifest.File{pack})
		return err
	}))
	w.told("drops files without an order")
	w.holder.base.Replicator.Again()
	fixture.Until(t, "the holder refuses the wrong size", func() bool { return strings.Contains(fmt.Sprint(w.holder.base.Replicator.Status()), "registered are") })
	w.holds("after both manifests", true, good...)
}

func TestAHolderGuardsACentreWithoutAnotherGuardian(t *testing.T) {
	t.Parallel()
	w := &guardedNetwork{orderNetwork: newOrderNetwork(t), t: t}
	w.holder = w.addHolder(t, "330100", 30*oneDay)
	w.ChangeVote(t, w.holder.serverID, nil)
	w.guardian.Service = w.holder.services.Guard
	w.officer = rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: "330100", Account: "wang"}})
	for range 2 {
		fixture.Must(t, errorOf(w.services.Guard.Job().Run(t.Context())))
	}

	w.do(guard.Server{Service: w.services.Guard}.TurnOff(w.Caller(t, "registrar", identity.Registrar), nil)) // which only asks
	rec := w.Expired(t, "classified")[0]
	classified, _ := w.onDisk(t, fixture.Owned)
	w.settle(t)
	w.purge(rec, "deputy")
	w.holds("before anybody agrees", true, classified...)

	w.agree()
	w.orderPurges()
	w.holds("after the purge", false, classified...)
}

func TestGuardOfALoneCentre(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	_, err := w.services.Guard.Job().Run(t.Context())
	if g, _ := w.ledger.State().Guard("330000"); err != nil || !registry.Guarded(g) {
		t.Fatalf("the guard is %v, %v; want it on", g, err)
	}
	if d := w.Destroyed(t, w.Expired(t, "goes")...); d.GetDestroyed() != 1 {
		t.Errorf("the disposal is %v; want it done, as there is nobody to ask", d)
	}
}

// Both records lie in one pack, so each order makes the other's plan void.
func TestAgreementOutlastsAnotherDeletionInItsRepository(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newGuardedNetwork(t)
	records := w.Expired(t, "first", "second", "stays")
	_, first := w.disposal(t, records[0])
	_, second := w.disposal(t, records[1])
	ask := func(release func() error) error {
		for range 2 { // the first attempt may wait for the holder
			if err := release(); err != nil {
				return err
			}
			w.settle(t)
		}
		return nil
	}
	for _, release := range []func() error{first, second} {
		if err := ask(release); !errors.Is(err, storage.ErrAwaitsPerson) {
			t.Fatalf("release: %v; want it to wait for the guardian", err)
		}
		w.agree()
	}

	// No more than twice the amount goes under that agreement.
	large := w.Expired(t, largeText(1, "a"), largeText(2, "b"), largeText(3, "c"), largeText(4, "d"), largeText(5, "e"))
	fixture.Must(t, ask(first))
	all, _ := w.onDisk(t, fixture.Owned)
	greedy := w.agreedOrder(records[1])
	if err := w.order(greedy, all, nil); !errors.Is(err, storage.ErrAwaitsPerson) {
		t.Fatalf("all files under the second agreement: %v; want the guardian asked", err)
	}

	fixture.Must(t, ask(second))
	for _, rec := range records[:2] {
		if w.current(t, rec).GetDestroyedAtMillis() == 0 {
			t.Errorf("%s is not destroyed", rec.GetNumber())
		}
	}
	w.wantCopies(t, records[2], 1)
	w.wantCopies(t, large[0], 1)
	if open, err := w.holder.base.Storage.Requests(); err != nil || len(open) > 0 {
		t.Errorf("the guardian has the requests %v, %v; want none", open, err)
	}
}

func TestUnusedFilesWaitForWhatAGuardianHasAgreedTo(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	kinds := map[string]func(*guardedNetwork, *registrypb.Record) (order func()){
		"purge": func(w *guardedNetwork, rec *registrypb.Record) func() {
			w.purge(rec, "deputy")
			return func() { w.orderPurges() }
		},
		"disposal": func(w *guardedNetwork, rec *registrypb.Record) func() {
			_, release := w.disposal(w.t, rec)
			return func() {
				for range 2 { // the first attempt may wait for the holder
					if err := release(); !errors.Is(err, storage.ErrAwaitsPerson) {
						fixture.Must(w.t, err)
					}
					w.settle(w.t)
				}
			}
		},
	}
	for name, begin := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newGuardedNetwork(t)
			records := w.Expired(t, doomedText, "stays")
			own, err := w.base.Repos.Registered(t.Context(), fixture.Owned)
			fixture.Must(t, err)
			session := own.Repo.NewSession()
			_, _, err = session.SaveBlob(t.Context(), repository.DataBlob, []byte(largeText(1, "of a backup that failed")))
			fixture.Must(t, errors.Join(err, session.Flush(t.Context()), session.Close()))
			w.base.Repos.Forget(fixture.Owned)
			w.Expired(t, "the next backup")

			order := begin(w, records[0])
			order()
			w.agree()
			w.reclaim(t)
			if orders, err := w.ledger.State().Releases(fixture.Owned); err != nil || len(orders) > 0 {
				t.Errorf("the orders are %v, %v; want none before the one that was agreed to", orders, err)
			}

			if order(); w.current(t, records[0]).GetDestroyedAtMillis() == 0 {
				t.Error("the agreement does not hold any more")
			}
			w.wantCopies(t, records[1], 1)
		})
	}
}

// agreedOrder returns an order that names a record, under the appraisal that lists it.
func (w *guardedNetwork) agreedOrder(rec *registrypb.Record) *registrypb.ReleaseRecords {
	t, state := w.t, w.ledger.State()
	all, err := state.Disposals("330000")
	fixture.Must(t, err)
	i := slices.IndexFunc(all, func(d *registrypb.Disposal) bool { return d.GetAppraisal().GetRecords()[0].GetSeq() == rec.GetSeq() })

	c, err := w.services.Preservation.Witnessed(w.Caller(t, "deputy", identity.Registrar), []string{"甲", "乙"})
	fixture.Must(t, err)
	signature, err := w.keys.SignNow(state, func(origin string) []byte { return tlog.DestructionStatement(origin, rec.GetNumber(), rec.GetSeq()) })
	fixture.Must(t, err)
	c.Id, c.Terms = all[i].GetAppraisal().GetId(), &registrypb.OrderTerms{}
	c.Records = []*registrypb.ReleasedRecord{{Seq: rec.GetSeq(), Signature: signature}}
	return c
}

func TestGuardianIsAskedForTheRepetitionOfAPurge(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newGuardedNetwork(t)
	records := w.Expired(t, doomedText, "stays")
	putBack := w.putBackAll(t)
	w.purge(records[0], "deputy")
	w.agree()
	w.orderPurges()
	w.wantNowhere(t, doomedText)
	putBack()
	w.settle(t)
	w.wantCopies(t, records[1], 1) // although its snapshot was lost with the order

	if w.reclaim(t); !w.request().GetAgain() {
		t.Errorf("the request %v does not say that the purge was carried out before", w.request())
	}
	w.agree()
	w.followLosses(t)
	w.wantNowhere(t, doomedText)
	w.wantCopies(t, records[1], 1)
}

// The guardian gets as far as comparing its amounts only if the whole document has come.
func TestGuardianGetsALongDocument(t *testing.T) {
	t.Parallel()
	w := newGuardedNetwork(t)
	rec := w.Expired(t, "goes")[0]
	w.DestructionOf(t, rec)
	w.settle(t)
	long, err := w.docs.PutBytes(fixture.Owned, w.longDocument(t))
	fixture.Must(t, err)

	files, _ := w.onDisk(t, fixture.Owned)
	err = w.order(w.agreedOrder(rec), files, func(m *registrypb.Manifest) { m.Digest = long.Bytes() })
	if !strings.Contains(fmt.Sprint(err), "other amounts") {
		t.Errorf("an order with a long document of other files: %v", err)
	}
}
