package loss

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// verdict is what tracing a record has shown.
type verdict struct {
	record  *registrypb.Record
	lost    bool
	renewed bool // it is whole through a file that no receipt so far vouches for
	known   bool // it is lost, but its directories are not, and they say what it needs
}

// isKept reports whether a record's content is to be in a repository. That of a blocked record is.
func isKept(rec *registrypb.Record, repository string) bool {
	return rec.GetRepository() == repository && rec.GetDestroyedAtMillis() == 0 && rec.GetPurgedAtMillis() == 0
}

// keptRecords reads all records of the repository's owner, for the registry has no list by repository. That happens once for each change of the
// lost files.
func (r *round) keptRecords(ctx context.Context) (records []*registrypb.Record, _ error) {
	state := r.Ledger.State()
	registered, err := state.Repository(r.id)
	if err != nil {
		return nil, err
	}

	for rec, err := range ledger.Records(ctx, state, state.Kept(registered.GetOwner())...) {
		if err != nil {
			return nil, err
		}
		if isKept(rec, r.id) {
			records = append(records, rec)
		}
	}
	return records, nil
}

// lostRecords returns those of the repository that are declared lost, or that this centre has found missing.
func (r *round) lostRecords() ([]*registrypb.Record, error) {
	all, err := r.Losses.Records()
	return slices.DeleteFunc(all, func(rec *registrypb.Record) bool { return !isKept(rec, r.id) }), err
}

// recordsToTrace returns all records if the files may change, and else those about which this centre and the registry may disagree.
func (r *round) recordsToTrace(ctx context.Context) ([]*registrypb.Record, error) {
	if r.changesFiles() || r.mayGain() {
		return r.keptRecords(ctx)
	}
	lost, err := r.lostRecords()
	orders, errOrders := r.Repositories.Destructions(r.id)
	if err = errors.Join(err, errOrders); r.fetched || slices.ContainsFunc(orders, r.Repositories.IsOrderLost) { // a later order may have made their snapshot anew
		return lost, err
	}
	return slices.DeleteFunc(lost, func(rec *registrypb.Record) bool { return registry.Lost(rec) == r.Losses.Noted(rec.GetNumber()) }), err
}

func (r *round) trace(ctx context.Context, v view, records []*registrypb.Record) ([]verdict, error) {
	var verdicts []verdict
	for _, listed := range records {
		rec, err := r.Ledger.State().RecordBySeq(listed.GetSeq()) // it may have been stored again since
		if err != nil {
			return nil, err
		}
		if !isKept(rec, r.id) {
			continue
		}

		x, err := r.traceRecord(ctx, v, rec)
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, fmt.Errorf("trace record %s: %w", rec.GetNumber(), err)
		}
		verdicts = append(verdicts, x)
	}
	return verdicts, nil
}

func (r *round) traceRecord(ctx context.Context, v view, rec *registrypb.Record) (verdict, error) {
	snapshot := "snapshots/" + rec.GetSnapshot()
	if _, inSet := r.files[snapshot]; !inSet || v.lost[snapshot] {
		return verdict{record: rec, lost: true}, nil
	}

	x := verdict{record: rec, renewed: v.renewed[snapshot]}
	visit := func(places []repository.Location) error {
		pack, ok := r.soundPlace(v, places)
		if !ok {
			return repository.ErrNoBlob
		}
		x.renewed = x.renewed || v.renewed[pack]
		return nil
	}
	if err := storage.EachBlob(ctx, v.repo, rec, visit); !isMissing(err) {
		return x, err
	}
	known := len(r.returned) > 0 && storage.EachTree(ctx, v.repo, rec, visit) == nil
	return verdict{record: rec, lost: true, known: known}, nil
}

// enter puts the verdicts into a command, as far as the registry does not have them.
func (r *round) enter(c *registrypb.DeclareLoss, verdicts []verdict) {
	for _, x := range verdicts {
		switch declared := registry.Lost(x.record); {
		case x.lost && !declared:
			c.LostRecords = append(c.LostRecords, x.record.GetSeq())
		case !x.lost && (declared || x.renewed):
			c.WholeRecords = append(c.WholeRecords, x.record.GetSeq())
		}
	}
}

// mark brings this centre's own notes in line with the verdicts. A record that failed to read stays noted if no file has changed:
// tracing reads no content.
func (r *round) mark(verdicts []verdict) error {
	for _, x := range verdicts {
		keyless, err := r.lacksKey(x.record)
		if err != nil {
			return err
		}
		if !keyless && !x.lost && !registry.Lost(x.record) && !r.changesFiles() && !r.fetched {
			continue
		}
		if err := r.Losses.Note(x.record.GetNumber(), x.lost || keyless && isInForce(x.record)); err != nil {
			return err
		}
	}
	return nil
}

// declareUnopenable registers the records of a repository that nobody can read, although no file is missing: its password is lost, or a
// revert has left it no manifest.
func (r *round) declareUnopenable(ctx context.Context) error {
	lost, err := r.lostRecords()
	if err != nil {
		return err
	}
	c := r.command()
	for _, rec := range slices.DeleteFunc(lost, registry.Lost) {
		c.LostRecords = append(c.LostRecords, rec.GetSeq())
	}
	if len(c.GetLostRecords()) == 0 {
		return nil
	}

	if err := r.sign(c); err != nil {
		return err
	}
	_, err = r.Ledger.ProposeOne(ctx, wrap(c))
	return err
}
