// Package vouch keeps a node from changing its own past: it has the registry know how far the node's logbook got, and keeps copies of the
// logbooks of other nodes.
//
// A copy goes as far as the registry knows the original, and is fetched when that changes: nobody pushes, and a node that was away for a
// week has more to fetch.
package vouch

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/internal/host/tick"
	"dengbei/node/logbook"
	"dengbei/node/status/message"
)

// Config is what a Voucher needs.
type Config struct {
	Dir  string        // in which every logbook lies under its server ID
	Book *logbook.Book // the node's own

	// Registered returns the end of the node's own logbook as the network knows it now, nothing if it knows none.
	Registered func(context.Context) (logbook.Position, error)

	// Register tells the registry of an end. Repeating it is harmless.
	Register func(context.Context, logbook.Position) error

	// Kept returns the logbooks of which this node has to keep a copy, with how far the registry knows them.
	Kept func() (map[string]logbook.Position, error)

	// Changed returns a channel that is closed when the registry has changed.
	Changed func() <-chan struct{}

	// Fetch gives f the lines of another node's logbook, from the entry behind after to last.
	Fetch func(ctx context.Context, serverID string, after, last uint64, f func(lines []byte) error) error

	// Room returns an error if there is no room for copies.
	Room func() error

	// RolledBack, if set, is given a registered head that the node's logbook lacks, before anything is done about that. If it reports
	// true, the alarm is left to it. After an error it is called again.
	RolledBack func(head logbook.Position) (bool, error)

	Alarm  func(what string, err error)
	Logger *slog.Logger
}

// Every is how often the registry is told, unless [Voucher.Soon] is called: every centre applies it.
const Every = time.Minute

// soonest is the shortest time between two heads.
const soonest = 3 * time.Second

// retry is how long a failure is left alone.
const retry = 3 * time.Second

// firstRetry is short because a node that has just started knows no leader yet, and a rollback goes unnoticed until it does.
const firstRetry = 100 * time.Millisecond

// Voucher does it. Its two methods run beside each other.
type Voucher struct {
	cfg     Config
	begun   bool
	known   logbook.Position // the registered head
	soon    chan struct{}
	pending []logbook.Position // announced in the logbook and not registered yet, oldest first
	copies  map[string]*logbook.Book
	later   map[string]time.Time // copies that are not fetched before
}

// New returns a Voucher.
func New(cfg Config) *Voucher {
	return &Voucher{cfg: cfg, soon: make(chan struct{}, 1), copies: map[string]*logbook.Book{}, later: map[string]time.Time{}}
}

// Soon has the next head registered within seconds. It does not block.
func (v *Voucher) Soon() {
	select {
	case v.soon <- struct{}{}:
	default:
	}
}

// Register tells the registry how far the node's logbook got, once a minute and only if there is something new, until ctx ends.
func (v *Voucher) Register(ctx context.Context) {
	for wait := firstRetry; ctx.Err() == nil; wait = min(2*wait, 4*retry) {
		err := v.register(ctx)
		if err == nil {
			pause(ctx, soonest)
			select {
			case <-ctx.Done():
			case <-v.soon:
			case <-time.After(Every - soonest):
			}
			wait = firstRetry / 2
			continue
		}
		v.cfg.Logger.Debug("the registry does not know how far the logbook got", "err", err)
		pause(ctx, wait)
	}
}

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

func (v *Voucher) register(ctx context.Context) error {
	// Compared every time: a machine that is reverted together with its memory does not start again.
	known, err := v.cfg.Registered(ctx)
	if err != nil {
		return err
	}
	if !v.begun || known != v.known {
		if err := v.begin(known); err != nil {
			return err
		}
	}
	if len(v.pending) == 0 {
		if v.cfg.Book.End().Entries <= v.known.Entries {
			return nil
		}
		end, err := v.cfg.Book.Announce()
		if err != nil {
			return err
		}
		v.pending = append(v.pending, end)
	}
	// Every head that was announced has to be registered, or the hash over them would not fit. There are several if the registry was lost and
	// goes on from an older copy.
	for len(v.pending) > 0 {
		if err := v.cfg.Register(ctx, v.pending[0]); err != nil {
			v.begun = false // it may be registered all the same
			return err
		}
		v.known, v.pending = v.pending[0], v.pending[1:]
	}
	return nil
}

