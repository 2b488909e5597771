// Package replica keeps this node's copy of the registry sound. It rebuilds a damaged state from the Raft snapshot and log, and compares
// the state's content with that of the voters.
package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
)

// Directories beside the state.
const (
	AsideDir    = "state.damaged" // the last damaged state
	buildingDir = "state.new"
)

// Remedy is the way out where a node's own snapshot and log are of no use.
const Remedy = "stop the node, move raft, state and catalogue.db* out of its data directory and keep them, and start it: it gets the registry " +
	"from the leader. If no other centre has the registry, import a registry snapshot instead"

// replayEntries are applied at once.
const replayEntries = 256

// Rebuild replaces the damaged state of a stopped node with its newest Raft snapshot, and applies the log up to the entry applied, which is known to
// be committed. Raft applies the rest. The old state is moved aside only once the new one is whole and the log behind it has been read;
// on an error before that it stays where it is. After a crash between the two renames there is no state, and Raft restores it.
func Rebuild(cfg config.Config, applied uint64, opts registry.Options) (err error) {
	history, err := consensus.OpenOffline(datadir.Raft.Path(cfg)) // its lock keeps a second process out
	if err != nil {
		return err
	}
	building := cfg.Path(buildingDir)
	defer func() { err = errors.Join(err, os.RemoveAll(building), history.Close()) }()
	if err := os.RemoveAll(building); err != nil {
		return err
	}
	fsm, err := registry.NewFSM(building, opts)
	if err != nil {
		return err
	}
	if err := errors.Join(replay(cfg, history, fsm, applied), fsm.Close()); err != nil {
		return err
	}
	if err := os.RemoveAll(cfg.Path(AsideDir)); err != nil {
		return err
	}
	if err := os.Rename(datadir.State.Path(cfg), cfg.Path(AsideDir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(building, datadir.State.Path(cfg)); err != nil {
		return err
	}
	return durable.SyncDir(cfg.DataDir)
}

func replay(cfg config.Config, history *consensus.Offline, fsm *registry.FSM, applied uint64) error {
	end, err := history.Position(0)
	if err != nil {
		return err
	}
	if end.Last == 0 || end.Last < applied {
		return fmt.Errorf("the Raft log in %s ends at entry %d, before the state does", datadir.Raft.Path(cfg), end.Last)
	}
	snapshot, err := history.Snapshot()
	if err != nil {
		return err
	}
	if snapshot.Index > 0 {
		f, err := os.Open(datadir.RaftSnapshots.Path(cfg, snapshot.ID, "state.bin"))
		if err != nil {
			return err
		}
		defer f.Close()
		if err := fsm.Restore(f); err != nil {
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	state := fsm.State()
	var batch []registry.LogEntry
	err = history.Entries(snapshot.Index+1, func(e consensus.Entry) error {
		if e.Index > applied || !e.Seen() {
			return nil
		}
		if e.Command() {
			if err := state.Readable(e.Data); err != nil {
				return fmt.Errorf("entry %d: %w", e.Index, err)
			}
		}
		if batch = append(batch, registry.LogEntry{Index: e.Index, Data: e.Data, Configuration: !e.Command()}); len(batch) == replayEntries {
			state.Apply(batch)
			batch = batch[:0]
		}
		return nil
	})
	if err != nil {
		return err
	}
	state.Apply(batch)
	return state.Sync()
}
