package ledger

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"time"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// recordPage is how many records are read from the registry at once.
const recordPage = 256

// Records yields the records that some authorities have registered so far, in the order of the log, and reads no others. An error ends it.
//
// The authorities of a centre are [registry.Reader.Kept]. All records in its repositories are theirs: a record is stored only in a repository
// of its authority, and repositories change their owner only by a closure.
func Records(ctx context.Context, state *registry.State, authorities ...string) iter.Seq2[*registrypb.Record, error] {
	return func(yield func(*registrypb.Record, error) bool) {
		positions, err := Positions(state, 0, authorities...)
		if err != nil {
			yield(nil, err)
			return
		}
		RecordsAt(ctx, state, positions)(yield)
	}
}

// Positions returns where the records of some authorities stand in the log, from a position on, in order.
func Positions(state *registry.State, from uint64, authorities ...string) (positions []uint64, _ error) {
	for _, authority := range authorities {
		err := state.PositionsOf(authority, func(seq uint64) bool {
			if seq >= from {
				positions = append(positions, seq)
			}
			return seq > from
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(positions)
	return positions, nil
}

// NewestPositions is [Positions] for the last records, at most limit of them.
func NewestPositions(state *registry.State, limit int, authorities ...string) (positions []uint64, _ error) {
	for _, authority := range authorities {
		full := len(positions) + limit
		err := state.PositionsOf(authority, func(seq uint64) bool {
			positions = append(positions, seq)
			return len(positions) < full
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(positions)
	return positions[max(len(positions)-limit, 0):], nil
}

// RecordsAt yields the records at some positions, each of which has one. An error ends it.
func RecordsAt(ctx context.Context, state *registry.State, positions []uint64) iter.Seq2[*registrypb.Record, error] {
	return func(yield func(*registrypb.Record, error) bool) {
		for left := positions; len(left) > 0; {
			run, err := readRun(state, left)
			if err != nil {
				yield(nil, err)
				return
			}
			left = left[len(run):]

			for _, rec := range run {
				if err := ctx.Err(); err != nil {
					yield(nil, err)
					return
				}
				if !yield(rec, nil) {
					return
				}
			}
		}
	}
}

// readRun reads the record at the first position, and up to a page of those that follow it without a gap.
func readRun(state *registry.State, positions []uint64) ([]*registrypb.Record, error) {
	first, n := positions[0], 1
	for n < min(len(positions), recordPage) && positions[n] == first+uint64(n) {
		n++
	}

	if n == 1 { // a look-up costs less than a scan
		rec, err := state.RecordBySeq(first)
		return []*registrypb.Record{rec}, err
	}

	run, err := state.Records(first, n)
	if err == nil && (len(run) < n || run[n-1].GetSeq() != positions[n-1]) {
		err = fmt.Errorf("%d records from position %d: some are missing: %w", n, first, registry.ErrCorrupt)
	}
	return run, err
}

// EachRecord calls f with the records that an authority registered from since and before until, oldest first. A zero until means up to now.
func EachRecord(ctx context.Context, state *registry.State, authority string, since, until time.Time, f func(*registrypb.Record)) error {
	positions, err := Positions(state, 0, authority)
	if err != nil {
		return err
	}
	first := sort.Search(len(positions), func(i int) bool { // the log is in the order of time
		rec, failed := state.RecordBySeq(positions[i])
		err = errors.Join(err, failed)
		return rec.GetRegisteredAtMillis() >= since.UnixMilli()
	})
	if err != nil {
		return err
	}

	for rec, err := range RecordsAt(ctx, state, positions[first:]) {
		if err != nil {
			return err
		}
		if !until.IsZero() && rec.GetRegisteredAtMillis() >= until.UnixMilli() {
			break
		}
		f(rec)
	}
	return ctx.Err()
}
