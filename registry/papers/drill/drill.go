// Package drill is about the reports of drills (演练报告): what a centre has tried of the way back from a disaster, and what came of it.
//
// A [Report] is signed by the centre's authority and says only what was measured. What was not tried stands in it as not tried, and no
// report claims a grade: [Grades] are what GB/T 20988 names, and [Report.Against] holds the measured figures against one of them.
package drill

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/registry/internal/envelope"
	"dengbei/registry/tlog"
)

// Errors of [Parse] and [Verify].
var (
	ErrForm      = errors.New("not a drill report")
	ErrSignature = errors.New("the drill report is not signed by its centre")
)

// Kind is what a drill tries.
type Kind string

// The kinds. The values stand in files: add, never change.
const (
	Copies Kind = "copies" // records are got back from the centres that hold copies
	Keys   Kind = "keys"   // officers open the escrowed keys with their shares
)

// Result is what came of one trial.
type Result string

// The results. The values stand in files: add, never change.
const (
	Back   Result = "back"    // it came back, and is as it was certified
	Failed Result = "failed"  // it did not, or not as it was certified
	NotRun Result = "not_run" // nothing was found out
)

// Cause says why something did not come back.
type Cause string

// The causes. The values stand in files: add, never change.
const (
	Absent  Cause = "absent"   // the centre does not have in good order what it has confirmed to have
	Differs Cause = "differs"  // what came back is not what was certified
	Shut    Cause = "shut"     // the shares do not open it
	Silent  Cause = "silent"   // the centre did not answer, or something was wrong on this side
	NoCopy  Cause = "no_copy"  // no other centre has confirmed to have a copy
	NoKey   Cause = "no_key"   // the password is lost: nobody can open a copy
	NoneHit Cause = "none_hit" // the draw hit no record that lies there
)

// causes are those that go with each result.
var causes = map[Result][]Cause{Back: {""}, Failed: {Absent, Differs, Shut}, NotRun: {Silent, NoCopy, NoKey, NoneHit}}

// Trial is one thing that a drill has tried.
type Trial struct {
	Repository string `json:"repository,omitempty"`
	Holder     string `json:"holder,omitempty"` // server ID of the centre that it was to come from
	Record     string `json:"record,omitempty"` // number of the one that was drawn, or at which a whole drill failed
	Result     Result `json:"result"`
	Cause      Cause  `json:"cause,omitempty"`
	Detail     string `json:"detail,omitempty"` // of the cause, as the program put it
	Records    uint64 `json:"records,omitempty"`
	Files      uint64 `json:"files,omitempty"`
	SizeBytes  uint64 `json:"size_bytes,omitempty"`
	Millis     int64  `json:"millis,omitempty"`   // until everything was there and compared
	Opened     uint64 `json:"opened,omitempty"`   // files that were looked into, as far as their formats are known
	Findings   uint64 `json:"findings,omitempty"` // of that

	DestroyedItems uint64 `json:"destroyed_items,omitempty"` // of these records, by order: their files were not expected
}

// Seed is what the draw of a drill follows from: the public log as it stood at one time, which anybody can look up.
type Seed struct {
	LogSize uint64 `json:"log_size"`
	Root    string `json:"root"` // 64 hex digits
}

// Exposure says how long what was registered in some time had no copy elsewhere: it would have been lost with the centre.
type Exposure struct {
	Since    time.Time `json:"since"`
	Backups  uint64    `json:"backups"`  // registered since then
	Uncopied uint64    `json:"uncopied"` // of them still have no copy elsewhere
	Millis   int64     `json:"millis"`   // the longest time that one was without, or is
}

// Split says which escrow split officers have opened.
type Split struct {
	Number    uint64 `json:"number"`
	Newest    uint64 `json:"newest"`
	Threshold uint32 `json:"threshold"`
	Shares    uint32 `json:"shares"`
}

// Report is a drill report (演练报告).
type Report struct {
	ID      string    `json:"id"`     // 32 hex digits
	Origin  string    `json:"origin"` // name of the log
	Centre  string    `json:"centre"` // code
	LogSize uint64    `json:"log_size"`
	Kind    Kind      `json:"kind"`
	By      string    `json:"by"` // account that asked for it, or [System]
	Began   time.Time `json:"began_at"`
	Ended   time.Time `json:"ended_at"`
	Seed    *Seed     `json:"seed,omitempty"`
	Whole   bool      `json:"whole,omitempty"` // every record was to come back, not one
	Exposed *Exposure `json:"exposed,omitempty"`
	Split   *Split    `json:"split,omitempty"`
	Trials  []Trial   `json:"trials"`
}

