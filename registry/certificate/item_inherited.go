package certificate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"

	"dengbei/registry/item"
	"dengbei/registry/tlog"
)

// inheritedProofFormat begins three lines that stand before the proof of an item in its own record.
const inheritedProofFormat = "dengbei/item-proof/v3"

// InheritedProof is the authority's word for the description that an item has with the corrections, label and term of its other
// versions. It names none of these, since they may be purged. It is signed when the proof is made, and is not in the log.
type InheritedProof struct {
	Line []byte `json:"-"` // as in the corrections of a record, without a salt

	Handovers []Handover `json:"handovers,omitempty"`
	Signature string     `json:"signature"` // over [ItemProof.InheritedStatement]
}

// VerifiedInheritance is that description.
type VerifiedInheritance struct {
	Item      *item.Item `json:"item"` // of its metadata only the changed elements
	Authority string     `json:"authority"`

	line, statement []byte
	signature       string
}

// Is reports whether the description is that of a line. A nil one is that of no line.
func (x *VerifiedInheritance) Is(line []byte) bool {
	if x == nil {
		return len(line) == 0
	}
	return bytes.Equal(x.line, line)
}

// InheritedStatement is what the authority signs for the line of an [InheritedProof].
func (p *ItemProof) InheritedStatement(origin string) []byte {
	return fmt.Appendf(nil, "dengbei/item-description/v1\n%s\n%s\n%d\n%d\n%x\n%s\n",
		origin, p.Number, p.Position, p.Path.Ordinal, p.Path.Hash[:], p.Inherited.Line)
}

func isInheritedProof(raw []byte) bool {
	return bytes.HasPrefix(raw, []byte(inheritedProofFormat+"\n"))
}

func (x *InheritedProof) encode() []byte {
	if x == nil {
		return nil
	}
	text, _ := json.Marshal(x) // strings cannot fail
	return fmt.Appendf(nil, "%s\n%s\n%s\n", inheritedProofFormat, x.Line, text)
}

// cutInherited divides a proof into what its item has from other versions, which may be nil, and the rest.
func cutInherited(raw []byte) (*InheritedProof, []byte, error) {
	if !isInheritedProof(raw) {
		return nil, raw, nil
	}

	x, parts := &InheritedProof{}, bytes.SplitN(raw, []byte("\n"), 4)
	if len(parts) != 4 || len(parts[2]) > tlog.MaxProofSize || json.Unmarshal(parts[2], x) != nil || !tlog.ValidSignature(x.Signature) {
		return nil, nil, fmt.Errorf("want the item and its signature after the line %s: %w", inheritedProofFormat, tlog.ErrMalformed)
	}
	x.Line = parts[1]
	return x, parts[3], nil
}

func (p *ItemProof) verifyInherited(registered *item.Item, checkpoint tlog.Checkpoint, policy *tlog.Policy) (*VerifiedInheritance, error) {
	x, it := p.Inherited, &item.Item{}
	if err := json.Unmarshal(x.Line, it); err != nil {
		return nil, refuse(RuleForm, fmt.Errorf("%w: %w", item.ErrMalformed, err))
	}

	signer, err := successorOf(policy, checkpoint.Origin, authorityOf(p.Number), x.Handovers, checkpoint.Size-1)
	if err != nil {
		return nil, refuse(RuleStatement, err)
	}
	statement := p.InheritedStatement(checkpoint.Origin)
	if !signedAt(policy, signer, checkpoint.Size-1, statement, x.Signature) {
		return nil, refuse(RuleStatement, fmt.Errorf("no key of authority %s in the policy signed the present description: %w", signer, tlog.ErrSignature))
	}

	it.Title, it.Files = cmp.Or(it.Title, registered.Title), registered.Files
	return &VerifiedInheritance{Item: it, Authority: signer, line: x.Line, statement: statement, signature: x.Signature}, nil
}

// DropRetired takes the inherited description away if a policy has retired the key that signed it. No place in the log dates that
// signature, so whoever has an old key could make one. The rest of the proof holds.
func (v *VerifiedItem) DropRetired(policy *tlog.Policy) {
	if x := v.Inherited; x != nil && !signedAt(policy, x.Authority, math.MaxUint64, x.statement, x.signature) {
		v.Inherited, v.InheritedRetired = nil, true
	}
}

// InheritedText says in which printed fields the description that an item has from its other versions differs from the registered one.
func (t *Texts) InheritedText(v *VerifiedItem) string {
	switch {
	case v.InheritedRetired:
		return t.Text("item.inherited_retired")
	case v.Inherited == nil:
		return ""
	}
	return t.Text("item.inherited_signed", "authority", v.Inherited.Authority, "changes", t.changedFields(v.Item, v.Inherited.Item))
}
