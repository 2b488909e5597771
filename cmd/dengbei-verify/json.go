package main

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"time"

	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// result is the line of JSON for one certificate. Names are public: add, never rename.
type result struct {
	File       string                  `json:"file"`
	Holds      bool                    `json:"holds"`
	Rule       string                  `json:"rule,omitempty"`  // rule that is broken
	Error      string                  `json:"error,omitempty"` // why it is refused or could not be read
	Proven     *proven                 `json:"proven,omitempty"`
	Ended      *ended                  `json:"ended,omitempty"`  // the record counts no longer, as a status file proves
	Report     *reported               `json:"report,omitempty"` // of a verification report: what it answers
	Item       *provenItem             `json:"item,omitempty"`   // of the proof of an item
	Sums       *reconciled             `json:"reconciliation,omitempty"`
	Certified  *certificate.Certified  `json:"certified,omitempty"` // with --ca-roots
	Caveats    []certificate.Caveat    `json:"caveats,omitempty"`   // known only from the inspection report beside the certificate
	Files      *certificate.FileReport `json:"files,omitempty"`
	FilesHold  *bool                   `json:"files_hold,omitempty"` // absent = not asked for, or not known
	FilesError string                  `json:"files_error,omitempty"`
}

type proven struct {
	Origin          string            `json:"origin"`
	Number          string            `json:"number"`
	RegisteredAt    string            `json:"registered_at"`
	Authority       string            `json:"authority"`
	AuthorityKey    string            `json:"authority_key"`
	SM2Key          string            `json:"sm2_key,omitempty"`
	Times           []timed           `json:"times,omitempty"`
	Seq             uint64            `json:"seq"`
	TreeSize        uint64            `json:"tree_size"`
	Root            string            `json:"root"`
	Commitment      string            `json:"commitment"`
	Cosigned        []cosigned        `json:"cosigned"`
	Fields          map[string]string `json:"fields"`
	Hidden          []string          `json:"hidden"`
	PayloadBytes    *int64            `json:"payload_bytes,omitempty"`
	PayloadFiles    *int64            `json:"payload_files,omitempty"`
	DecisionChecked bool              `json:"decision_checked"`
	DecisionMissing []string          `json:"decision_missing,omitempty"`
	HistoryLinks    int               `json:"history_links,omitempty"` // from the policy file to the policy that it satisfies
}

type reported struct {
	ID         string    `json:"id"`
	Answer     string    `json:"answer"` // yes, no or unknown
	Origin     string    `json:"origin"`
	Authority  string    `json:"authority"`
	IssuedAt   string    `json:"issued_at"`
	LogSize    uint64    `json:"log_size"`
	Scope      string    `json:"scope"`
	Unread     uint64    `json:"unread"`
	Findings   []finding `json:"findings"`
	Differing  []string  `json:"differing_conversions,omitempty"` // numbers
	Lost       []string  `json:"lost_records,omitempty"`          // numbers
	Incomplete []string  `json:"incomplete_records,omitempty"`    // numbers of those with a dump that may be incomplete
}

type finding struct {
	Subject string   `json:"subject"`
	Asked   string   `json:"asked"`
	Result  string   `json:"result"`
	Numbers []string `json:"numbers"`
	More    bool     `json:"more,omitempty"`
}

func newReported(r *certificate.Report) *reported {
	out := &reported{ID: r.ID, Answer: string(r.Answer()), Origin: r.Origin, Authority: r.Authority, IssuedAt: r.IssuedAt.Format("2006-01-02T15:04:05.000-07:00"),
		LogSize: r.LogSize, Scope: string(r.Scope), Unread: r.Unread}
	for _, f := range r.Findings {
		out.Findings = append(out.Findings, finding{string(f.Subject), f.Asked, string(f.Result), append([]string{}, f.Numbers...), f.More})
	}
	for _, x := range r.Records {
		if x.ConversionDiffers {
			out.Differing = append(out.Differing, x.Number)
		}
		if x.Lost {
			out.Lost = append(out.Lost, x.Number)
		}
		if x.Incomplete {
			out.Incomplete = append(out.Incomplete, x.Number)
		}
	}
	return out
}

