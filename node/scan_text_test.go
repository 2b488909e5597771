package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/render"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// recognised is how a page's text is stored, and not how the scan has it.
func recognised(text string) string { return fmt.Sprintf(`"lines":[%q]`, text) }

// scans registers a record for each text, with one scanned page and a term that has ended.
func (w *orderNetwork) scans(t *testing.T, texts ...string) []*registrypb.Record {
	t.Helper()
	var files []string
	for _, text := range texts {
		files = append(files, servicetest.Scanned(text))
	}
	records := w.Expired(t, files...)
	w.ListItems(t)
	return records
}

// wantHits searches a new index, which a service without OCR fills.
func (w *orderNetwork) wantHits(t *testing.T, want map[string]int) {
	t.Helper()
	fixture.Must(t, os.RemoveAll(datadir.ItemIndex.Path(w.cfg)))
	s := w.WithoutOCR()
	w.Indexed(t, s)

	for words, hits := range want {
		r, err := search.Server{Service: s}.List(w.Caller(t, "registrar", identity.Registrar), &nodepb.ListItemsRequest{Text: words})
		if err != nil || len(r.GetHits()) != hits {
			t.Errorf("%d hits for %s, %v; want %d", len(r.GetHits()), words, err, hits)
		}
	}
}

func (w *orderNetwork) loseLocalText(t *testing.T) {
	t.Helper()
	fixture.Must(t, os.RemoveAll(datadir.RecognisedText.Path(w.cfg)))
}

// wantStored fails unless every copy of the repository has a page's text, or none has.
func (w *orderNetwork) wantStored(t *testing.T, text string, want bool) {
	t.Helper()
	for _, n := range append([]*Node{w.Node}, w.holders...) {
		if has := w.hasText(t, n.repositoryDir(), recognised(text)); has != want {
			t.Errorf("the packs of %s have %s: %t", n.serverID, text, has)
		}
	}
}

func (w *orderNetwork) wantLocal(t *testing.T, text string, want bool) {
	t.Helper()
	paths, err := filepath.Glob(datadir.RecognisedText.Path(w.cfg, "*", "*"))
	fixture.Must(t, err)

	has := false
	for _, path := range paths {
		b, err := os.ReadFile(path)
		fixture.Must(t, err)
		has = has || strings.Contains(string(b), recognised(text))
	}
	if has != want {
		t.Errorf("the data directory has %s: %t", text, has)
	}
}

// followOrders lets the index drop what was destroyed, and the owner search again. Until then the index keeps a certificate open.
func (w *orderNetwork) followOrders(t *testing.T, ocr *servicetest.OCR) {
	t.Helper()
	w.Indexed(t, ocr.Service)
	_, err := w.Remains.Job().Run(t.Context())
	fixture.Must(t, err)
}

func TestScansAreFoundAfterARecoveryWithoutOCR(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.addHolder(t, "330100", 0)
	secret := identity.Secret{1}
	fixture.Must(t, w.services.Recovery.Escrow(t.Context(), secret, 2, 3))
	w.scans(t, "欧阳明", "司马光")
	w.scans(t, "诸葛亮")
	before := w.Manifests(t)
	w.WithOCR().BackUp(t)
	w.settle(t)

	w.Burn(t)
	w.loseLocalText(t)
	w.base.Holdings.Conn = w.dial
	_, err := w.services.Recovery.Recover(t.Context(), &secret, nil, servicetest.Quiet)
	fixture.Must(t, err)
	w.wantHits(t, map[string]int{"欧阳明": 1, "司马光": 1, "诸葛亮": 1})

	fixture.Must(t, os.RemoveAll(datadir.ItemIndex.Path(w.cfg)))
	ocr := w.WithOCR()
	if ocr.BackUp(t); ocr.Pages > 0 || w.Manifests(t) != before+1 {
		t.Errorf("%d pages were read again, and the text took %d backups; want none, and one", ocr.Pages, w.Manifests(t)-before)
	}
}

func TestDeletionReachesRecognisedText(t *testing.T) {
	fixture.Slow(t)
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		w.addHolder(t, "330100", 0)
		records := w.scans(t, "欧阳明", "司马光", "诸葛亮", "诸葛亮")
		ocr := w.WithOCR()
		ocr.BackUp(t)
		w.settle(t)
		if w.wantStored(t, "欧阳明", true); ocr.Pages != 3 {
			t.Errorf("%d pages were read; want the same file once", ocr.Pages)
		}

		paper := destroy(t, w, records[0])
		w.followOrders(t, ocr)
		paper().names(t)
		destroy(t, w, records[3])
		fixture.Must(t, ocr.DropDestroyedText(t.Context()))
		w.wantStored(t, "欧阳明", false)
		w.wantLocal(t, "欧阳明", false)

		w.loseLocalText(t)
		w.wantHits(t, map[string]int{"欧阳明": 0, "司马光": 1, "诸葛亮": 1})
		w.Sound(t)
	})
}

