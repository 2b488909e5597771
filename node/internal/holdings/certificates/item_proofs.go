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
	Root *registrypb.ItemRoot
	Line []byte
	Path item.Path

	Corrected CorrectedLine
	Inherited []byte // see [certificate.InheritedProof]; nil if its other versions change nothing
}

// ItemProofOf renders the proof of an item. Like the certificate, it waits for the authority's statement. It returns the policy of the
// proof's checkpoint beside it.
func ItemProofOf(state *registry.State, keys *keyring.Keys, rec *registrypb.Record, x ListedItem) ([]byte, *tlog.Policy, error) {
	if rec.GetStatementSignature() == "" {
		return nil, nil, fmt.Errorf("%w: its authority has not signed the statement yet: %w",
			message.New("about.record", "record", rec.GetNumber()), rpc.ErrNotPublished)
	}

	raw, policy, err := x.prove(state, keys, rec, max(x.Root.GetSeq(), x.Corrected.List.GetSeq()))
	if x.Inherited == nil || !isUnsigned(err) {
		return raw, policy, err
	}

	// The first checkpoint, which has the earliest time-stamps, is older than the present key.
	latest, err := state.LatestCheckpoint()
	if err != nil {
		return nil, nil, err
	}
	if raw, policy, err = x.prove(state, keys, rec, latest.GetSize()-1); isUnsigned(err) {
		return nil, nil, fmt.Errorf("items of record %s: no checkpoint has the centre's present key yet: %w", rec.GetNumber(), rpc.ErrNotPublished)
	}
	return raw, policy, err
}

func isUnsigned(err error) bool {
	refused, ok := errors.AsType[*certificate.RefusedError](err)
	return ok && refused.Rule == certificate.RuleStatement
}

// prove uses the first checkpoint that covers a position.
func (x ListedItem) prove(state *registry.State, keys *keyring.Keys, rec *registrypb.Record, seq uint64) ([]byte, *tlog.Policy, error) {
	root := x.Root
	cp, policy, err := checkpoint.CoveredBy(state, seq)
	if err != nil {
		return nil, nil, fmt.Errorf("items of record %s: %w", rec.GetNumber(), err)
	}
	network, err := state.Network()
	if err != nil {
		return nil, nil, err
	}
	p := certificate.ItemProof{
		Line: x.Line, Path: x.Path, Number: rec.GetNumber(), Position: rec.GetSeq(), Signature: root.GetSignature(),
		RegisteredAt: registry.FormatTime(rec.GetRegisteredAtMillis()), ListedAt: registry.FormatTime(root.GetRegisteredAtMillis()),
		Index: root.GetSeq(), Checkpoint: cp.GetNote(),
	}
	if p.Hashes, err = state.ProveRecord(cp.GetSize(), root.GetSeq()); err != nil {
		return nil, nil, err
	}
	if p.Correction, err = x.Corrected.proof(state, rec, cp); err != nil {
		return nil, nil, err
	}
	if x.Inherited != nil {
		p.Inherited = &certificate.InheritedProof{Line: x.Inherited, Handovers: Handovers(state, rec)}
		if p.Inherited.Signature, err = keys.SignNow(state, p.InheritedStatement); err != nil {
			return nil, nil, fmt.Errorf("sign the description of an item of record %s: %w", rec.GetNumber(), err)
		}
	}
	if p.Times, err = checkpoint.TimesOf(state, network.GetOrigin(), cp); err != nil {
		return nil, nil, err
	}
	raw, err := p.Encode(policy)
	var refused *certificate.RefusedError
	for len(p.Times) > 0 && errors.As(err, &refused) && refused.Rule == certificate.RuleTime {
		p.Times = p.Times[:len(p.Times)-1] // an item is proved also if its time cannot be
		raw, err = p.Encode(policy)
	}
	return raw, policy, err
}
