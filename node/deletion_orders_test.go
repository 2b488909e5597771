package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/loss"
	"dengbei/node/internal/store/orderhandoff"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationpb"
)

const oneDay = 24 * time.Hour

// orderNetwork is a centre with holders that have their own keys and disks, and share its replica and its clock.
type orderNetwork struct {
	*testCentre
	ahead   atomic.Int64 // of the real time
	holders []*Node
	cut     sync.Map // server IDs of the holders that reach nobody
}

func newOrderNetwork(t *testing.T, change ...func(*config.Config)) *orderNetwork {
	t.Helper()
	return orderNetworkOf(newTestCentre(t, append(change, servicetest.Waiting(0))...))
}

func orderNetworkOf(c *testCentre) *orderNetwork {
	w := &orderNetwork{testCentre: c}
	w.ledger.Now = func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }
	w.dial = func(id string) (grpc.ClientConnInterface, error) { return nil, fmt.Errorf("no centre %s", id) }
	w.base.Holdings.Conn = func(id string) (grpc.ClientConnInterface, error) { return w.dial(id) }
	return w
}

// pass moves every clock on, and the registry's time with it.
func (w *orderNetwork) pass(t *testing.T, d time.Duration) {
	t.Helper()
	w.ahead.Add(int64(d))
	w.Propose(t, fixture.NoteKeys())
}

// callerStream is a call with another context.
type callerStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s callerStream) Context() context.Context { return s.ctx }

// linkTo serves the files and countersignatures of a node to the centre from.
func linkTo(t *testing.T, n *Node, from string) *grpc.ClientConn {
	t.Helper()
	caller := identity.Peer{Subject: identity.Subject{Code: from}}
	server := grpc.NewServer(
		grpc.UnaryInterceptor(func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			return next(rpc.WithCaller(ctx, caller), req)
		}),
		grpc.StreamInterceptor(func(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
			return next(srv, callerStream{s, rpc.WithCaller(s.Context(), caller)})
		}))
	transfer, err := replication.NewServer(replication.ServerConfig{Allow: n.base.Holdings.Allow, Open: n.base.Storage.Lend, Document: n.base.Holdings.OpenDocument})
	if err != nil {
		t.Fatal(err)
	}
	replicationpb.RegisterTransferServer(server, transfer)
	nodepb.RegisterOrdersServer(server, storage.OrdersServer{Service: n.base.Storage})
	nodepb.RegisterOrderDocumentsServer(server, orderhandoff.Server{Service: n.base.Holdings.Handoff})
	nodepb.RegisterTransportServer(server, offsite.TransportServer{Service: n.services.Offsite})
	nodepb.RegisterLossesServer(server, loss.Server{Service: n.services.Loss})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { server.Serve(listener) })
	conn, err := grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		server.Stop()
		running.Wait()
	})
	return conn
}

// addHolder enrols a voter that fetches the centre's backups, and waits so long before it obeys an order.
func (w *orderNetwork) addHolder(t *testing.T, code string, wait time.Duration) *Node {
	t.Helper()
	return w.startHolder(t, w.enrolHolder(t, code, wait))
}

// enrolHolder is addHolder for a centre that does not fetch or obey yet.
func (w *orderNetwork) enrolHolder(t *testing.T, code string, wait time.Duration) *Node {
	t.Helper()
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := config.Config{DataDir: t.TempDir(), Centre: code, DisposalWait: wait}
	cfg.Peer.Advertise = "127.0.0.1:1"
	n := newNode(cfg, slog.New(slog.DiscardHandler))
	var err error
	n.keys, err = keyring.Load(cfg, fixture.Origin, nil)
	do(err)
	n.docs, err = filestore.OpenDocuments(cfg.Path("documents"))
	do(err)
	m, err := cluster.DescribeMember(cfg, n.keys)
	do(err)
	m.Voter = true
	n.serverID, n.ledger = w.Enrol(t, m), w.ledger
	_, serial, err := registry.ParseServerID(n.serverID)
	do(err)
	toOwner := linkTo(t, w.Node, code)
	dial := func(string) (grpc.ClientConnInterface, error) {
		if _, cut := w.cut.Load(n.serverID); cut {
			return nil, errors.New("no route")
		}
		return toOwner, nil
	}
	n.base.Holdings = storage.NewHoldings(cfg, w.ledger, n.keys, n.docs, dial, serial)
	n.base.Repos = storage.NewRepositories(n.base.Holdings, n.incidents, n.log)
	n.base.Replicator, err = replication.New(replication.Config{Ledger: n.base.Holdings, Documents: n.docs, Peers: n.base.Holdings, OpenStore: n.base.Holdings.OpenStore,
		CacheDir: cfg.Path("sets")})
	do(err)
	n.rewireServices(t)
	toHolder, toOthers := linkTo(t, n, "330000"), w.dial
	w.dial = func(id string) (grpc.ClientConnInterface, error) {
		if id == n.serverID {
			return toHolder, nil
		}
		return toOthers(id)
	}
	for _, by := range []string{"330000", code} {
		w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code}, By: by}}})
	}
	return n
}

