package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/orderhandoff"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// orderOnly registers the disposal of a record, and stops before the owner deletes. It returns the released files.
func (w *orderNetwork) orderOnly(t *testing.T, rec *registrypb.Record) (released []string) {
	t.Helper()
	x, r := w.DestructionOf(t, rec)
	_, err := x.Prepare(t.Context(), r)
	fixture.Must(t, err)
	w.settle(t)

	fixture.Must(t, w.base.Storage.Rewrite(t.Context(), r.GetId(), func(rw *storage.Rewriter) error {
		order, surplus, err := x.OrderFor(t.Context(), r, rw)
		if err != nil {
			return err
		}
		released = surplus
		return rw.Release(surplus, func(m *registrypb.Manifest) error { return x.Register(t.Context(), order, m) })
	}))
	return released
}

// replaceOwner enrols a new machine for the founder. It has what a recovery brings: the keys, the password and the files that stay. The
// documents are only at the holder, and the notes of orders are gone.
func (w *orderNetwork) replaceOwner(t *testing.T, holder *Node, released []string) *Node {
	t.Helper()
	cfg := config.Config{DataDir: t.TempDir(), Centre: "330000"}
	cfg.Peer.Advertise = "127.0.0.1:2"
	servicetest.CopyPrivate(t, cfg.Path("repositories"), w.cfg.Path("repositories"))
	for _, name := range released {
		if dir, file := filepath.Split(name); dir == "data/" {
			name = filepath.Join(dir, file[:2], file)
		}
		fixture.Must(t, os.Remove(cfg.Path("repositories", fixture.Owned, name)))
	}
	password, err := os.ReadFile(datadir.RepositoryPasswordPath(w.cfg, fixture.Owned))
	fixture.Must(t, errors.Join(err, datadir.WriteFile(datadir.RepositoryPasswordPath(cfg, fixture.Owned), password), os.RemoveAll(w.cfg.Path("documents"))))

	n := newNode(cfg, slog.New(slog.DiscardHandler))
	n.keys, err = keyring.Load(cfg, fixture.Origin, nil)
	fixture.Must(t, err)
	fixture.Must(t, n.keys.AddRecovered(w.keys.SealingSecrets()))
	n.docs, err = filestore.OpenDocuments(cfg.Path("documents"))
	fixture.Must(t, err)
	m, err := cluster.DescribeMember(cfg, n.keys)
	fixture.Must(t, err)

	ca, token := w.HeldCA(t), storage.NewOrderID()
	move := &registrypb.MoveCA{Code: "330100", Serial: 2}
	invite := &registrypb.InviteMember{TokenSha256: token, Code: "330000", Replaces: w.serverID, ExpiresAtMillis: w.ledger.Now().Add(oneDay).UnixMilli()}
	enrol := &registrypb.EnrolMember{TokenSha256: token, Member: m}
	move.Signature, _ = ca.Sign(registry.CAStatement(fixture.Origin, holder.serverID, 1))
	invite.Signature, _ = ca.Sign(registry.InvitationStatement(fixture.Origin, invite))
	enrol.Signature, _ = ca.Sign(registry.EnrolmentStatement(fixture.Origin, enrol))
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_MoveCa{MoveCa: move}})
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invite}})
	n.serverID = w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_EnrolMember{EnrolMember: enrol}}).GetMember()
	_, serial, err := registry.ParseServerID(n.serverID)
	fixture.Must(t, err)

	toHolder := linkTo(t, holder, "330000")
	n.ledger = w.ledger
	n.base.Holdings = storage.NewHoldings(cfg, w.ledger, n.keys, n.docs, func(string) (grpc.ClientConnInterface, error) { return toHolder, nil }, serial)
	n.base.Repos = storage.NewRepositories(n.base.Holdings, n.incidents, n.log)
	n.base.Storage = storage.New(storage.Config{Node: cfg, Log: n.log, Incidents: n.incidents, Keys: n.keys, Ledger: w.ledger, Documents: n.docs,
		Repositories: n.base.Repos, Holdings: n.base.Holdings, Pauser: neverBusy{}})
	return n
}

