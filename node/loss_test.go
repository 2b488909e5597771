package node

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/loss"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// submitted registers a record as its unit submits it.
func (w *orderNetwork) submitted(t *testing.T, text string) (digest.Digest, *registrypb.Record) {
	t.Helper()
	id := servicetest.IDOf(t, w.Submit(t, text))
	w.Accept(t, id)
	w.Register(t)
	return id, w.RecordsOf(t, id)[0]
}

func (w *orderNetwork) giveUp(t *testing.T, req *nodepb.GiveUpRequest) error {
	req.Reason = "机房损毁"
	_, err := loss.Server{Service: w.services.Loss}.GiveUp(w.Caller(t, "registrar", identity.Registrar), req)
	return err
}

func (w *orderNetwork) wantDue(t *testing.T, want ...string) {
	t.Helper()
	items, err := w.services.Loss.Due()
	var got []string
	for _, x := range items {
		got = append(got, x.GetKind()+" "+x.GetSubject())
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the inbox has %q, %v; want %q", got, err, want)
	}
}

// The holder that is given up has the only copy, of a pack or of a whole backup with its manifest.
func TestLossWaitsForASilentHolderAndEndsWithItsReturn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, kinds := range map[string][]lossKind{"pack": {dataLoss}, "backup": {dataLoss, lossKinds[1], manifestLoss}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			silent, other := w.addHolder(t, "330100", 0), w.addHolder(t, "330200", 0)
			sound, rec := w.Expired(t, "sound")[0], w.Expired(t, largeText(1, "lost"))[0]
			w.settle(t)
			var files []string
			for _, kind := range kinds {
				file, _ := w.fileOf(t, rec, kind)
				files = append(files, w.pathOf(t, fixture.Owned, file), other.pathOf(t, fixture.Owned, file))
			}
			for _, path := range files {
				fixture.Must(t, os.Remove(path))
			}
			w.base.Repos.Forget(fixture.Owned)
			returns := w.silence(silent)

			_ = w.readBack(t.Context(), rec)
			if err := w.services.Loss.RegisterAll(t.Context()); !errors.Is(err, rpc.ErrAway) || registry.Lost(w.current(t, rec)) {
				t.Fatalf("while a holder is silent: %v; want the loss to wait", err)
			}
			w.wantDue(t, "silent_holder 330100")
			reachable := w.silence(other)
			_ = w.services.Loss.RegisterAll(t.Context())
			w.wantDue(t, "silent_holder 330100") // the other one is not asked again meanwhile
			reachable()
			if err := w.giveUp(t, &nodepb.GiveUpRequest{Holders: []string{"330200"}}); !errors.Is(err, rpc.ErrState) {
				t.Errorf("giving up a holder that answers: %v", err)
			}

			fixture.Must(t, w.giveUp(t, &nodepb.GiveUpRequest{Holders: []string{"330100"}}))
			w.notice(t, rec)
			w.wantCopies(t, rec, -1)
			w.wantCopies(t, sound, 2)
			w.wantDue(t, "lost "+rec.GetNumber())

			returns()
			fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
			w.settle(t)
			w.wantCopies(t, rec, 2)
			w.wantDue(t)
			for _, path := range files[:2] { // the pack, at the owner and the other holder
				if _, err := os.Stat(path); err != nil {
					t.Errorf("after the return: %v", err)
				}
			}
		})
	}
}

func TestHolderDoesNotSignThatItLacksWhatItHas(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	holder := w.addHolder(t, "330100", 0)
	rec := w.Expired(t, largeText(1, "sound"))[0]
	w.settle(t)

	ask := func(from string, kind lossKind) (*nodepb.LackReply, error) {
		file, _ := w.fileOf(t, rec, kind)
		ctx := rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: from}})
		return loss.Server{Service: holder.services.Loss}.Lack(ctx, &nodepb.LackRequest{Repository: fixture.Owned, Files: []string{file}})
	}
	for _, kind := range lossKinds {
		if reply, err := ask("330000", kind); err != nil || reply.GetLack() != nil || len(reply.GetHas()) != 1 {
			t.Errorf("asked for the %s: %v, %v; want it named, and no signature", kind.name, reply, err)
		}
	}
	if _, err := ask("330200", dataLoss); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("asked by another centre than the owner: %v", err)
	}
}

