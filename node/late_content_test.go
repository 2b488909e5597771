package node

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/check"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// followLosses lets the jobs for losses and for orders come to an end.
func (w *orderNetwork) followLosses(t *testing.T) {
	t.Helper()
	for range 2 {
		fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
		w.reclaim(t)
	}
}

func (w *orderNetwork) wantNowhere(t *testing.T, text string) {
	t.Helper()
	for _, n := range append([]*Node{w.Node}, w.holders...) {
		if w.hasText(t, n.repositoryDir(), text) {
			t.Errorf("%s has %q", n.serverID, text)
		}
	}
}

// wantOrderedAgain fails unless so many of the repository's orders are repeated or late.
func (w *orderNetwork) wantOrderedAgain(t *testing.T, want int) {
	t.Helper()
	orders, err := w.base.Repos.Destructions(fixture.Owned)
	fixture.Must(t, err)
	if again := slices.DeleteFunc(orders, func(x *registrypb.Release) bool { return !registry.OrderedAgain(x.GetTerms()) }); len(again) != want {
		t.Errorf("%d orders were given again; want %d", len(again), want)
	}
}

// wantAwaited fails unless alarms name so many disposals and purges that wait to be ordered again, and the disposals are listed as open.
func (w *orderNetwork) wantAwaited(t *testing.T, want int) {
	t.Helper()
	alarms, errAlarms := w.services.Preservation.ReturnAlarms()
	server := preservation.DisposalsServer{Service: w.services.Preservation}
	open, err := server.List(w.Caller(t, "deputy", identity.Registrar), &nodepb.ListDisposalsRequest{Open: true})
	if err := errors.Join(errAlarms, err); err != nil || len(alarms) != want {
		t.Fatalf("the alarms are %v, %v; want %d", alarms, err, want)
	}

	text := fmt.Sprint(alarms)
	for _, d := range open.GetDisposals() {
		if d.GetState() == preservation.DisposalDone {
			text = strings.Replace(text, "appraisal "+d.GetId()[:12], "", 1)
		}
	}
	if strings.Contains(text, "appraisal") {
		t.Errorf("the open appraisals are %v; want those of %v", open.GetDisposals(), alarms)
	}
}

// Another record stays lost all the time, and nobody gives it up.
func TestLatePackGoesEverywhereOnceItsOtherContentIsCopied(t *testing.T) {
	fixture.Slow(t)
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		d := &damagedNetwork{orderNetwork: newOrderNetwork(t)}
		holder := d.addHolder(t, "330100", 0)
		d.Expired(t, "an earlier backup")
		records, lost := d.Expired(t, doomedText, "stays"), d.Expired(t, largeText(1, "lost"))[0]
		d.ListItems(t)
		d.settle(t)
		takeFiles(t, lost, []lossKind{dataLoss}, d.Node, holder)
		d.notice(t, lost)

		turnUp := d.loseBesideHolder(t, records[1], []lossKind{dataLoss}, holder)
		paper := destroy(t, d.orderNetwork, d.current(t, records[0]))
		paper().names(t, "untraced "+fixture.Owned)
		turnUp()
		silent := d.holders[1]

		reconnect := []func(){d.cutOff(holder), d.cutOff(silent)}
		fixture.Must(t, d.services.Loss.RegisterAll(t.Context()))
		if !d.hasText(t, d.repositoryDir(), doomedText) {
			t.Error("the pack is gone before a holder has what it gave")
		}
		for _, end := range reconnect {
			end()
		}
		d.settle(t)
		fixture.Must(t, d.services.Loss.RegisterAll(t.Context()))
		if d.hasText(t, d.repositoryDir(), doomedText) || !d.hasText(t, silent.repositoryDir(), doomedText) {
			t.Error("want the pack gone at the owner, and still at the holder that had it")
		}

		d.followLosses(t)
		d.wantNowhere(t, doomedText)
		d.wantOrderedAgain(t, 1)
		d.wantCopies(t, records[1], 2)
		d.wantCopies(t, lost, -1)
		d.wantCleanCheck(t)

		end := paper()
		end.names(t)
		end.dates(t, "returned", "returned_deleted", "traced")
		for _, n := range []*Node{d.Node, holder, silent} {
			d.wantAt(t, end, n, false)
		}
	})
}

