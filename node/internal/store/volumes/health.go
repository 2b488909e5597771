package volumes

import (
	"errors"
	"log/slog"
	"sync"
	"syscall"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/stall"
)

const (
	// probeTimeout is how long a volume may take to show its mark, or to store a few bytes.
	probeTimeout = 30 * time.Second
	// trialEvery is how often a directory is tested for writing while nothing fails. A bucket is not, since its requests may cost money.
	trialEvery = 30 * time.Second
	// spaceTimeout is how long receipts and pages wait for the size of a volume before they use the last one.
	spaceTimeout = 2 * time.Second
)

// lastFault returns why the volume was unreachable when it was last asked, without asking it.
func (v *volume) lastFault() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.fault != nil:
		return v.fault
	case v.broken != nil:
		return Unreachable(v.Name, v.broken)
	}
	return nil
}

// writeFault returns an [ErrReadOnly] if the last trial write failed, or a write hangs.
func (v *volume) writeFault() error {
	if v.writes.Stalled() {
		return readOnly(v.Name, stall.ErrStalled)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.refusal
}

// overdue is the [stall.Limit] of all calls but probes. They may take any time while the probes pass: slow is not hung.
func (v *volume) overdue(waited time.Duration) bool {
	if waited < probeTimeout {
		return v.reads.Stalled()
	}
	if waited%probeTimeout == 0 {
		v.suspect.Store(true)
	}
	return v.lastFault() != nil || v.writes.Stalled() || v.ctx.Err() != nil
}

// readError translates the outcome of a guarded read.
func (v *volume) readError(err error) error {
	if errors.Is(err, stall.ErrStalled) {
		return Unreachable(v.Name, err)
	}
	return err
}

// writeError translates the outcome of a guarded write. Only a trial tells whether a failure is that of the whole volume.
func (v *volume) writeError(err error) error {
	if IgnoreLock(err) == nil {
		return err
	}
	v.suspect.Store(true)
	if errors.Is(err, stall.ErrStalled) || errors.Is(err, syscall.EROFS) || v.writeFault() != nil {
		return readOnly(v.Name, err)
	}
	return err
}

// probe looks for the mark in the background, unless an earlier probe runs. With writing it also makes a trial write if one is due.
func (v *volume) probe(running *sync.WaitGroup, writing bool, log *slog.Logger) {
	if !v.probing.CompareAndSwap(false, true) {
		return
	}
	running.Go(func() {
		defer v.probing.Store(false)
		if v.verify() != nil || !writing { // the fault is kept in v
			return
		}
		if v.suspect.Swap(false) || v.writeFault() != nil || !v.isBucket() && time.Since(v.tried) >= trialEvery {
			v.tried = time.Now()
			v.tryWrite(log)
		}
	})
}

func (v *volume) tryWrite(log *slog.Logger) {
	err := IgnoreLock(v.backend.TryWrite(v.ctx))
	switch {
	case err == nil, errors.Is(err, chunkstore.ErrFull): // which has its own alarm
		err = nil
	case v.ctx.Err() != nil || v.verify() != nil:
		return
	default:
		err = readOnly(v.Name, err)
	}
	v.mu.Lock()
	before := v.refusal
	v.refusal = err
	v.mu.Unlock()
	if err != nil && before == nil {
		log.Warn("volume takes no writes", "volume", v.Name, "err", err)
	} else if err == nil && before != nil {
		log.Info("volume takes writes again", "volume", v.Name)
	}
}

// Presence says where a repository lies. It differs after its volume has gone or returned, and its disk may then have other files.
type Presence struct {
	Volume    string
	Changes   uint64
	Refilling bool
}

// Presence returns that of a repository, without asking its volume.
func (s *Set) Presence(id string) Presence {
	e, _ := s.state.Load().entry(id, false)
	p := Presence{Volume: e.Volume, Refilling: e.Refill}
	if v, err := s.volume(e.Volume); err == nil {
		p.Changes = v.changes.Load()
	}
	return p
}

// Changes returns a number that changes when any volume goes or returns.
func (s *Set) Changes() (sum uint64) {
	for _, v := range s.all() {
		sum += v.changes.Load()
	}
	return sum
}
