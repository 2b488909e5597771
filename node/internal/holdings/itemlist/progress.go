package itemlist

import (
	"log/slog"
	"maps"
	"slices"

	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
)

const (
	saveEvery  = 512  // entries of the log
	maxPending = 4096 // records in a progress file; with more, saving waits until their lists are registered
)

// progress spares a start the look at every record that the centre has ever registered.
type progress struct {
	Last    registry.Number `json:"last"`    // the newest record that was looked at
	Pending []uint64        `json:"pending"` // records up to it that had no list
	// The log that this is true of:
	Size uint64   `json:"size"`
	Root [32]byte `json:"root"`
}

// resume goes on from the saved progress, if the log still begins as it did then. q.mu is held.
func (q *queue) resume(state *registry.State) {
	var p progress
	// Without it all records are looked at, which only takes longer.
	if datadir.LoadProgress(q.cfg, slog.New(slog.DiscardHandler), datadir.Listed, "", &p) != nil || p.Size == 0 || p.Size > state.Size() {
		return
	}
	if root, err := state.Root(p.Size); err == nil && root == p.Root {
		q.last, q.savedAt = p.Last, p.Size
		q.arrived = slices.Compact(slices.Sorted(slices.Values(append(q.arrived, p.Pending...))))
	}
}

// save stores the progress now and then. q.mu is held.
func (q *queue) save(state *registry.State) {
	p := progress{Last: q.last, Size: state.Size()}
	if p.Size < q.savedAt+saveEvery || len(q.arrived)+len(q.unmade) > maxPending {
		return
	}
	p.Pending, q.savedAt = slices.AppendSeq(slices.Clone(q.arrived), maps.Keys(q.unmade)), p.Size
	var err error
	if p.Root, err = state.Root(p.Size); err == nil && state.Sync() == nil {
		_ = datadir.SaveProgress(q.cfg, datadir.Listed, "", p) // the earlier progress is still true
	}
}
