package integration

import (
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/carrier"
)

const (
	seededCode = "330100"
	roomForOne = 1_800_000 // record on a drive
)

// seeded is a holder that shares the registry with its owner, and has a disk, a folder for drives and a replicator of its own.
type seeded struct {
	grpc.ClientConnInterface // as the owner reaches it
	owner                    *vault
	cfg                      config.Config
	node                     atomic.Pointer[servicetest.Centre]
	ctx                      context.Context // of its custodian
	line                     atomic.Int64    // bytes that it has fetched
	stop                     func()
}

func callerAt(ctx context.Context, code string) context.Context {
	return rpc.WithCaller(ctx, identity.Peer{Subject: identity.Subject{Code: code, Account: "custodian"}})
}

// newSeeded gives the owner records of a megabyte or more each. The holder does not fetch before [seeded.run].
func newSeeded(t *testing.T, records int) (*seeded, []*registrypb.Record) {
	h := &seeded{owner: newVault(t), ctx: callerAt(t.Context(), seededCode), stop: func() {}}
	h.cfg = config.Config{DataDir: t.TempDir(), Centre: seededCode}
	h.cfg.Carriers.Folders = []string{t.TempDir()}
	var contents []string
	for i := range records {
		random := make([]byte, 600_000)
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(random) // never fails
		contents = append(contents, hex.EncodeToString(random))
	}
	all := h.owner.RegisteredRecords(t, contents...)
	h.owner.AwayHolder(t, seededCode)
	members, err := h.owner.Ledger.State().Members()
	fixture.Must(t, err)
	for _, m := range members {
		level := &registrypb.ReportLevel{Code: m.GetCode(), Serial: m.GetSerial(), Level: registry.BuildLevel}
		h.owner.Propose(t, &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: level}})
	}
	h.owner.Holdings.Conn = func(string) (grpc.ClientConnInterface, error) { return h, nil }
	h.restart(t)
	return h, all
}

func (h *seeded) Invoke(ctx context.Context, _ string, request, reply any, _ ...grpc.CallOption) (err error) {
	var answer proto.Message
	switch n, ctx := h.node.Load(), callerAt(ctx, "330000"); req := request.(type) {
	case *nodepb.ProgressRequest:
		answer, err = offsite.TransportServer{Service: n.Offsite}.Progress(ctx, req)
	case *nodepb.AwaitDrivesRequest:
		answer, err = n.Offline.SeedingsServer().Await(ctx, req)
	case *nodepb.CountersignRequest:
		order := &registrypb.ReleaseRecords{}
		err = proto.Unmarshal(req.GetOrder(), order)
		signature := ed25519.Sign(fixture.AuthorityOf(seededCode), registry.CountersignatureStatement(fixture.Origin, seededCode, order))
		answer = &nodepb.CountersignReply{Signature: base64.StdEncoding.EncodeToString(signature)}
	default:
		err = fmt.Errorf("unexpected request %T", request)
	}
	if err == nil {
		proto.Merge(reply.(proto.Message), answer)
	}
	return err
}

// fixtureReceipts signs with the key that the fixture has enrolled.
type fixtureReceipts struct {
	replication.Ledger
	node   *servicetest.Centre
	serial uint64
}

func (l fixtureReceipts) Confirm(ctx context.Context, r replication.Receipt) error {
	x := &registrypb.Receipt{Repository: r.Repository, Manifest: r.Manifest.Bytes(), ManifestSequence: r.Sequence, Holder: seededCode,
		HolderSerial: l.serial, SetRoot: r.SetRoot[:], Files: r.Files, SizeBytes: uint64(r.SizeBytes), VerifiedAtMillis: r.VerifiedAt.UnixMilli()}
	x.Signature = ed25519.Sign(fixture.ReceiptKeyOf(seededCode), registry.ReceiptStatement(x))
	_, err := l.node.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: x}}})
	return err
}