// begin finds the registered head in the node's logbook, and the heads that were announced after it.
func (v *Voucher) begin(known logbook.Position) error {
	found := known.Entries == 0
	var pending []logbook.Position
	err := logbook.Read(v.own(), max(known.Entries, 1)-1, v.cfg.Book.End().Entries, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			line = bytes.TrimSuffix(line, []byte("\n"))
			e, err := logbook.Parse(line)
			if err != nil {
				continue // the auditor will see it
			}
			end, err := logbook.End(line)
			if err != nil {
				return err
			}
			found = found || end == known
			if e.Action == logbook.ActionHead && e.Number > known.Entries {
				pending = append(pending, end)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if !found {
		if err := v.report(known); err != nil {
			return err
		}
		if known.Entries > v.cfg.Book.End().Entries {
			if err := v.cfg.Book.Continue(known); err != nil {
				return err
			}
			if _, err := v.cfg.Book.Append(logbook.Entry{Action: "repair", Outcome: logbook.Done, Reason: logbook.ReasonTurnedBack}); err != nil {
				return err
			}
			pending = nil
		}
	}
	v.begun, v.known, v.pending = true, known, pending
	return nil
}

// report says that the logbook lacks the registered head.
func (v *Voucher) report(head logbook.Position) error {
	if v.cfg.RolledBack != nil {
		if rolledBack, err := v.cfg.RolledBack(head); rolledBack || err != nil {
			return err
		}
	}
	v.raise(message.New("audit_log.rewritten"),
		message.New("audit_log.entry_missing", "n", fmt.Sprint(head.Entries), "head", v.own()))
	return nil
}

func (v *Voucher) own() string { return v.cfg.Book.Dir() }

// Copy fetches what the copies lack until ctx ends.
func (v *Voucher) Copy(ctx context.Context) {
	defer func() {
		for id, b := range v.copies {
			if err := b.Close(); err != nil {
				v.cfg.Logger.Error("close the copy of a logbook", "centre", id, "err", err)
			}
		}
	}()
	for ctx.Err() == nil {
		changed := v.cfg.Changed()
		v.copy(ctx)
		t := time.NewTimer(tick.Align(retry))
		select {
		case <-ctx.Done():
		case <-changed:
		case <-t.C: // for those that did not answer
		}
		t.Stop()
		pause(ctx, tick.Align(time.Second)) // a busy registry changes all the time
	}
}

func (v *Voucher) copy(ctx context.Context) {
	kept, err := v.cfg.Kept()
	if err != nil {
		v.cfg.Logger.Warn("which logbooks to copy cannot be found out", "err", err)
		return
	}
	for id, end := range kept {
		if ctx.Err() != nil || time.Now().Before(v.later[id]) {
			continue
		}
		err := v.fetch(ctx, id, end)
		switch {
		case err == nil:
			delete(v.later, id)
			continue
		case errors.Is(err, logbook.ErrDiverged):
			v.later[id] = time.Now().Add(time.Hour)
			v.raise(message.New("audit_log.copy_differs", "centre", id), err)
		default: // its node is away, most likely
			v.later[id] = time.Now().Add(retry)
			v.cfg.Logger.Debug("a logbook is not copied", "centre", id, "err", err)
		}
	}
}

func (v *Voucher) fetch(ctx context.Context, id string, end logbook.Position) error {
	b := v.copies[id]
	if b == nil {
		var err error
		if b, err = logbook.Open(filepath.Join(v.cfg.Dir, id), id); err != nil {
			return err
		}
		if b.Cut() > 0 {
			v.cfg.Logger.Warn("the end of a logbook's copy was unreadable, and is fetched again", "dir", b.Dir(), "bytes", b.Cut())
		}
		v.copies[id] = b
	}
	have := b.End()
	if have.Entries < end.Entries {
		ctx, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		if err := v.cfg.Fetch(ctx, id, have.Entries, end.Entries, func(lines []byte) error {
			if err := v.cfg.Room(); err != nil {
				return err
			}
			return v.take(b, id, lines)
		}); err != nil {
			return err
		}
		if have = b.End(); have.Entries < end.Entries {
			return fmt.Errorf("%s has sent %d entries, the registry knows of %d: %w", id, have.Entries, end.Entries, logbook.ErrDiverged)
		}
	}
	if have.Entries == end.Entries && have != end {
		return fmt.Errorf("the registry knows another entry %d: %w", end.Entries, logbook.ErrDiverged)
	}
	return nil
}

// take adds lines to a copy. What a rollback has lost never comes, so the copy goes on after one alarm.
func (v *Voucher) take(b *logbook.Book, id string, lines []byte) error {
	next := b.End().Entries + 1
	rest, err := b.CrossGap(lines)
	if err != nil {
		delete(v.copies, id)
		return errors.Join(err, b.Close())
	}

	if len(rest) < len(lines) {
		gap := fmt.Errorf("it says that entries %d to %d were lost in a rollback", next, b.End().Entries-1)
		v.raise(message.New("audit_log.copy_differs", "centre", id), gap)
	}
	return b.Take(rest)
}

// copiesOfEach is how many other centres keep a copy of a logbook.
const copiesOfEach = 2

// Holders returns who of the members, by server ID, keeps a copy of a logbook. Every node comes to the same, and when a member goes only its
// own copies go to others.
func Holders(serverID string, members []string) []string {
	weight := map[string][sha256.Size]byte{}
	for _, id := range members {
		weight[id] = sha256.Sum256([]byte(serverID + "\n" + id))
	}
	delete(weight, serverID)
	others := slices.SortedFunc(maps.Keys(weight), func(a, b string) int {
		x, y := weight[a], weight[b]
		return bytes.Compare(x[:], y[:])
	})
	return others[:min(len(others), copiesOfEach)]
}

func (v *Voucher) raise(what *message.Message, err error) { v.cfg.Alarm(what.Text, what.Attach(err)) }
