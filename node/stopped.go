package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
)

// stopped is a node that does not run and cannot start until it is closed.
type stopped struct {
	*Node
	history *consensus.Offline
	closers []func() error
}

func openStopped(cfg config.Config) (s *stopped, err error) {
	s = &stopped{Node: newNode(cfg, slog.New(slog.DiscardHandler))}
	stopping := make(chan struct{})
	close(stopping)
	s.stopping = stopping // a command does not wait for room
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if s.history, err = consensus.OpenOffline(datadir.Raft.Path(cfg)); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%s has no registry: %w", cfg.DataDir, err)
		}
		return s, err
	}
	s.onClose(s.history.Close)
	if err := s.open(s.onClose); err != nil {
		return s, err
	}
	return s, s.restore()
}

func (s *stopped) onClose(f func() error) { s.closers = append(s.closers, f) }

func (s *stopped) close() (err error) {
	for i := len(s.closers) - 1; i >= 0; i-- {
		err = errors.Join(err, s.closers[i]())
	}
	return err
}

// restore brings the state to where the newest snapshot is, as a start does.
func (s *stopped) restore() error {
	meta, err := s.history.Snapshot()
	if err != nil || meta.Index == 0 {
		return err
	}
	want, err := s.snapshotApplied(meta)
	if err != nil || s.fsm.AppliedIndex() >= want {
		return err
	}
	f, err := os.Open(snapshotPath(s.cfg, meta))
	if err != nil {
		return err
	}
	defer f.Close()
	return s.fsm.Restore(f)
}

// tail is the end of some log, entry by entry.
type tail func(func(consensus.Entry) error) error

// previewEntries are applied at once.
const previewEntries = 256

// preview applies entries to a copy of the state, and returns it with the terms of the entries. The copy is gone after close.
func (s *stopped) preview(entries tail) (_ *registry.State, terms []uint64, err error) {
	dir := datadir.State.Path(s.cfg, fmt.Sprintf("snapshot-preview-%d", len(s.closers))) // what a crash leaves of that name, the next start removes
	if err := os.RemoveAll(dir); err != nil {
		return nil, nil, err
	}
	if _, err := s.fsm.State().Checkpoint(dir); err != nil {
		return nil, nil, err
	}
	state, err := registry.Open(dir, registry.Options{})
	if err != nil {
		return nil, nil, err
	}
	s.onClose(func() error { return errors.Join(state.Close(), os.RemoveAll(dir)) })
	var batch []registry.LogEntry
	err = entries(func(e consensus.Entry) error {
		terms = append(terms, e.Term)
		if e.Command() {
			if err := state.Readable(e.Data); err != nil {
				return fmt.Errorf("entry %d: %w", e.Index, err) // a running node stops there
			}
		}
		if e.Seen() {
			batch = append(batch, registry.LogEntry{Index: e.Index, Data: e.Data, Configuration: !e.Command()})
		}
		if len(batch) == previewEntries {
			state.Apply(batch)
			batch = batch[:0]
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	state.Apply(batch)
	return state, terms, nil
}