// restart builds the holder anew from its disk.
func (h *seeded) restart(t *testing.T) {
	h.stop()
	own, err := h.owner.Holdings.Store(fixture.Owned, false)
	fixture.Must(t, err)
	source := &storagetest.Holder{ID: h.owner.ServerID, Store: own}
	source.Serve(t)
	m, err := h.owner.Ledger.State().Member(seededCode)
	fixture.Must(t, err)
	n := servicetest.Bare(h.cfg)
	n.Ledger = h.owner.Ledger
	n.Docs, err = filestore.OpenDocuments(h.cfg.Path("documents"))
	fixture.Must(t, err)
	dial := func(string) (grpc.ClientConnInterface, error) { return source.Conn, nil }
	n.Holdings = storage.NewHoldings(h.cfg, n.Ledger, nil, n.Docs, dial, m.GetSerial())
	n.Repos = storage.NewRepositories(n.Holdings, n.Incidents, n.Log)
	n.Links, err = links.Open(h.cfg.Path("paused-links.json"), nil)
	fixture.Must(t, err)
	n.Replicator, err = replication.New(replication.Config{
		Ledger: fixtureReceipts{n.Holdings, n, m.GetSerial()}, Documents: n.Docs, Peers: n.Holdings, OpenStore: n.Holdings.OpenStore,
		CacheDir: h.cfg.Path("sets"), RetryMin: 10 * time.Millisecond, RetryMax: 20 * time.Millisecond,
		Flow:    func(_ context.Context, _ string, bytes int) error { h.line.Add(int64(bytes)); return nil },
		Awaited: func(repository string, sequence uint64) bool { return n.Offsite.Awaited(repository, sequence) },
	})
	fixture.Must(t, err)
	n.RewireServices(t)
	h.node.Store(n)
}

// run starts the holder's jobs.
func (h *seeded) run(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	n := h.node.Load()
	running.Go(func() { _ = n.Replicator.Run(ctx) })
	running.Go(func() { _, _ = n.Offline.Job().Run(ctx) })
	h.stop = func() { cancel(); running.Wait() }
	t.Cleanup(h.stop)
}

func (h *seeded) reaches(t *testing.T, state replication.State, sequence uint64) {
	t.Helper()
	fixture.Until(t, fmt.Sprint("the holder is ", state, " at backup ", sequence), func() bool {
		all := h.node.Load().Replicator.Status()
		return len(all) == 1 && all[0].State == state && all[0].Sequence == sequence
	})
}

// write fills drives that have so much room, or any for 0, and returns their carriers.
func (h *seeded) write(t *testing.T, room uint64) (numbers []string) {
	t.Helper()
	v := h.owner
	for {
		run := v.await(v.Offline.SeedingsServer().Write(v.ctx,
			&nodepb.WriteDrivesRequest{Holder: seededCode, Folder: v.dir, OwnDisk: true, CapacityBytes: room}))
		if numbers = append(numbers, run.GetMedia()...); run.GetState() == "done" {
			return numbers
		} else if run.GetState() != "full" || len(run.GetMedia()) == 0 || len(numbers) > 10 {
			t.Fatalf("after %v: %v", numbers, run)
		}
	}
}

// mount brings a carrier to the holder, and returns where it is.
func (h *seeded) mount(t *testing.T, number string) string {
	dir := filepath.Join(h.cfg.Carriers.Folders[0], number)
	servicetest.CopyInto(t, filepath.Join(h.owner.dir, number), dir)
	return dir
}

func (h *seeded) load(t *testing.T, dir string) *nodepb.LoadedFiles {
	t.Helper()
	n := h.node.Load()
	at := vault{Server: offline.Server{Service: n.Offline}, t: t, ctx: h.ctx}
	run := at.await(n.Offline.SeedingsServer().Load(h.ctx, &nodepb.LoadDrivesRequest{Folder: dir}))
	if run.GetState() != "done" {
		t.Fatalf("load %s: %v", dir, run)
	}
	return run.GetLoaded()
}

func wantCarrierReminder(t *testing.T, s *offsite.Service, text string) {
	t.Helper()
	items, err := s.DueCarriers(time.Now(), time.Now())
	if err != nil || len(items) != 1 || !strings.Contains(items[0].GetText(), text) {
		t.Errorf("reminders %v, %v; want one with %q", items, err, text)
	}
}

// wantStanding checks why the holder's copy does not count, and whether it would raise the alarm after two days.
func (h *seeded) wantStanding(t *testing.T, obstacle string, lags bool) {
	t.Helper()
	v := h.owner
	v.Catalogued(t)
	fixture.Must(t, v.Offsite.NoteLag(t.Context(), time.Now().Add(48*time.Hour)))
	safety, err := v.Offsite.Safety(t.Context())
	fixture.Must(t, err)
	r := safety.GetRepositories()[0]
	if r.GetStandings()[1].GetObstacle() != obstacle || (r.GetCopies() > 0) != (obstacle == "") || (v.Offsite.Lag() > 0) != lags ||
		(safety.GetLagSeconds() > 0) != (obstacle != "") || len(safety.GetSets()) > 0 {
		t.Errorf("%v with a lag of %s; want the obstacle %q, and an alarm: %t", safety, v.Offsite.Lag(), obstacle, lags)
	}
}

