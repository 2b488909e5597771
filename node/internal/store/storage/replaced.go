package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"dengbei/chunkstore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// errUnreplaced is returned while the files that an order has released may be the only copy of what it keeps.
var errUnreplaced = fmt.Errorf("the files that stay are not all sound here: %w", rpc.ErrUndeleted)

// unsoundFile is a file of a held copy that holds up a deletion.
type unsoundFile struct {
	suspect
	error
}

// repairUnsound has the file repaired that an error names, if it is an [unsoundFile].
func (s *Service) repairUnsound(err error) {
	if f, ok := errors.AsType[unsoundFile](err); ok {
		s.ReportSuspect(f.repository, f.name, f.error)
	}
}

// stalled raises the alarm for a deletion that cannot proceed. The error that it returns reaches a client with its cause.
func (k *Repositories) stalled(ctx context.Context, repository string, cause error) error {
	if ctx.Err() != nil {
		return cause
	}

	what, shown := message.New("deletion.stalled", "repository", repository), cause
	if errors.Is(cause, chunkstore.ErrFull) { // each attempt names another temporary file, and would raise another alarm
		shown = chunkstore.ErrFull
	}
	k.incidents.Raise(alarm.Undeleted, what, shown)

	if errors.Is(cause, rpc.ErrUndeleted) {
		return what.Wrap(cause)
	}
	return what.Wrap(fmt.Errorf("%w: %w", rpc.ErrUndeleted, cause))
}

// listSizes returns the files of some kinds with their sizes.
func listSizes(ctx context.Context, files volumes.Files, kinds ...chunkstore.Kind) (map[chunkstore.Name]int64, error) {
	sizes := map[chunkstore.Name]int64{}
	for _, kind := range kinds {
		for e, err := range files.List(ctx, kind) {
			if err != nil {
				return nil, err
			}
			sizes[e.Name] = e.SizeBytes
		}
	}
	return sizes, nil
}

// lostRecordsIn returns the lost records of one repository.
func lostRecordsIn(state *registry.State, id string) ([]*registrypb.Record, error) {
	r, err := state.Repository(id)
	if err != nil {
		return nil, err
	}
	all, err := state.LostRecords(r.GetOwner())
	return slices.DeleteFunc(all, func(rec *registrypb.Record) bool { return rec.GetRepository() != id }), err
}

// checkReplaced is [manifest.Set.CheckReplaced] before an order is obeyed here: days may have passed since its replacements were read.
// What is missing or damaged is repaired, at a holder in the background. A copy that never got the replacements has nothing to check.
func (k *Repositories) checkReplaced(ctx context.Context, files volumes.Files, x *registrypb.Release, set manifest.Set) error {
	state, id := k.ledger.State(), x.GetRepository()
	r, err := state.Repository(id)
	if err != nil {
		return err
	}
	own := r.GetOwner() == k.cfg.Centre
	if receipted, err := k.holdings.Receipted(id); err != nil || !own && receipted < x.GetManifestSequence() {
		return err
	}
	if left, err := k.undeleted(ctx, files, x, set); err != nil || len(left) == 0 {
		return err
	}

	rewrites, err := k.rewritesBefore(ctx, x)
	if err != nil {
		return err
	}
	lost, lostSince, err := k.lostAround(x, own)
	if err != nil {
		return err
	}
	sizes, err := listSizes(ctx, files, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot)
	if err != nil {
		return err
	}

	check := func(f manifest.File, read bool) error {
		name, err := chunkstore.ParseName(f.Name)
		if err != nil || name.Kind == chunkstore.Config || name.Kind == chunkstore.Key { // the registry has these
			return nil
		}
		if lost[f.Name] && !(read && lostSince[f.Name]) {
			return nil
		}
		if size, here := sizes[name]; !here || size != f.SizeBytes {
			err = fs.ErrNotExist
		} else if read {
			err = files.Verify(ctx, name)
		}

		switch {
		case err == nil || ctx.Err() != nil || lost[f.Name]:
			return err
		case own:
			return k.Healer.Heal(ctx, id, name, err)
		}
		return unsoundFile{suspect{id, f.Name}, err}
	}
	err = set.CheckReplaced(rewrites, func(f manifest.File) error { return check(f, false) }, func(f manifest.File) error { return check(f, true) })
	if err == nil {
		return nil
	}

	// A holder fetches a missing file by itself, as after a rollback, and its incomplete copy has an alarm of its own.
	f, atHolder := errors.AsType[unsoundFile](err)
	err = fmt.Errorf("order %d: %w: %w", x.GetManifestSequence(), err, errUnreplaced)
	if atHolder && errors.Is(f.error, fs.ErrNotExist) {
		return err
	}
	return k.stalled(ctx, id, err)
}

