package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"dengbei/node/alarm"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Losses are the registered records whose bytes this centre has lost, as a recovery or a restore found out: a file for each,
// named by its number. Their registrants have to be asked, and what these hand in again is taken.
type Losses struct {
	dir       string
	incidents *incident.Reporter
	back      func(number string) // told of a record that is lost no longer

	mu      sync.Mutex      // guards numbers; held while a file is made or removed
	numbers map[string]bool // whether it has its file
}

// OpenLosses reads the list in dir. back is told of each record that is lost no longer.
func OpenLosses(dir string, incidents *incident.Reporter, back func(number string)) (*Losses, error) {
	l := &Losses{dir: dir, incidents: incidents, back: back, numbers: map[string]bool{}}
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

// Has reports whether one of the records is lost.
func (l *Losses) Has(numbers ...string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(numbers, func(n string) bool { _, ok := l.numbers[n]; return ok })
}

// LostRemedy is what can be done about a lost record.
func LostRemedy() *message.Message { return message.New("record.lost") }

// Mark is [Losses.Note] for a caller that cannot act on a failure, which raises an alarm.
func (l *Losses) Mark(rec *registrypb.Record, lost bool) {
	if err := l.Note(rec.GetNumber(), lost); err != nil {
		l.incidents.Raise(alarm.Failure, message.New("record.losses_unsaved"), err)
	}
}

// Alarms names the lost records.
func (l *Losses) Alarms() []error {
	const most = 20
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []error
	for i, n := range slices.Sorted(maps.Keys(l.numbers)) {
		if i == most {
			return append(out, message.New("record.more_lost", "n", fmt.Sprint(len(l.numbers)-most)))
		}
		out = append(out, message.New("about.record", "record", n).Wrap(LostRemedy()))
	}
	return out
}
