// Package certificates renders and serves what proves an entry of the log: certificates, item proofs and status files. It stores nothing,
// for each is rendered from the state.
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
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// CertificateOf renders the certificate of a record from the state. Rendered anywhere, at any time, it is the same: the
// checkpoint is the one of [checkpoint.CoveredBy], and the signatures are registered. Time-stamps are added at its end as the registry gets
// them. A node that cannot open the hidden fields discloses none of them.
// It returns the policy of that checkpoint beside it.
func CertificateOf(state *registry.State, k *keyring.Keys, rec *registrypb.Record) ([]byte, *tlog.Policy, error) {
	if rec.GetStatementSignature() == "" {
		return nil, nil, fmt.Errorf("%w: its authority has not signed the statement yet: %w",
			message.New("about.record", "record", rec.GetNumber()), rpc.ErrNotPublished)
	}
	cp, policy, err := checkpoint.CoveredBy(state, rec.GetSeq())
	if err != nil {
		return nil, nil, message.New("about.record", "record", rec.GetNumber()).Wrap(err)
	}
	network, err := state.Network()
	if err != nil {
		return nil, nil, err
	}
	proof, err := state.ProveRecord(cp.GetSize(), rec.GetSeq())
	if err != nil {
		return nil, nil, err
	}
	times, err := checkpoint.TimesOf(state, network.GetOrigin(), cp)
	if err != nil {
		return nil, nil, err
	}
	in := certificate.Input{
		Policy: policy, OpenSeed: rec.GetContent().GetOpenSeed(), Index: rec.GetSeq(), Hashes: proof, Checkpoint: cp.GetNote(),
		AuthorityKey: rec.GetStatementVkey(), Signature: rec.GetStatementSignature(), Times: times,
	}
	for i, v := range registry.OpenFields(network.GetOrigin(), rec) {
		in.Values[i] = v
	}
	if n := len(rec.GetContent().GetHidden()); n != certificate.HiddenFieldCount {
		return nil, nil, fmt.Errorf("record %s has %d hidden fields: %w", rec.GetNumber(), n, registry.ErrCorrupt)
	}
	for i, h := range rec.GetContent().GetHidden() {
		copy(in.Hidden[i][:], h)
	}
	if hidden, err := k.OpenHidden(rec.GetContent().GetSealed()); err == nil {
		in.HiddenSeed = hidden.Seed
		for _, id := range keyring.HiddenFields() {
			in.Values[id] = hidden.Fields[id.String()]
		}
	}
	raw, err := certificate.Build(in)
	var refused *certificate.RefusedError
	for len(in.Times) > 0 && errors.As(err, &refused) && refused.Rule == certificate.RuleTime {
		in.Times = in.Times[:len(in.Times)-1] // a record is certified also if its time cannot be
		raw, err = certificate.Build(in)
	}
	return raw, policy, err
}
