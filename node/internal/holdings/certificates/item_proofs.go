package certificates

import (
	"errors"
	"fmt"

	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ListedItem is one line of a record's item list, with what has changed its description since.
type ListedItem struct {
	Line []byte
	Path item.Path

	Corrected CorrectedLine
	Inherited []byte // see [certificate.InheritedProof]; nil if its other versions change nothing
}

// ItemProver renders the proofs of the items in one list. It reads and verifies only once what they share, so it is for one request and
// one goroutine: it does not see the keys and time-stamps that come later.
type ItemProver struct {
	state  *registry.State
	keys   *keyring.Keys
	record *registrypb.Record
	root   *registrypb.ItemRoot

	bases map[uint64]*proofBase // by the position that the checkpoint has to cover
}

// proofBase is what the proofs on one checkpoint share.
type proofBase struct {
	proof      certificate.ItemProof // without an item
	checkpoint *registrypb.Checkpoint
	policy     *tlog.Policy
	encoder    *certificate.ItemEncoder
}

// NewItemProver returns the one for the list of a record that has this root.
func NewItemProver(state *registry.State, keys *keyring.Keys, rec *registrypb.Record, root *registrypb.ItemRoot) *ItemProver {
	return &ItemProver{state: state, keys: keys, record: rec, root: root, bases: map[uint64]*proofBase{}}
}

// Prove renders the proof of an item. Like the certificate, it waits for the authority's statement. It returns the policy of the
// proof's checkpoint beside it.
func (r *ItemProver) Prove(x ListedItem) ([]byte, *tlog.Policy, error) {
	rec := r.record
	if rec.GetStatementSignature() == "" {
		return nil, nil, fmt.Errorf("%w: its authority has not signed the statement yet: %w",
			message.New("about.record", "record", rec.GetNumber()), rpc.ErrNotPublished)
	}

	raw, policy, err := r.proveAt(x, max(r.root.GetSeq(), x.Corrected.List.GetSeq()))
	if x.Inherited == nil || !isUnsigned(err) {
		return raw, policy, err
	}

	// The first checkpoint, which has the earliest time-stamps, is older than the present key.
	latest, err := r.state.LatestCheckpoint()
	if err != nil {
		return nil, nil, err
	}
	if raw, policy, err = r.proveAt(x, latest.GetSize()-1); isUnsigned(err) {
		return nil, nil, fmt.Errorf("items of record %s: no checkpoint has the centre's present key yet: %w", rec.GetNumber(), rpc.ErrNotPublished)
	}
	return raw, policy, err
}

func isUnsigned(err error) bool {
	refused, ok := errors.AsType[*certificate.RefusedError](err)
	return ok && refused.Rule == certificate.RuleStatement
}

// proveAt uses the first checkpoint that covers a position.
func (r *ItemProver) proveAt(x ListedItem, seq uint64) ([]byte, *tlog.Policy, error) {
	base, err := r.baseAt(seq)
	if err != nil {
		return nil, nil, err
	}

	p := base.proof
	p.Line, p.Path = x.Line, x.Path
	if p.Correction, err = x.Corrected.proof(r.state, r.record, base.checkpoint); err != nil {
		return nil, nil, err
	}
	if x.Inherited != nil {
		p.Inherited = &certificate.InheritedProof{Line: x.Inherited, Handovers: Handovers(r.state, r.record)}
		if p.Inherited.Signature, err = r.keys.SignNow(r.state, p.InheritedStatement); err != nil {
			return nil, nil, fmt.Errorf("sign the description of an item of record %s: %w", r.record.GetNumber(), err)
		}
	}

	raw, err := base.encoder.Encode(&p)
	var refused *certificate.RefusedError
	for len(p.Times) > 0 && errors.As(err, &refused) && refused.Rule == certificate.RuleTime {
		p.Times = p.Times[:len(p.Times)-1] // an item is proved also if its time cannot be
		raw, err = base.encoder.Encode(&p)
	}
	base.proof.Times = p.Times // a refused time-stamp would be refused for each item
	return raw, base.policy, err
}

func (r *ItemProver) baseAt(seq uint64) (*proofBase, error) {
	if base, ok := r.bases[seq]; ok {
		return base, nil
	}

	rec, root := r.record, r.root
	cp, policy, err := checkpoint.CoveredBy(r.state, seq)
	if err != nil {
		return nil, fmt.Errorf("items of record %s: %w", rec.GetNumber(), err)
	}
	network, err := r.state.Network()
	if err != nil {
		return nil, err
	}

	p := certificate.ItemProof{
		Number: rec.GetNumber(), Position: rec.GetSeq(), Signature: root.GetSignature(),
		RegisteredAt: registry.FormatTime(rec.GetRegisteredAtMillis()), ListedAt: registry.FormatTime(root.GetRegisteredAtMillis()),
		Index: root.GetSeq(), Checkpoint: cp.GetNote(),
	}
	if p.Hashes, err = r.state.ProveRecord(cp.GetSize(), root.GetSeq()); err != nil {
		return nil, err
	}
	if p.Times, err = checkpoint.TimesOf(r.state, network.GetOrigin(), cp); err != nil {
		return nil, err
	}

	r.bases[seq] = &proofBase{p, cp, policy, certificate.NewItemEncoder(policy)}
	return r.bases[seq], nil
}
