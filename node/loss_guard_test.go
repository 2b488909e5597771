package node

import (
	"os"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// loseWithout registers the loss of a record's file although a holder may have it: two officers give that one up.
func (w *orderNetwork) loseWithout(t *testing.T, silent *Node, rec *registrypb.Record, kind lossKind, from ...*Node) {
	t.Helper()
	defer w.silence(silent)()
	w.base.Repos.NoteDamaged(fixture.Owned, spoil(t, rec, kind, from...))
	_ = w.services.Loss.RegisterAll(t.Context()) // it waits for the holder
	fixture.Must(t, w.giveUp(t, &nodepb.GiveUpRequest{Holders: []string{silent.cfg.Centre}}))
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
}

// The order comes first, and the loss while the holder waits.
func TestSurplusCopyStaysAfterALoss(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		kind       *lossKind
		everywhere bool
	}{
		"nothing is lost":                     {},
		"it has a lost file":                  {kind: &lossKind{name: "index"}},
		"it has the remains of a lost record": {kind: &dataLoss, everywhere: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			rec := w.Expired(t, largeText(1, "a record"))[0]
			leaving, first := w.addHolder(t, "330100", oneDay), w.addHolder(t, "330200", 0)
			w.settle(t)
			w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: "330000",
				Agreement: &registrypb.Agreement{Id: "330100", Owner: "330000", Holder: "330100", Ended: true}}}})
			from := []*Node{w.Node, first, w.addHolder(t, "330300", 0)}
			w.settle(t)
			r, err := w.ledger.State().Repository(fixture.Owned)
			fixture.Must(t, err)
			fixture.Must(t, w.base.Storage.ReleaseSurplusCopies(t.Context(), r))

			if tt.everywhere {
				from = append(from, leaving)
			}
			if tt.kind != nil {
				w.loseWithout(t, leaving, rec, *tt.kind, from...)
			}
			w.pass(t, 2*oneDay)
			w.settle(t)
			if left, _ := leaving.onDisk(t, fixture.Owned); (len(left) > 0) != (tt.kind != nil) {
				t.Errorf("the surplus copy has %v", left)
			}
		})
	}
}

// Another lost record keeps the purge from naming the pack, until its unit submits it again.
func TestPurgedRecordDoesNotComeBackWithAHolder(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	other, holder := w.addHolder(t, "330100", 0), w.addHolder(t, "330200", 0)
	rec, text := w.Expired(t, largeText(1, "classified"))[0], largeText(2, "submitted again")
	id, again := w.submitted(t, text)
	w.settle(t)

	treeLoss := lossKind{name: "tree pack"}
	pack, _ := w.fileOf(t, rec, dataLoss)
	tree := prepareSpoil(t, rec, treeLoss, w.Node, other, holder)
	spoil(t, rec, dataLoss, w.Node, other)
	tree()
	w.loseWithout(t, holder, again, treeLoss, w.Node, other, holder)
	w.giveUpRecords(t, again)

	returns := w.silence(holder)
	paper := byPurge(t, w, w.current(t, rec))()
	w.Submit(t, text)
	fixture.Must(t, w.Pipeline.Inspect(t.Context(), id))
	w.Register(t)
	returns()

	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	if _, err := os.Stat(w.pathOf(t, fixture.Owned, pack)); err == nil {
		t.Error("the owner has fetched the pack of the purged record")
	}
	if !w.hasText(t, holder.repositoryDir(), "classified") || !paper.open[holder.serverID] {
		t.Errorf("the paper has %v; want it open for the holder, which has the text", paper.open)
	}
	w.wantDue(t)
}
