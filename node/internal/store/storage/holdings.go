package storage

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/orderhandoff"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationpb"
)

// Holdings is what this centre keeps for others, and how replication sees the registry, the peers and the disk.
type Holdings struct {
	cfg    config.Config
	ledger *ledger.Ledger
	keys   *keyring.Keys
	docs   *filestore.Documents
	Conn   func(serverID string) (grpc.ClientConnInterface, error) // to another centre
	serial uint64
	// Volumes finds and opens every repository and copy of this centre.
	Volumes *volumes.Set
	// Handoff lets an order outlive the node that has issued it.
	Handoff *orderhandoff.Service

	changed chan struct{} // a value after the state changed

	plans    assignment.Cache
	standing registry.Memo[standing]

	chainMu sync.Mutex // guards chains and promised; held while manifests are read
	// chains are the manifests of repositories that were not up to date here lately: they are asked for with every change.
	chains map[string]chain
	// promised has the newest manifests that their owners were found to have room for.
	promised map[string]uint64

	mu     sync.Mutex // guards stores, held while a directory is opened
	stores map[string]*filestore.Store
}

// NewHoldings returns the holdings of the centre that is enrolled with this serial. conn reaches other centres.
func NewHoldings(cfg config.Config, l *ledger.Ledger, ks *keyring.Keys, docs *filestore.Documents, conn func(serverID string) (grpc.ClientConnInterface, error), serial uint64) *Holdings {
	h := &Holdings{cfg: cfg, ledger: l, keys: ks, docs: docs, Conn: conn, serial: serial, Volumes: volumes.New(cfg),
		changed: make(chan struct{}, 1), stores: map[string]*filestore.Store{}, chains: map[string]chain{}, promised: map[string]uint64{}}
	h.Handoff = &orderhandoff.Service{Centre: cfg.Centre, Serial: serial, Keys: ks, Ledger: l, Documents: docs}
	return h
}

var (
	_ replication.Ledger = (*Holdings)(nil)
	_ replication.Peers  = (*Holdings)(nil)
)

// job wakes replication after each change of the registry.
func (h *Holdings) job() job.Job {
	return job.Job{Name: "holdings", Changed: h.ledger.Changed, Run: job.Plain(func(context.Context) error {
		select {
		case h.changed <- struct{}{}:
		default:
		}
		return nil
	})}
}

// Changed implements [replication.Ledger].
func (h *Holdings) Changed() <-chan struct{} { return h.changed }

// Assigned lists the repositories that this centre keeps for others.
func (h *Holdings) Assigned() ([]assignment.Kept, error) {
	facts, err := h.plans.Read(h.ledger.State())
	if err != nil {
		return nil, err
	}
	return facts.At(h.cfg.Centre)
}

// Holdings implements [replication.Ledger].
func (h *Holdings) Holdings(context.Context) ([]replication.Holding, error) {
	repos, err := h.Assigned()
	if err != nil {
		return nil, err
	}
	state := h.ledger.State()
	var out []replication.Holding
	var owners []string
	for _, r := range repos {
		s, err := h.standing.Get(state, r.GetId(), r.GetId(), func() (standing, error) { return h.readStanding(state, r.GetId()) })
		if err != nil {
			return nil, err
		}
		if s.newest == 0 {
			continue
		}
		holding := replication.Holding{Repository: r.GetId(), Owner: r.GetOwner(), Receipted: s.receipted.Sequence, Manifests: []replication.ManifestRef{s.receipted}, Lost: s.lost}
		if r.Agreed && holding.Receipted != s.newest {
			if holding.Manifests, err = h.chain(state, r.GetId()); err != nil {
				return nil, fmt.Errorf("manifests of %s: %w", r.GetId(), err)
			}
			others, err := state.OffsiteCopies(&registrypb.Record{Repository: r.GetId(), ManifestSequence: s.newest})
			if err != nil {
				return nil, err
			}
			holding.Copies = len(others)
		}
		out, owners = append(out, holding), append(owners, r.GetOwner())
	}
	h.forgetChains()
	h.ration(out, owners)
	return out, nil
}

// standing is how far this centre's copy of a repository is.
type standing struct {
	newest    uint64                  // sequence of the newest manifest, 0 for none
	receipted replication.ManifestRef // the newest that this centre has a receipt for, or zero
	lost      map[string]replication.LostFile
}

