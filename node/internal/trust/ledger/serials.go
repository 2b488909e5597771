package ledger

import (
	"errors"
	"math"
	"sort"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// SerialRun is consecutive serials of an authority's year. Each jump of a recovery begins another run.
type SerialRun struct{ First, Count uint64 }

// SerialRuns returns the runs in order. There is at least one, and any may be empty.
func SerialRuns(state *registry.State, authority string, year int) (runs []SerialRun, _ error) {
	jumps, err := Jumps(state)
	if err != nil {
		return nil, err
	}

	next := registry.Number{Authority: authority, Year: year, Serial: 1}
	for _, j := range jumps {
		if int(j.GetYear()) != year {
			continue
		}
		run, err := runFrom(state, next, j.GetSkipped())
		if err != nil {
			return nil, err
		}
		runs, next.Serial = append(runs, run), run.First+run.Count+j.GetSkipped()
	}

	last, err := runFrom(state, next, math.MaxUint64)
	return append(runs, last), err
}

// runFrom searches for the end of a run. No step is longer than the gap behind it, so none lands in the next run.
func runFrom(state *registry.State, first registry.Number, gap uint64) (_ SerialRun, failed error) {
	has := func(count uint64) bool {
		n := first
		n.Serial += count - 1
		_, err := state.RecordByNumber(n.String())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			failed = err
		}
		return err == nil
	}

	limit := uint64(1)
	for has(limit) {
		limit += min(limit, gap)
	}
	count := sort.Search(int(limit), func(i int) bool { return !has(uint64(i) + 1) })
	return SerialRun{first.Serial, uint64(count)}, failed
}

// Jumps returns those of all recoveries, oldest first.
func Jumps(state *registry.State) (jumps []*registrypb.SerialJump, _ error) {
	network, err := state.Network()
	for _, r := range network.GetRecoveries() {
		if j := r.GetContinuation().GetJump(); j != nil {
			jumps = append(jumps, j)
		}
	}
	return jumps, err
}

// InJump reports whether a number names no record, and may have named one in the entries that a recovery lacked.
func InJump(state *registry.State, n registry.Number) (bool, error) {
	jumps, err := Jumps(state)
	if err != nil || len(jumps) == 0 {
		return false, err
	}
	if _, err := state.RecordByNumber(n.String()); !errors.Is(err, registry.ErrNotFound) {
		return false, err
	}

	// A year that had ended before the recovery is skipped to its end.
	for _, j := range jumps {
		if registry.Year(j.GetKnownUntilMillis()) <= n.Year && n.Year < int(j.GetYear()) {
			return true, nil
		}
	}

	runs, err := SerialRuns(state, n.Authority, n.Year)
	return err == nil && n.Serial < runs[len(runs)-1].First, err
}
