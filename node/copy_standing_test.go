package node

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/papers/plan"
	"dengbei/registry/registrypb"
)

// pair is an owner with one holder, and the record that is asked about.
type pair struct {
	*orderNetwork
	holder       *Node
	rec, another *registrypb.Record
}

func newPair(t *testing.T, change ...func(*config.Config)) *pair {
	w := &pair{orderNetwork: newOrderNetwork(t, change...)}
	records := w.Expired(t, "stays", doomedText)
	w.rec, w.another = records[0], records[1]
	w.holder = w.addHolder(t, "330100", 0)
	w.settle(t)
	return w
}

func (w *orderNetwork) endAgreement(t *testing.T, holder *Node) {
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: "330000",
		Agreement: &registrypb.Agreement{Id: holder.cfg.Centre, Owner: "330000", Holder: holder.cfg.Centre, Ended: true}}}})
}

func (w *orderNetwork) revoke(t *testing.T, n *Node) {
	invite := &registrypb.InviteMember{
		TokenSha256: storage.NewOrderID(), Code: n.cfg.Centre, Replaces: n.serverID, ExpiresAtMillis: w.ledger.Now().Add(oneDay).UnixMilli(),
	}
	var err error
	invite.Signature, err = w.HeldCA(t).Sign(registry.InvitationStatement(fixture.Origin, invite))
	fixture.Must(t, err)
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invite}})
}

func (w *pair) serial(t *testing.T) uint64 {
	_, serial, err := registry.ParseServerID(w.holder.serverID)
	fixture.Must(t, err)
	return serial
}

func (w *pair) noteSilence(t *testing.T) {
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_NoteSilence{NoteSilence: &registrypb.NoteSilence{Code: "330100", Serial: w.serial(t)}}})
}

// holderState brings the holder into a state. shown says that its copy counts for the record then, and replaces that another may go for it.
type holderState struct {
	enter           func(*testing.T, *pair)
	shown, replaces bool
}

func holderStates() map[string]holderState {
	return map[string]holderState{
		"sound":  {func(*testing.T, *pair) {}, true, true},
		"former": {func(t *testing.T, w *pair) { w.endAgreement(t, w.holder) }, true, true},
		"behind": {enter: func(t *testing.T, w *pair) {
			w.cutOff(w.holder)
			w.rec = w.Expired(t, "newer")[0]
		}},
		"silent for an hour": {func(t *testing.T, w *pair) { w.noteSilence(t) }, true, false},
		"silent": {enter: func(t *testing.T, w *pair) {
			w.noteSilence(t)
			w.pass(t, 15*oneDay)
			w.noteSilence(t)
		}},
		"in doubt": {enter: func(t *testing.T, w *pair) {
			keys, err := w.keys.Signing()
			fixture.Must(t, err)
			d := &registrypb.Doubt{Repository: fixture.Owned, Holder: "330100", HolderSerial: w.serial(t), AtMillis: time.Now().UnixMilli()}
			d.Signature = ed25519.Sign(keys.Receipt, registry.DoubtStatement(fixture.Origin, d))
			w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutDoubt{PutDoubt: d}})
		}},
		"revoked": {enter: func(t *testing.T, w *pair) { w.revoke(t, w.holder) }},
		"put back": {enter: func(t *testing.T, w *pair) {
			w.cutOff(w.holder)
			fixture.Must(t, os.Remove(w.holder.pathOf(t, fixture.Owned, "snapshots/"+w.rec.GetSnapshot())))
			w.holder.compare(t)
		}},
		"past a later order": {enter: func(t *testing.T, w *pair) {
			w.endAgreement(t, w.holder)
			byPurge(t, w.orderNetwork, w.another)
		}},
	}
}

