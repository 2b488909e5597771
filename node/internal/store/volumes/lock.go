package volumes

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// LockedError is returned by a deletion that has taken files out of use while object lock keeps their bytes. Repeating the deletion adds
// nothing to the store, and finishes it once the lock has ended.
type LockedError struct {
	Until time.Time // zero if no end is known, as under a legal hold
}

// Error implements error.
func (e *LockedError) Error() string { return e.Coded().Text }

// Coded implements [message.Carrier].
func (e *LockedError) Coded() *message.Message {
	if e.Until.IsZero() {
		return message.New("deletion.locked")
	}
	return message.New("deletion.locked_until", "date", e.Until.In(beijing.Zone).Format(time.DateOnly))
}

// ErrRetention is returned when a bucket without versions refuses to delete or replace a file. It is no [LockedError], because the file
// stays in use: a deletion that went on could remove packs that a retained index still names.
var ErrRetention = fmt.Errorf("%w: the bucket's retention policy (合规保留策略) forbids deleting and replacing files", rpc.ErrVolume)

// IgnoreLock returns err unless it is a [LockedError].
func IgnoreLock(err error) error { return new(Locks).Add(err) }

// Locks collects the locks that a series of deletions meets.
type Locks struct {
	Longest *LockedError
}

// Add notes a [LockedError], and returns any other error.
func (l *Locks) Add(err error) error {
	e, ok := errors.AsType[*LockedError](err)
	if !ok {
		return err
	}
	if l.Longest == nil || !l.Longest.Until.IsZero() && (e.Until.IsZero() || e.Until.After(l.Longest.Until)) {
		l.Longest = e
	}
	return nil
}

// Result adds the outcome of the last deletion, and returns that of the series.
func (l *Locks) Result(last error) error {
	if err := l.Add(last); err != nil || l.Longest == nil {
		return err
	}
	return l.Longest
}

// Wait schedules the attempts at a locked deletion. They do not just wait for the date, because an administrator may end a lock early.
type Wait struct {
	Lock  *LockedError
	tried time.Time
	pause time.Duration
}

// After returns the schedule after one more attempt has met a lock.
func (w Wait) After(lock *LockedError, now time.Time) Wait {
	pause := min(w.pause*5/4, time.Hour)
	if lock.Until.After(now) {
		pause = min(pause, lock.Until.Sub(now))
	}
	return Wait{lock, now, max(pause, workEvery)}
}

// Due reports whether it is time for an attempt, also if the clock was set back.
func (w Wait) Due(now time.Time) bool { return now.Sub(w.tried).Abs() >= w.pause }

// Sweeper is [Files] that may still have the bytes of removed and replaced files.
type Sweeper interface {
	// Sweep deletes those bytes as far as locks allow. Of a needed file that is missing it keeps them: an intruder may have removed it. It
	// returns a [LockedError] only for removed packs that were written before a time.
	Sweep(ctx context.Context, needed func(chunkstore.Name) bool, before time.Time) error
}

// Sweep calls [Sweeper.Sweep] if files has it.
func Sweep(ctx context.Context, files Files, needed func(chunkstore.Name) bool, before time.Time) error {
	if s, ok := files.(Sweeper); ok {
		return s.Sweep(ctx, needed, before)
	}
	return nil
}

// Sweep implements [Sweeper].
func (r *Repository) Sweep(ctx context.Context, needed func(chunkstore.Name) bool, before time.Time) error {
	return r.deleteEverywhere(func(f Files) error { return Sweep(ctx, f, needed, before) })
}

// InBucket reports whether a repository lies in an object store.
func (s *Set) InBucket(id string) bool {
	v, err := s.volume(s.state.Load().Repositories[id].Volume)
	return err == nil && v.isBucket()
}

// checkLock refuses a bucket that locks new objects for longer than the officers have accepted.
func (s *Set) checkLock(ctx context.Context, c config.Volume, acceptedDays uint32) error {
	v := s.newVolume(c, "")
	if v.broken != nil {
		return Unreachable(c.Name, v.broken)
	}
	days, err := v.backend.LockDays(ctx)
	if err == nil && days > acceptedDays {
		err = message.New("volume.object_lock", "volume", c.Name, "n", fmt.Sprint(days)).Wrap(rpc.ErrState)
	}
	return err
}