// packSizes returns the packs on a drive, by path. How many a record has depends on the repository's random chunking polynomial.
func packSizes(t *testing.T, dir string) map[string]int64 {
	packs, err := filepath.Glob(filepath.Join(dir, "data", fixture.Owned, "data", "*", "*"))
	fixture.Must(t, err)
	sizes := map[string]int64{}
	for _, p := range packs {
		info, err := os.Stat(p)
		fixture.Must(t, err)
		sizes[p] = info.Size()
	}
	return sizes
}

func largestPack(t *testing.T, dir string) (path string, size int64) {
	for p, n := range packSizes(t, dir) {
		if n > size {
			path, size = p, n
		}
	}
	return path, size
}

// TestDrivesSeedAHolder: three drives come in the wrong order, one with a damaged and a stray file, and the holder restarts between them.
func TestDrivesSeedAHolder(t *testing.T) {
	t.Parallel()
	h, _ := newSeeded(t, 3)
	v := h.owner
	h.wantStanding(t, "no_receipt", true)
	_, err := v.Offline.SeedingsServer().Announce(v.ctx, &nodepb.AnnounceDrivesRequest{Holder: seededCode})
	fixture.Must(t, err)
	h.run(t)
	h.reaches(t, replication.StateAwaiting, 0)
	wantCarrierReminder(t, v.Offsite, "carrier seed write")
	drives := h.write(t, roomForOne)
	if len(drives) != 3 || h.line.Load() > 0 {
		t.Fatalf("drives %v, and %d bytes by line; want three, and none", drives, h.line.Load())
	}
	wantCarrierReminder(t, v.Offsite, "are written")
	wantCarrierReminder(t, h.node.Load().Offsite, "carrier seed load")
	h.wantStanding(t, "seeding", false)

	v.RegisteredRecords(t, "today's delivery")
	fixture.Until(t, "what is newer than the drives comes by line", func() bool { return h.line.Load() > 0 })
	last := h.mount(t, drives[2])
	damaged, size := largestPack(t, last)
	servicetest.Rot(t, damaged)
	stray := sha256.Sum256([]byte("stray"))
	fixture.Must(t, os.WriteFile(filepath.Join(last, "data", "documents", hex.EncodeToString(stray[:])), []byte("stray"), 0o600))
	if got := h.load(t, last); got.GetDamaged() != 1 || got.GetRefused() != 1 {
		t.Errorf("loaded %v; want one file damaged, and one refused", got)
	}
	h.restart(t)
	h.run(t)
	h.reaches(t, replication.StateAwaiting, 0)
	first := h.mount(t, drives[0])
	h.load(t, first)
	if again := h.load(t, first); again.GetTaken() > 0 || again.GetPresent() == 0 {
		t.Errorf("loaded again: %v; want nothing new", again)
	}
	h.load(t, h.mount(t, drives[1]))
	h.reaches(t, replication.StateKept, 4)
	if got := h.line.Load(); got < size || got > size+50_000 {
		t.Errorf("%d bytes came by line; want the damaged file of %d, and the delivery", got, size)
	}
	h.wantStanding(t, "", false)

	wantCarrierReminder(t, v.Offsite, strings.Join(drives, ", "))
	for _, number := range drives {
		_, err := v.Destroy(v.ctx, &nodepb.DestroyCarrierRequest{Number: number, Witnesses: []string{"甲", "乙"}, Method: "擦除"})
		fixture.Must(t, err)
	}
	list, err := offsite.CarriersServer{Service: v.Offsite}.List(v.ctx, nil)
	if items, _ := v.Offsite.DueCarriers(time.Now(), time.Now()); err != nil || len(items)+len(list.GetUnwritten()) > 0 {
		t.Errorf("after the drives were wiped: reminders %v, unwritten %v, %v", items, list.GetUnwritten(), err)
	}
}