// cutOff lets a holder fetch nothing, until the returned function is called.
func (w *orderNetwork) cutOff(n *Node) (end func()) {
	w.cut.Store(n.serverID, true)
	return func() { w.cut.Delete(n.serverID) }
}

func (w *orderNetwork) startHolder(t *testing.T, n *Node) *Node {
	fixture.RunUntilEnd(t, func(ctx context.Context) { n.base.Replicator.Run(ctx) })
	w.holders = append(w.holders, n)
	return n
}

// fetch waits until the holders have all that they are to hold.
func (w *orderNetwork) fetch(t *testing.T) {
	t.Helper()
	for _, n := range w.holders {
		n.base.Replicator.Again()
		for end := time.Now().Add(2 * time.Minute); ; job.Sleep(t.Context(), 2*time.Millisecond) {
			all, err := n.base.Holdings.Holdings(t.Context())
			if err == nil && len(replication.Plan(all, nil, nil)) == 0 {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("%s does not catch up: %+v, %v", n.serverID, n.base.Replicator.Status(), err)
			}
		}
	}
}

// settle is fetch, and then has every centre obey the orders.
func (w *orderNetwork) settle(t *testing.T) {
	t.Helper()
	w.fetch(t)
	for _, n := range append([]*Node{w.Node}, w.holders...) {
		if err := n.base.Storage.FollowAll(t.Context()); err != nil {
			t.Fatalf("%s: %v", n.serverID, err)
		}
	}
}

