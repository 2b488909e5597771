package ledger

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Losses are the registered records whose bytes this centre has lost: those that the registry lists, and those that a recovery or a
// restore has found missing. The latter have a file each, named by the number, since registering a loss may have to wait. Their
// registrants have to be asked, and what these hand in again is taken.
type Losses struct {
	dir       string
	centre    string
	state     func() *registry.State
	version   atomic.Uint64
	incidents *incident.Reporter
	back      func(number string) // told of a record that is lost no longer

	mu      sync.Mutex      // guards numbers; held while a file is made or removed
	numbers map[string]bool // whether it has its file
}

// OpenLosses reads the list in dir. back is told of each record that is lost no longer.
func OpenLosses(dir, centre string, state func() *registry.State, incidents *incident.Reporter, back func(number string)) (*Losses, error) {
	l := &Losses{dir: dir, centre: centre, state: state, incidents: incidents, back: back, numbers: map[string]bool{}}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list of lost records: %w", err)
	}
	for _, e := range entries {
		if _, err := registry.ParseNumber(e.Name()); err == nil { // else what a crash left
			l.numbers[e.Name()] = true
		}
	}
	return l, nil
}

// Note remembers, durably, that a record is lost or that it is not.
func (l *Losses) Note(number string, lost bool) error {
	changed, err := l.note(number, lost)
	if changed {
		l.version.Add(1)
	}
	if changed && !lost {
		l.back(number)
	}
	return err
}

func (l *Losses) note(number string, lost bool) (changed bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if written, known := l.numbers[number]; lost && written || !lost && !known {
		return false, nil
	}
	path := filepath.Join(l.dir, number)
	if lost {
		err := datadir.WriteFile(path, nil)
		if l.numbers[number] = err == nil; err != nil { // it is lost all the same
			return false, fmt.Errorf("record %s is lost: %w", number, err)
		}
		return true, nil
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("record %s is no longer lost: %w", number, err)
	}
	delete(l.numbers, number)
	return true, nil
}

// Version changes with each note.
func (l *Losses) Version() uint64 { return l.version.Load() }

// Noted reports whether this centre has found a record missing, whatever the registry says.
func (l *Losses) Noted(number string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.numbers[number]
	return ok
}

// Has reports whether one of the records is lost.
func (l *Losses) Has(numbers ...string) bool {
	return slices.ContainsFunc(numbers, func(number string) bool {
		if l.Noted(number) {
			return true
		}
		rec, err := l.state().RecordByNumber(number)
		return err == nil && registry.Lost(rec)
	})
}

// Of is [Losses.Has] for a record that was read from the registry just now.
func (l *Losses) Of(rec *registrypb.Record) bool {
	return registry.Lost(rec) || l.Noted(rec.GetNumber())
}

// Records returns the lost records that are to be kept, by position.
func (l *Losses) Records() ([]*registrypb.Record, error) {
	records, err := l.state().LostRecords(l.centre)
	if err != nil {
		return nil, err
	}

	l.mu.Lock()
	noted := slices.Collect(maps.Keys(l.numbers))
	l.mu.Unlock()
	for _, number := range noted {
		rec, err := l.state().RecordByNumber(number)
		if errors.Is(err, registry.ErrNotFound) { // a registry that was continued after a loss may lack it
			continue
		} else if err != nil {
			return nil, err
		}
		if rec.GetLostAtMillis() == 0 && rec.GetDestroyedAtMillis() == 0 && rec.GetPurgedAtMillis() == 0 {
			records = append(records, rec)
		}
	}

	slices.SortFunc(records, func(a, b *registrypb.Record) int { return cmp.Compare(a.GetSeq(), b.GetSeq()) })
	return records, nil
}

// LostRemedy is what can be done about a lost record.
func LostRemedy() *message.Message { return message.New("record.lost") }

// Mark is [Losses.Note] for a caller that cannot act on a failure, which raises an alarm.
func (l *Losses) Mark(rec *registrypb.Record, lost bool) {
	if err := l.Note(rec.GetNumber(), lost); err != nil {
		l.incidents.Raise(alarm.Failure, message.New("record.losses_unsaved"), err)
	}
}

// Alarms names the lost records that nobody has given up.
func (l *Losses) Alarms() []error {
	const most = 20
	records, err := l.Records()
	if err != nil {
		return []error{message.New("data_loss.unlisted").Wrap(err)}
	}
	records = slices.DeleteFunc(records, func(rec *registrypb.Record) bool { return rec.GetGivenUpAtMillis() != 0 })

	var out []error
	for i, rec := range records {
		if i == most {
			return append(out, message.New("record.more_lost", "n", fmt.Sprint(len(records)-most)))
		}
		out = append(out, message.New("about.record", "record", rec.GetNumber()).Wrap(LostRemedy()))
	}
	return out
}
