package node

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry/registrypb"
)

// compare does what a node does after its start, and reports whether it has to look again.
func (n *Node) compare(t *testing.T) (waits bool) {
	t.Helper()
	n.base.Storage.CompareSoon()
	waits, err := n.base.Storage.CompareDue(t.Context())
	fixture.Must(t, err)
	return waits
}

// repair runs a centre's jobs until its disk is in order.
func (w *orderNetwork) repair(t *testing.T, n *Node) {
	t.Helper()
	await(t, "the repair at "+n.serverID, func() bool {
		fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))
		n.base.Replicator.Again()
		return !n.compare(t)
	})
}

// saveDisk copies the repository with its documents, and returns a function that puts them back.
func (n *Node) saveDisk(t *testing.T) (putBack func()) {
	saved := map[string]string{n.repositoryDir(): t.TempDir(), n.cfg.Path("documents", fixture.Owned): t.TempDir()}
	for dir, to := range saved {
		copyDataDir(t, to, dir)
	}

	return func() {
		for dir, from := range saved {
			fixture.Must(t, os.RemoveAll(dir))
			copyDataDir(t, dir, from)
		}
		n.base.Repos.Forget(fixture.Owned)
	}
}

func TestDiskThatWasPutBackIsBroughtInLine(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newPair(t)
		disks := map[*Node]func(){w.Node: w.saveDisk(t), w.holder: w.holder.saveDisk(t)}
		paper := destroy(t, w.orderNetwork, w.another)
		newer := w.Expired(t, "newer")[0]
		w.settle(t)
		want, _ := w.onDisk(t, fixture.Owned)

		for n, putBack := range disks {
			putBack()
			w.repair(t, n)

			if got, _ := n.onDisk(t, fixture.Owned); !slices.Equal(got, want) {
				t.Errorf("%s has %q; want %q", n.serverID, got, want)
			}
			w.wantAt(t, paper(), n, false)
			w.wantCopies(t, w.rec, 1)
			w.wantCopies(t, newer, 1)
		}
	})
}

func TestReturnedFilesStayUntilTheirReplacementsAreBack(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	putBack := w.holder.saveDisk(t)
	byPurge(t, w.orderNetwork, w.another)
	reconnect := w.cutOff(w.holder)
	putBack()

	store, err := w.holder.base.Holdings.Store(fixture.Owned, false)
	fixture.Must(t, err)
	unexplained := chunkstore.Name{Kind: chunkstore.Index, ID: digest.Of([]byte("unexplained"))}
	_, err = store.Files.Put(t.Context(), unexplained, strings.NewReader("unexplained"))
	fixture.Must(t, err)

	if !w.holder.compare(t) || !w.hasText(t, w.holder.repositoryDir(), "stays") {
		t.Error("the only pack with the record that stays is deleted")
	}
	w.wantCopies(t, w.rec, 0)

	reconnect()
	w.repair(t, w.holder)
	report, err := digest.FromBytes(digest.SHA256, w.another.GetContent().GetSealedReport())
	fixture.Must(t, err)
	if _, err := w.holder.docs.Get(fixture.Owned, report); err == nil || w.hasText(t, w.holder.repositoryDir(), doomedText) {
		t.Error("the purged record or its report is still there")
	}
	fixture.Must(t, store.Files.Verify(t.Context(), unexplained))
}

// A submission may come before the comparison.
func TestBackupDoesNotRegisterReturnedFiles(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	putBack := w.saveDisk(t)
	paper := byPurge(t, w.orderNetwork, w.another)
	putBack()

	newer := w.Expired(t, "newer")[0]
	w.settle(t)
	w.wantAt(t, paper(), w.Node, false)
	w.wantAt(t, paper(), w.holder, false)
	w.wantCopies(t, newer, 1)
}

func TestUnreachableVolumeIsNotEmpty(t *testing.T) {
	t.Parallel()
	nas := config.Volume{Name: "nas", Path: t.TempDir()}
	w := newOrderNetwork(t)
	rec := w.Expired(t, "a record")[0]
	holder := w.enrolHolder(t, "330100", 0)
	service := volumes.NewService(holder.base.Holdings.Volumes, holder.base.Storage)
	fixture.Must(t, errors.Join(service.Add(t.Context(), nas), service.Drain(config.DataVolume, false)))
	w.startHolder(t, holder)
	w.settle(t)

	away := filepath.Join(t.TempDir(), "away")
	fixture.Must(t, errors.Join(os.Rename(nas.Path, away), os.Mkdir(nas.Path, 0o700)))
	holder.compare(t)
	w.wantCopies(t, rec, 0)

	fixture.Must(t, os.Remove(nas.Path)) // which fails if anything was written there
	fixture.Must(t, os.Rename(away, nas.Path))
	if waits, err := holder.base.Storage.CompareDue(t.Context()); waits || err != nil {
		t.Errorf("after its return the copy waits: %t, %v", waits, err)
	}
	w.wantCopies(t, rec, 1)
}

