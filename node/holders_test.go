package node

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationpb"
)

// owned is the repository whose copies the tests ask for.
const owned = "330000-standard-1"

// owner is centre 330000 with a replica of the registry, an empty disk, and other centres that may hold its copies.
type owner struct {
	*Node
	state   *registry.State
	holders map[string]*holder // by server ID
	set     manifest.Set       // registered
	files   map[string][]byte  // content of what is in set
	chain   [][]byte           // manifests
}

// holder is another centre that serves what the test has put into its store.
type holder struct {
	id    string
	store *backupStore
	conn  *grpc.ClientConn
	away  atomic.Int64 // how many calls fail before the next one is answered
	asked atomic.Int64
}

// newOwner returns an owner whose replica the tests write directly.
func newOwner(t *testing.T) *owner { return startOwner(t, false) }

// newLeader returns an owner that is the only voter of its network and can propose.
func newLeader(t *testing.T) *owner { return startOwner(t, true) }

func startOwner(t *testing.T, leads bool) *owner {
	t.Helper()
	fsm, err := registry.NewFSM(filepath.Join(t.TempDir(), "state"), registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := fsm.Close(); err != nil {
			t.Error(err)
		}
	})
	cfg := config.Config{DataDir: t.TempDir(), Centre: "330000"}
	docs, err := openDocuments(cfg.Path("documents"))
	if err != nil {
		t.Fatal(err)
	}
	l, log := &ledger{fsm: fsm}, slog.New(slog.DiscardHandler)
	o := &owner{state: fsm.State(), holders: map[string]*holder{}, files: map[string][]byte{}}
	o.Node = newNode(cfg, log)
	o.ledger, o.keys, o.docs, o.keeper = l, &keys{}, docs, newKeeper(cfg, l, docs, log)
	o.Node.holdings = newHoldings(cfg, l, o.keys, docs, func(id string) (grpc.ClientConnInterface, error) {
		if h := o.holders[id]; h != nil {
			return h.conn, nil
		}
		return nil, fmt.Errorf("no centre %s", id)
	}, 1)
	o.healer = &healer{keeper: o.keeper, holdings: o.holdings, incidents: o.incidents, log: log}
	o.keeper.heal, o.keeper.healDocument = o.healer.Heal, o.healer.Document
	if leads {
		o.lead(t)
	}
	_, vkey, err := tlog.GenerateLogKey(testOrigin)
	if err != nil {
		t.Fatal(err)
	}
	o.apply(t, founding(t, vkey))
	o.apply(t, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{
		Registrant: &registrypb.Registrant{Id: "330000/unit", Authority: "330000", Name: "unit", PublicKey: make([]byte, 32)},
	}}})
	o.repository(t, 1, &registrypb.RepositoryFile{Name: "config", Content: []byte("config")})
	return o
}

// lead starts Raft and the loop of proposals.
func (o *owner) lead(t *testing.T) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	const pulse = 50 * time.Millisecond
	o.raft, err = consensus.Start(consensus.Config{
		Dir: o.cfg.Path("raft"), ServerID: "330000-1", FSM: o.ledger.fsm, Listener: listener, Applied: o.ledger.fsm.AppliedIndex,
		Dial:   func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed },
		Timing: consensus.Timing{Heartbeat: pulse, Election: pulse, LeaderLease: pulse, Commit: time.Millisecond, Transport: time.Second},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	t.Cleanup(func() {
		stop()
		running.Wait()
		if err := o.raft.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := o.raft.Bootstrap("330000-1"); err != nil {
		t.Fatal(err)
	}
	*o.ledger = *newLedger(o.raft, o.ledger.fsm, nil, "330000-1", o.log)
	running.Go(func() { o.ledger.run(ctx) })
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(10 * time.Second); !o.raft.IsLeader(); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatal("the only voter does not lead")
		}
	}
}

// apply has a command applied without asking whether a leader would admit it.
func (o *owner) apply(t *testing.T, c *registrypb.Command) {
	t.Helper()
	if o.raft == nil {
		apply(t, o.state, c)
		return
	}
	c.AtMillis = 1_790_000_000_000
	p := &pending{ctx: t.Context(), commands: []*registrypb.Command{c}, done: make(chan struct{})}
	o.ledger.commit(t.Context(), []*pending{p})
	err := p.err
	if err == nil {
		err = p.results[0].Err()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (o *owner) repository(t *testing.T, epoch uint32, files ...*registrypb.RepositoryFile) {
	t.Helper()
	o.apply(t, &registrypb.Command{Kind: &registrypb.Command_PutRepository{PutRepository: &registrypb.PutRepository{
		Repository: &registrypb.Repository{Id: registry.RepositoryID("330000", "standard", epoch), Owner: "330000", Class: "standard", Epoch: epoch, Files: files},
	}}})
}

// holder enrols a centre with an agreement for the owner's copies.
func (o *owner) holder(t *testing.T, code string) *holder {
	t.Helper()
	member := memberOf(t, code)
	member.Voter = false
	for _, c := range joining(t, testCA(), member) {
		o.apply(t, c)
	}
	for _, by := range []string{"330000", code} {
		o.apply(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code}, By: by}}})
	}
	m, err := o.state.Member(code)
	if err != nil {
		t.Fatal(err)
	}
	files, err := chunkstore.Create(filepath.Join(t.TempDir(), owned))
	if err != nil {
		t.Fatal(err)
	}
	docs, err := openDocuments(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	h := &holder{id: registry.MemberID(m), store: &backupStore{id: owned, files: files, docs: docs, config: digest.Of([]byte("config"))}}
	h.serve(t)
	o.holders[h.id] = h
	return h
}