// reclaim does what the job of that name does within the hour.
func (w *orderNetwork) reclaim(t *testing.T) {
	t.Helper()
	for range 4 {
		w.settle(t)
		waits, err := w.services.Preservation.Reclaim(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if !waits {
			w.settle(t)
			return
		}
	}
	t.Fatal("an order still waits")
}

// onDisk returns the packs, index files and snapshots of a repository at a node, and their bytes.
func (n *Node) onDisk(t *testing.T, repository string) (names []string, sizeBytes int64) {
	t.Helper()
	store, err := n.base.Holdings.Store(repository, false)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []chunkstore.Kind{chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot} {
		for e, err := range store.Files.List(t.Context(), kind) {
			if err != nil {
				t.Fatal(err)
			}
			names, sizeBytes = append(names, e.Name.String()), sizeBytes+e.SizeBytes
		}
	}
	slices.Sort(names)
	return names, sizeBytes
}

// noise is content that neither compresses nor deduplicates.
func noise(seed byte, size int) []byte {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

func TestNewNetworkCountersignsADisposal(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	alone := w.dial
	holder := w.addHolder(t, "330100", 30*oneDay)
	x, r := w.DestructionOf(t, records[0])
	if _, err := x.Prepare(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	w.settle(t)
	release := func() error {
		_, err := preservation.DisposalsServer{Service: w.services.Preservation}.Release(w.Caller(t, "deputy", identity.Registrar),
			&nodepb.ReleaseDisposalRequest{Id: fmt.Sprintf("%x", x.ID), Witnesses: []string{"甲", "乙"}})
		return err
	}
	linked := w.dial
	w.dial = alone
	if err := release(); err == nil || !strings.Contains(err.Error(), "330100 has not countersigned") || w.Restore(t, records[0].GetNumber()) != nil {
		t.Fatalf("release while the other voter is away: %v; want it refused, and the record kept", err)
	}
	w.dial = linked
	if err := release(); err != nil {
		t.Fatal(err)
	}
	w.settle(t)
	own, _ := w.onDisk(t, r.GetId())
	if held, _ := holder.onDisk(t, r.GetId()); !slices.Equal(own, held) || servicetest.Has(w.Sound(t), "goes") {
		t.Errorf("the owner has %v, the holder %v; want the same, without the record and without a second wait", own, held)
	}
}

func TestHolderCountsADisposalsWaitByItsOwnClock(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	holder := w.addHolder(t, "330100", 0)
	x, r := w.DestructionOf(t, records[0])
	if _, err := x.Prepare(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	w.settle(t)
	before, _ := holder.onDisk(t, r.GetId())
	_, err := preservation.DisposalsServer{Service: w.services.Preservation}.Release(w.Caller(t, "deputy", identity.Registrar),
		&nodepb.ReleaseDisposalRequest{Id: fmt.Sprintf("%x", x.ID), Witnesses: []string{"甲", "乙"}})
	if err != nil {
		t.Fatal(err)
	}

	w.ahead.Store(int64(-oneDay))
	w.settle(t)
	if held, _ := holder.onDisk(t, r.GetId()); !slices.Equal(held, before) {
		t.Errorf("a day early by its clock the holder has %v; want still %v", held, before)
	}
	w.ahead.Store(0)
	w.settle(t)
	own, _ := w.onDisk(t, r.GetId())
	if held, _ := holder.onDisk(t, r.GetId()); !slices.Equal(own, held) || slices.Equal(held, before) {
		t.Errorf("the owner has %v, the holder %v; want the same, without the record", own, held)
	}
}

func TestFilesOfAFailedBackupAreReleased(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	holder := w.addHolder(t, "330100", 2*oneDay)
	kept := w.Expired(t, "before")
	own, err := w.base.Repos.Class(t.Context(), "standard")
	if err != nil {
		t.Fatal(err)
	}
	const lost = 300_000
	err = w.base.Repos.Write(own, func(x *storage.Writer) error { // and it is never registered
		_, err := x.Snapshot(t.Context(), storage.Batch{Files: []storage.File{{Path: "/failed", Content: io.NewSectionReader(bytes.NewReader(noise(1, lost)), 0, lost)}}}, time.Now())
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	kept = append(kept, w.Expired(t, "after")...)
	w.reclaim(t)
	_, atOwner := w.onDisk(t, own.ID)
	if _, atHolder := holder.onDisk(t, own.ID); atOwner > lost/4 || atHolder < lost {
		t.Errorf("the owner has %d bytes, the holder %d; want the leftovers gone at the owner only", atOwner, atHolder)
	}
	w.pass(t, 2*oneDay)
	w.Jump(t, "330900", true)
	w.settle(t)
	if _, atHolder := holder.onDisk(t, own.ID); atHolder < lost {
		t.Error("the holder has deleted before it confirmed its later decisions")
	}
	w.confirmDecisions(t)
	holder.confirmDecisions(t)
	w.settle(t)
	if _, atHolder := holder.onDisk(t, own.ID); atHolder != atOwner {
		t.Errorf("after its wait the holder has %d bytes; want the owner's %d", atHolder, atOwner)
	}
	w.Sound(t)
	for _, r := range kept {
		if err := w.Restore(t, r.GetNumber()); err != nil {
			t.Error(err)
		}
	}
	head, _ := w.ledger.State().Head(own.ID)
	w.pass(t, 8*oneDay)
	w.reclaim(t)
	if now, err := w.ledger.State().Head(own.ID); err != nil || !proto.Equal(now, head) {
		t.Errorf("a repository without unused files has got manifest %d, %v", now.GetSequence(), err)
	}
}

// Nobody but the owner can see that the files of an order hold records.
func TestOrderWithStolenKeysDeletesNoFile(t *testing.T) {
	t.Parallel()
	for _, reason := range []registrypb.OrderReason{registrypb.OrderReason_ORDER_REASON_UNUSED_FILES, registrypb.OrderReason_ORDER_REASON_DISPOSAL} {
		t.Run(reason.String(), func(t *testing.T) {
			t.Parallel()
			releaseEverything(t, reason)
		})
	}
}

// releaseEverything orders all files of a repository deleted, with the owner's keys and without its node.
func releaseEverything(t *testing.T, reason registrypb.OrderReason) {
	w := newOrderNetwork(t)
	holder := w.addHolder(t, "330100", oneDay)
	records := w.Expired(t, "an ordinary record", "another one, whose appraisal is approved")
	record, isDisposal := records[0], reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL
	approved, _ := w.DestructionOf(t, records[1])
	w.settle(t)
	id, state := record.GetRepository(), w.ledger.State()
	all, _ := w.onDisk(t, id)

	doc, _, err := manifest.Next(w.RegisteredFiles(t, w.Sound(t)), id, "", nil, all)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := doc.Encode()
	sum, err := w.docs.PutBytes(id, text) // as if the thief served it
	if err != nil {
		t.Fatal(err)
	}
	order := &registrypb.ReleaseRecords{Authority: "330000", Id: approved.ID, Sealed: approved.Order.GetSealed(), Witnesses: approved.Order.GetWitnesses(),
		Terms: &registrypb.OrderTerms{Reason: reason, IssuedAtMillis: time.Now().UnixMilli()},
		Manifest: &registrypb.Manifest{Digest: sum.Bytes(), Repository: id, Parent: doc.Parent.Bytes(), SetRoot: doc.SetRoot[:], Files: doc.SetFiles,
			SizeBytes: uint64(doc.SetBytes), DocumentBytes: uint64(len(text))}}
	countersign := func(caller string) (string, error) {
		encoded, _ := proto.Marshal(order)
		ctx := rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: caller}})
		reply, err := storage.OrdersServer{Service: holder.base.Storage}.Countersign(ctx, &nodepb.CountersignRequest{Order: encoded})
		return reply.GetSignature(), err
	}
	if _, err := countersign("330000"); !errors.Is(err, registry.ErrSignature) {
		t.Errorf("with the node credential alone: %v", err)
	}
	if order.Signature, err = w.keys.SignNow(state, func(origin string) []byte { return registry.OrderStatement(origin, order) }); err != nil {
		t.Fatal(err)
	}
	if _, err := countersign("330300"); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("with the authority's key alone: %v", err)
	}
	order.Terms.Countersigner = "330100"
	if order.Terms.Countersignature, err = countersign("330000"); err != nil {
		t.Fatal(err)
	}
	sequence := w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: order}}).GetSequence()
	intact := func(when string) {
		t.Helper()
		for _, n := range []*Node{w.Node, holder} {
			if now, _ := n.onDisk(t, id); !slices.Equal(now, all) {
				t.Fatalf("%s, %s has %v; want %v", when, n.serverID, now, all)
			}
		}
	}

	w.pass(t, 2*oneDay)
	w.fetch(t)
	if err := holder.base.Storage.FollowAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	intact("without the owner's word")

	keys, err := w.keys.Signing()
	if err != nil {
		t.Fatal(err)
	}
	word := &registrypb.Deletion{Repository: id, ManifestSequence: sequence, Holder: "330000", HolderSerial: 1, DeletedAtMillis: 1}
	word.Signature = ed25519.Sign(keys.Receipt, registry.DeletionStatement(word))
	if !isDisposal { // under which holders do not wait, so that the receipt key would be enough
		w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutDeletion{PutDeletion: word}})
	}
	if err := w.base.Storage.FollowAll(t.Context()); err != nil { // the real node does that within seconds
		t.Fatal(err)
	}
	w.settle(t)
	intact("after the real node has seen it")
	if !slices.ContainsFunc(w.alarms.Incidents(), func(a alarm.Alarm) bool { return a.Kind == alarm.Forged }) {
		t.Error("the owner has raised no alarm")
	}
	w.Sound(t)
	if err := w.Restore(t, record.GetNumber()); err != nil {
		t.Error(err)
	}
}