// neverBusy stands for a pipeline without submissions.
type neverBusy struct{}

func (neverBusy) WhilePaused(_ string, f func() error) error { return f() }

func TestDestructionOutlivesTheNodeThatOrderedIt(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	holder := w.addHolder(t, "330100", 0)
	released := w.orderOnly(t, records[0])
	successor := w.replaceOwner(t, holder, released)

	fixture.Must(t, successor.base.Storage.FollowAll(t.Context()))
	w.fetch(t)
	fixture.Must(t, holder.base.Storage.FollowAll(t.Context()))

	own, _ := successor.onDisk(t, fixture.Owned)
	if held, _ := holder.onDisk(t, fixture.Owned); len(released) == 0 || !slices.Equal(own, held) {
		t.Errorf("the holder has %v; want %v, without %v", held, own, released)
	}
}

// The holder has fetched the rewritten files, and then goes off line. Another voter countersigns.
func TestDestructionWaitsUntilAHolderHasItsDocument(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	holder := w.addHolder(t, "330100", 0)
	w.enrolHolder(t, "330200", 0)
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: "330000",
		Agreement: &registrypb.Agreement{Id: "330200", Owner: "330000", Holder: "330200", Ended: true}}}})
	prepare, release := w.disposal(t, records[0])
	fixture.Must(t, prepare())
	w.settle(t)

	returns := w.silence(holder)
	wantRefusal(t, "the order without a holder", release(), "deletion.awaits_holder")
	if orders, err := w.ledger.State().Releases(fixture.Owned); err != nil || len(orders) > 0 {
		t.Fatalf("orders %v, %v; want none", orders, err)
	}

	returns()
	fixture.Must(t, release())
	if w.current(t, records[0]).GetDestroyedAtMillis() == 0 {
		t.Error("the disposal still waits")
	}
}

// Whoever has the authority's key and a node credential, but not the receipt key, must not get a deletion by destroying the node.
func TestSuccessorDoesNotConfirmAnOrderOfAThief(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "an ordinary record", "another one, whose appraisal is approved")
	holder := w.addHolder(t, "330100", 0)
	approved, _ := w.DestructionOf(t, records[1])
	w.settle(t)
	all, _ := w.onDisk(t, fixture.Owned)

	doc, _, err := manifest.Next(w.RegisteredFiles(t, w.Sound(t)), fixture.Owned, "", nil, all)
	fixture.Must(t, err)
	text, _ := doc.Encode()
	sum, err := holder.docs.PutBytes(fixture.Owned, text)
	fixture.Must(t, err)
	order := &registrypb.ReleaseRecords{Authority: "330000", Id: approved.ID, Sealed: approved.Order.GetSealed(), Witnesses: approved.Order.GetWitnesses(),
		Terms: &registrypb.OrderTerms{IssuedAtMillis: w.ledger.Now().UnixMilli(), IssuerSerial: 1, IssuerSignature: make([]byte, 64)},
		Manifest: &registrypb.Manifest{Digest: sum.Bytes(), Repository: fixture.Owned, Parent: doc.Parent.Bytes(), SetRoot: doc.SetRoot[:],
			Files: doc.SetFiles, SizeBytes: uint64(doc.SetBytes), DocumentBytes: uint64(len(text))}}
	state := w.ledger.State()
	order.Signature, err = w.keys.SignNow(state, func(origin string) []byte { return registry.OrderStatement(origin, order) })
	fixture.Must(t, err)
	order.Terms.Countersigner = "330100"
	order.Terms.Countersignature, err = holder.keys.SignNow(state, func(origin string) []byte { return registry.CountersignatureStatement(origin, "330100", order) })
	fixture.Must(t, err)
	w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: order}})

	successor := w.replaceOwner(t, holder, nil)
	fixture.Must(t, successor.base.Storage.FollowAll(t.Context()))
	fixture.Must(t, holder.base.Storage.FollowAll(t.Context()))
	for _, n := range []*Node{successor, holder} {
		if now, _ := n.onDisk(t, fixture.Owned); !slices.Equal(now, all) {
			t.Errorf("%s has %v; want %v", n.serverID, now, all)
		}
	}
}