func TestPurgeIsConfirmedOnlyWithoutRecognisedText(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	rec := w.scans(t, "欧阳明")[0]
	w.WithOCR().ReadAll(t)
	w.wantLocal(t, "欧阳明", true)

	byPurge(t, w, rec)
	_, err := w.Purge.Jobs()[1].Run(t.Context())
	fixture.Must(t, err)
	w.wantLocal(t, "欧阳明", false)
}

func TestAPageInHandIsNotKeptAfterItsOrder(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		rec := w.scans(t, "欧阳明")[0]
		ocr := w.WithOCR()
		ocr.AfterPage = func() {
			destroy(t, w, rec)
			fixture.Must(t, ocr.DropDestroyedText(t.Context()))
		}
		w.Indexed(t, ocr.Service)
		_, _ = ocr.ReadScans(t.Context()) // it may fail to read the scan a second time

		if w.wantLocal(t, "欧阳明", false); ocr.Pages != 1 {
			t.Errorf("%d pages were read; want one", ocr.Pages)
		}
	})
}

// The disposal is planned, and then text is stored: in a backup, or in packs that a failure leaves behind.
func TestTextStoredWhileADisposalWaitsGoesWithIt(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, cutOff := range []bool{false, true} {
		w := newOrderNetwork(t)
		rec := w.scans(t, "欧阳明", "司马光")[0]
		ocr := w.WithOCR()
		ocr.ReadAll(t)
		x, r := w.DestructionOf(t, rec)
		_, err := x.Prepare(t.Context(), r)
		fixture.Must(t, err)

		if cutOff {
			backups := scantext.NewBackups("330100", w.ledger, w.base.Repos, w.base.Storage) // whose command is refused
			err = backups.Save(t.Context(), r.GetId(), func() ([]scantext.File, error) {
				return []scantext.File{{Record: rec, SHA256: "00", Pages: []render.Scan{{Lines: []string{"欧阳明"}}}}}, nil
			})
			if err == nil {
				t.Fatal("the backup was registered")
			}
			w.Expired(t, "the next backup takes the packs for its own")
		} else {
			ocr.BackUp(t)
		}
		w.wantStored(t, "欧阳明", true)

		_, err = preservation.DisposalsServer{Service: w.services.Preservation}.Release(w.Caller(t, "deputy", identity.Registrar),
			&nodepb.ReleaseDisposalRequest{Id: fmt.Sprintf("%x", x.ID), Witnesses: []string{"甲", "乙"}})
		fixture.Must(t, err)
		w.wantStored(t, "欧阳明", false)
	}
}

func TestDisposalOfItemsTakesOnlyTheirText(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	c, files := servicetest.NewItemDisposal(t, w.Centre), servicetest.MixedDelivery()
	for name, text := range files {
		if name != "目录.csv" {
			files[name] = servicetest.Scanned(text)
		}
	}
	rec := c.Listed("table", files)
	ocr := w.WithOCR()
	ocr.BackUp(t)

	c.Destroy(servicetest.ItemID(rec, 2))
	fixture.Must(t, ocr.DropDestroyedText(t.Context()))
	for text, stays := range map[string]bool{"当夜无事": false, "共用的附件": true, "周一开会": true} {
		w.wantStored(t, text, stays)
		w.wantLocal(t, text, stays)
	}
	w.loseLocalText(t)
	w.wantHits(t, map[string]int{"当夜无事": 0, "共用的附件": 1, "周一开会": 1})
}

func TestOnlyFinishedItemsThatAreNotWithheldAreBackedUp(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, servicetest.Scanned("司马光"), servicetest.Scanned("诸葛亮"), servicetest.Scanned("欧阳明", servicetest.MarkedPage))
	w.ListItems(t)
	officer, ocr := w.Caller(t, "registrar", identity.Registrar), w.WithOCR()

	ocr.AfterPage = func() { ocr.Busy = true }
	ocr.BackUp(t)
	w.wantLocal(t, "欧阳明", true)
	w.wantStored(t, "欧阳明", false)

	ocr.Busy, ocr.AfterPage = false, func() {}
	ocr.ReadAll(t)
	w.Block(t, records[1].GetNumber()) // which the index has not seen
	_, err := ocr.BackUpScans(t.Context())
	fixture.Must(t, err)
	for text, stored := range map[string]bool{"司马光": true, "诸葛亮": false, "欧阳明": false} {
		w.wantStored(t, text, stored)
	}

	id := servicetest.ItemID(records[2], 1)
	status, err := ocr.Show(officer, &nodepb.ShowFullTextRequest{Item: id})
	fixture.Must(t, err)
	_, err = ocr.Answer(officer, &nodepb.AnswerMarksRequest{
		Item: id, Marks: []string{status.GetWithheld()[0].GetMarks()[0].GetId()}, Answer: "cleared", Reason: "已解密",
	})
	fixture.Must(t, err)
	ocr.BackUp(t)
	w.wantStored(t, "欧阳明", true)
}