func (h *Holdings) readStanding(state *registry.State, id string) (s standing, err error) {
	receipt, err := h.Receipt(id) // before the head, so that it is not newer than that
	if err != nil {
		return s, err
	}
	head, err := state.Head(id)
	if errors.Is(err, registry.ErrNotFound) {
		return s, nil
	}
	if err != nil {
		return s, err
	}
	s.newest = head.GetSequence()

	history, err := state.LossHistory(id) // after the head, so that it explains every skipped manifest
	if err != nil {
		return s, err
	}
	s.lost = make(map[string]replication.LostFile, len(history))
	for _, f := range history {
		s.lost[f.GetName()] = replication.LostFile{From: f.GetSequence(), Until: f.GetFoundSequence()}
	}

	if receipt == nil {
		return s, nil
	}
	m, err := state.Manifest(id, receipt.GetManifestSequence())
	if err == nil {
		s.receipted, err = manifestRef(m)
	}
	return s, err
}

// Manifests implements [replication.Ledger].
func (h *Holdings) Manifests(_ context.Context, repository string) ([]replication.ManifestRef, error) {
	state := h.ledger.State()
	if _, err := state.Head(repository); err != nil {
		return nil, err
	}
	all, err := h.chain(state, repository)
	if err != nil {
		return nil, err
	}
	r, err := state.Repository(repository)
	if err != nil {
		return nil, err
	}
	if ok, err := agreed(state, r, h.cfg.Centre); ok || err != nil {
		return all, err
	}
	receipted, err := h.Receipted(repository) // an ended agreement leaves it what it has
	return slices.Clip(all[:min(receipted, uint64(len(all)))]), err
}

// agreed reports whether an agreement in force lets a centre keep a repository.
func agreed(state *registry.State, r *registrypb.Repository, centre string) (bool, error) {
	agreements, err := state.Agreements(r.GetOwner(), centre)
	return slices.ContainsFunc(agreements, func(a *registrypb.Agreement) bool {
		return registry.InForce(a, state.NowMillis()) && registry.Covers(a, r.GetClass())
	}), err
}

// chain is the manifests of a repository, as far as they were read from a state.
type chain struct {
	state *registry.State
	refs  []replication.ManifestRef
	used  time.Time
}

// chainKept is how long a chain stays in memory for the next backup.
const chainKept = 24 * time.Hour

func (h *Holdings) forgetChains() {
	h.chainMu.Lock()
	defer h.chainMu.Unlock()
	maps.DeleteFunc(h.chains, func(_ string, c chain) bool { return time.Since(c.used) > chainKept })
}

// chain returns all manifests of a repository. It reads those that are new since the last call.
func (h *Holdings) chain(state *registry.State, id string) ([]replication.ManifestRef, error) {
	h.chainMu.Lock()
	defer h.chainMu.Unlock()
	var known []replication.ManifestRef
	if c := h.chains[id]; c.state == state && len(c.refs) > 0 { // another state may have another history
		if tip, err := state.Manifest(id, uint64(len(c.refs))); err == nil && slices.Equal(tip.GetDigest(), c.refs[len(c.refs)-1].Digest.Bytes()) {
			known = c.refs
		} else { // a revert has cut it
			delete(h.promised, id)
		}
	}
	more, err := state.Manifests(id, uint64(len(known)), 0)
	if err != nil {
		return nil, err
	}
	for _, m := range more {
		ref, err := manifestRef(m)
		if err != nil {
			return nil, fmt.Errorf("manifest %d: %w", m.GetSequence(), err)
		}
		// A manifest has no time, so it arrives when it is first read. Within an hour, smaller backups go first.
		ref.TurnMillis = registry.Scope(m.GetScope()).Turn(time.Now().Truncate(time.Hour)).UnixMilli()
		known = append(known, ref)
	}
	h.chains[id] = chain{state, known, time.Now()}
	return known, nil
}

func manifestRef(m *registrypb.Manifest) (replication.ManifestRef, error) {
	ref := replication.ManifestRef{Sequence: m.GetSequence(), Files: m.GetFiles(), SizeBytes: int64(m.GetSizeBytes()), Priority: registry.Scope(m.GetScope()).Priority()}
	var err error
	if ref.Digest, err = digest.FromBytes(digest.SHA256, m.GetDigest()); err != nil {
		return ref, err
	}
	if len(m.GetParent()) > 0 {
		if ref.Parent, err = digest.FromBytes(digest.SHA256, m.GetParent()); err != nil {
			return ref, err
		}
	}
	copy(ref.SetRoot[:], m.GetSetRoot())
	return ref, nil
}