// timed is a time-stamp; each after the first renews the one before.
type timed struct {
	Before    string `json:"before"`
	Authority string `json:"authority"`
	Until     string `json:"until"`
	Checked   bool   `json:"checked"` // against --tsa-roots
}

type ended struct {
	State     string `json:"state"` // cancelled, superseded or destroyed
	Number    string `json:"number"`
	At        string `json:"at"`
	Authority string `json:"authority"`
	Successor string `json:"successor,omitempty"`
	Seq       uint64 `json:"seq"`
	TreeSize  uint64 `json:"tree_size"`
}

func newEnded(e *certificate.Ended) *ended {
	out := &ended{State: "cancelled", Number: e.Number, At: e.At.Format("2006-01-02T15:04:05.000-07:00"), Authority: e.Authority,
		Successor: e.Successor, Seq: e.Seq, TreeSize: e.TreeSize}
	switch e.Kind {
	case tlog.LeafSupersession:
		out.State = "superseded"
	case tlog.LeafDestruction:
		out.State = "destroyed"
	}
	return out
}

type cosigned struct {
	Witness string `json:"witness"`
	Name    string `json:"name"`
	At      string `json:"at"`
}

func printJSON(w io.Writer, out outcome) error {
	r := result{File: out.file, Holds: out.err == nil, Files: out.files, Certified: out.certified, Caveats: out.caveats}
	var refused *certificate.RefusedError
	if errors.As(out.err, &refused) {
		r.Rule, r.Error = string(refused.Rule), refused.Err.Error()
	} else if out.err != nil {
		r.Error = out.err.Error()
	}
	if out.verified != nil {
		r.Proven = newProven(out.verified)
		r.Proven.HistoryLinks = out.under.links
	}
	if out.item != nil {
		r.Item = newProvenItem(out.item)
		r.Proven.Commitment = "" // the proof of an item does not show the record's leaf
	}
	if out.report != nil {
		r.Report = newReported(out.report)
	}
	if out.sums != nil {
		r.Sums = &reconciled{out.sums.Verdict(), out.sums}
	}
	if out.ended != nil {
		r.Ended = newEnded(out.ended)
	}
	if out.files != nil && !out.files.Undecided() {
		hold := out.files.Holds()
		r.FilesHold = &hold
	}
	if out.filesErr != nil {
		r.FilesError = out.filesErr.Error()
	}
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(r)
}

func newProven(v *certificate.Verified) *proven {
	p := &proven{Origin: v.Origin, Number: v.Number, RegisteredAt: v.RegisteredAt.Format("2006-01-02T15:04:05.000-07:00"),
		Authority: v.Authority, AuthorityKey: v.AuthorityKey, SM2Key: v.SM2Key, Seq: v.Seq, TreeSize: v.TreeSize,
		Root: hex.EncodeToString(v.Root[:]), Commitment: hex.EncodeToString(v.Commitment[:]),
		Cosigned: []cosigned{}, Fields: map[string]string{}, Hidden: []string{}, DecisionChecked: v.Decision.Checked}
	for _, c := range v.Cosigned {
		p.Cosigned = append(p.Cosigned, cosigned{Witness: c.Witness, Name: c.Name, At: c.At.Format(time.RFC3339)})
	}
	for _, t := range v.Times {
		p.Times = append(p.Times, timed{Before: t.Before.Format(time.RFC3339), Authority: t.Authority, Until: t.Until.Format(time.RFC3339), Checked: t.Checked})
	}
	for _, f := range v.Fields {
		if f.Disclosed {
			p.Fields[f.ID.String()] = f.Value
		} else {
			p.Hidden = append(p.Hidden, f.ID.String())
		}
	}
	if v.PayloadFiles >= 0 {
		p.PayloadBytes, p.PayloadFiles = &v.PayloadBytes, &v.PayloadFiles
	}
	for _, id := range v.Decision.Missing {
		p.DecisionMissing = append(p.DecisionMissing, id.String())
	}
	return p
}
