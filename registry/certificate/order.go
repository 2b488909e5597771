package certificate

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"dengbei/registry/tlog"
)

// Only an order with remnants has the second format, so that verifiers of release 0.6 read all others.
const (
	orderFormat        = "dengbei/item-order/v1"
	remnantOrderFormat = "dengbei/item-order/v2"
)

// MaxOrderSize bounds an order file in bytes.
const MaxOrderSize = 16 << 20

// Order is what the deletion orders for some items of a record have destroyed, as its authority signs it for verifiers. It names files by their
// lines in the record's manifest, and so shows nothing to whoever lacks that.
type Order struct {
	Origin         string        `json:"origin"`
	Number         string        `json:"number"`
	Position       uint64        `json:"position"`
	ManifestSHA256 string        `json:"manifest_sha256"`
	Destructions   []Destruction `json:"destructions"`
	Lines          [][2]int      `json:"lines"` // of manifest-sha256.txt, from 1: the first and the last of each run, ascending

	// Remnants are like Lines, for files with an earlier version of a destroyed item. They are still stored, and are not given out.
	Remnants [][2]int `json:"remnants,omitempty"`

	Handovers []Handover `json:"handovers,omitempty"` // from the record's authority to the one that signs, if its centre was closed
}

// Handover is a closed centre's signature of [tlog.ClosureStatement].
type Handover struct {
	Successor string `json:"successor"`
	Terms     string `json:"terms"`
	Signature string `json:"signature"`
}

const maxHandovers = 16

// Destruction is one deletion order.
type Destruction struct {
	Appraisal string   `json:"appraisal"` // its ID in hex
	At        string   `json:"at"`        // registry time
	Items     []uint32 `json:"items"`     // ordinals
}

// AddLine adds a line of the manifest, which follows those that were added.
func (o *Order) AddLine(line int) { o.Lines = withLine(o.Lines, line) }

// AddRemnant is [Order.AddLine] for Remnants.
func (o *Order) AddRemnant(line int) { o.Remnants = withLine(o.Remnants, line) }

func withLine(runs [][2]int, line int) [][2]int {
	if n := len(runs); n > 0 && runs[n-1][1] == line-1 {
		runs[n-1][1] = line
		return runs
	}
	return append(runs, [2]int{line, line})
}

// Statement returns what the authority signs.
func (o *Order) Statement() []byte {
	format := orderFormat
	if len(o.Remnants) > 0 {
		format = remnantOrderFormat
	}

	text, _ := json.Marshal(o) // strings and numbers cannot fail
	return fmt.Appendf(nil, "%s\n%s\n", format, text)
}

// Encode returns the order file.
func (o *Order) Encode(signature string) []byte { return append(o.Statement(), signature+"\n"...) }

// VerifiedOrder is an order that holds for one record.
type VerifiedOrder struct {
	record *Verified
	lines  excusedLines
}

// excusedLines are those of the manifest whose files may be absent.
type excusedLines struct{ destroyed, remnants [][2]int }

// VerifyOrder checks that an order file is about the record of a certificate and its manifest, and that the record's authority has signed it.
// The file has no place in the log that dates it, so a key that the policy has retired does not count. The error is a [*RefusedError], or
// matches [ErrHidden].
func VerifyOrder(raw []byte, policy *tlog.Policy, v *Verified) (*VerifiedOrder, error) {
	var o Order
	parts := bytes.SplitN(raw, []byte("\n"), 4)
	if len(raw) > MaxOrderSize || len(parts) != 4 || json.Unmarshal(parts[1], &o) != nil || !bytes.Equal(o.Encode(string(parts[2])), raw) {
		return nil, refuse(RuleOrder, fmt.Errorf("no order file, or it was changed: %w", tlog.ErrMalformed))
	}
	manifest, ok := v.Value(tlog.FieldManifestSHA256)
	if !ok {
		return nil, fmt.Errorf("compare the order: field %s: %w", tlog.FieldManifestSHA256, ErrHidden)
	}
	if o.Origin != v.Origin || o.Number != v.Number || o.Position != v.Seq || o.ManifestSHA256 != manifest {
		return nil, refuse(RuleOrder, fmt.Errorf("the order is about other files: record %.60q of log %.100q", o.Number, o.Origin))
	}
	signer, err := successorOf(policy, v.Origin, v.Authority, o.Handovers, math.MaxUint64)
	if err != nil {
		return nil, refuse(RuleOrder, err)
	}
	if policy.Origin() != v.Origin || !signedAt(policy, signer, math.MaxUint64, o.Statement(), string(parts[2])) {
		return nil, refuse(RuleOrder, fmt.Errorf("no present key of authority %s in the policy signed the order: %w", signer, tlog.ErrSignature))
	}
	return &VerifiedOrder{record: v, lines: excusedLines{o.Lines, o.Remnants}}, nil
}

// signedAt reports whether a statement is signed with a key that an authority has at a position of the log.
func signedAt(policy *tlog.Policy, authority string, seq uint64, statement []byte, signature string) bool {
	return slices.ContainsFunc(policy.AuthorityKeys(authority, seq), func(key tlog.AuthorityKey) bool {
		return key.Verify(seq, statement, signature) == nil
	})
}

// successorOf follows handovers from an authority to the one that has its records at a position of the log.
func successorOf(policy *tlog.Policy, origin, authority string, handovers []Handover, seq uint64) (string, error) {
	for i, h := range handovers {
		if i == maxHandovers || !signedAt(policy, authority, seq, tlog.ClosureStatement(origin, authority, h.Successor, h.Terms), h.Signature) {
			return "", fmt.Errorf("authority %s has not passed its records to %.12q: %w", authority, h.Successor, tlog.ErrSignature)
		}
		authority = h.Successor
	}
	return authority, nil
}

// VerifyFiles is [VerifyFiles], or with partial [VerifySomeFiles], for the order's record. Files of the order that are not there are listed in
// Destroyed or Remnants and are no problem; those that are there must be as registered.
func (o *VerifiedOrder) VerifyFiles(ctx context.Context, dir string, partial bool) (FileReport, error) {
	return verifyFiles(ctx, o.record, dir, partial, o.lines)
}

func hasLine(runs [][2]int, line int) bool {
	at, _ := slices.BinarySearchFunc(runs, line, func(run [2]int, line int) int { return run[1] - line })
	return at < len(runs) && runs[at][0] <= line && line <= runs[at][1]
}
