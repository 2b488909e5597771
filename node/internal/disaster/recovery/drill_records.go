package recovery

import (
	"context"
	"iter"

	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// storedRecords sorts a centre's records by repository, so that a whole drill does not read all of them for each copy.
type storedRecords struct {
	state  *registry.State
	centre string

	positions    map[string][]uint64 // by repository; nil until they are read
	readAtMillis int64               // by the registry's clock
}

// at returns the records that lie in a holder's copy.
func (r *storedRecords) at(ctx context.Context, x *registrypb.Receipt) iter.Seq2[*registrypb.Record, error] {
	return func(yield func(*registrypb.Record, error) bool) {
		// A receipt that is newer than the positions may cover records that they lack.
		if r.positions == nil || x.GetRegisteredAtMillis() >= r.readAtMillis {
			if err := r.read(ctx); err != nil {
				yield(nil, err)
				return
			}
		}

		for rec, err := range ledger.RecordsAt(ctx, r.state, r.positions[x.GetRepository()]) {
			if (err != nil || isAt(rec, x)) && !yield(rec, err) {
				return
			}
		}
	}
}

func (r *storedRecords) read(ctx context.Context) error {
	now, positions := r.state.NowMillis(), map[string][]uint64{}
	for rec, err := range ledger.Records(ctx, r.state, r.state.Kept(r.centre)...) {
		if err != nil {
			return err
		}
		positions[rec.GetRepository()] = append(positions[rec.GetRepository()], rec.GetSeq())
	}
	r.positions, r.readAtMillis = positions, now
	return nil
}
