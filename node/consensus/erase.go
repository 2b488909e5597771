package consensus

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/raft"

	"dengbei/node/durable"
)

// Erase removes from this member's files the entries before one that the state machine has applied, and every snapshot, whole or partial.
// A new snapshot takes their place, which a member that lacks these entries gets from now on. It may be repeated after a crash. The
// error matches [ErrNothingNew] until the state machine has been handed an entry since the start.
func (r *Raft) Erase(ctx context.Context, before uint64) error {
	if err := r.erase(ctx, before); err != nil {
		return fmt.Errorf("erase the Raft log before entry %d: %w", before, err)
	}
	return nil
}

func (r *Raft) erase(ctx context.Context, before uint64) error {
	snaps := summedSnapshots{r.snaps, r.cfg.Dir}
	old, err := os.ReadDir(snaps.path(""))
	if err != nil {
		return err
	}
	if err := r.wait(ctx, r.raft.Snapshot()); errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return ErrNothingNew
	} else if err != nil {
		return err
	}
	newest, err := r.history().snapshot()
	if err != nil {
		return err
	}
	if newest.Index < before {
		return fmt.Errorf("the snapshot is of entry %d: %w", newest.Index, ErrNothingNew)
	}
	for _, e := range old {
		if e.Name() == newest.ID { // the leader has sent it meanwhile, or the clock was set back
			return fmt.Errorf("the earlier snapshot %s is still the newest", newest.ID)
		}
	}
	// One that Raft had begun before, and finished under another name, is among the kept ones.
	kept, err := r.snaps.List()
	if err != nil {
		return err
	}
	for _, meta := range kept {
		if meta.Index < newest.Index || meta.Index == newest.Index && meta.ID < newest.ID {
			err = errors.Join(err, os.RemoveAll(snaps.path(meta.ID)))
		}
	}
	for _, e := range old {
		err = errors.Join(err, os.RemoveAll(snaps.path(e.Name())))
	}
	r.trans.erasures.Add(1) // ends the transfers that have a removed snapshot open
	if err = errors.Join(err, durable.SyncDir(snaps.path(""))); err != nil {
		return err
	}
	first, err := r.logs.FirstIndex()
	if err == nil && first != 0 && first < before {
		err = r.logs.DeleteRange(first, before-1)
	}
	if err != nil {
		return err
	}
	return r.disk.compact(r.store.Erase)
}
