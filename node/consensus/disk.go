package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"dengbei/node/internal/host/tick"
)

// Time is counted in ticks of a second, not read from a clock: a suspended process or a clock that jumps adds at most one.
const (
	hungTicks  = 15 // with the wait for a probe and an election, another voter leads within 30 s
	probeTicks = 2

	// A member without a vote probes with every so many turns: nobody waits for its disk. An error is kept for hungTicks.
	nonvoterProbeTurns = 6

	probeFile = "probe"
)

// operation watches calls of one kind, which run one at a time.
type operation struct {
	what string

	mu      sync.Mutex // guards the rest, held for an instant
	running bool
	ticks   int   // since the call began, made progress or ended
	err     error // of the last call
}

func (o *operation) run(call func() error) error {
	o.mu.Lock()
	o.running, o.ticks = true, 0
	o.mu.Unlock()
	err := call()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.running, o.ticks, o.err = false, 0, err
	return err
}

func (o *operation) tick(progress bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ticks++; progress {
		o.ticks = 0
	}
}

func (o *operation) hung() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.running && o.ticks >= hungTicks {
		return fmt.Errorf("%s: no progress for more than %d s", o.what, hungTicks)
	}
	return nil
}

// fault also reports a recent error. An old one is forgotten, for there may be no next call until this member leads.
func (o *operation) fault() error {
	if err := o.hung(); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err != nil && o.ticks < hungTicks {
		return fmt.Errorf("%s: %w", o.what, o.err)
	}
	return nil
}

// diskWatch knows whether this member can write. It judges single calls, so a backlog on a slow disk is no fault.
type diskWatch struct {
	log, logProbe     operation
	apply, stateProbe operation
	compacting        atomic.Int32 // calls that hold up appends for as long as the log is large; the probe judges meanwhile
}

func newDiskWatch(cfg Config) *diskWatch {
	return &diskWatch{
		log: operation{what: "write the Raft log"}, logProbe: operation{what: "write to " + cfg.Dir},
		apply: operation{what: "apply entries to the state"}, stateProbe: operation{what: "write to " + cfg.StateDir},
	}
}

// logFault returns why this member can store neither an entry nor a vote. A failed append is no such reason: the next may succeed.
func (d *diskWatch) logFault() error { return firstFault(d.logProbe.fault, d.log.hung) }

func (d *diskWatch) fault() error {
	return firstFault(d.logProbe.fault, d.log.fault, d.stateProbe.fault, d.apply.hung)
}

func firstFault(checks ...func() error) error {
	for _, check := range checks {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

func (d *diskWatch) compact(call func() error) error {
	d.compacting.Add(1)
	defer d.compacting.Add(-1)
	return call()
}

// DiskFault returns why this member cannot write its log, its vote or its state, or nil. It does not wait for the disk.
func (r *Raft) DiskFault() error { return r.disk.fault() }

// every calls f, with so many ticks between two calls, until the member stops.
func (r *Raft) every(ticks time.Duration, f func()) {
	r.wg.Go(func() {
		for {
			select {
			case <-tick.After(ticks * r.cfg.tick):
				f()
			case <-r.stop:
				return
			}
		}
	})
}

// watchDisk starts the ticks, and the probes by which an idle member notices a fault and its end.
func (r *Raft) watchDisk() {
	d := r.disk
	for probe, dir := range map[*operation]string{&d.logProbe: r.cfg.Dir, &d.stateProbe: r.cfg.StateDir} {
		if dir != "" {
			turn := 0
			r.every(probeTicks, func() {
				if turn++; turn%nonvoterProbeTurns == 0 || probe.fault() != nil || r.trans.votes(raft.ServerID(r.cfg.ServerID)) {
					_ = probe.run(func() error { return r.cfg.probe(dir) }) // run keeps the error
				}
			})
		}
	}
	var last, applied uint64
	r.every(1, func() {
		lastBefore, appliedBefore := last, applied
		last, applied = r.raft.LastIndex(), r.cfg.Applied()
		d.log.tick(d.compacting.Load() > 0)
		d.logProbe.tick(last != lastBefore)
		d.apply.tick(applied != appliedBefore)
		d.stateProbe.tick(false)
		r.commits.tick(r.raft.CommitIndex(), last)
	})
	failed := false
	r.every(1, func() { // apart from the ticks: the logger may write to the same disk
		err := d.fault()
		switch {
		case err != nil && !failed:
			r.cfg.Logger.Error("the registry's disk has failed: this node leaves leadership to others", "centre", r.cfg.ServerID, "err", err)
		case err == nil && failed:
			r.cfg.Logger.Info("the registry's disk works again", "centre", r.cfg.ServerID)
		}
		failed = err != nil
	})
}

// probeDisk writes one page through to the disk. It ignores errors that say nothing about files which are open and have their space.
func probeDisk(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, probeFile), os.O_WRONLY|os.O_CREATE|syncFlag, 0o600)
	if err == nil {
		_, err = f.Write(make([]byte, 4<<10))
		err = errors.Join(err, f.Close())
	}
	harmless := []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, fs.ErrPermission, fs.ErrNotExist}
	if slices.ContainsFunc(harmless, func(h error) bool { return errors.Is(err, h) }) {
		return nil
	}
	return err
}