// The late order is given under this purge, for a pack with the record of another.
func TestPaperStaysOpenWhileItsLostPackIsAway(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "an earlier backup")
	first, second := w.Expired(t, "its pack comes back", "stays"), w.Expired(t, doomedText, "stays lost")
	packBack := takeFiles(t, first[1], []lossKind{dataLoss}, w.Node)
	takeFiles(t, second[1], []lossKind{dataLoss}, w.Node)
	w.notice(t, first[1])
	w.notice(t, second[1])
	byPurge(t, w, w.current(t, first[0]))
	paper := byPurge(t, w, w.current(t, second[0]))

	packBack()
	w.followLosses(t)
	w.followLosses(t)
	w.wantOrderedAgain(t, 1)
	w.wantCopies(t, first[1], 0)
	paper().names(t, "untraced "+fixture.Owned)
}

// The kept record loses its directories after the purge, and they come back after the pack.
func TestLatePackStaysWhileNobodyKnowsWhatARecordNeeds(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "an earlier backup")
	records := w.Expired(t, doomedText, "stays")
	packBack := takeFiles(t, records[1], []lossKind{dataLoss}, w.Node)
	w.notice(t, records[1])
	byPurge(t, w, w.current(t, records[0]))

	kept := w.current(t, records[1])
	snapshotBack := takeFiles(t, kept, []lossKind{{name: "snapshot"}}, w.Node)
	w.base.Repos.NoteDamaged(fixture.Owned, "snapshots/"+kept.GetSnapshot())
	w.notice(t, kept)

	packBack()
	w.followLosses(t)
	if !w.hasText(t, w.repositoryDir(), "stays") {
		t.Fatal("the only pack with the kept record is deleted")
	}

	snapshotBack()
	w.followLosses(t)
	w.wantCopies(t, kept, 0)
	w.wantNowhere(t, doomedText)
	w.wantCleanCheck(t)
}

// scannedItems registers a record whose items are scans, and backs their text up.
func (w *orderNetwork) scannedItems(t *testing.T) (*servicetest.ItemDisposal, *registrypb.Record) {
	c, files := servicetest.NewItemDisposal(t, w.Centre), servicetest.MixedDelivery()
	for name, text := range files {
		if name != "目录.csv" {
			files[name] = servicetest.Scanned(text)
		}
	}
	rec := c.Listed("table", files)
	w.WithOCR().BackUp(t)
	return c, rec
}

// The backup is looked for because another record is lost.
func TestTextOfDestroyedItemsDoesNotComeBackWithItsBackup(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "an earlier backup")
	lost := w.Expired(t, largeText(1, "lost"))[0]
	items, rec := w.scannedItems(t)
	names, saved := w.textFiles(t), map[string][]byte{}
	takeFiles(t, lost, []lossKind{dataLoss}, w.Node)
	for _, name := range names[:len(names)-1] { // all but the manifest
		path := w.pathOf(t, fixture.Owned, name)
		content, err := os.ReadFile(path)
		fixture.Must(t, err)
		fixture.Must(t, os.Remove(path))
		saved[path] = content
	}
	w.base.Repos.NoteDamaged(fixture.Owned, names[:len(names)-1]...)
	w.notice(t, lost)

	d, err := items.Decide(appraisal.Destroy, servicetest.ItemID(rec, 2))
	fixture.Must(t, err)
	_, err = items.Release(d)
	fixture.Must(t, err)

	for path, content := range saved {
		fixture.Must(t, os.WriteFile(path, content, 0o600))
	}
	fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
	w.wantStored(t, "当夜无事", false)
	w.wantStored(t, "周一开会", true)
	w.wantCleanCheck(t)

	w.followLosses(t)
	w.wantOrderedAgain(t, 1)
	w.wantStored(t, "当夜无事", false)
	w.loseLocalText(t)
	w.wantHits(t, map[string]int{"当夜无事": 0, "共用的附件": 1, "周一开会": 1})
	w.wantCopies(t, rec, 0)
}

// putBackAll returns a function that takes every disk back to now, and registers that loss.
func (w *orderNetwork) putBackAll(t *testing.T) (putBack func()) {
	w.settle(t)
	disks := []func(){w.saveDisk(t)}
	for _, n := range w.holders {
		disks = append(disks, n.saveDisk(t))
	}

	return func() {
		for _, putBack := range disks {
			putBack()
		}
		w.compare(t)
		fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
		for _, n := range w.holders {
			w.repair(t, n)
		}
	}
}

