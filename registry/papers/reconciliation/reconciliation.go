// Package reconciliation is the signed report of an import (对账报告): what the source holds, what the registry has of it, and whether the
// two agree. docs/formats/reconciliation.md specifies the file.
package reconciliation

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/registry/internal/envelope"
	"dengbei/registry/tlog"
)

// Errors of [Parse] and [Verify].
var (
	ErrForm      = errors.New("not a reconciliation report")
	ErrSignature = errors.New("the reconciliation report is not signed by its centre")
)

// MaxSize bounds a report in bytes.
const MaxSize = 4_000_000

// Count is an amount of holdings. Only a difference has negative members. The registry has no rows: that of a volume becomes a part of
// its items.
type Count struct {
	Rows      int64 `json:"rows"`
	Items     int64 `json:"items"`
	Files     int64 `json:"files"`
	SizeBytes int64 `json:"size_bytes"`
}

// Plus returns the sum of two counts.
func (c Count) Plus(d Count) Count {
	return Count{c.Rows + d.Rows, c.Items + d.Items, c.Files + d.Files, c.SizeBytes + d.SizeBytes}
}

func (c Count) minus(d Count) Count { return c.Plus(Count{-d.Rows, -d.Items, -d.Files, -d.SizeBytes}) }

// Sums divides the source as the plan has counted it.
type Sums struct {
	Total      Count `json:"total"`
	Registered Count `json:"registered"`
	Waiting    Count `json:"waiting"`
	SetAside   Count `json:"set_aside"`
	Missing    Count `json:"missing"`
}

// Catalogue is a catalogue of the source.
type Catalogue struct {
	Path   string `json:"path"`
	SHA256 string `json:"sha256"` // hex
}

// Group is the items of one fonds, year and retention term.
type Group struct {
	Fonds     string `json:"fonds"`
	Year      uint32 `json:"year"` // 0 = not stated
	Retention string `json:"retention"`
	Source    Sums   `json:"source"`
	Registry  Count  `json:"registry"`
	Outdated  Count  `json:"outdated"`
}

// Problem counts the problems of one kind.
type Problem struct {
	Kind  string `json:"kind"`
	Count uint64 `json:"count"`
}

// KindDamaged is that of the registered items which two officers have taken in with a damaged file. The Record of such a [Row] is the
// ID of the item.
const KindDamaged = "damaged"

// KindDeleted counts the records that have lost items to a disposal, a block or a purge. Only a report whose sides differ has it.
const KindDeleted = "deleted"

// Row names a row or an item that is classified, or has changed since its registration. A classified row has no record.
type Row struct {
	Kind      string `json:"kind"`
	Catalogue int    `json:"catalogue,omitempty"` // place in [Report.Catalogues], from 1
	Sheet     string `json:"sheet,omitempty"`
	Number    uint32 `json:"row,omitempty"` // from 1
	Record    string `json:"record,omitempty"`
}

// Record is a registration, with what its item list has in force.
type Record struct {
	Number string `json:"number"`
	Count
}

// Report is a reconciliation report.
type Report struct {
	Origin     string      `json:"origin"` // name of the log
	Centre     string      `json:"centre"` // code
	LogSize    uint64      `json:"log_size"`
	IssuedAt   time.Time   `json:"issued_at"`
	Import     string      `json:"import"` // ID
	Folder     string      `json:"folder"`
	Catalogues []Catalogue `json:"catalogues"`
	Plan       string      `json:"plan"`                  // digest, hex
	ReadAt     time.Time   `json:"read_at"`               // when the plan was made of the source
	ApprovedBy []string    `json:"approved_by,omitempty"` // of what is registered

	Source   Sums      `json:"source"`
	Registry Count     `json:"registry"` // from the item lists of the records, not from the plan
	Outdated Count     `json:"outdated"` // the part of Registry that has changed in the source since, or is gone from it
	Unread   uint64    `json:"unread"`   // records whose item list could not be read
	Groups   []Group   `json:"groups,omitempty"`
	Problems []Problem `json:"problems,omitempty"`
	Rows     []Row     `json:"named_rows,omitempty"` // the first of each kind

	Records     []Record `json:"records,omitempty"`
	MoreRecords uint64   `json:"more_records,omitempty"` // that are counted and not listed
}

// Verdict is what a report comes to.
type Verdict string

// The verdicts. The values are printed as JSON: add, never change.
const (
	Agrees  Verdict = "agrees"
	Differs Verdict = "differs"
	Unknown Verdict = "unknown" // not every item list could be read
)

// difference returns what the registry has, and the source counts neither as registered nor as outdated.
func difference(source Sums, registry, outdated Count) Count {
	d := registry.minus(outdated).minus(source.Registered)
	d.Rows = 0
	return d
}

// unaccounted returns what the total has more than its parts.
func (s Sums) unaccounted() Count {
	return s.Total.minus(s.Registered).minus(s.Waiting).minus(s.SetAside).minus(s.Missing)
}

// Verdict says whether the parts of the source add up to its total, and the registry has what counts as registered.
func (r *Report) Verdict() Verdict {
	switch {
	case r.Source.unaccounted() != Count{}:
		return Differs
	case r.Unread > 0:
		return Unknown
	case difference(r.Source, r.Registry, r.Outdated) != Count{}:
		return Differs
	}
	return Agrees
}

var format = envelope.Format[Report]{
	Header: "dengbei/reconciliation/v1\n", MaxSize: MaxSize, ErrForm: ErrForm, ErrSignature: ErrSignature, Check: (*Report).check,
	Signer: func(r *Report) (string, string, uint64) { return r.Origin, r.Centre, r.LogSize },
}

// Sign returns the report as a file. sign signs for the authority with vkey, as [tlog.AuthorityKey.Verify] wants it.
func (r *Report) Sign(vkey string, sign func(position uint64, statement []byte) (signature string, err error)) ([]byte, error) {
	return format.Sign(r, vkey, sign)
}

// IsReport reports whether a file claims to be a reconciliation report.
func IsReport(raw []byte) bool { return bytes.HasPrefix(raw, []byte(format.Header)) }

// Parse reads what [Report.Sign] writes and nothing else; it does not look at the signature. Every refusal matches [ErrForm].
func Parse(raw []byte) (*Report, error) { return format.Parse(raw) }

// Verify is [Parse], and wants the signature of the report's centre by the keys of a policy, or returns an error matching [ErrSignature].
func Verify(raw []byte, policy *tlog.Policy) (*Report, error) { return format.Verify(raw, policy) }

func (r *Report) check() error {
	var listed Count
	for _, rec := range r.Records {
		listed = listed.Plus(rec.Count)
	}
	switch {
	case !tlog.ValidKeyName(r.Origin) || !tlog.ValidKeyName(r.Centre):
		return fmt.Errorf("%w: log %.80q, centre %.80q", ErrForm, r.Origin, r.Centre)
	case r.MoreRecords == 0 && listed != r.Registry:
		return fmt.Errorf("%w: its records add up to %v, not to %v", ErrForm, listed, r.Registry)
	case slices.ContainsFunc(r.Rows, func(x Row) bool { return x.Kind == "classified" && x.Record != "" }):
		return fmt.Errorf("%w: a classified row is named by more than its number", ErrForm)
	}
	return nil
}
