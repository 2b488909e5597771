// Package alarm keeps what a person has to look at (告警), and knows of each kind how urgent it is and what to do.
//
// An alarm is an incident, which has happened and stays until somebody acknowledges it, or a condition, which ends when its cause does.
package alarm

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/durable"
	"dengbei/node/status/message"
)

// Alarm is one incident or condition.
type Alarm struct {
	Kind  Kind      `json:"kind"`
	Text  string    `json:"text"` // English; may name records, files and accounts
	Since time.Time `json:"since"`
	Last  time.Time `json:"last"`  // when an incident happened last
	Times uint64    `json:"times"` // that it did; 0 for a condition
	Cause Cause     `json:"cause,omitempty"`

	AcknowledgedBy string `json:"acknowledged_by,omitempty"` // the first account of [Board.AcknowledgeJointly] since it last happened

	// Message is Text with its codes. It is nil for a text without any, such as one that an earlier release stored.
	Message *message.Message `json:"message,omitempty"`
}

// New returns an alarm with the text and the codes of what.
func New(kind Kind, what error) Alarm {
	a := Alarm{Kind: kind, Text: bounded(what.Error())}
	if m := message.In(a.Text, what); len(m.Parts) > 0 {
		a.Message = m
	}
	return a
}

// Cause tells incidents of one kind apart where a program has to. Most have none.
type Cause string

// Refetched is the cause of [Healed] for a file of a repository that was fetched from another centre.
const Refetched Cause = "refetched"

// Incident reports whether the alarm stays until it is acknowledged.
func (a Alarm) Incident() bool { return a.Times > 0 }

// ID is 12 hex digits. A condition keeps it over a restart; an incident that comes again after it was acknowledged has another.
func (a Alarm) ID() string {
	text := fmt.Sprintln(a.Kind, a.Text)
	if a.Incident() {
		text += fmt.Sprint(a.Since.UnixNano())
	}
	return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text)))
}

const (
	mostOfKind = 50 // incidents: a flood of one kind crowds out no other
	maxText    = 3000
)

// Board has the alarms of a node. It is safe for concurrent use. The zero value keeps them in memory.
type Board struct {
	saving sync.Mutex // held while the file is written

	mu        sync.Mutex // guards the rest
	path      string
	incidents []Alarm // by when they happened last
	unsaved   bool
	held      []Alarm            // conditions
	since     map[Kind]time.Time // of conditions
}

// Load has the board keep its incidents in a file, and takes those that are there. A file that cannot be read is an incident itself.
func (b *Board) Load(path string, now time.Time) {
	var kept []Alarm
	_, err := durable.JSONFile[[]Alarm]{Path: path, Checksum: true}.Load(&kept)
	if err != nil {
		kept = nil
	}
	b.mu.Lock()
	b.path, b.incidents = path, append(slices.DeleteFunc(kept, func(a Alarm) bool { return !a.Incident() }), b.incidents...)
	b.mu.Unlock()
	if err != nil {
		b.RaiseError(Failure, "", fmt.Errorf("%w: %s: %w", message.New("alarms.unreadable"), path, err), now)
	}
}

// Raise notes an incident, or counts one that is there. It does not wait for the disk: see [Board.Save].
func (b *Board) Raise(kind Kind, text string, now time.Time) { b.RaiseCause(kind, "", text, now) }

// RaiseCause is [Board.Raise] for an incident with a cause.
func (b *Board) RaiseCause(kind Kind, cause Cause, text string, now time.Time) {
	b.RaiseError(kind, cause, errors.New(text), now)
}

