package itemlist

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Lister registers the lists of a centre's records.
type Lister struct {
	*Lists
	log     *slog.Logger
	keys    *keyring.Keys
	storage *storage.Service
	signer  *checkpoint.Signer
}

// NewLister returns a lister, which does nothing before its jobs are started.
func NewLister(lists *Lists, keys *keyring.Keys, s *storage.Service, signer *checkpoint.Signer, log *slog.Logger) *Lister {
	return &Lister{Lists: lists, log: log, keys: keys, storage: s, signer: signer}
}

// Jobs returns the jobs that register lists: those that came with their records, and those that must be made first. A third reads
// old catalogues.
func (l *Lister) Jobs() []job.Job {
	retry := job.Backoff{First: time.Second, Max: time.Minute}
	return []job.Job{
		{
			Name: "item-roots", Every: time.Minute, Changed: l.ledger.Changed, Settle: 200 * time.Millisecond, Retry: retry,
			Failure: job.Warn("item lists are not registered"), Run: job.Batches(l.RegisterSome),
		},
		{
			Name: "item-lists", Every: time.Minute, Changed: func() <-chan struct{} { return l.queue.wake }, Settle: 200 * time.Millisecond, Retry: retry,
			Failure: job.Warn("item lists are not made"), Run: job.Batches(l.MakeSome),
		},
		{
			Name: "old-catalogues", Every: unreadPause, Retry: retry,
			Failure: job.Warn("old catalogues are not worked out"), Run: job.Batches(l.ReadOldCatalogues),
		},
	}
}

// Unlisted returns how many of this centre's records have no registered list.
func (l *Lists) Unlisted() (int, error) {
	arrived, unmade, err := l.queue.count()
	return arrived + unmade, err
}

// Arriving reports whether lists are about to be registered, so that a short wait pays.
func (l *Lists) Arriving() bool {
	arrived, _, err := l.queue.count()
	if err != nil || arrived == 0 {
		return false
	}
	ready, err := l.ready()
	return err == nil && ready
}

// Await waits a moment for the lists that are arriving.
func (l *Lists) Await(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	for ctx.Err() == nil && l.Arriving() {
		job.Sleep(ctx, 20*time.Millisecond)
	}
}

// Again has the list of a record registered whose bytes have come back.
func (l *Lists) Again(number string) {
	if rec, err := l.ledger.State().RecordByNumber(number); err == nil {
		l.queue.arrive(rec.GetSeq())
	}
}

// ready reports whether lists can be registered: this centre has its keys and repositories.
func (l *Lists) ready() (bool, error) {
	recovering, err := l.repos.Recovering()
	return !recovering, err
}

// RegisterSome registers the lists that came with new records, and returns how many records it looked at. Reading a list back through
// the repository, as its root needs, also shows that it was stored whole.
func (l *Lister) RegisterSome(ctx context.Context) (int, error) {
	records, err := l.queue.newest(registry.MaxItemRoots)
	if err != nil || len(records) == 0 {
		return 0, err
	}
	if ready, err := l.ready(); err != nil || !ready {
		return 0, err
	}
	state := l.ledger.State()
	var roots []*registrypb.ItemRoot
	for _, seq := range records {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return 0, err
		}
		if _, err := state.ItemRootOf(seq); err == nil || storage.NotDestroyed(rec) != nil {
			continue
		}
		tree, err := l.readStored(ctx, rec.GetRepository(), rec.GetSnapshot(), rec, nil)
		if err == nil {
			err = l.decided(rec)
		}
		if ctx.Err() != nil {
			return 0, ctx.Err()
		}
		if err != nil { // most often it is older than item lists; MakeSome reports any other cause
			l.queue.remake(seq)
			continue
		}
		root, err := l.sign(rec, tree, 0)
		if err != nil {
			return 0, err
		}
		roots = append(roots, root)
	}
	if len(roots) > 0 {
		if _, err := l.ledger.ProposeOne(ctx, l.command(roots, nil)); err != nil {
			return 0, err
		}
	}
	l.queue.leave(records)
	return len(records), nil
}

func (l *Lists) command(roots []*registrypb.ItemRoot, m *registrypb.Manifest) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_PutItemRoots{
		PutItemRoots: &registrypb.PutItemRoots{Authority: l.cfg.Centre, Roots: roots, Manifest: m},
	}}
}

// decided refuses a record that somebody else has registered in the authority's name.
func (l *Lister) decided(rec *registrypb.Record) error {
	if rec.GetStatementSignature() != "" { // the signer has checked it
		return nil
	}
	authorities, err := l.ledger.State().Authorities()
	if err != nil {
		return err
	}
	return l.signer.Decided(authorities, rec)
}

// sign is the authority's word on the list of a record that it has decided on.
func (l *Lister) sign(rec *registrypb.Record, tree *item.Tree, replaces uint64) (*registrypb.ItemRoot, error) {
	state := l.ledger.State()
	root := tree.Root()
	signature, err := l.keys.SignNow(state, func(origin string) []byte { return tlog.ItemStatement(origin, rec.GetNumber(), rec.GetSeq(), root) })
	if err != nil {
		return nil, fmt.Errorf("sign the item list of record %s: %w", rec.GetNumber(), err)
	}
	return &registrypb.ItemRoot{Record: rec.GetSeq(), Root: root[:], Signature: signature, Replaces: replaces}, nil
}