// One flipped bit costs one record, although its pack has others.
func TestRecordsBesideTheDamageInAPackAreSaved(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, largeText(1, "rots"), "beside it", "classified, and beside it")
	name := spoil(t, records[0], lossKind{name: "rotten pack", rots: true}, w.Node)
	w.notice(t, records[0])
	holder := w.addHolder(t, "330100", 0)
	w.settle(t)

	w.wantCopies(t, records[0], -1)
	w.wantCopies(t, records[1], 1)
	if _, err := os.Stat(w.pathOf(t, fixture.Owned, name)); err != nil || !w.hasText(t, holder.repositoryDir(), "beside it") {
		t.Errorf("the damaged pack: %v; want it kept, and its sound blobs at the holder", err)
	}

	paper := byPurge(t, w, w.current(t, records[2]))()
	for _, n := range []*Node{w.Node, holder} {
		if w.hasText(t, n.repositoryDir(), "classified") && !paper.open[n.serverID] {
			t.Errorf("%s has the purged text, and the paper has %v", n.serverID, paper.places)
		}
	}
	w.wantCopies(t, records[1], 1)
}

func TestLostRecordSaysSoUntilItIsStoredAgain(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	holder, text := w.addHolder(t, "330100", 0), largeText(1, "lost")
	id, rec := w.submitted(t, text)
	w.Certify(t)
	w.Catalogued(t)
	w.settle(t)
	spoil(t, rec, dataLoss, w.Node, holder)
	w.notice(t, rec)
	registrar := w.Caller(t, "registrar", identity.Registrar)

	shown, err := w.RecordsServer().Show(registrar, &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	if err != nil || !shown.GetLost() || len(shown.GetCopies()) > 0 {
		t.Errorf("its page has %v, %v; want it lost, without copies", shown, err)
	}
	repository, errRepository := w.ledger.State().Repository(rec.GetRepository())
	facts, err := assignment.Read(&w.ledger.State().Reader)
	fixture.Must(t, errors.Join(errRepository, err))
	if above, err := w.services.Offsite.Confirmed(facts, repository); err != nil || above.Copies > 0 || !above.BelowClass {
		t.Errorf("a superior counts %+v, %v; want no whole copy", above, err)
	}
	answer, err := verification.VerificationsServer{Service: w.services.Verifications}.Ask(registrar,
		&nodepb.AskRequest{Question: &nodepb.Question{Number: rec.GetNumber(), Purpose: "查验"}})
	fixture.Must(t, err)
	if report := w.Held(t, answer.GetReport()); !report.Records[0].Lost {
		t.Errorf("the verification report has %+v; want it lost", report.Records)
	}

	if len(w.losses.Alarms()) != 1 {
		t.Errorf("the alarms are %v; want one", w.losses.Alarms())
	}
	fixture.Must(t, w.giveUp(t, &nodepb.GiveUpRequest{Numbers: []string{rec.GetNumber()}}))
	if w.wantDue(t); len(w.losses.Alarms()) > 0 || !w.losses.Has(rec.GetNumber()) {
		t.Errorf("after it was given up the alarms are %v; want none, and the record lost", w.losses.Alarms())
	}

	if w.Submit(t, text).GetExisting() {
		t.Fatal("its unit is told that it was handed in before")
	}
	fixture.Must(t, w.Pipeline.Inspect(t.Context(), id))
	w.Register(t)
	w.settle(t)
	w.wantCopies(t, rec, 1)
}

func TestHandedInBeforeOnlyWhatCanBeGivenBack(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	holder := w.addHolder(t, "330100", 0)
	repaired, unnoticed := largeText(1, "repaired"), largeText(2, "unnoticed")
	_, first := w.submitted(t, repaired)
	_, second := w.submitted(t, unnoticed)
	w.settle(t)

	spoil(t, first, dataLoss, w.Node)
	spoil(t, second, dataLoss, w.Node, holder)
	if !w.Submit(t, repaired).GetExisting() || w.Submit(t, unnoticed).GetExisting() {
		t.Error("want the answer for the record that a holder has, and the files taken again of the one that nobody has")
	}
}

func TestBlockHidesNoLoss(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	text := largeText(1, "blocked")
	_, rec := w.submitted(t, text)
	w.base.Repos.NoteDamaged(fixture.Owned, spoil(t, rec, dataLoss, w.Node))
	w.Block(t, rec.GetNumber())
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))

	w.wantDue(t, "lost "+rec.GetNumber())
	if err := w.readBack(t.Context(), rec); !errors.Is(err, registry.ErrBlocked) || !strings.Contains(err.Error(), "lost too") {
		t.Errorf("reading it: %v; want it blocked, and lost", err)
	}
	if err := (ingest.SubmissionsServer{Service: w.Ingest}).Submit(w.Deliver(t, text)); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("submitting it again: %v; want it to stay blocked", err)
	}
}