// RaiseError is [Board.RaiseCause] with the text and the codes of what.
func (b *Board) RaiseError(kind Kind, cause Cause, what error, now time.Time) {
	a := New(kind, what)
	a.Since, a.Cause = now, cause
	b.mu.Lock()
	defer b.mu.Unlock()
	var others []int
	gone := -1
	for i, x := range b.incidents {
		if x.Kind == kind && x.Text == a.Text {
			x.Message = cmp.Or(a.Message, x.Message)
			if x.Cause != cause { // no one cause explains it any more
				x.Cause = ""
			}
			a, gone = x, i
		} else if x.Kind == kind {
			others = append(others, i)
		}
	}
	if gone < 0 && len(others) >= mostOfKind {
		gone = others[mostOfKind/2] // the first ones say how it began
	}
	if gone >= 0 {
		b.incidents = slices.Delete(b.incidents, gone, gone+1)
	}
	a.Last, a.Times, a.AcknowledgedBy = now, a.Times+1, ""
	b.incidents, b.unsaved = append(b.incidents, a), true
}

func bounded(text string) string {
	if len(text) > maxText {
		text = text[:maxText] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}

// Hold notes a condition that lasts as long as the process does.
func (b *Board) Hold(kind Kind, text string) { b.HoldError(kind, errors.New(text)) }

// HoldError is [Board.Hold] with the text and the codes of what.
func (b *Board) HoldError(kind Kind, what error) {
	a := New(kind, what)
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.ContainsFunc(b.held, func(x Alarm) bool { return x.Kind == kind && x.Text == a.Text }) && len(b.held) < mostOfKind {
		b.held = append(b.held, a)
	}
}

// Incidents returns those that nobody has acknowledged, the latest last.
func (b *Board) Incidents() []Alarm {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.incidents)
}

// With returns the incidents and the conditions that hold now, the most urgent first. Of conditions the caller gives kind and text. They date
// from the first of the calls in a row that had their kind.
func (b *Board) With(conditions []Alarm, now time.Time) []Alarm {
	b.mu.Lock()
	defer b.mu.Unlock()
	all, since := slices.Clone(b.incidents), map[Kind]time.Time{}
	for _, c := range slices.Concat(b.held, conditions) {
		since[c.Kind] = cmp.Or(b.since[c.Kind], now)
		all = append(all, Alarm{Kind: c.Kind, Text: bounded(c.Text), Message: c.Message, Since: since[c.Kind]})
	}
	b.since = since
	slices.SortStableFunc(all, func(x, y Alarm) int {
		return cmp.Or(y.Kind.Severity().Rank()-x.Kind.Severity().Rank(), cmp.Compare(x.Kind, y.Kind))
	})
	return all
}

// Acknowledge takes incidents off the board, by their IDs.
func (b *Board) Acknowledge(ids ...string) {
	defer b.trySave()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.incidents, b.unsaved = slices.DeleteFunc(b.incidents, func(a Alarm) bool { return slices.Contains(ids, a.ID()) }), true
}

// AcknowledgeJointly notes one account's acknowledgement of an incident. That of a second account takes it off the board.
func (b *Board) AcknowledgeJointly(id, account string) {
	defer b.trySave()
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.incidents, func(a Alarm) bool { return a.ID() == id })
	switch {
	case i < 0 || b.incidents[i].AcknowledgedBy == account:
	case b.incidents[i].AcknowledgedBy == "":
		b.incidents[i].AcknowledgedBy, b.unsaved = account, true
	default:
		b.incidents, b.unsaved = slices.Delete(b.incidents, i, i+1), true
	}
}

// trySave keeps a crash from undoing an acknowledgement. After an error, as on a full disk, the next [Board.Save] retries and reports it.
func (b *Board) trySave() { _ = b.Save() }

// Save returns when the board as it was at the call survives a loss of power. It writes only if something has changed.
func (b *Board) Save() error {
	b.saving.Lock()
	defer b.saving.Unlock()
	b.mu.Lock()
	path, unsaved := b.path, b.unsaved
	b.unsaved = false
	b.mu.Unlock()
	if !unsaved || path == "" {
		return nil
	}
	err := durable.JSONFile[[]Alarm]{Path: path, Checksum: true}.Save(b.Incidents())
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unsaved = b.unsaved || err != nil
	return err
}
