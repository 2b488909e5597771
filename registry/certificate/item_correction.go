package certificate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

// correctedProofFormat begins three lines that stand before the proof of the item as it was registered.
const correctedProofFormat = "dengbei/item-proof/v2"

// CorrectionProof leads from the corrected description of an item to the checkpoint of its [ItemProof].
type CorrectionProof struct {
	Line []byte `json:"-"` // of the item in its record's corrections

	Place int         `json:"place"` // of that line; with Count, Hash and Path as in [item.Path]
	Count int         `json:"count"`
	Hash  tlog.Hash   `json:"hash"`
	Path  []tlog.Hash `json:"path,omitempty"`

	Replaces  uint64     `json:"replaces"`
	ListedAt  string     `json:"listed_at"` // registry time of the corrections
	Handovers []Handover `json:"handovers,omitempty"`
	Signature string     `json:"signature"` // over [tlog.CorrectionsStatement]

	Index  uint64      `json:"index"`            // position of their leaf in the log
	Hashes []tlog.Hash `json:"hashes,omitempty"` // its inclusion proof
}

// VerifiedCorrection is the description that has taken the place of the registered one.
type VerifiedCorrection struct {
	Item      *item.Item `json:"item"` // of its metadata only the corrected elements
	Authority string     `json:"authority"`
	ListedAt  time.Time  `json:"listed_at"` // the log has had this description since then at the latest
	Seq       uint64     `json:"seq"`
}

func isCorrectedProof(raw []byte) bool {
	return bytes.HasPrefix(raw, []byte(correctedProofFormat+"\n"))
}

func (c *CorrectionProof) encode() []byte {
	if c == nil {
		return nil
	}
	text, _ := json.Marshal(c) // strings, numbers and hashes cannot fail
	return fmt.Appendf(nil, "%s\n%s\n%s\n", correctedProofFormat, c.Line, text)
}

// cutCorrection divides a proof into its correction, which may be nil, and the rest.
func cutCorrection(raw []byte) (*CorrectionProof, []byte, error) {
	if !isCorrectedProof(raw) {
		return nil, raw, nil
	}

	c, parts := &CorrectionProof{}, bytes.SplitN(raw, []byte("\n"), 4)
	if len(parts) != 4 || len(parts[2]) > tlog.MaxProofSize || json.Unmarshal(parts[2], c) != nil || !tlog.ValidSignature(c.Signature) {
		return nil, nil, fmt.Errorf("want the corrected item and its proof after the line %s: %w", correctedProofFormat, tlog.ErrMalformed)
	}
	c.Line = parts[1]
	return c, parts[3], nil
}

func (p *ItemProof) verifyCorrection(registered *item.Item, checkpoint tlog.Checkpoint, policy *tlog.Policy) (*VerifiedCorrection, error) {
	c := p.Correction
	it, errItem := item.Parse(c.Line)
	listedAt, errTime := parseTime(c.ListedAt)
	if err := errors.Join(errItem, errTime); err != nil {
		return nil, refuse(RuleForm, err)
	}
	if len(it.Revisions()) == 0 || it.Correction.Ordinal != p.Path.Ordinal {
		return nil, refuse(RuleInclusion, fmt.Errorf("the correction is not that of item %d: %w", p.Path.Ordinal, item.ErrMalformed))
	}

	root, err := item.Path{Ordinal: c.Place, Count: c.Count, Hash: c.Hash, Hashes: c.Path}.Root(c.Line)
	if err != nil {
		return nil, refuse(RuleInclusion, err)
	}
	statement := tlog.CorrectionsStatement(checkpoint.Origin, p.Number, p.Position, c.Replaces, root)
	leaf := tlog.ItemsLeaf(statement, c.Signature, p.RegisteredAt, c.ListedAt)
	if err := (tlog.ProofFile{Index: c.Index, Hashes: c.Hashes}).CheckInclusion(checkpoint, leaf); err != nil {
		return nil, refuse(RuleInclusion, err)
	}

	signer, err := successorOf(policy, checkpoint.Origin, authorityOf(p.Number), c.Handovers, c.Index)
	if err != nil {
		return nil, refuse(RuleStatement, err)
	}
	if !signedAt(policy, signer, c.Index, statement, c.Signature) {
		return nil, refuse(RuleStatement, fmt.Errorf("no key of authority %s in the policy signed the correction: %w", signer, tlog.ErrSignature))
	}

	it.Title, it.Files = cmp.Or(it.Title, registered.Title), registered.Files
	return &VerifiedCorrection{Item: it, Authority: signer, ListedAt: listedAt, Seq: c.Index}, nil
}

// described returns the newest description that the proof has.
func (v *VerifiedItem) described() *item.Item {
	switch {
	case v.Inherited != nil:
		return v.Inherited.Item
	case v.Correction != nil:
		return v.Correction.Item
	}
	return v.Item
}

// ProvedRows is [Texts.ItemRows] for the newest description in a proof, followed by what was corrected.
func (t *Texts) ProvedRows(v *VerifiedItem, unit string) []Row {
	return withValue(append(t.itemFields(v.described(), unit),
		Row{Name: t.Text("item.correction"), Value: t.CorrectionText(v)},
		Row{Name: t.Text("item.inherited"), Value: t.InheritedText(v)},
	))
}

// CorrectionText says in which printed fields the corrected description of a proof differs from the registered one.
func (t *Texts) CorrectionText(v *VerifiedItem) string {
	if v.Correction == nil {
		return ""
	}
	return t.Text("item.corrected", "authority", v.Correction.Authority, "time", v.Correction.ListedAt.Format(time.DateTime),
		"changes", t.changedFields(v.Item, v.Correction.Item))
}

// changedFields has a sentence for each printed field in which a description differs from the registered one.
func (t *Texts) changedFields(registered, it *item.Item) string {
	var changes []string
	before := t.itemFields(registered, "")
	for i, now := range t.itemFields(it, "") {
		if now != before[i] {
			changes = append(changes, t.Text("item.change", "name", now.Name, "from", before[i].Value, "to", now.Value))
		}
	}
	return strings.Join(changes, "")
}