// TestAMissingDriveComesByLine once the date has passed, or either end has given it up.
func TestAMissingDriveComesByLine(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, end := range map[string]func(*seeded) (proto.Message, error){
		"date": func(h *seeded) (proto.Message, error) {
			soon := &nodepb.AnnounceDrivesRequest{Holder: seededCode, UntilMillis: time.Now().Add(3 * time.Second).UnixMilli()}
			return h.owner.Offline.SeedingsServer().Announce(h.owner.ctx, soon)
		},
		"owner": func(h *seeded) (proto.Message, error) {
			return h.owner.Offline.SeedingsServer().GiveUp(h.owner.ctx, &nodepb.GiveUpDrivesRequest{Holder: seededCode})
		},
		"holder": func(h *seeded) (proto.Message, error) {
			return h.node.Load().Offline.SeedingsServer().GiveUp(h.ctx, &nodepb.GiveUpDrivesRequest{Owner: "330000"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, _ := newSeeded(t, 2)
			drives := h.write(t, roomForOne)
			h.run(t)
			h.load(t, h.mount(t, drives[0]))
			h.reaches(t, replication.StateAwaiting, 1)
			before := h.line.Load()
			_, err := end(h)
			fixture.Must(t, err)
			h.reaches(t, replication.StateKept, 2)
			var size int64
			for _, n := range packSizes(t, filepath.Join(h.owner.dir, drives[1])) {
				size += n
			}
			if after := h.line.Load(); before > 10_000 || after < size || after > size+50_000 {
				t.Errorf("%d bytes came by line before the end, %d in all; want the missing drive's %d", before, after, size)
			}
			if r, err := h.owner.Offline.SeedingsServer().List(h.owner.ctx, nil); err != nil || len(r.GetSeedings()) > 0 {
				t.Errorf("the owner still sees %v, %v", r, err)
			}
		})
	}
}

func TestSeedingRefusals(t *testing.T) {
	t.Parallel()
	h, _ := newSeeded(t, 1)
	v, owner := h.owner, h.owner.Offline.SeedingsServer()
	refused := func(text string, want error) func(proto.Message, error) {
		return func(_ proto.Message, err error) {
			t.Helper()
			if !errors.Is(err, want) || !strings.Contains(err.Error(), text) {
				t.Errorf("%v; want %v with %q", err, want, text)
			}
		}
	}
	for _, until := range []time.Time{time.Now().Add(-time.Hour), time.Now().AddDate(0, 0, 92)} {
		refused("90 days", rpc.ErrInvalid)(owner.Announce(v.ctx, &nodepb.AnnounceDrivesRequest{Holder: seededCode, UntilMillis: until.UnixMilli()}))
	}
	refused("no agreement", rpc.ErrState)(owner.Announce(v.ctx, &nodepb.AnnounceDrivesRequest{}))
	refused("no agreement", rpc.ErrState)(owner.Write(v.ctx, &nodepb.WriteDrivesRequest{Holder: "330200"}))
	refused("own disk", rpc.ErrState)(owner.Write(v.ctx, &nodepb.WriteDrivesRequest{Holder: seededCode, Folder: v.dir}))
	refused("no such drives", rpc.ErrNotFound)(owner.GiveUp(v.ctx, &nodepb.GiveUpDrivesRequest{Holder: seededCode}))
	refused("", rpc.ErrDenied)(owner.Announce(h.ctx, &nodepb.AnnounceDrivesRequest{Holder: seededCode}))
	holder := h.node.Load().Offline.SeedingsServer()
	refused("no agreement", rpc.ErrState)(holder.Await(callerAt(t.Context(), "330200"), &nodepb.AwaitDrivesRequest{}))
	refused("no carrier", rpc.ErrNotFound)(holder.Load(h.ctx, &nodepb.LoadDrivesRequest{}))

	drive := h.write(t, 0)[0]
	refused("nothing that this centre is to hold", rpc.ErrInvalid)(owner.Load(v.ctx, &nodepb.LoadDrivesRequest{}))
	other, _ := newSeeded(t, 1) // another network with the same codes
	other.cfg = h.cfg
	dir := other.mount(t, other.write(t, 0)[0])
	h.run(t)
	if got := h.load(t, dir); got.GetTaken() > 0 || len(got.GetForeign()) != 1 || !h.node.Load().Offsite.Awaited(fixture.Owned, 1) {
		t.Errorf("loaded %v of another network; want nothing, and the wait to go on", got)
	}
	fixture.Must(t, os.RemoveAll(dir))
	h.cfg.Quotas = []config.Quota{{Bytes: 1000}}
	h.restart(t)
	refused("no room", rpc.ErrState)(h.node.Load().Offline.SeedingsServer().Load(h.ctx, &nodepb.LoadDrivesRequest{Folder: h.mount(t, drive)}))
}

// TestAPurgeReachesDrives: the drive was written before the purge, and is loaded after it.
func TestAPurgeReachesDrives(t *testing.T) {
	t.Parallel()
	h, records := newSeeded(t, 2)
	v := h.owner
	drive := h.write(t, 0)[0]
	agreement := &registrypb.Agreement{Id: seededCode, Owner: "330000", Holder: seededCode, Ended: true} // or the purge waits for the holder
	put := func(by string) {
		v.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{Agreement: agreement, By: by}}})
	}
	put("330000")
	v.FinishPurge(t, v.Block(t, records[0].GetNumber()))
	agreement.Id, agreement.Ended = "again", false
	put("330000")
	put(seededCode)
	list, err := offsite.CarriersServer{Service: v.Offsite}.List(v.ctx, nil)
	if err != nil || len(list.GetCarriers()) != 1 || !list.GetCarriers()[0].GetOutdated() {
		t.Errorf("carriers %v, %v; want the drive listed for destruction", list, err)
	}
	h.run(t)
	got := h.load(t, h.mount(t, drive))
	orders, err := v.Ledger.State().Releases(fixture.Owned)
	fixture.Must(t, err)
	order, err := v.Repos.Order(t.Context(), orders[0])
	fixture.Must(t, err)
	h.reaches(t, replication.StateKept, orders[0].GetManifestSequence())
	store, err := h.node.Load().Holdings.Store(fixture.Owned, false)
	fixture.Must(t, err)
	isThere := func(name string) bool { _, ok, err := store.Has(t.Context(), name); return ok || err != nil }
	if got.GetRefused() == 0 || slices.ContainsFunc(order.Released, isThere) {
		t.Errorf("loaded %v; want none of %v", got, order.Released)
	}
}

