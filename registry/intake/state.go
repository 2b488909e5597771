package intake

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/life"
)

// Phase is how far a submission got in this centre. Package life says which may follow which.
type Phase = life.State

// The phases. A submission that was never acknowledged has none.
const (
	Announced   = life.Announced // described, and waiting for files; see [Quarantine.Announce]
	Received    = life.Received
	Inspected   = life.Inspected
	Accepted    = life.Accepted
	Returned    = life.Returned
	Refused     = life.Refused
	Snapshotted = life.Snapshotted
	Registered  = life.Registered // the centre's part ends here
)

// Phases returns every phase.
func Phases() []Phase {
	return []Phase{Announced, Received, Inspected, Accepted, Returned, Refused, Snapshotted, Registered}
}

// Summary is the part of a [State] that the quarantine keeps in memory.
type Summary struct {
	ID         digest.Digest `json:"id"`
	Phase      Phase         `json:"phase"`
	Registrant string        `json:"registrant"`
	Authority  string        `json:"authority"`
	Batch      string        `json:"batch,omitempty"`
	Series     string        `json:"series,omitempty"`
	Corrects   digest.Digest `json:"corrects"`
	Records    int           `json:"records"`
	Files      int           `json:"files"`
	SizeBytes  int64         `json:"size"`
	ReceivedAt time.Time     `json:"received"`
	Completed  time.Time     `json:"completed,omitzero"` // when the first of the cases (办件) in it was completed; zero if there is none
	ChangedAt  time.Time     `json:"changed"`            // set by the caller of SetState; the package has no clock
	Freed      bool          `json:"freed,omitempty"`    // the payload is gone from the quarantine; set by Free only
}

// Place returns where the submission stands in a list.
func (s *Summary) Place() Place {
	return Place{s.ReceivedAt.Round(0), s.ID} // by the wall clock, which is what a place is written down with
}

// State is what the quarantine knows about one submission. Values handed out share no memory with the quarantine.
type State struct {
	Summary

	Inspection string `json:"inspection,omitempty"` // overall result of the inspection, from INSPECTED on
	DecidedBy  string `json:"decided_by,omitempty"` // policy or account that accepted, returned or refused it

	// OfficerOnly leaves the decision to officers, whatever a policy says: one has turned the same bytes down, or had something to say about
	// them that was lost, or a signature in them does not hold. It outlives another delivery of them.
	OfficerOnly bool `json:"officer_only,omitempty"`

	// EarlierReasons are why an officer has turned the same bytes down before they came again. Deliveries do not change them.
	EarlierReasons []Reason `json:"earlier_reasons,omitempty"`

	Receipt  []byte        `json:"receipt,omitempty"`  // the signed receipt once issued, so that a repeated delivery gets the same
	Report   digest.Digest `json:"report"`             // SHA-256 of the inspection report; zero before it exists
	Reasons  []Reason      `json:"reasons,omitempty"`  // why returned or refused
	Snapshot *Snapshot     `json:"snapshot,omitempty"` // set from SNAPSHOTTED on
	Numbers  []string      `json:"numbers,omitempty"`  // registration numbers by ordinal, from REGISTERED on
	Carriers []Carrier     `json:"carriers,omitempty"` // that officers have read its files from
}

// ReasonsToKeep returns the [State.EarlierReasons] for another delivery of the same bytes. What the node itself has turned back, such as
// damaged files, is meant to come again.
func (s *State) ReasonsToKeep() []Reason {
	byOfficer := len(s.Reasons) > 0 && s.Reasons[0].Item == "" // the node's reasons name a check or a rule
	if byOfficer {
		return s.Reasons
	}
	return s.EarlierReasons
}

// Carrier (载体) is what was seen of one when files were handed in from it.
type Carrier struct {
	Label      string `json:"label"`
	Extra      int64  `json:"extra"`      // files that were not lacking, beside those that make it a bag
	Unreadable int64  `json:"unreadable"` // files and folders
	ReadBytes  int64  `json:"read_bytes"`
	ReadMillis int64  `json:"read_millis"`
	Useless    bool   `json:"useless,omitempty"` // it gave none of the files that were lacking
}

// Reason is one ground of a decision.
type Reason struct {
	Item   string `json:"item"`              // check item, such as 2-7
	Record int    `json:"record"`            // ordinal, -1 for the submission as a whole
	Path   string `json:"path,omitempty"`    // file, if one
	Text   string `json:"text"`              // what was found
	Way    string `json:"way_out,omitempty"` // what the registrant can do
}

// Snapshot says where the payload lies in the repository, and how to propose its registration again.
type Snapshot struct {
	Repository string        `json:"repository"`
	Snapshot   string        `json:"snapshot"`
	Path       string        `json:"path"`
	Manifest   digest.Digest `json:"manifest"`
	Command    []byte        `json:"command"` // the proposed command as encoded; the same bytes are proposed again
}

// maxStateBytes bounds state.json: MaxRecords numbers, reasons and a command of 256 KiB fit.
const maxStateBytes = 32 << 20

// check reports what s lacks for its phase.
func (s *State) check() error {
	switch {
	case !slices.Contains(Phases(), s.Phase):
		return fmt.Errorf("%w: unknown phase %q", ErrState, s.Phase)
	case s.ID.Algorithm() != digest.SHA256:
		return fmt.Errorf("%w: no submission ID", ErrState)
	case s.Phase == Inspected && s.Report.IsZero():
		return fmt.Errorf("%w: %s without a report", ErrState, s.Phase)
	case (s.Phase == Returned || s.Phase == Refused) && len(s.Reasons) == 0:
		return fmt.Errorf("%w: %s without a reason", ErrState, s.Phase)
	case (s.Phase == Snapshotted || s.Phase == Registered) && s.Snapshot == nil:
		return fmt.Errorf("%w: %s without a snapshot", ErrState, s.Phase)
	case s.Phase == Registered && len(s.Numbers) != s.Records:
		return fmt.Errorf("%w: %d numbers for %d records", ErrState, len(s.Numbers), s.Records)
	case s.Freed && !s.freeable():
		return fmt.Errorf("%w: payload freed in phase %s", ErrState, s.Phase)
	}
	return nil
}

// freeable reports whether the centre can do without the payload.
func (s *State) freeable() bool { return freeable(s.Phase) }

func freeable(p Phase) bool { return p == Registered || p == Returned || p == Refused }

func (s *State) encode() ([]byte, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	b, err := marshalLine(s)
	if err != nil {
		return nil, fmt.Errorf("encode state: %w", err)
	}
	if b = append(b, checksumLine(b)...); len(b) > maxStateBytes {
		return nil, fmt.Errorf("%w: state of %d bytes", ErrState, len(b))
	}
	return b, nil
}

func parseState(b []byte) (State, error) {
	if !matchesChecksum(b) {
		return State{}, fmt.Errorf("%w: the state does not match its checksum", ErrDamaged)
	}
	var s State
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&s); err != nil {
		return State{}, fmt.Errorf("%w: state: %w", ErrDamaged, err)
	}
	if _, err := dec.Token(); err != io.EOF {
		return State{}, fmt.Errorf("%w: bytes after the state", ErrDamaged)
	}
	if err := s.check(); err != nil {
		return State{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return s, nil
}
