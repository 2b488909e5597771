// Package itemlist makes, registers and reads the item lists of this centre's records.
//
// A delivery is parsed once, when its list is made. A new record's list is in the record's own snapshot; an older record is read again, and its
// list gets a snapshot of its own. Whatever is read from a list later is checked against the root in the log. What the catalogues of early
// releases state beside their lists is worked out once, and stored in the data directory.
package itemlist

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/config"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Lists are the item lists of a centre's records. They are safe for concurrent use.
type Lists struct {
	cfg    config.Config
	ledger *ledger.Ledger
	keys   *keyring.Keys
	repos  *storage.Repositories
	queue  *queue

	sharing    listCache[Sharing]
	unchecked  listCache[[][]int]
	controlled listCache[map[int]uint64]
	works      listCache[works]
	long       longLists
	folders    payload.Folders
}

// New returns the lists. A [Lister] registers them.
func New(cfg config.Config, l *ledger.Ledger, keys *keyring.Keys, repos *storage.Repositories) *Lists {
	return &Lists{cfg: cfg, ledger: l, keys: keys, repos: repos, queue: newQueue(cfg, l)}
}

// Each gives visit every item of a record, corrected and in order. They count only if the error is nil: the list is then the registered one.
// If visit returns [fs.SkipAll], the remaining lines are hashed but not parsed.
func (l *Lists) Each(ctx context.Context, rec *registrypb.Record, visit func(item.ID, *item.Item) error) error {
	return l.each(ctx, rec, func(e *Entry) error { return visit(e.ID, e.Item) })
}

// EachRegistered is [Lists.Each] for the descriptions that were certified. A stricter label counts for them too.
func (l *Lists) EachRegistered(ctx context.Context, rec *registrypb.Record, visit func(item.ID, *item.Item) error) error {
	return l.each(ctx, rec, func(e *Entry) error {
		if e.Item.Correction == nil && !e.inherits && (e.Of == nil || e.Of.Scan) {
			return visit(e.ID, e.Item)
		}
		registered := e.WithoutCorrection().Item
		addLabel(registered, e.Item)
		return visit(e.ID, registered)
	})
}

// each gives visit entries that have no proofs.
func (l *Lists) each(ctx context.Context, rec *registrypb.Record, visit func(*Entry) error) error {
	return l.eachWith(ctx, rec, true, visit)
}

// eachOwn is [Lists.each] without the labels of later versions, which take theirs from these.
func (l *Lists) eachOwn(ctx context.Context, rec *registrypb.Record, visit func(*Entry) error) error {
	return l.eachWith(ctx, rec, false, visit)
}

func (l *Lists) eachWith(ctx context.Context, rec *registrypb.Record, later bool, visit func(*Entry) error) error {
	entryOf, err := l.describer(ctx, rec, later)
	if err != nil {
		return err
	}

	enough := false
	_, _, err = l.read(ctx, rec, func(ordinal int, line []byte) error {
		if enough {
			return nil
		}
		e, err := entryOf(ordinal, bytes.Clone(line))
		if err != nil {
			return err
		}

		err = visit(e)
		if enough = errors.Is(err, fs.SkipAll); enough {
			return nil
		}
		return err
	})
	return err
}

// describer returns a function that adds to a registered line its corrections, what it has from its volume and its other
// versions, and what a rendition has from its item.
func (l *Lists) describer(ctx context.Context, rec *registrypb.Record, later bool) (func(ordinal int, line []byte) (*Entry, error), error) {
	corrected, err := l.readCorrections(ctx, rec)
	if err != nil {
		return nil, err
	}
	inherited, err := l.inheritanceOf(ctx, rec)
	if err != nil {
		return nil, err
	}
	others, err := l.readOtherVersions(ctx, rec, later)
	if err != nil {
		return nil, err
	}
	originals, err := l.readOriginals(ctx, rec)
	if err != nil {
		return nil, err
	}

	lineage := l.ledger.State().Lineage()
	return func(ordinal int, line []byte) (*Entry, error) {
		e := &Entry{ID: item.ID{Record: rec.GetNumber(), Ordinal: ordinal}, Record: rec, line: line, corrected: corrected}
		it, err := parse(rec, line)
		if err != nil {
			return nil, fmt.Errorf("item %s: %w", e.ID, err)
		}

		e.Item = corrected.applyTo(it, ordinal)
		others.applyTo(e)
		corrected.applyLostTo(e.Item, ordinal)
		e.inherits = inherited.applyTo(e.Item, ordinal)
		if later {
			others.closeAsLater(e)
		}
		for _, o := range originals {
			o.link(e)
		}
		e.appraisedUntil, e.disposed = appraisedUntil(lineage, e), lineage.DestroyedAt(e.Version()) != 0
		return e, lineage.Err()
	}, nil
}

