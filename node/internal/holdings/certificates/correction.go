package certificates

import (
	"slices"

	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// CorrectedLine is an item in the corrections of its record. It is zero for an item without any.
type CorrectedLine struct {
	List *registrypb.Corrections
	Line []byte
	Path item.Path
}

func (c CorrectedLine) proof(state *registry.State, rec *registrypb.Record, cp *registrypb.Checkpoint) (*certificate.CorrectionProof, error) {
	if c.List == nil {
		return nil, nil
	}
	hashes, err := state.ProveRecord(cp.GetSize(), c.List.GetSeq())
	if err != nil {
		return nil, err
	}

	// Mergers after the correction do not lead to its signer.
	handovers := Handovers(state, rec)
	last := slices.IndexFunc(handovers, func(h certificate.Handover) bool { return h.Successor == c.List.GetAuthority() })

	return &certificate.CorrectionProof{
		Line: c.Line, Place: c.Path.Ordinal, Count: c.Path.Count, Hash: c.Path.Hash, Path: c.Path.Hashes,
		Replaces: c.List.GetReplaces(), ListedAt: registry.FormatTime(c.List.GetRegisteredAtMillis()),
		Handovers: handovers[:last+1], Signature: c.List.GetSignature(), Index: c.List.GetSeq(), Hashes: hashes,
	}, nil
}

// Handovers returns the signed offers that lead from a record's authority to the centre that has it.
func Handovers(state *registry.State, rec *registrypb.Record) (all []certificate.Handover) {
	for _, o := range state.Handovers(rec.GetAuthority()) {
		all = append(all, certificate.Handover{Successor: o.GetSuccessor(), Terms: registry.ClosureTerms(o), Signature: o.GetSignature()})
	}
	return all
}