// The centre burns. Its newest backup has no copy, and the manifest of an older one is gone at the holder.
func TestRecoveryRegistersItsLosses(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	holder := w.addHolder(t, "330100", 0)
	secret := identity.Secret{1}
	fixture.Must(t, w.services.Recovery.Escrow(t.Context(), secret, 2, 3))
	old, unlisted := w.Expired(t, "classified")[0], w.Expired(t, "its manifest is lost")[0]
	newest := w.Expired(t, largeText(1, "no copy"))[0]
	w.Certify(t)
	w.settle(t)

	for _, kind := range lossKinds[:5] {
		file, _ := w.fileOf(t, newest, kind)
		fixture.Must(t, os.Remove(holder.pathOf(t, fixture.Owned, file)))
	}
	file, _ := w.fileOf(t, unlisted, manifestLoss)
	fixture.Must(t, os.Remove(holder.pathOf(t, fixture.Owned, file)))
	w.Burn(t)
	w.base.Holdings.Conn = w.dial

	report, err := w.services.Recovery.Recover(t.Context(), &secret, nil, servicetest.Quiet)
	if err != nil || len(report.GetLost()) != 1 || !strings.HasPrefix(report.GetLost()[0], newest.GetNumber()) || report.GetRecords() != 2 {
		t.Fatalf("the recovery reports %v, %v; want only %s lost", report, err, newest.GetNumber())
	}
	if history, err := w.ledger.State().LossHistory(fixture.Owned); len(history) != 2 || !registry.Lost(w.current(t, newest)) {
		t.Errorf("the registry has %v, %v; want both manifests and the record lost", history, err)
	}
	fixture.Must(t, errors.Join(w.readBack(t.Context(), old), w.readBack(t.Context(), unlisted)))
}

// Releases before 0.5 left only marks on the owner's disk.
func TestRepositoryThatAnEarlierReleaseLeftFrozen(t *testing.T) {
	t.Parallel()
	cfg := servicetest.FoundNetwork(t, servicetest.Waiting(0))
	w := orderNetworkOf(startTestCentre(t, cfg))
	old, newest := w.Expired(t, doomedText)[0], w.Expired(t, largeText(1, "no copy"))[0]
	var paths []string
	for _, kind := range lossKinds[:5] {
		file, _ := w.fileOf(t, newest, kind)
		paths = append(paths, w.pathOf(t, fixture.Owned, file))
	}
	for _, path := range paths {
		fixture.Must(t, os.Remove(path))
	}
	fixture.Must(t, w.base.Repos.Close(fixture.Owned, "no centre has what was registered from manifest 2 on"))
	w.losses.Mark(newest, true)
	w.base.Repos.Forget(fixture.Owned)

	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	w.giveUpRecords(t, newest) // its directories are lost, so the purge would wait for it
	w.wantAt(t, byPurge(t, w, old)(), w.Node, false)
}