// Entry is an item that was found in the registered list of its record.
type Entry struct {
	ID     item.ID
	Item   *item.Item
	Record *registrypb.Record
	Of     *Link // nil unless its record has new scans or conversions

	line      []byte
	root      *registrypb.ItemRoot
	tree      *item.Tree
	corrected *corrections
	merged    *item.Item // as its other versions have changed it, or nil
	inherits  bool       // it may have more from its volume, or from a later version, than its line says
	uncertain bool       // an earlier version cannot be read, and may have had more

	appraisedUntil int64
	disposed       bool // see [Current.Disposed]
}

// Version returns the entry as the registry knows it.
func (e *Entry) Version() registry.Version {
	return registry.Version{Record: e.Record, Ordinal: e.ID.Ordinal}
}

// find is [Lists.FindCurrent] without scans.
func (l *Lists) find(ctx context.Context, rec *registrypb.Record, ordinals ...int) ([]*Entry, error) {
	list, err := l.readLines(ctx, rec, ordinals)
	if err != nil {
		return nil, err
	}
	entryOf, err := l.describer(ctx, rec, true)
	if err != nil {
		return nil, err
	}

	var found []*Entry
	for _, ordinal := range ordinals {
		if list.lines[ordinal] == nil {
			return nil, fmt.Errorf("item %s: %w", item.ID{Record: rec.GetNumber(), Ordinal: ordinal}, rpc.ErrNotFound)
		}
		e, err := entryOf(ordinal, list.lines[ordinal])
		if err != nil {
			return nil, err
		}
		e.root, e.tree = list.root, list.tree
		found = append(found, e)
	}
	return found, nil
}

// Proved returns the item as its proof shows it.
func (e *Entry) Proved() (*item.Item, error) { return item.Parse(item.Proved(e.line)) }

// ProvedTitle returns the title without the name of the item's container, as its proof has it.
func (e *Entry) ProvedTitle() (string, error) {
	if revisions := e.Item.Revisions(); len(revisions) > 0 && revisions[0].Before.Title != e.Item.Title {
		return e.Item.Title, nil
	}
	shown, err := e.Proved()
	if err != nil {
		return "", err
	}
	return shown.Title, nil
}

// Prove renders the proof of an item and returns the policy of its checkpoint beside it, or returns an error matching [rpc.ErrNotPublished].
func (l *Lists) Prove(e *Entry) ([]byte, *tlog.Policy, error) {
	return certificates.NewItemProver(l.ledger.State(), l.keys, e.Record, e.root).Prove(e.listedIn(e.tree))
}

func (e *Entry) listedIn(tree *item.Tree) certificates.ListedItem {
	return certificates.ListedItem{
		Line: item.Proved(e.line), Path: tree.Prove(e.ID.Ordinal),
		Corrected: e.corrected.proofOf(e.ID.Ordinal), Inherited: e.InheritedLine(),
	}
}

// InheritedLine returns what a proof shows of the description that an item has from its other versions, or nil if they change nothing.
func (e *Entry) InheritedLine() []byte {
	if e.merged == nil {
		return nil
	}
	line, _ := json.Marshal(shownCorrected(e.merged)) // strings and numbers cannot fail
	return line
}