// System stands in a report for who asked for the drill if it was due.
const System = "system"

const (
	// MaxSize bounds a report in bytes.
	MaxSize = 128 << 10
	// MaxDetail bounds [Trial.Detail] in bytes, MaxTrials the trials of a report.
	MaxDetail, MaxTrials = 240, 200
)

var format = envelope.Format[Report]{
	Header: "dengbei/drill/v1\n", MaxSize: MaxSize, ErrForm: ErrForm, ErrSignature: ErrSignature, Check: (*Report).check,
	Signer: func(r *Report) (string, string, uint64) { return r.Origin, r.Centre, r.LogSize },
}

// Sign returns the report as a file. sign signs for the authority with vkey and what stands beside it, as [tlog.AuthorityKey.Verify] wants it.
func (r *Report) Sign(vkey string, sign func(position uint64, statement []byte) (signature string, err error)) ([]byte, error) {
	return format.Sign(r, vkey, sign)
}

// Parse reads what [Report.Sign] writes and nothing else; it does not look at the signature. Every refusal matches [ErrForm].
func Parse(raw []byte) (*Report, error) { return format.Parse(raw) }

// Verify is [Parse], and wants the signature of the centre that the report names, by the keys of a policy. If that fails the error matches
// [ErrSignature].
func Verify(raw []byte, policy *tlog.Policy) (*Report, error) { return format.Verify(raw, policy) }

// check wants a report that contradicts itself nowhere.
func (r *Report) check() error {
	wrong := func(format string, args ...any) error {
		return fmt.Errorf("%w: %w", ErrForm, fmt.Errorf(format, args...))
	}
	utc := func(t time.Time) bool {
		return !t.IsZero() && t.Equal(t.Truncate(time.Second)) && t.Format("Z07:00") == "Z"
	}
	switch {
	case !hex(r.ID, 32):
		return wrong("%.40q is no ID", r.ID)
	case !tlog.ValidKeyName(r.Origin) || !tlog.ValidKeyName(r.Centre):
		return wrong("log %.80q, centre %.80q", r.Origin, r.Centre)
	case r.Kind != Copies && r.Kind != Keys:
		return wrong("kind %.40q", r.Kind)
	case !utc(r.Began) || !utc(r.Ended) || r.Ended.Before(r.Began):
		return wrong("it began at %s and ended at %s; want whole seconds of UTC", r.Began, r.Ended)
	case r.Exposed != nil && (!utc(r.Exposed.Since) || r.Exposed.Millis < 0 || r.Exposed.Uncopied > r.Exposed.Backups):
		return wrong("%d of %d backups without a copy", r.Exposed.Uncopied, r.Exposed.Backups)
	case (r.Kind == Copies) != (r.Seed != nil) || (r.Kind == Keys) != (r.Split != nil) || r.Kind == Keys && (r.Whole || r.Exposed != nil):
		return wrong("a drill of %s with what belongs to another kind", r.Kind)
	case r.Seed != nil && !hex(r.Seed.Root, 64):
		return wrong("seed %.80q", r.Seed.Root)
	case len(r.Trials) == 0 || len(r.Trials) > MaxTrials:
		return wrong("%d trials", len(r.Trials))
	}
	for _, t := range r.Trials {
		if !slices.Contains(causes[t.Result], t.Cause) || t.Millis < 0 || len(t.Detail) > MaxDetail {
			return wrong("result %.40q because of %.40q", t.Result, t.Cause)
		}
	}
	return nil
}

func hex(s string, digits int) bool {
	return len(s) == digits && strings.Trim(s, "0123456789abcdef") == ""
}

// Result sums the trials up: failed if one has, not run if nothing was found out of one, else back.
func (r *Report) Result() Result {
	for _, result := range []Result{Failed, NotRun} {
		if slices.ContainsFunc(r.Trials, func(t Trial) bool { return t.Result == result }) {
			return result
		}
	}
	return Back
}

// Count returns how many trials had a result.
func (r *Report) Count(result Result) (n int) {
	for _, t := range r.Trials {
		if t.Result == result {
			n += t.standsFor()
		}
	}
	return n
}