func TestHolderKeepsOneDocumentAheadOfItsOrder(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	records := w.Expired(t, "goes", "stays")
	holder, stranger := w.addHolder(t, "330100", 0), w.enrolHolder(t, "330200", 0)
	w.fetch(t)
	files, _ := w.onDisk(t, records[0].GetRepository())
	set := w.RegisteredFiles(t, w.Sound(t))
	releasing := func(names ...string) (manifest.Document, []byte) {
		doc, _, err := manifest.Next(set, fixture.Owned, "", nil, names)
		fixture.Must(t, err)
		text, err := doc.Encode()
		fixture.Must(t, err)
		return doc, text
	}
	send := func(to *Node, from string, text []byte) error {
		ctx := rpc.WithCaller(t.Context(), identity.Peer{Subject: identity.Subject{Code: from}})
		_, err := orderhandoff.Server{Service: to.base.Holdings.Handoff}.Keep(ctx, &nodepb.KeepDocumentRequest{Document: text})
		return err
	}
	has := func(text []byte) bool {
		_, err := holder.docs.Get(fixture.Owned, digest.Of(text))
		return err == nil
	}

	stale, first := releasing(files[0])
	stale.Parent = digest.Of([]byte("another history"))
	staleText, _ := stale.Encode()
	for name, c := range map[string]struct{ got, want error }{
		"from another centre":    {send(holder, "330200", first), rpc.ErrDenied},
		"to one without a copy":  {send(stranger, "330000", first), rpc.ErrDenied},
		"no manifest":            {send(holder, "330000", []byte("text")), rpc.ErrInvalid},
		"not after the last one": {send(holder, "330000", staleText), rpc.ErrInvalid},
	} {
		if !errors.Is(c.got, c.want) || has(first) || has(staleText) {
			t.Errorf("%s: %v; want %v, and nothing stored", name, c.got, c.want)
		}
	}

	_, second := releasing(files[1])
	fixture.Must(t, errors.Join(send(holder, "330000", first), send(holder, "330000", second), send(holder, "330000", second)))
	if has(first) || !has(second) {
		t.Errorf("the holder has the first: %v, the second: %v; want only the second", has(first), has(second))
	}
}

// longDocument returns that of a next order which does not fit into a call. The repository does not have its files.
func (w *orderNetwork) longDocument(t *testing.T) []byte {
	files, _ := w.onDisk(t, fixture.Owned)
	doc, _, err := manifest.Next(w.RegisteredFiles(t, w.Sound(t)), fixture.Owned, "", nil, files[:1])
	fixture.Must(t, err)

	doc.Released = nil
	for i := range 70_000 {
		doc.Released = append(doc.Released, fmt.Sprintf("data/%064x", i))
	}
	text, err := doc.Encode()
	if err != nil || len(text) <= rpc.MaxMessageBytes {
		t.Fatalf("the document has %d bytes, %v; want more than fit into a call", len(text), err)
	}
	return text
}

func TestLongDocumentIsHandedOffInParts(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "stays")
	holder := w.addHolder(t, "330100", 0)
	w.fetch(t)
	text := w.longDocument(t)

	fixture.Must(t, orderhandoff.Send(t.Context(), w.dial, []string{holder.serverID}, text))
	if kept, err := holder.docs.Get(fixture.Owned, digest.Of(text)); err != nil || !bytes.Equal(kept, text) {
		t.Errorf("the holder has %d bytes, %v; want the document", len(kept), err)
	}
	if _, err := holder.base.Holdings.Handoff.Join("330000", 1<<20, []byte("rest")); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("a part without its beginning: %v", err)
	}
}