// rewritesBefore returns the rewrites since the order before x, and the one that x names. Earlier ones were read for earlier orders.
func (k *Repositories) rewritesBefore(ctx context.Context, x *registrypb.Release) (docs []manifest.Document, _ error) {
	chain, err := k.ledger.State().ManifestChain(x.GetRepository(), x.GetManifestSequence())
	if err != nil {
		return nil, err
	}
	lost, err := k.ledger.State().LossHistory(x.GetRepository()) // the manifest of a loss may add whole backups again
	if err != nil {
		return nil, err
	}

	recent := true
	for _, m := range slices.Backward(chain) {
		sequence := m.GetSequence()
		recent = recent && (sequence == x.GetManifestSequence() || len(m.GetDisposal()) == 0)
		isLoss := slices.ContainsFunc(lost, func(f *registrypb.LostFile) bool { return f.GetSequence() == sequence })
		if !recent && sequence != x.GetRewritten() || m.GetSnapshot() != "" || m.GetFilesAdded() == 0 || isLoss {
			continue
		}
		text, err := k.Document(ctx, x.GetRepository(), m.GetDigest())
		if err != nil {
			return nil, err
		}
		doc, err := manifest.Parse(text)
		if err != nil {
			return nil, err
		}
		docs = append(docs, doc)
	}
	return docs, nil
}

// lostAround returns the lost files of an order's repository, and those of them that the order may have counted on. A holder stops
// waiting for these once no record is lost: the owner has salvaged their content, or the records were submitted again.
func (k *Repositories) lostAround(x *registrypb.Release, own bool) (lost, since map[string]bool, _ error) {
	history, err := k.ledger.State().LossHistory(x.GetRepository())
	if err != nil || len(history) == 0 {
		return nil, nil, err
	}
	records, err := lostRecordsIn(k.ledger.State(), x.GetRepository())
	if err != nil {
		return nil, nil, err
	}

	lost, since = map[string]bool{}, map[string]bool{}
	for _, f := range history {
		lost[f.GetName()] = f.GetFoundSequence() == 0
		since[f.GetName()] = f.GetSequence() > x.GetManifestSequence() && (own || len(records) > 0)
	}
	return lost, since, nil
}

// readOwnCopy reads and repairs all of a repository of this centre, before a copy of it is given up: a receipt may be years old.
func (s *Service) readOwnCopy(ctx context.Context, id string) error {
	store, err := s.holdings.Store(id, false)
	if err != nil {
		return err
	}
	set, gap, err := s.repos.RegisteredSet(ctx, id)
	if err = errors.Join(err, gap); err != nil {
		return err
	}
	lost, err := s.ledger.State().LostFiles(id)
	if err != nil {
		return err
	}

	for f := range set.Files() {
		if lost[f.Name] {
			continue
		}
		if _, err := s.scrubFile(ctx, store, true, f); err != nil {
			return err
		}
	}
	return nil
}

// hasLostFile reports whether this centre's copy has a file that was declared lost, sound or not.
func (s *Service) hasLostFile(ctx context.Context, id string) (bool, error) {
	lost, err := s.ledger.State().LostFiles(id)
	if err != nil || len(lost) == 0 {
		return false, err
	}
	store, err := s.holdings.Store(id, false)
	if err != nil {
		return false, err
	}
	aside, err := store.Files.Damaged()
	if err != nil || slices.ContainsFunc(aside, func(e chunkstore.Entry) bool { return lost[e.Name.String()] }) {
		return true, err
	}

	for name := range lost {
		if _, here, err := store.Has(ctx, name); err != nil || here {
			return true, err
		}
	}
	return false, nil
}