// The only copy of the newest backup is on a carrier, which is found after the loss was registered.
func TestCarrierMakesALostRecordWhole(t *testing.T) {
	t.Parallel()
	for name, kinds := range map[string][]lossKind{"pack": {dataLoss}, "backup": lossKinds[:5]} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := &damagedNetwork{orderNetwork: newOrderNetwork(t)}
			d.purged, d.disposed = d.Expired(t, "first")[0], d.Expired(t, "second")[0]
			d.hit, d.kept = d.Expired(t, largeText(1, "lost"))[0], d.Expired(t, "last")[0]
			before := d.loadCarrier(t)
			var paths []string
			for _, kind := range kinds {
				file, _ := d.fileOf(t, d.hit, kind)
				paths = append(paths, d.pathOf(t, fixture.Owned, file))
			}
			for _, path := range paths {
				fixture.Must(t, os.Remove(path))
			}
			d.base.Repos.Forget(fixture.Owned)
			d.notice(t, d.hit)
			d.wantCopies(t, d.hit, -1)
			d.wantOnCarriers(t, d.loadCarrier(t), before)

			stream := servicetest.NewBringStream(t, d.Caller(t, "operator", identity.Operator), before)
			fixture.Must(t, recovery.RecoveryServer{Service: d.services.Recovery}.Bring(stream))
			fixture.Must(t, d.services.Loss.RegisterAll(t.Context()))
			d.addHolder(t, "330100", 0)
			d.settle(t)
			d.countsCopies(t)
			d.wantDue(t)
			d.writesCarrier(t)
		})
	}
}

// The index that was rebuilt lists the same packs as the one that turns up.
func TestCheckPassesWhenALostIndexIsBack(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	_, rec := w.submitted(t, "its index goes missing")
	name, _ := w.fileOf(t, rec, lossKind{name: "index"})
	path := w.pathOf(t, rec.GetRepository(), name)
	content, err := os.ReadFile(path)
	fixture.Must(t, err)

	spoil(t, rec, lossKind{name: "index"}, w.Node)
	w.notice(t, rec)
	fixture.Must(t, os.WriteFile(path, content, 0o400))
	w.base.Repos.Forget(rec.GetRepository())
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))

	w.wantCleanCheck(t)
}

// A recovery with older shares declares a record lost whose files are all there.
func TestRecoveryWithLaterSharesEndsALoss(t *testing.T) {
	t.Parallel()
	for name, blocked := range map[string]bool{"in force": false, "blocked": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			_, rec := w.submitted(t, "stays")
			secret := identity.Secret{1}
			fixture.Must(t, w.services.Recovery.Escrow(t.Context(), secret, 2, 3))

			// The machine that has stored a record can declare it lost only with a file.
			snapshot := []string{"snapshots/" + rec.GetSnapshot()}
			w.declareLost(t, fixture.Owned, snapshot, rec.GetSeq())
			w.declare(t, &registrypb.DeclareLoss{Repository: fixture.Owned, FoundFiles: snapshot})
			w.Losses.Mark(rec, true)
			if blocked {
				w.Block(t, rec.GetNumber())
			}

			report, err := w.services.Recovery.Recover(w.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
			if err != nil || len(report.GetLost()) > 0 {
				t.Fatalf("Recover = %v, %v; want no loss", report, err)
			}

			fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
			if now, err := w.ledger.State().RecordBySeq(rec.GetSeq()); err != nil || registry.Lost(now) {
				t.Errorf("the record is %v, %v; want it registered as found", now, err)
			}
		})
	}
}
