package node

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// heldItem registers and transfers a record with one item, whose term has ended.
func (w *orderNetwork) heldItem(t *testing.T, title string) (rec *registrypb.Record, id string) {
	rec = servicetest.NewItemDisposal(t, w.Centre).Listed("table", map[string]string{
		"目录.csv": "档号,题名,责任者,日期,保管期限\nA," + title + ",甲科,19900305,10年\n", "A.txt": "正文",
	})
	w.Transferred(t, rec.GetNumber())
	return rec, servicetest.ItemID(rec, 1)
}

func TestDeletionLeavesNeitherTitle(t *testing.T) {
	fixture.Slow(t)
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		holder := w.addHolder(t, "330100", 0)
		rec, id := w.heldItem(t, "退体批复")
		w.Corrected(t, id, "题名=退修批复")
		w.Corrected(t, id, "题名=退休批复")
		w.settle(t)

		wantTitles := func(want bool) {
			for _, n := range []*Node{w.Node, holder} {
				for _, title := range []string{"退体批复", "退修批复", "退休批复"} {
					if has := w.hasText(t, n.repositoryDir(), title); has != want {
						t.Errorf("the packs of %s have %s: %t", n.serverID, title, has)
					}
				}
			}
		}
		wantTitles(true)
		destroy(t, w, rec)().names(t)
		wantTitles(false)
		w.wantHits(t, map[string]int{"批复": 0})
	})
}

// The first correction has reached the holder when the centre burns, and the second has not.
func TestRecoveryKeepsCorrectionsOrWhatTheyRestricted(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	away := w.addHolderWithSwitch(t)
	secret := identity.Secret{1}
	fixture.Must(t, w.services.Recovery.Escrow(t.Context(), secret, 2, 3))

	rec, id := w.heldItem(t, "退体批复")
	w.Corrected(t, id, "题名=退休批复")
	w.settle(t)
	away.Store(true)
	w.Corrected(t, id, "密级=内部", "保管期限=30年")

	w.Burn(t)
	away.Store(false)
	w.base.Holdings.Conn = w.dial
	report, err := w.services.Recovery.Recover(t.Context(), &secret, nil, servicetest.Quiet)
	if err != nil || report.GetRecords() != 1 {
		t.Fatalf("the recovery reports %v, %v; want the record back", report, err)
	}

	w.wantHits(t, map[string]int{"退休批复": 1, "退体批复": 0, "正文": 0})
	if x := w.ShownItem(t, id); !x.GetTradeSecret() || x.GetRetention() != item.Permanent || !x.GetRevisions()[1].GetLost() {
		t.Errorf("the item is %v; want it closed and kept, for a lost correction", x)
	}
	if all := w.IncidentTexts(); !slices.ContainsFunc(all, func(s string) bool { return strings.Contains(s, "corrections of record "+rec.GetNumber()) }) {
		t.Errorf("the alarms are %q; want one for the correction", all)
	}

	w.Corrected(t, id, "密级=内部", "保管期限=30年")
	x := w.ShownItem(t, id)
	if x.GetTradeSecret() || !x.GetRestricted() || x.GetRetention() != "30" || len(x.GetRevisions()[2].GetOfficers()) != 2 {
		t.Errorf("the item is %v; want it corrected again, by two officers", x)
	}
	w.settle(t)
	w.wantCopies(t, rec, 1)
}

// Each file of a backup of corrections is lost in turn: two packs, an index, the snapshot and the manifest.
func TestLostCorrectionsCostNoRecord(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for i := range 5 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			rec, id := w.heldItem(t, "退体批复")
			w.Corrected(t, id, "题名=退休批复")

			name := w.textFiles(t)[i]
			fixture.Must(t, os.Remove(w.pathOf(t, fixture.Owned, name)))
			w.base.Repos.Forget(fixture.Owned)
			w.base.Repos.NoteDamaged(fixture.Owned, name) // as the scrub does
			w.notice(t, rec)
			if x := w.ShownItem(t, id); x.GetLost() || x.GetRevisions()[0].GetLost() != (x.GetTitle() == "退体批复") {
				t.Errorf("without %s the item is %v; want the correction, or word of its loss", name, x)
			}

			w.Corrected(t, id, "题名=退休批复")
			w.wantHits(t, map[string]int{"退休批复": 1})
		})
	}
}

func TestSuccessorKeepsAndMakesCorrections(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	holder, successor, county := newMergerNetwork(t)

	rec := county.newUnitAs("archive")("正文")
	id := servicetest.ItemID(rec, 1)
	county.awaitCopy(rec)
	county.correctTitle(id, "退休批复")
	await(t, "the copy of the correction", func() bool {
		state := county.node().ledger.State()
		r, _ := state.Repository(rec.GetRepository())
		head, _ := state.Head(rec.GetRepository())
		behind, err := county.node().base.Storage.Behind(r, head.GetSequence())
		return err == nil && len(behind) == 0
	})

	county.mergeInto(successor, holder, county.escrow())
	county.stop()
	successor.awaitCorrection(id, "退休批复", county)
	successor.correctTitle(id, "离休批复")
	successor.awaitCorrection(id, "离休批复", successor)
}

func (c *liveCentre) asRegistrar() context.Context {
	subject := c.node().services.Cluster.AccountSubject(c.node().serverID, "registrar", identity.Registrar)
	return rpc.WithCaller(c.t.Context(), identity.Peer{Subject: subject, Verified: true})
}

func (c *liveCentre) correctTitle(id, title string) {
	s := correction.Server{Service: c.node().services.Corrections}
	req, err := s.Check(c.asRegistrar(), servicetest.CorrectionOf(id, "题名="+title))
	fixture.Must(c.t, err)
	_, err = s.Correct(c.asRegistrar(), req)
	fixture.Must(c.t, err)
}

// awaitCorrection waits until a title is found and proved.
func (c *liveCentre) awaitCorrection(id, title string, signer *liveCentre) {
	services, officer := &c.node().services, c.asRegistrar()
	var proof *nodepb.ItemProofReply
	await(c.t, title, func() bool {
		found, _ := search.Server{Service: services.Search}.List(officer, &nodepb.ListItemsRequest{Text: title})
		proof, _ = retrieval.ItemsServer{Service: services.Retrieval}.Proof(officer, &nodepb.ShowItemRequest{Id: id})
		return len(found.GetHits()) == 1 && proof != nil
	})

	policy, err := tlog.ParsePolicy(proof.GetPolicy())
	fixture.Must(c.t, err)
	v, err := certificate.VerifyItem(proof.GetProof(), policy)
	fixture.Must(c.t, err)
	if v.Correction.Item.Title != title || v.Correction.Authority != signer.cfg.Centre {
		c.t.Errorf("the proof shows %+v; want %s by %s", v.Correction, title, signer.cfg.Centre)
	}
}