func (h *holder) serve(t *testing.T) {
	t.Helper()
	transfer, err := replication.NewServer(replication.ServerConfig{
		Allow: func(context.Context, string) error {
			h.asked.Add(1)
			if h.away.Add(-1) >= 0 {
				return status.Error(codes.Unavailable, "restarting")
			}
			return nil
		},
		Open: func(ctx context.Context, _, name string) (replication.Content, int64, error) {
			return h.store.content(ctx, name)
		},
		Document: func(_ context.Context, repository string, d digest.Digest) (replication.Content, int64, error) {
			return h.store.docs.content(repository, d)
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	replicationpb.RegisterTransferServer(server, transfer)
	var running sync.WaitGroup
	running.Go(func() { server.Serve(listener) })
	if h.conn, err = grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		h.conn.Close()
		server.Stop()
		running.Wait()
	})
}

// backup registers a manifest that adds files, and returns them.
func (o *owner) backup(t *testing.T, contents ...[]byte) []manifest.File {
	t.Helper()
	var added []manifest.File
	for _, b := range contents {
		name := "data/" + digest.Of(b).Hex()
		if string(b) == "config" {
			name = "config"
		}
		added = append(added, fileOf(t, name, b))
		o.files[name] = b
	}
	d, next, err := manifest.Next(o.set, owned, "", added, nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := d.Encode()
	if err != nil {
		t.Fatal(err)
	}
	m := &registrypb.Manifest{Digest: digest.Of(text).Bytes(), Repository: owned, Snapshot: fmt.Sprintf("%064x", len(o.chain)),
		SetRoot: d.SetRoot[:], Files: d.SetFiles, SizeBytes: uint64(d.SetBytes), DocumentBytes: uint64(len(text))}
	if !d.Parent.IsZero() {
		m.Parent = d.Parent.Bytes()
	}
	o.register(t, m)
	o.set, o.chain = next, append(o.chain, text)
	return added
}

// register registers a record in a backup with manifest m.
func (o *owner) register(t *testing.T, m *registrypb.Manifest) {
	t.Helper()
	hidden := make([][]byte, len(hiddenFields()))
	for i := range hidden {
		hidden[i] = make([]byte, 32)
	}
	o.apply(t, &registrypb.Command{Kind: &registrypb.Command_RegisterSubmission{RegisterSubmission: &registrypb.RegisterSubmission{
		Submission: m.GetDigest(), Authority: "330000", Registrant: "330000/unit",
		Class: "standard", ReceivedAtMillis: 1, Manifest: m,
		Records: []*registrypb.NewRecord{{OpenSeed: make([]byte, 32), Hidden: hidden, Sealed: []byte{1}, Path: "records/x/0", Report: make([]byte, 32), DecisionSignature: "x"}},
	}}})
}

// give puts the first manifests and all files but those left out into a holder's store.
func (o *owner) give(t *testing.T, h *holder, manifests int, without ...manifest.File) {
	t.Helper()
	for _, text := range o.chain[:manifests] {
		if _, err := h.store.docs.PutBytes(owned, text); err != nil {
			t.Fatal(err)
		}
	}
	for f := range o.set.Files() {
		if !containsFile(without, f) {
			put(t, h.store, f, o.files[f.Name])
		}
	}
}

func containsFile(list []manifest.File, f manifest.File) bool {
	for _, x := range list {
		if x.Name == f.Name {
			return true
		}
	}
	return false
}

func put(t *testing.T, s *backupStore, f manifest.File, b []byte) {
	t.Helper()
	name, err := s.name(f.Name)
	if err == nil {
		_, err = s.files.Put(t.Context(), name, bytes.NewReader(b))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// receipt registers that h holds the set after the newest manifest.
func (o *owner) receipt(t *testing.T, h *holder) {
	t.Helper()
	m, err := o.state.Head(owned)
	if err != nil {
		t.Fatal(err)
	}
	code, serial, err := registry.ParseServerID(h.id)
	if err != nil {
		t.Fatal(err)
	}
	r := &registrypb.Receipt{Repository: owned, Manifest: m.GetDigest(), ManifestSequence: m.GetSequence(), Holder: code, HolderSerial: serial,
		SetRoot: m.GetSetRoot(), Files: m.GetFiles(), SizeBytes: m.GetSizeBytes(), VerifiedAtMillis: 1}
	r.Signature = ed25519.Sign(receiptKeyOf(code), registry.ReceiptStatement(r))
	o.apply(t, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: r}}})
}

// lost marks the repository as one that a recovery has the password of and not the files.
func (o *owner) lost(t *testing.T) {
	t.Helper()
	for _, path := range []string{repositoryPasswordPath(o.cfg, owned), o.keeper.recoveringMark(owned)} {
		if err := writeDurable(path, []byte("password\n")); err != nil {
			t.Fatal(err)
		}
	}
}

// here reports which files of the registered set the owner has, whole.
func (o *owner) here(t *testing.T) map[string]bool {
	t.Helper()
	store, err := o.holdings.store(owned, true)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for f := range o.set.Files() {
		name, err := store.name(f.Name)
		if err != nil {
			t.Fatal(err)
		}
		name.ID = f.SHA256
		if store.files.Verify(t.Context(), name) == nil {
			found[f.Name] = true
		}
	}
	return found
}

func quiet(string, uint64, uint64) error { return nil }