// TestAnnouncedDrivesHoldBackOnlyImports until the first drive is written.
func TestAnnouncedDrivesHoldBackOnlyImports(t *testing.T) {
	t.Parallel()
	h, _ := newSeeded(t, 1)
	v := h.owner
	_, err := v.Offline.SeedingsServer().Announce(v.ctx, &nodepb.AnnounceDrivesRequest{Holder: seededCode})
	fixture.Must(t, err)
	fixture.Must(t, v.Units.EnterArchive(v.Caller(t, "registrar", identity.Registrar)))
	imported := func() {
		code := fmt.Sprintf("J009-1990-Y-%04d", v.Ledger.State().Size())
		result, err := v.Ingest.Import(t.Context(), importRecordOf(oldItem{code: code, title: "通知", file: code + ".txt", content: code}))
		if err != nil || result.Accepted.IsZero() {
			t.Fatalf("import: %+v, %v", result, err)
		}
		v.Register(t)
	}
	want := func(awaited ...bool) {
		t.Helper()
		for i, want := range awaited {
			if got := h.node.Load().Offsite.Awaited(fixture.Owned, uint64(i+1)); got != want {
				t.Errorf("backup %d is awaited: %t; want %v", i+1, got, awaited)
			}
		}
	}
	imported()
	v.RegisteredRecords(t, "a unit's delivery")
	want(true, true, false)
	imported()
	h.restart(t)
	want(true, true, false, true)
	written, err := carrier.Open(filepath.Join(v.dir, h.write(t, 0)[0]))
	fixture.Must(t, err)
	defer written.Close()
	imported()
	if want(true, true, true, true, false); written.Carrier.To != (carrier.Mark{Manifest: 5}) {
		t.Errorf("the drive ends at %v; want all four backups", written.Carrier.To)
	}
}

func TestDrivesAreProposedForASlowLine(t *testing.T) {
	t.Parallel()
	h, _ := newSeeded(t, 2)
	for limit, want := range map[int64]bool{0: false, 1: true, 100: false} {
		h.cfg.PullBytesPerSecond = limit
		h.restart(t)
		r, err := h.owner.Offline.SeedingsServer().List(h.owner.ctx, nil)
		fixture.Must(t, err)
		n := r.GetNeeds()[0]
		if n.GetProposed() != want || n.GetLackingBytes() < 1_200_000 || limit == 1 && n.GetLineSeconds() != n.GetLackingBytes() {
			t.Errorf("at %d bytes a second: %v; want drives proposed: %t", limit, n, want)
		}
	}
}