func TestLostDisposalOfItemsIsRepeated(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	items, rec := w.scannedItems(t)
	putBack := w.putBackAll(t)
	items.Destroy(servicetest.ItemID(rec, 2))
	items.Destroy(servicetest.ItemID(rec, 3))
	putBack()
	w.wantStored(t, "当夜无事", true)
	w.ListItems(t) // the record has a new snapshot

	w.followLosses(t)
	w.wantOrderedAgain(t, 2)
	w.wantNowhere(t, "当夜无事")
	w.wantNowhere(t, "周一开会")
	w.wantStored(t, "共用的附件", true)
	w.wantCopies(t, rec, 0)
	w.wantCleanCheck(t)

	bag, err := w.base.Repos.OpenBag(t.Context(), w.current(t, rec))
	fixture.Must(t, err)
	if noted, err := bag.Destroyed(t.Context()); err != nil || len(noted) != 2 {
		t.Errorf("the bag's notes list %v, %v; want the two destroyed files", noted, err)
	}
}

// The record was lost and submitted again, so the order about its first repository does not name it.
func TestLostOrderDoesNotWaitForTheHourlyRound(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	items, rec := w.scannedItems(t)
	putBack := w.putBackAll(t)
	items.Destroy(servicetest.ItemID(rec, 2))
	putBack()
	w.wantStored(t, "当夜无事", true)
	w.ListItems(t)

	isFrequent := func(j job.Job) bool { return j.Delay <= time.Minute && j.Every <= 2*time.Minute }
	for range 4 {
		fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
		w.settle(t)
		for _, j := range w.services.Preservation.Jobs() {
			if isFrequent(j) {
				_, err := j.Run(t.Context())
				fixture.Must(t, err)
			}
		}
	}
	w.settle(t)
	w.wantOrderedAgain(t, 1)
	w.wantNowhere(t, "当夜无事")
}

func TestLostOrderIsRepeatedInAnEarlierRepository(t *testing.T) {
	fixture.Slow(t)
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		kept := w.Expired(t, "stays")[0]
		id := w.submitExpired(t, doomedText)
		w.Accept(t, id)
		w.Register(t)
		rec := w.RecordsOf(t, id)[0]
		w.Catalogued(t)
		w.EmptyQuarantine(t)
		takeFiles(t, rec, []lossKind{{name: "snapshot"}}, w.Node)
		w.notice(t, rec)
		w.submitExpired(t, doomedText)
		fixture.Must(t, w.Pipeline.Inspect(t.Context(), id))
		w.Register(t)
		if rec = w.current(t, rec); rec.GetRepository() == fixture.Owned {
			t.Fatal("the record is not stored again")
		}

		putBack := w.putBackAll(t)
		destroy(t, w, rec)
		w.wantNowhere(t, doomedText)
		putBack()

		w.followLosses(t)
		w.wantOrderedAgain(t, 1)
		w.wantNowhere(t, doomedText)
		w.wantCopies(t, kept, 0)
	})
}

// Release 0.5 used a plan although another had copied the record into a new pack meanwhile.
func TestWhatAnEarlyReleaseLeftInAPackIsDeleted(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, doomedText, "waits", "stays")
	holder := w.addHolder(t, "330100", 0)
	first, r := w.DestructionOf(t, records[0])
	_, err := first.Prepare(t.Context(), r)
	fixture.Must(t, err)
	w.settle(t)

	var order *registrypb.ReleaseRecords
	var surplus []string
	fixture.Must(t, w.base.Storage.Rewrite(t.Context(), r.GetId(), func(rw *storage.Rewriter) (err error) {
		order, surplus, err = first.OrderFor(t.Context(), r, rw)
		return err
	}))
	before, _ := w.onDisk(t, fixture.Owned)
	prepare, _ := w.disposal(t, records[1])
	fixture.Must(t, prepare())
	w.settle(t)

	// The other plan's snapshots are left out, as if that release had rewritten them.
	after, _ := w.onDisk(t, fixture.Owned)
	for _, name := range after {
		if strings.HasPrefix(name, "snapshots/") && !slices.Contains(before, name) {
			surplus = append(surplus, name)
		}
	}
	slices.Sort(surplus)
	fixture.Must(t, w.base.Storage.Rewrite(t.Context(), r.GetId(), func(rw *storage.Rewriter) error {
		return rw.ReleaseAndDelete(t.Context(), surplus, func(m *registrypb.Manifest) error { return first.Register(t.Context(), order, m) })
	}))
	if w.settle(t); !w.hasText(t, w.repositoryDir(), doomedText) {
		t.Fatal("the order has left nothing")
	}

	isOpen := func() bool {
		w.discover(t)
		server := preservation.DisposalsServer{Service: w.services.Preservation}
		d, err := server.Show(w.Caller(t, "deputy", identity.Registrar), &nodepb.ShowDisposalRequest{Id: fmt.Sprintf("%x", first.ID)})
		fixture.Must(t, err)
		return slices.ContainsFunc(d.GetReleases()[0].GetOtherCopies(), func(c *nodepb.OtherCopy) bool { return c.GetKind() == "returned" })
	}
	reconnect := w.silence(holder)
	if waits, err := w.services.Preservation.Reclaim(t.Context()); err == nil && !waits || !isOpen() {
		t.Errorf("without a countersignature: waits %t, %v, the paper is open: %t", waits, err, isOpen())
	}
	w.wantAwaited(t, 1)
	reconnect()

	if w.followLosses(t); isOpen() {
		t.Error("the paper stays open")
	}
	w.wantOrderedAgain(t, 1)
	w.wantNowhere(t, doomedText)
	w.wantCopies(t, records[1], 1)
	w.wantCopies(t, records[2], 1)
	w.Sound(t)
}

