package agent

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dengbei/node/durable"
)

// journal is what one job remembers, below <state>/<job>:
//
//	job.json                      when it ran, and what was wrong
//	agent.json                    a random part of the name that its versions carry
//	deliveries/<ID>/              one delivery: delivery.json, which makes it count, and beside it
//	    submission.json             the description, before anything was sent
//	    receipt.json <number>.cert  what the centre gave for it
//	spool/<run>/                  a dump until another centre has it, or a later one takes its place
//	cases/                        see [cases.Store]
type journal struct {
	dir string
	all []*Delivery // oldest first
}

// Names in a journal.
const (
	jobFile         = "job.json"
	agentFile       = "agent.json"
	deliveriesName  = "deliveries"
	deliveryFile    = "delivery.json"
	descriptionFile = "submission.json"
	receiptFile     = "receipt.json"
	spoolName       = "spool"
)

// jobState is how a job stands.
type jobState struct {
	Done    time.Time `json:"done"`              // the newest run that was made whole; at first, when the job was new
	Tried   time.Time `json:"tried,omitzero"`    // when a run failed; zero if the last one did not
	Trouble string    `json:"trouble,omitempty"` // why that run is not done, or what keeps news from coming
}

// Delivery is one submission of a job.
type Delivery struct {
	ID      string    `json:"id"` // the submission's, 64 hex digits
	Folder  string    `json:"folder"`
	Mark    string    `json:"mark"`             // how the folder looked when it was read
	Content string    `json:"content"`          // as in [Parcel]
	Amends  string    `json:"amends,omitempty"` // as in [Request]
	At      time.Time `json:"at"`               // when it was described
	// Serial orders a job's deliveries, which a clock that was wrong would not. Releases up to 0.6 wrote none.
	Serial int `json:"serial,omitempty"`

	// Received says that the centre has it. The receipt lies beside this file, unless the centre was recovered since and has none.
	Received bool `json:"received"`
	// State, Numbers and Reasons are the centre's last word.
	State   string   `json:"state,omitempty"`
	Numbers []string `json:"numbers,omitempty"`
	Reasons []string `json:"reasons,omitempty"`
	Suspect string   `json:"suspect,omitempty"` // as in [Word]
	// Certified says that the certificates of all numbers lie beside this file, or that there will be none.
	Certified bool `json:"certified"`
	// Incomplete, Copied and ByProgram are as in [Word].
	Incomplete bool `json:"incomplete,omitempty"`
	Copied     bool `json:"copied,omitempty"`
	ByProgram  bool `json:"by_program,omitempty"`

	asked time.Time // when this process last asked the centre about it
}

// settled reports whether nothing more is to come of d.
func (d *Delivery) settled() bool { return d.Received && d.Certified }

func openJournal(state, job string) (*journal, error) {
	j := &journal{dir: filepath.Join(state, job)}
	for _, dir := range []string{j.dir, filepath.Join(j.dir, deliveriesName), j.spool()} {
		if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, fmt.Errorf("journal: %w", err)
		}
		if err := durable.SyncDir(filepath.Dir(dir)); err != nil {
			return nil, fmt.Errorf("journal: %w", err)
		}
	}
	return j, j.read()
}

// spool returns the folder of the dumps.
func (j *journal) spool() string { return filepath.Join(j.dir, spoolName) }

// path returns a path below a delivery.
func (j *journal) path(id string, name ...string) string {
	return filepath.Join(append([]string{j.dir, deliveriesName, id}, name...)...)
}

func writeJSON[T any](path string, v T) error {
	if err := (durable.JSONFile[T]{Path: path, Indent: "  ", Newline: true}).Save(v); err != nil {
		return err
	}
	keepPrivate(path)
	return nil
}

// readJSON reports false if there is no such file.
func readJSON[T any](path string, v *T) (bool, error) {
	found, err := durable.JSONFile[T]{Path: path}.Load(v)
	if err != nil {
		return false, fmt.Errorf("journal %s: %w", path, err)
	}
	return found, nil
}

// job returns how the job stands; now is for one that is new.
func (j *journal) job(now time.Time) (jobState, error) {
	s := jobState{Done: now.UTC()}
	there, err := readJSON(filepath.Join(j.dir, jobFile), &s)
	if err == nil && !there {
		err = j.setJob(s)
	}
	return s, err
}

func (j *journal) setJob(s jobState) error { return writeJSON(filepath.Join(j.dir, jobFile), s) }

// agentName returns the name of this job on this machine. Neither part would do alone: many machines keep a default host name, and a
// cloned one has the journal of its original.
func (j *journal) agentName() (string, error) {
	host, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("name of this machine: %w", err)
	}

	path, random := filepath.Join(j.dir, agentFile), rand.Text()[:8]
	there, err := readJSON(path, &random)
	if err == nil && !there {
		err = writeJSON(path, random)
	}
	return host + " " + random, err
}

// begin writes a delivery down, before a byte of it is sent.
func (j *journal) begin(d *Delivery, p *Parcel) error {
	if err := os.Mkdir(j.path(d.ID), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("journal: %w", err)
	}
	keepPrivate(j.path(d.ID))
	if err := durable.SyncDir(filepath.Join(j.dir, deliveriesName)); err != nil {
		return err
	}
	if err := writeFile(j.path(d.ID, descriptionFile), p.Description); err != nil {
		return err
	}
	if n := len(j.all); n > 0 {
		d.Serial = j.all[n-1].Serial + 1
	}
	if err := j.set(d); err != nil {
		return err
	}
	j.all = append(slices.DeleteFunc(j.all, func(x *Delivery) bool { return x.ID == d.ID }), d)
	return nil
}

func (j *journal) set(d *Delivery) error { return writeJSON(j.path(d.ID, deliveryFile), d) }

// find returns a delivery by its ID, or nil.
func (j *journal) find(id string) *Delivery {
	for _, d := range slices.Backward(j.all) {
		if d.ID == id {
			return d
		}
	}
	return nil
}

// parcel returns what was written down of a delivery.
func (j *journal) parcel(d *Delivery) (*Parcel, error) {
	b, err := os.ReadFile(j.path(d.ID, descriptionFile))
	return &Parcel{ID: d.ID, Folder: d.Folder, Description: b}, err
}

// forget removes a delivery that the centre has never had whole.
func (j *journal) forget(d *Delivery) error {
	if err := os.Remove(j.path(d.ID, deliveryFile)); err != nil { // first: without it the rest does not count
		return err
	}
	j.all = slices.DeleteFunc(slices.Clone(j.all), func(x *Delivery) bool { return x == d }) // somebody may be going through it
	return durable.RemoveAll(j.path(d.ID))
}

// read fills in all deliveries.
func (j *journal) read() error {
	entries, err := os.ReadDir(filepath.Join(j.dir, deliveriesName))
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	j.all = nil
	for _, e := range entries {
		d := &Delivery{}
		there, err := readJSON(j.path(e.Name(), deliveryFile), d)
		if err != nil {
			return err
		}
		if there { // else a crash came before it counted
			j.all = append(j.all, d)
		}
	}
	slices.SortFunc(j.all, func(a, b *Delivery) int { return cmp.Or(cmp.Compare(a.Serial, b.Serial), a.At.Compare(b.At)) })
	return nil
}