// WithoutCorrection returns the entry whose description and proof show the item only as it was registered. It decides no rights.
func (e Entry) WithoutCorrection() *Entry {
	e.corrected, e.merged = &corrections{}, nil
	e.Item, _ = parse(e.Record, e.line) // it was parsed when it was found
	return &e
}

// EachProof gives visit the proof of every item of a record, in order.
func (l *Lists) EachProof(ctx context.Context, rec *registrypb.Record, visit func(item.ID, []byte) error) error {
	root, tree, err := l.read(ctx, rec, func(int, []byte) error { return nil })
	if err != nil {
		return err
	}

	prover := certificates.NewItemProver(l.ledger.State(), l.keys, rec, root)
	return l.each(ctx, rec, func(e *Entry) error {
		proof, _, err := prover.Prove(e.listedIn(tree))
		if err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return visit(e.ID, proof)
	})
}

// read reads the registered list of a record. One that is lost is made again, if the record is not lost with it.
func (l *Lists) read(ctx context.Context, rec *registrypb.Record, visit func(ordinal int, line []byte) error) (*registrypb.ItemRoot, *item.Tree, error) {
	root, tree, err := l.readRegistered(ctx, rec, visit)
	if errors.Is(err, errListLost) && rec.GetAuthority() == l.cfg.Centre { // a successor cannot sign another
		l.queue.remake(rec.GetSeq())
	}
	return root, tree, err
}

// errListLost is returned when no sound copy of a registered list is left.
var errListLost = errors.New("its item list is lost, and is made again from the record")

func (l *Lists) readRegistered(ctx context.Context, rec *registrypb.Record, visit func(ordinal int, line []byte) error) (*registrypb.ItemRoot, *item.Tree, error) {
	if !l.ledger.State().Keeps(l.cfg.Centre, rec) {
		return nil, nil, fmt.Errorf("the items of record %s are at centre %s: %w", rec.GetNumber(), rec.GetAuthority(), rpc.ErrElsewhere)
	}
	if err := storage.NotDestroyed(rec); err != nil {
		return nil, nil, err
	}
	root, err := l.ledger.State().ItemRootOf(rec.GetSeq())
	if errors.Is(err, registry.ErrNotFound) {
		return nil, nil, fmt.Errorf("the items of record %s are not listed yet, try again later: %w", rec.GetNumber(), rpc.ErrNotPublished)
	}
	if err != nil {
		return nil, nil, err
	}
	var visitErr error
	tree, err := l.readStored(ctx, root.GetRepository(), root.GetSnapshot(), rec, func(ordinal int, line []byte) error {
		visitErr = visit(ordinal, line)
		return visitErr
	})
	if err == nil && tree.Root() != [32]byte(root.GetRoot()) {
		err = digest.ErrMismatch
	}
	switch {
	case err == nil:
		return root, tree, nil
	case visitErr != nil, ctx.Err() != nil:
		return nil, nil, err
	}
	if err = filestore.Unreadable(err); errors.Is(err, rpc.ErrLost) {
		return nil, nil, fmt.Errorf("%w: %w: %w", message.New("about.record", "record", rec.GetNumber()), errListLost, err)
	}
	return nil, nil, fmt.Errorf("items of record %s: %w", rec.GetNumber(), err)
}

// readStored reads a record's list in a snapshot of one of this centre's repositories.
func (l *Lists) readStored(ctx context.Context, repositoryID, snapshot string, rec *registrypb.Record, visit func(int, []byte) error) (*item.Tree, error) {
	own, err := l.repos.Readable(ctx, repositoryID)
	if err != nil {
		return nil, err
	}
	id, err := digest.Parse(snapshot)
	if err != nil {
		return nil, err
	}
	return readIn(ctx, own.Repo, id, rec, visit)
}

func readIn(ctx context.Context, repo *repository.Repository, snapshot digest.Digest, rec *registrypb.Record, visit func(int, []byte) error) (*item.Tree, error) {
	f, err := restore.OpenFile(ctx, repo, snapshot, snapshotpath.ItemListOf(rec))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return item.Read(f, visit)
}