// Another record is lost, so no order for unused files is given.
func TestIndexThatAnEarlyReleaseTookBackIsReplaced(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	records, lost := w.Expired(t, doomedText, "stays"), w.Expired(t, largeText(1, "lost"))[0]
	index := lossKind{name: "index"}
	name, _ := w.fileOf(t, records[0], index)
	takeFiles(t, lost, []lossKind{dataLoss}, w.Node)
	indexBack := takeFiles(t, records[0], []lossKind{index}, w.Node)
	w.notice(t, lost)
	byPurge(t, w, w.current(t, records[0]))

	indexBack()
	w.declare(t, &registrypb.DeclareLoss{Repository: fixture.Owned, FoundFiles: []string{name}})
	w.base.Repos.Forget(fixture.Owned)

	w.followLosses(t)
	if files, _ := w.onDisk(t, fixture.Owned); slices.Contains(files, name) {
		t.Error("the index that names a deleted pack is still there")
	}
	w.wantCopies(t, records[1], 0)
	w.wantCleanCheck(t)
}

// The records have their own packs, and share an index file.
func TestOrderLeavesNoIndexOfAnotherPlanThatNamesItsPacks(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	var records []*registrypb.Record
	for i := range 17 { // so many index files are put together
		records = append(records, w.Expired(t, strings.Repeat("x", i+1))[0])
	}
	prepareFirst, releaseFirst := w.disposal(t, records[3])
	prepareSecond, releaseSecond := w.disposal(t, records[5])
	fixture.Must(t, prepareFirst())
	fixture.Must(t, prepareSecond())

	for _, release := range []func() error{releaseFirst, releaseSecond} {
		fixture.Must(t, release())
		w.Sound(t, check.ErrRepeated)
	}
	w.followLosses(t)
	w.wantOrderedAgain(t, 0)
}

func TestSurplusCopyThatIsBackIsDeletedAgain(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "a record")
	leaving, other := w.addHolder(t, "330100", 0), w.addHolder(t, "330200", 0)
	w.settle(t)
	putBack := leaving.saveDisk(t)
	all, _ := leaving.onDisk(t, fixture.Owned)
	w.endAgreement(t, leaving)
	w.addHolder(t, "330300", 0)
	want := func(when string, files []string) {
		t.Helper()
		leaving.compare(t)
		if got, _ := leaving.onDisk(t, fixture.Owned); !slices.Equal(got, files) {
			t.Fatalf("%s it has %v; want %v", when, got, files)
		}
	}
	w.reclaim(t)
	want("after the order", nil)

	reconnect := w.cutOff(other)
	w.Expired(t, "a newer record")
	putBack()
	want("while a holder is behind", all)
	reconnect()
	w.settle(t)

	stranger := newOrderNetwork(t)
	stranger.Expired(t, "in no manifest")
	givePacks(t, stranger.repositoryDir(), leaving)
	more, _ := leaving.onDisk(t, fixture.Owned)
	want("with packs that nobody knows", more)
	if !leaving.hasAlarm(alarm.Undeleted) {
		t.Error("nobody is told that the copy stays")
	}

	putBack()
	want("once the others have all", nil)
}
