package node

import (
	"errors"
	"os"
	"slices"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// takeFiles deletes files of a record's backup at some centres, of which the first is its owner. It returns a function that puts the
// owner's back.
func takeFiles(t *testing.T, rec *registrypb.Record, kinds []lossKind, centres ...*Node) (putBack func()) {
	t.Helper()
	var names []string
	for _, kind := range kinds {
		name, _ := centres[0].fileOf(t, rec, kind)
		names = append(names, name)
	}

	own := map[string][]byte{}
	for _, name := range names {
		path := centres[0].pathOf(t, fixture.Owned, name)
		content, err := os.ReadFile(path)
		fixture.Must(t, err)
		own[path] = content
		for _, n := range centres {
			fixture.Must(t, os.Remove(n.pathOf(t, fixture.Owned, name)))
		}
	}
	centres[0].base.Repos.Forget(fixture.Owned)

	return func() {
		for path, content := range own {
			fixture.Must(t, os.WriteFile(path, content, 0o600))
		}
	}
}

func (w *orderNetwork) giveUpRecords(t *testing.T, records ...*registrypb.Record) {
	t.Helper()
	req := &nodepb.GiveUpRequest{}
	for _, rec := range records {
		req.Numbers = append(req.Numbers, rec.GetNumber())
	}
	fixture.Must(t, w.giveUp(t, req))
}

// The lost record has no copy of its own of the file that it shares, and nothing that is left says that it needs one.
func TestDisposalWaitsForALostDirectory(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	doomed, lost := w.Expired(t, "a shared file")[0], w.Expired(t, largeText(1, "lost"), "a shared file")
	putBack := takeFiles(t, lost[0], []lossKind{{name: "tree pack"}}, w.Node)
	w.notice(t, lost[0])

	_, release := w.disposal(t, doomed)
	refused := release()
	putBack()
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	w.wantCopies(t, lost[1], 0)
	wantRefusal(t, "the disposal beside the loss", refused, "deletion.awaits_lost")

	fixture.Must(t, release())
	if w.current(t, doomed).GetDestroyedAtMillis() == 0 {
		t.Error("the disposal still waits")
	}
	w.wantCopies(t, lost[1], 0)
}

// Two small records share their packs. One is purged while these are lost, and then they turn up.
func TestReturnedFilesBringOnlyKeptRecordsBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		kinds     []lossKind
		onCarrier bool
	}{
		"a pack at a holder":    {kinds: []lossKind{dataLoss}},
		"a backup at a holder":  {kinds: lossKinds[:5]},
		"a pack on a carrier":   {[]lossKind{dataLoss}, true},
		"a backup on a carrier": {lossKinds[:5], true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := &damagedNetwork{orderNetwork: newOrderNetwork(t)}
			holder := d.addHolder(t, "330100", 0)
			d.Expired(t, "an earlier backup")
			records := d.Expired(t, doomedText, "stays")
			doomed, kept := records[0], records[1]
			d.ListItems(t)

			var turnUp func()
			if tt.onCarrier {
				turnUp = d.loseBesideCarrier(t, kept, tt.kinds, holder)
			} else {
				turnUp = d.loseBesideHolder(t, kept, tt.kinds, holder)
			}
			if len(tt.kinds) > 1 { // without its directories, the purge would wait for it
				d.giveUpRecords(t, kept)
			}
			paper := byPurge(t, d.orderNetwork, d.current(t, doomed))

			turnUp()
			fixture.Must(t, d.services.Loss.RegisterAll(t.Context()))
			d.settle(t)   // the old pack stays until a holder has the new one
			for range 2 { // the second round must change nothing
				fixture.Must(t, d.services.Loss.RegisterAll(t.Context()))
				d.settle(t)
				d.wantCopies(t, kept, len(d.holders))
				for _, n := range []*Node{d.Node, holder} {
					if d.hasText(t, n.repositoryDir(), doomedText) {
						t.Errorf("%s has the purged record again", n.serverID)
					}
				}
			}
			if places := paper().places; !slices.Contains(places, "untraced "+fixture.Owned) {
				t.Errorf("the open places are %q; want the repository among them", places)
			}
			d.wantCleanCheck(t)
		})
	}
}

// loseBesideCarrier registers the loss of files that are only on a carrier, and returns a function that brings it.
func (d *damagedNetwork) loseBesideCarrier(t *testing.T, rec *registrypb.Record, kinds []lossKind, holder *Node) (turnUp func()) {
	d.settle(t)
	dir := d.loadCarrier(t)
	takeFiles(t, rec, kinds, d.Node, holder)
	d.notice(t, rec)

	return func() {
		stream := servicetest.NewBringStream(t, d.Caller(t, "operator", identity.Operator), dir)
		fixture.Must(t, recovery.RecoveryServer{Service: d.services.Recovery}.Bring(stream))
	}
}

// loseBesideHolder registers the loss of files that only a silent holder has, and returns a function that lets it answer.
func (d *damagedNetwork) loseBesideHolder(t *testing.T, rec *registrypb.Record, kinds []lossKind, holder *Node) (turnUp func()) {
	silent := d.addHolder(t, "330200", 0)
	d.settle(t)
	takeFiles(t, rec, kinds, d.Node, holder)
	turnUp = d.silence(silent)

	if errors.Join(d.readBack(t.Context(), rec), d.services.Loss.RegisterAll(t.Context())) == nil {
		t.Fatal("the record is whole without its files")
	}
	fixture.Must(t, d.giveUp(t, &nodepb.GiveUpRequest{Holders: []string{silent.cfg.Centre}}))
	d.notice(t, rec)
	return turnUp
}

// The index names the pack that the purge has deleted. Another record is lost, so the centre still looks for lost files.
func TestIndexFromBeforeAPurgeIsNotTakenBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	records, lost := w.Expired(t, doomedText, "stays"), w.Expired(t, largeText(1, "lost"))[0]
	w.ListItems(t)
	index := lossKind{name: "index"}
	name, _ := w.fileOf(t, records[0], index)
	packBack, indexBack := takeFiles(t, lost, []lossKind{dataLoss}, w.Node), takeFiles(t, records[0], []lossKind{index}, w.Node)
	w.notice(t, lost)
	byPurge(t, w, w.current(t, records[0]))

	indexBack()
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	if _, err := os.Stat(w.pathOf(t, fixture.Owned, name)); err == nil {
		t.Error("the index is in the repository again")
	}

	packBack()
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	w.wantCopies(t, records[1], 0)
	w.wantCopies(t, lost, 0)
	w.wantCleanCheck(t)
}