// textFiles returns the files that the newest backup has added, with its manifest.
func (w *orderNetwork) textFiles(t *testing.T) (names []string) {
	ctx := t.Context()
	head, err := w.ledger.State().Head(fixture.Owned)
	fixture.Must(t, err)
	before, _, errBefore := w.base.Repos.SetAt(ctx, fixture.Owned, head.GetSequence()-1)
	after, _, errAfter := w.base.Repos.RegisteredSet(ctx, fixture.Owned)
	fixture.Must(t, errors.Join(errBefore, errAfter))

	for f := range after.Files() {
		if _, old := before.File(f.Name); !old {
			names = append(names, f.Name)
		}
	}
	return append(names, fmt.Sprintf("documents/%x", head.GetDigest()))
}

// Each file of a backup of text is lost at every centre in turn: two packs, an index, the snapshot and the manifest.
func TestLostTextCostsNoRecordAndIsStoredAgain(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for i := range 5 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			holder := w.addHolder(t, "330100", 0)
			records := w.scans(t, "欧阳明", "司马光")
			w.WithOCR().BackUp(t)
			w.settle(t)

			name := w.textFiles(t)[i]
			for _, n := range []*Node{holder, w.Node} {
				fixture.Must(t, os.Remove(n.pathOf(t, fixture.Owned, name)))
			}
			w.base.Repos.Forget(fixture.Owned)
			w.base.Repos.NoteDamaged(fixture.Owned, name) // as the scrub does
			w.notice(t, records[0])
			if lost, err := w.ledger.State().LostFiles(fixture.Owned); err != nil || !lost[name] {
				t.Fatalf("lost are %v, %v; want %s", lost, err, name)
			}

			w.WithOCR().BackUp(t)
			w.settle(t)
			w.wantCopies(t, records[0], 1)
			w.loseLocalText(t)
			w.wantHits(t, map[string]int{"欧阳明": 1, "司马光": 1})

			byPurge(t, w, records[0])().names(t)
			w.wantStored(t, "欧阳明", false)
			w.wantCopies(t, records[1], 1)
		})
	}
}

// Without its snapshot and its directories nobody can tell whose text a pack has.
func TestTextThatCannotBeTracedKeepsThePaperOpen(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		rec := w.scans(t, "欧阳明")[0]
		ocr := w.WithOCR()
		ocr.BackUp(t)
		own, err := w.base.Repos.Registered(t.Context(), fixture.Owned)
		fixture.Must(t, err)

		names := w.textFiles(t)
		lost := []string{names[slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "snapshots/") })]}
		for l := range own.Repo.Blobs() {
			if name := l.Pack.String(); l.Blob.Type == repository.TreeBlob && slices.Contains(names, name) && !slices.Contains(lost, name) {
				lost = append(lost, name)
			}
		}
		for _, name := range lost {
			fixture.Must(t, os.Remove(w.pathOf(t, fixture.Owned, name)))
		}
		w.declareLost(t, fixture.Owned, slices.Sorted(slices.Values(lost)))

		paper := destroy(t, w, rec)
		w.followOrders(t, ocr)
		paper().names(t, "untraced "+fixture.Owned)
	})
}

// addHolderWithSwitch adds a holder that cannot reach the owner while the result is true.
func (w *orderNetwork) addHolderWithSwitch(t *testing.T) *atomic.Bool {
	var away atomic.Bool
	holder := w.enrolHolder(t, "330100", 0)
	toOwner := holder.base.Holdings.Conn
	holder.base.Holdings.Conn = func(id string) (grpc.ClientConnInterface, error) {
		if away.Load() {
			return nil, errors.New("no route")
		}
		return toOwner(id)
	}
	w.startHolder(t, holder)
	return &away
}

// The holder has every record, and the centre burns before it has the text.
func TestTextWithoutACopyLowersNoCount(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	away := w.addHolderWithSwitch(t)
	secret := identity.Secret{1}
	fixture.Must(t, w.services.Recovery.Escrow(t.Context(), secret, 2, 3))
	rec := w.scans(t, "欧阳明")[0]
	w.settle(t)

	away.Store(true)
	w.WithOCR().BackUp(t)
	safety, err := w.Offsite.Safety(t.Context())
	if err != nil || safety.GetRepositories()[0].GetCopies() != 1 {
		t.Errorf("the safety is %v, %v; want the holder's copy counted", safety, err)
	}

	w.Burn(t)
	w.loseLocalText(t)
	away.Store(false)
	w.base.Holdings.Conn = w.dial
	report, err := w.services.Recovery.Recover(t.Context(), &secret, nil, servicetest.Quiet)
	if err != nil || len(report.GetLost()) > 0 || report.GetRecords() != 1 {
		t.Fatalf("the recovery reports %v, %v; want nothing lost", report, err)
	}

	fixture.Must(t, os.RemoveAll(datadir.ItemIndex.Path(w.cfg)))
	w.WithOCR().BackUp(t)
	w.settle(t)
	w.wantCopies(t, rec, 1)
	w.wantStored(t, "欧阳明", true)
}