// shownBy returns for each reader whether it counts the holder's copy of the record.
func (w *pair) shownBy(t *testing.T) map[string]bool {
	state, rec, ctx := w.ledger.State(), w.current(t, w.rec), w.Caller(t, "deputy", identity.Registrar)
	has := func(sequence uint64) bool { return sequence >= rec.GetManifestSequence() }
	w.Catalogued(t)

	r, errRepository := state.Repository(fixture.Owned)
	facts, err := assignment.Read(&state.Reader)
	fixture.Must(t, errors.Join(errRepository, err))

	page, errPage := w.RecordsServer().Show(ctx, &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	safety, errSafety := w.services.Offsite.Safety(ctx)
	above, errAbove := w.services.Offsite.Confirmed(facts, r)
	sources, errSources := w.services.Offsite.SoundHolders(r)
	situation, errSituation := facts.Situation(r)
	sheet, errSheet := plan.Of(state, "330000")
	awaited, errAwaited := ingest.SubmissionsServer{Service: w.Ingest}.Show(ctx, &nodepb.ShowSubmissionRequest{Id: hex.EncodeToString(rec.GetSubmission())})
	fixture.Must(t, errors.Join(errPage, errSafety, errAbove, errSources, errSituation, errSheet, errAwaited))

	_, err = w.Checkpoint.Signer.Some(ctx)
	fixture.Must(t, err)

	placed := false
	for _, c := range situation.Candidates {
		placed = has(c.Sequence) && !c.Silent && !c.Doubted
	}
	return map[string]bool{
		"the record's page":    len(page.GetCopies()) == 2,
		"the safety page":      safety.GetRepositories()[0].GetCopies() == 1,
		"the superior's table": above.Copies == 2,
		"the readiness":        slices.ContainsFunc(sources, func(h *nodepb.Holder) bool { return has(h.GetSequence()) }),
		"the recovery sheet":   slices.ContainsFunc(sheet.Copies[0].Holders, func(h plan.Holder) bool { return has(h.Backups) }),
		"the placement":        placed,
		"--wait offsite":       awaited.GetOffsiteCopies() == 1,
		"certificate_copies":   w.current(t, rec).GetStatementSignature() != "",
	}
}

// givenUpBy returns for each step whether it lets the owner's copy go without a warning.
func (w *pair) givenUpBy(t *testing.T) map[string]bool {
	at, errAt := w.ledger.State().CopiesAt(w.RegisteredMember())
	fixture.Must(t, errAt)

	return map[string]bool{
		"giving up a volume":             w.base.Storage.Replaceable(t.Context(), fixture.Owned) == nil,
		"a drain, a removal or a merger": at[0].Elsewhere > 0,
	}
}

func TestEveryUserOfAStandingAgrees(t *testing.T) {
	t.Parallel()
	for name, tt := range holderStates() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newPair(t, func(cfg *config.Config) { cfg.CertificateCopies = 1 })
			tt.enter(t, w)

			for user, shown := range w.shownBy(t) {
				if shown != tt.shown {
					t.Errorf("%s counts the copy: %t", user, shown)
				}
			}
			for step, goes := range w.givenUpBy(t) {
				if goes != tt.replaces {
					t.Errorf("%s relies on the copy: %t", step, goes)
				}
			}
		})
	}
}

// A former holder's copy is surplus only if the holder under test and one more replace it.
func TestSurplusCopyReliesOnlyOnSoundHolders(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range holderStates() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newPair(t)
			leaving := w.addHolder(t, "330200", 0)
			w.settle(t)
			tt.enter(t, w)
			w.holders = []*Node{leaving}
			w.settle(t)

			w.endAgreement(t, leaving)
			w.addHolder(t, "330300", 0)
			w.settle(t)
			tasks, err := leaving.base.Storage.DueFormerCopies(time.Time{}, time.Time{})
			fixture.Must(t, err)
			w.reclaim(t)

			left, _ := leaving.onDisk(t, fixture.Owned)
			if goes := name == "sound"; (len(left) == 0) != goes || (len(tasks) == 1) != goes {
				t.Errorf("its staff had the tasks %v, and %d files are left; want it deleted: %t", tasks, len(left), goes)
			}
		})
	}
}

