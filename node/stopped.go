package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/admin/move"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/relay"
)

// stopped is a node that does not run and cannot start until it is closed.
type stopped struct {
	*Node
	history *consensus.Offline
	hub     *relay.Hub // nil until a recovery asks the others
	closers []func() error
}

func openStopped(cfg config.Config) (s *stopped, err error) {
	if err := cfg.CheckDataDir(); err != nil {
		return nil, err
	}
	if err := datadir.CheckFormat(cfg); err != nil {
		return nil, err
	}
	if err := move.Check(cfg); err != nil {
		return nil, err
	}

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
