package centres

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/status/message"
)

const (
	// saveEvery is how much of the last contacts a power failure may cost. A change of a centre's condition is stored at once.
	saveEvery = 10 * time.Minute

	// keptDays covers the report on a five-year plan.
	keptDays = 6 * 366
)

// dayEntry is what was measured of one centre on one day.
type dayEntry struct {
	Answered bool     `json:"answered"`
	Faults   []string `json:"faults,omitempty"` // the lasting ones, at any time of the day

	// The day's last measurement.
	Name              string   `json:"name"`
	Condition         string   `json:"condition"`
	Recoverable       string   `json:"recoverable,omitempty"`
	LastContactMillis int64    `json:"last_contact_millis,omitempty"`
	BelowClass        bool     `json:"below_class,omitempty"`
	Copies            uint32   `json:"copies"`
	CopiesWanted      uint32   `json:"copies_wanted"`
	AlarmKinds        []string `json:"alarm_kinds,omitempty"`
	Release           string   `json:"release,omitempty"`
	UnitsCutOff       uint32   `json:"units_cut_off,omitempty"`
}

// journal stores the last view, and a file for each day in Beijing on which something was measured. Each file is replaced as a whole.
type journal struct {
	cfg       config.Config
	incidents *incident.Reporter

	mu      sync.Mutex // guards the rest and the files
	last    *view
	day     string
	entries map[string]dayEntry // of day, by code
	unsaved bool
	savedAt time.Time
	saved   string // the outline of what was saved last
}

func dayOf(t time.Time) string { return t.In(beijing.Zone).Format(time.DateOnly) }

func (j *journal) lastFile() datadir.WatchedFile[view] {
	return datadir.WatchedFile[view]{Path: datadir.LowerCentres.File(j.cfg, "last"), Incidents: j.incidents, Effect: message.New("lower.last_lost")}
}

func (j *journal) dayFile(day string) datadir.WatchedFile[map[string]dayEntry] {
	return datadir.WatchedFile[map[string]dayEntry]{
		Path: datadir.LowerCentres.File(j.cfg, day), Incidents: j.incidents, Effect: message.New("lower.day_lost"),
	}
}

// note takes in a view, and saves it if it matters. After an error the next call tries again.
func (j *journal) note(v *view, now time.Time) error {
	j.mu.Lock()
	defer j.mu.Unlock()

	if err := j.turnTo(dayOf(now)); err != nil {
		return err
	}

	var outline strings.Builder
	for _, o := range v.Centres {
		if o.askedAt.IsZero() { // it is known only from before this start
			continue
		}
		code := o.Registered.GetCode()
		e := j.entries[code].with(o, now, v.Silence)
		j.entries[code] = e
		fmt.Fprintln(&outline, code, e.Condition, e.Recoverable, e.Answered, e.Faults, o.UnansweredSince.IsZero())
	}
	j.last, j.unsaved = v, true

	if outline.String() == j.saved && now.Sub(j.savedAt).Abs() < saveEvery {
		return nil
	}
	if err := j.save(); err != nil {
		return err
	}
	j.saved, j.savedAt = outline.String(), now
	return nil
}

// with returns the entry after a further measurement.
func (e dayEntry) with(o observation, now time.Time, silence time.Duration) dayEntry {
	faults := e.Faults
	if fault := o.lastingFault(now, silence); fault != "" && !slices.Contains(faults, fault) {
		faults = append(slices.Clone(faults), fault)
	}

	row := o.Registered
	return dayEntry{
		Answered: e.Answered || dayOf(o.AnsweredAt) == dayOf(now), Faults: faults,
		Name: row.GetName(), Condition: o.condition(now, silence), Recoverable: o.Answer.GetRecoverability().GetState(),
		LastContactMillis: call.MillisOf(o.AnsweredAt), BelowClass: row.GetBelowClass() > 0, Copies: row.GetCopies(),
		CopiesWanted: row.GetCopiesWanted(), AlarmKinds: o.Answer.GetKinds(), Release: o.Answer.GetRelease(), UnitsCutOff: o.unitsCutOff(),
	}
}

// turnTo closes the present day if it is another, and goes on with what the new one has already.
func (j *journal) turnTo(day string) error {
	if day == j.day {
		return nil
	}
	if err := j.save(); err != nil {
		return err
	}

	stored, err := j.dayFile(day).Load()
	if err != nil {
		return err
	}
	j.day, j.entries, j.savedAt = day, map[string]dayEntry{}, time.Time{}
	maps.Copy(j.entries, stored)
	return j.prune()
}

// prune goes by the number of files and not by their dates, so that a clock that is years ahead deletes no history.
func (j *journal) prune() error {
	days, err := j.storedDays()
	if err != nil {
		return err
	}
	for _, day := range days[:max(0, len(days)-keptDays)] {
		if err := os.Remove(j.dayFile(day).Path); err != nil {
			return err
		}
	}
	return nil
}

// storedDays returns those that have a file, the earliest first.
func (j *journal) storedDays() (days []string, _ error) {
	files, err := os.ReadDir(filepath.Dir(j.lastFile().Path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}

	for _, f := range files {
		day, isJSON := strings.CutSuffix(f.Name(), ".json")
		if _, notADay := time.Parse(time.DateOnly, day); isJSON && notADay == nil {
			days = append(days, day)
		}
	}
	return days, err
}

func (j *journal) flush() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.save()
}

func (j *journal) save() error {
	if !j.unsaved {
		return nil
	}
	if err := j.dayFile(j.day).Save(j.entries); err != nil {
		return err
	}
	if err := j.lastFile().Save(*j.last); err != nil {
		return err
	}
	j.unsaved = false
	return nil
}

// each calls f with the entries of each measured day from first to last, the earliest first.
func (j *journal) each(first, last string, f func(day string, entries map[string]dayEntry)) error {
	j.mu.Lock()
	defer j.mu.Unlock()

	days, err := j.storedDays()
	if err != nil {
		return err
	}
	if j.day != "" && !slices.Contains(days, j.day) { // as on a full disk
		days = slices.Sorted(slices.Values(append(days, j.day)))
	}

	for _, day := range days {
		if day < first || day > last {
			continue
		}
		entries := j.entries
		if day != j.day {
			if entries, err = j.dayFile(day).Load(); err != nil {
				return err
			}
		}
		f(day, entries)
	}
	return nil
}