func TestCopyOnALostMachineGetsNoOrder(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "a record")
	w.addHolder(t, "330100", oneDay)
	lost := w.addHolder(t, "330200", oneDay)
	w.settle(t)

	ca, token := w.HeldCA(t), storage.NewOrderID()
	invite := &registrypb.InviteMember{TokenSha256: token, Code: "330200", Replaces: lost.serverID, ExpiresAtMillis: w.ledger.Now().Add(oneDay).UnixMilli()}
	enrol := &registrypb.EnrolMember{TokenSha256: token, Member: fixture.MemberOf(t, "330200")}
	enrol.Member.Voter = false
	invite.Signature, _ = ca.Sign(registry.InvitationStatement(fixture.Origin, invite))
	enrol.Signature, _ = ca.Sign(registry.EnrolmentStatement(fixture.Origin, enrol))
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invite}})
	w.holders = w.holders[:1]
	w.addHolder(t, "330300", oneDay)
	w.settle(t)
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_EnrolMember{EnrolMember: enrol}})
	if _, err := w.services.Preservation.Reclaim(t.Context()); err != nil {
		t.Errorf("Reclaim = %v; want the receipt of the lost machine passed over", err)
	}
}

func TestSurplusCopyIsDeletedOnceOthersHaveIt(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	id := w.Expired(t, "a record")[0].GetRepository()
	leaving := w.addHolder(t, "330100", oneDay)
	w.addHolder(t, "330200", oneDay)
	w.settle(t)
	agreement := func(id string, ended bool, parties ...string) {
		for _, by := range parties {
			w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: by,
				Agreement: &registrypb.Agreement{Id: id, Owner: "330000", Holder: id[:6], Ended: ended}}}})
		}
	}
	all, _ := w.onDisk(t, id)
	want := func(when string, files []string) {
		t.Helper()
		w.reclaim(t)
		receipt, err := leaving.base.Holdings.Receipt(id)
		if got, _ := leaving.onDisk(t, id); err != nil || !slices.Equal(got, files) || (receipt != nil) != (files != nil) {
			t.Fatalf("%s it has %v and the receipt %v, %v; want %v", when, got, receipt, err, files)
		}
	}
	agreement("330100", true, "330000")
	w.pass(t, 2*oneDay)
	want("while nobody has taken its place", all)
	w.addHolder(t, "330300", oneDay)
	want("before its wait is over", all)
	w.pass(t, oneDay)
	w.Jump(t, "330900", true)
	want("before later decisions are confirmed", all)
	w.confirmDecisions(t)
	leaving.confirmDecisions(t)
	want("after that", nil)

	agreement("330100-again", false, "330000", "330100")
	agreement("330200", true, "330000")
	want("when it is chosen again", all)
}