func TestCheckHasADamagedReportRepaired(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	report, err := digest.FromBytes(digest.SHA256, w.rec.GetContent().GetSealedReport())
	fixture.Must(t, err)
	servicetest.Rot(t, w.docs.Path(fixture.Owned, report))

	d, err := w.base.Storage.Compare(t.Context(), fixture.Owned)
	if err != nil || len(d.Missing) != 1 || d.Missing[0].Name != filestore.DocumentName(report) {
		t.Fatalf("the check finds %v, %v; want the report", d, err)
	}
	w.repair(t, w.Node)
	_, err = w.docs.Get(fixture.Owned, report)
	fixture.Must(t, err)
}

func TestReportThatNoManifestNamesIsNoDamage(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "a record")

	_, missing := w.base.Repos.Document(t.Context(), fixture.Owned, digest.Of([]byte("lost with its manifest")).Bytes())
	if damaged, err := w.base.Repos.Damaged(fixture.Owned); missing == nil || damaged || err != nil {
		t.Errorf("after %v the repository is damaged: %t, %v", missing, damaged, err)
	}
}

// newNetworkWithCarrier returns a centre without holders, and a record that is on its mounted carrier.
func newNetworkWithCarrier(t *testing.T) (*orderNetwork, *registrypb.Record) {
	media := t.TempDir()
	w := newOrderNetwork(t, func(cfg *config.Config) { cfg.Carriers.Loaded = []string{media} })
	rec := w.Expired(t, largeText(1, "a record"))[0]
	load := &servicetest.LoadStream{Ctx: w.Caller(t, "keeper", identity.Custodian), Dir: media, Number: "K-1"}
	fixture.Must(t, offsite.CarriersServer{Service: w.Offsite}.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: load.Number}, load))
	return w, rec
}

func TestRepairUsesAMountedCarrier(t *testing.T) {
	t.Parallel()
	w, rec := newNetworkWithCarrier(t)

	for _, kind := range lossKinds {
		spoil(t, rec, kind, w.Node)
		w.notice(t, rec)
		w.wantCopies(t, rec, 0)
		if why, err := w.base.Repos.Closed(fixture.Owned); why != "" || err != nil {
			t.Fatalf("without its %s the repository is closed: %s, %v", kind.name, why, err)
		}
	}
}

// Two readers may find the same pack missing, and only one can receive it.
func TestRepairFromACarrierWaitsForAnother(t *testing.T) {
	t.Parallel()
	w, rec := newNetworkWithCarrier(t)
	name := spoil(t, rec, dataLoss, w.Node)

	set, _, err := w.base.Repos.RegisteredSet(t.Context(), fixture.Owned)
	fixture.Must(t, err)
	pack, _ := set.File(name)
	store, err := w.base.Holdings.Store(fixture.Owned, false)
	fixture.Must(t, err)
	other, err := filestore.RepairingStore{Store: store}.Receive(t.Context(), pack)
	fixture.Must(t, err)
	time.AfterFunc(time.Second, func() { other.Close() })

	fixture.Must(t, w.readBack(t.Context(), rec))
	if why, err := w.base.Repos.Closed(fixture.Owned); why != "" || err != nil {
		t.Errorf("the repository is closed: %s, %v", why, err)
	}
}

// The index that is rebuilt cannot name the blobs of the lost pack.
func TestCheckPassesAfterAPackAndItsIndexAreLost(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	rec := w.Expired(t, largeText(1, "a record"))[0]
	for _, lose := range []func(){prepareSpoil(t, rec, dataLoss, w.Node), prepareSpoil(t, rec, lossKind{name: "index"}, w.Node)} {
		lose()
		w.notice(t, rec)
	}

	w.wantCopies(t, rec, -1)
	w.wantCleanCheck(t)
}

func TestCopyWithoutItsFoldersIsRefilled(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	want, _ := w.onDisk(t, fixture.Owned)

	for _, folder := range []string{"data", "index", "."} {
		for _, n := range []*Node{w.holder, w.Node} {
			fixture.Must(t, os.RemoveAll(filepath.Join(n.repositoryDir(), folder)))
			w.repair(t, n)
			if got, _ := n.onDisk(t, fixture.Owned); !slices.Equal(got, want) {
				t.Errorf("without %q, %s gets %q; want %q", folder, n.serverID, got, want)
			}
		}
	}
}