// The registry learns of a fire only after an hour.
func TestVolumeIsNotGivenUpForACopyThatIsNotProven(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	fixture.Must(t, w.holder.base.Storage.Replaceable(t.Context(), fixture.Owned))

	answer := w.silence(w.holder)
	wantRefusal(t, "the owner's volume", w.base.Storage.Replaceable(t.Context(), fixture.Owned), "copy.not_shown")
	w.cutOff(w.holder)
	wantRefusal(t, "the holder's volume", w.holder.base.Storage.Replaceable(t.Context(), fixture.Owned), "copy.not_shown")

	answer()
	fixture.Must(t, os.Remove(w.holder.pathOf(t, fixture.Owned, "config")))
	for range 5 { // an audit would miss it
		wantRefusal(t, "beside an unnoticed loss", w.base.Storage.Replaceable(t.Context(), fixture.Owned), "copy.not_shown")
	}
}

func TestFormerHolderObeys(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newPair(t)
		w.endAgreement(t, w.holder)

		later := w.Expired(t, "submitted after the end")[0]
		if p := destroy(t, w.orderNetwork, later)(); p.open[w.holder.serverID] {
			t.Error("the paper about a later record waits for it")
		}
		w.wantCopies(t, w.rec, 1)

		w.wantAt(t, destroy(t, w.orderNetwork, w.another)(), w.holder, false)
		w.wantCopies(t, w.rec, 0)

		newest := w.Expired(t, "not for it")[0]
		if _, err := w.holder.base.Repos.Document(t.Context(), fixture.Owned, newest.GetContent().GetSealedReport()); err == nil {
			t.Error("it gets a document that is no manifest")
		}
	})
}

func TestFormerHolderKeepsTheLastCopyOfWhatStays(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	w.endAgreement(t, w.holder)
	w.holders = nil
	paper := byPurge(t, w.orderNetwork, w.another)

	putBack := w.saveDisk(t)
	fixture.Must(t, os.RemoveAll(w.repositoryDir()+"/snapshots"))
	w.compare(t)
	wantRefusal(t, "the purge", w.holder.base.Storage.FollowAll(t.Context()), "deletion.last_copy")
	w.wantAt(t, paper(), w.holder, true)

	putBack()
	w.repair(t, w.Node)
	fixture.Must(t, w.holder.base.Storage.FollowAll(t.Context()))
	w.wantAt(t, paper(), w.holder, false)
}

func TestFormerHolderDoesNotCountWithoutTheRebuiltIndex(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	later := w.Expired(t, largeText(1, "later"))[0]
	w.settle(t)
	w.endAgreement(t, w.holder)

	spoil(t, later, lossKind{name: "index"}, w.Node, w.holder)
	w.compare(t)
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	w.wantCopies(t, later, 0)
	w.wantCopies(t, w.rec, 1)
}

func TestAuditAndDrillUnderAClockThatWasAheadHaveNoDate(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	type stored struct{ Round, Proven, At time.Time } // the times of an audit and of a drill
	ahead := time.Now().AddDate(1, 0, 0)
	for _, store := range []datadir.Store{datadir.Audited, datadir.Drilled} {
		fixture.Must(t, datadir.SaveProgress(w.cfg, store, fixture.Owned, map[string]stored{"330100": {ahead, ahead, ahead}}))
	}
	shown := func() *nodepb.Holder {
		reply, err := offsite.BackupsServer{Service: w.services.Offsite}.Holders(w.Caller(t, "wang", identity.Custodian), nil)
		fixture.Must(t, err)
		return reply.GetHolders()[0]
	}

	if h := shown(); h.GetProvenAtMillis() != 0 || h.GetDrilledAtMillis() != 0 {
		t.Errorf("after the clock is corrected: %v; want no date", h)
	}

	dial := w.dial
	w.dial = func(string) (grpc.ClientConnInterface, error) { return nil, errors.New("no route") }
	fixture.Must(t, w.services.Offsite.AuditRound(t.Context(), time.Now(), []byte{1}))
	if h := shown(); h.GetProvenAtMillis() != 0 {
		t.Errorf("after an audit without an answer: %v; want no date", h)
	}

	w.dial = dial
	fixture.Must(t, w.services.Offsite.AuditRound(t.Context(), time.Now(), []byte{2}))
	if h := shown(); h.GetProvenAtMillis() == 0 {
		t.Errorf("after an audit that passed: %v; want its date", h)
	}
}