// Sources implements [replication.Ledger].
func (h *Holdings) Sources(_ context.Context, repository string, sequence uint64) ([]string, error) {
	state := h.ledger.State()
	r, err := state.Repository(repository)
	if err != nil {
		return nil, err
	}
	var out []string
	add := func(code string, serial uint64) error {
		if code == h.cfg.Centre {
			return nil
		}
		m, err := state.Member(code)
		if errors.Is(err, registry.ErrNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		if serial == 0 || m.GetSerial() == serial {
			out = append(out, registry.MemberID(m))
		}
		return nil
	}
	if err := add(r.GetOwner(), 0); err != nil {
		return nil, err
	}
	receipts, err := state.Receipts(repository)
	if err != nil {
		return nil, err
	}
	for _, x := range receipts {
		if x.GetManifestSequence() < sequence || x.GetHolder() == r.GetOwner() {
			continue
		}
		if err := add(x.GetHolder(), x.GetHolderSerial()); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Confirm implements [replication.Ledger].
func (h *Holdings) Confirm(ctx context.Context, r replication.Receipt) error {
	receipt := &registrypb.Receipt{
		Repository: r.Repository, Manifest: r.Manifest.Bytes(), ManifestSequence: r.Sequence,
		Holder: h.cfg.Centre, HolderSerial: h.serial, SetRoot: r.SetRoot[:], Files: r.Files, SizeBytes: uint64(r.SizeBytes),
		VerifiedAtMillis: r.VerifiedAt.UnixMilli(),
	}
	now, err := h.keys.Signing()
	if err != nil {
		return err
	}
	receipt.Signature = ed25519.Sign(now.Receipt, registry.ReceiptStatement(receipt))
	_, err = h.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: receipt}}})
	return err
}

// Dial implements [replication.Peers].
func (h *Holdings) Dial(_ context.Context, serverID string) (replicationpb.TransferClient, error) {
	conn, err := h.Conn(serverID)
	if err != nil {
		return nil, err
	}
	return replicationpb.NewTransferClient(conn), nil
}

// OpenStore returns where a repository lies on this node: its own or one it holds. A held one is made if it is not
// there yet.
func (h *Holdings) OpenStore(_ context.Context, repository string) (replication.Store, error) {
	s, err := h.Store(repository, true)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Store opens a repository on this node, own or held. With create a missing directory is made.
func (h *Holdings) Store(id string, create bool) (*filestore.Store, error) {
	r, err := h.ledger.State().Repository(id)
	if err != nil {
		return nil, err
	}
	if err := manifest.CheckRepository(id); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.stores[id]; s != nil {
		return s, nil
	}
	files, err := h.Volumes.Open(id, registry.FirstOwner(id) != h.cfg.Centre, create)
	if err != nil {
		return nil, message.New("about.repository", "repository", id).Wrap(filestore.StoreError(err))
	}
	s := &filestore.Store{ID: id, Files: files, Docs: h.docs}
	for _, f := range r.GetFiles() {
		if f.GetName() == "config" {
			s.Config = digest.Of(f.GetContent())
		}
	}
	h.stores[id] = s
	return s, nil
}

// Receipt returns this machine's newest one for a repository, nil if it has given none.
func (h *Holdings) Receipt(id string) (*registrypb.Receipt, error) {
	receipts, err := h.ledger.State().Receipts(id)
	for _, r := range receipts {
		if r.GetHolder() == h.cfg.Centre && r.GetHolderSerial() == h.serial {
			return r, err
		}
	}
	return nil, err
}

// Receipted returns the last manifest of a repository that this centre has signed a receipt for, 0 for none.
func (h *Holdings) Receipted(id string) (uint64, error) {
	r, err := h.Receipt(id)
	return r.GetManifestSequence(), err
}

// ration says in holdings up to where their owners have room for them here. owners has the owner of each.
func (h *Holdings) ration(all []replication.Holding, owners []string) {
	byOwner := map[string][]*replication.Holding{}
	for i := range all {
		byOwner[owners[i]] = append(byOwner[owners[i]], &all[i])
	}
	h.chainMu.Lock()
	defer h.chainMu.Unlock()
	for owner, theirs := range byOwner {
		if quota := h.cfg.QuotaOf(owner); quota > 0 {
			replication.Allot(quota, theirs, h.promised)
		}
	}
}