// Every disk is from before the order, as when the owner is recovered from a holder that was put back.
func TestLostOrderIsRepeated(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newPair(t)
		earlier := w.Expired(t, "an earlier order's")[0]
		w.settle(t)
		disks := []func(){w.saveDisk(t), w.holder.saveDisk(t)}
		earlierPaper := byPurge(t, w.orderNetwork, earlier)
		paper := destroy(t, w.orderNetwork, w.another)
		signed := paper()
		for _, putBack := range disks {
			putBack()
		}
		w.compare(t)
		fixture.Must(t, w.services.Loss.RegisterAll(t.Context()))

		back := paper()
		back.keepsRows(t, signed)
		back.dates(t, "returned")
		isOpen := strings.Contains(back.page, "须再次下令删除，") && regexp.MustCompile("尚有副本未确认销毁|清除尚不彻底|仍有中心未确认").MatchString(back.page)
		if !isOpen || !slices.Equal(back.places, []string{"returned " + fixture.Owned}) {
			t.Errorf("the open places are %q, and the page is open: %t; want the repository named", back.places, isOpen)
		}
		w.wantAwaited(t, 2)
		w.pass(t, time.Minute)

		for range 4 { // each order first waits for the holder, and the last round has nothing to do
			w.repair(t, w.holder)
			w.settle(t)
			_, err := w.services.Preservation.Reclaim(t.Context())
			fixture.Must(t, err)
		}
		for _, n := range []*Node{w.Node, w.holder} {
			w.wantAt(t, earlierPaper(), n, false)
			w.wantAt(t, paper(), n, false)
		}
		end := paper()
		end.keepsRows(t, signed)
		end.dates(t, "returned", "returned_deleted")
		end.names(t)
		w.wantAwaited(t, 0)
		w.wantCopies(t, w.rec, 1)
		w.wantCleanCheck(t)
	})
}

func TestOwnerLooksForWhatAHolderCannotGet(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	w.compare(t)
	spoil(t, w.rec, lossKind{name: "snapshot"}, w.Node, w.holder)
	w.holder.compare(t)

	await(t, "the owner's comparison", func() bool {
		_, err := w.base.Storage.CompareDue(t.Context())
		fixture.Must(t, err)
		return w.base.Storage.Incomplete(fixture.Owned)
	})
}

// The first record's pack has the bagit.txt of all.
func TestLostPackCostsOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	first, second := w.Expired(t, largeText(1, "first"))[0], w.Expired(t, largeText(2, "second"))[0]
	spoil(t, first, lossKind{name: "data pack"}, w.Node)
	w.notice(t, first)

	w.wantCopies(t, first, -1)
	w.wantCopies(t, second, 0)
}

func TestEachFurtherLossOfAHeldCopyRaisesTheAlarmOnce(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	w.cutOff(w.holder)
	packs, err := filepath.Glob(filepath.Join(w.holder.repositoryDir(), "data", "*", "*"))
	fixture.Must(t, err)

	for earlier, pack := range packs[:2] {
		fixture.Must(t, os.Remove(pack))
		w.holder.compare(t)
		w.holder.compare(t)

		raised := 0
		for _, a := range w.holder.alarms.Incidents() {
			if a.Kind == alarm.Healed {
				raised += int(a.Times)
			}
		}
		if raised != earlier+1 {
			t.Errorf("%d losses have raised %d alarms", earlier+1, raised)
		}
	}
}

func TestLossOfASpareCopyRaisesTheAlarmOnceItIsNeededAgain(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	w.endAgreement(t, w.holder)
	w.cutOff(w.holder)
	w.holders = nil
	w.addHolder(t, "330200", 0)
	successor := w.addHolder(t, "330300", 0)
	w.settle(t)
	told := func() bool {
		w.holder.compare(t)
		return slices.ContainsFunc(w.holder.alarms.Incidents(), func(a alarm.Alarm) bool { return a.Kind == alarm.Healed })
	}

	packs, err := filepath.Glob(filepath.Join(w.holder.repositoryDir(), "data", "*", "*"))
	fixture.Must(t, err)
	fixture.Must(t, os.Remove(packs[0]))
	if told() {
		t.Fatal("a copy that nobody needs is repaired")
	}

	w.revoke(t, successor)
	if !told() {
		t.Error("the copy is repaired, and nobody is told that its disk has lost a file")
	}
}

func TestRepairThatEndsAfterAnOrderIsUndone(t *testing.T) {
	t.Parallel()
	w := newPair(t)
	saved := t.TempDir()
	copyDataDir(t, saved, w.repositoryDir())
	before, _ := w.onDisk(t, fixture.Owned)
	paper := byPurge(t, w.orderNetwork, w.another)
	w.repair(t, w.Node)

	after, _ := w.onDisk(t, fixture.Owned)
	givePacks(t, saved, w.Node)
	for _, name := range before {
		if strings.HasPrefix(name, "data/") && !slices.Contains(after, name) {
			w.base.Repos.Healer.Note(t.Context(), storage.Healed{Repository: fixture.Owned, File: name, Source: w.holder.serverID})
		}
	}

	_, err := w.base.Storage.CompareDue(t.Context())
	fixture.Must(t, err)
	w.wantAt(t, paper(), w.Node, false)
	if incidents := w.alarms.Incidents(); slices.ContainsFunc(incidents, func(a alarm.Alarm) bool { return a.Kind == alarm.Healed }) {
		t.Errorf("the incidents are %v; want none for files that an order has deleted", incidents)
	}
}
