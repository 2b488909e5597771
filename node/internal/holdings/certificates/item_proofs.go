package certificates

import (
	"errors"
	"fmt"

	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// ItemProofOf renders the proof of one line of a record's item list. Like the certificate, it waits for the authority's statement.
// It returns the policy of the proof's checkpoint beside it.
func ItemProofOf(state *registry.State, rec *registrypb.Record, root *registrypb.ItemRoot, line []byte, path item.Path,
	corrected CorrectedLine) ([]byte, *tlog.Policy, error) {
	if rec.GetStatementSignature() == "" {
		return nil, nil, fmt.Errorf("%w: its authority has not signed the statement yet: %w",
			message.New("about.record", "record", rec.GetNumber()), rpc.ErrNotPublished)
	}
	cp, policy, err := checkpoint.CoveredBy(state, max(root.GetSeq(), corrected.List.GetSeq()))
	if err != nil {
		return nil, nil, fmt.Errorf("items of record %s: %w", rec.GetNumber(), err)
	}
	network, err := state.Network()
	if err != nil {
		return nil, nil, err
	}
	p := certificate.ItemProof{
		Line: line, Path: path, Number: rec.GetNumber(), Position: rec.GetSeq(), Signature: root.GetSignature(),
		RegisteredAt: registry.FormatTime(rec.GetRegisteredAtMillis()), ListedAt: registry.FormatTime(root.GetRegisteredAtMillis()),
		Index: root.GetSeq(), Checkpoint: cp.GetNote(),
	}
	if p.Hashes, err = state.ProveRecord(cp.GetSize(), root.GetSeq()); err != nil {
		return nil, nil, err
	}
	if p.Correction, err = corrected.proof(state, rec, cp); err != nil {
		return nil, nil, err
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