// watchedLog reports Raft's writes to the watch.
type watchedLog struct {
	raft.LogStore
	disk *diskWatch
}

// StoreLog implements [raft.LogStore].
func (l watchedLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	return l.disk.log.run(func() error { return l.LogStore.StoreLogs(entries) })
}

// DeleteRange implements [raft.LogStore].
func (l watchedLog) DeleteRange(from, to uint64) error {
	return l.disk.compact(func() error { return l.LogStore.DeleteRange(from, to) })
}

// watchedFSM reports to the watch while entries are applied.
type watchedFSM struct {
	*countingFSM
	disk   *diskWatch
	before func(index uint64) // see Raft.beforeApply
}

// ApplyBatch implements [raft.BatchingFSM].
func (f watchedFSM) ApplyBatch(logs []*raft.Log) (out []any) {
	_ = f.disk.apply.run(func() error {
		f.before(logs[len(logs)-1].Index)
		out = f.countingFSM.ApplyBatch(logs)
		return nil
	})
	return out
}

// watchedStable stores term and vote. Raft panics if it cannot store a term, so that write is repeated until it succeeds.
type watchedStable struct {
	raft.StableStore
	r    *Raft
	term uint64 // that is durable
}

// newWatchedStable stores the term again, as Raft does when it starts, but can return the error.
func newWatchedStable(r *Raft, store raft.StableStore) (*watchedStable, error) {
	term, err := (&Offline{r.history()}).term()
	if err == nil {
		err = store.SetUint64(currentTerm, term)
	}
	if err != nil {
		return nil, fmt.Errorf("store the term: %w", err)
	}
	return &watchedStable{store, r, term}, nil
}

// Set implements [raft.StableStore].
func (s *watchedStable) Set(key, value []byte) error {
	return s.r.disk.log.run(func() error { return s.StableStore.Set(key, value) })
}

// SetUint64 implements [raft.StableStore].
func (s *watchedStable) SetUint64(key []byte, value uint64) error {
	write := func() error { return s.StableStore.SetUint64(key, value) }
	if !slices.Equal(key, currentTerm) {
		return s.r.disk.log.run(write)
	}
	if value == s.term {
		return nil
	}
	return s.r.disk.log.run(func() error {
		for told := false; ; told = true {
			err := write()
			if err == nil {
				s.term = value
				return nil
			}
			if !told {
				s.r.cfg.Logger.Error("Raft waits until it can store its term", "centre", s.r.cfg.ServerID, "err", err)
			}
			select {
			case <-time.After(s.r.cfg.tick):
			case <-s.r.streams.ctx.Done():
				runtime.Goexit() // ends Raft's loop, which would panic at an error and act in the term without one
			}
		}
	})
}
