package verification

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// Either history may have changed its keys after the two parted. So a proof that no policy of this registry verifies need not be false.

// ErrUnknownKeys is returned for a certificate whose signature holds, under keys that the registry has never had. A forgery cannot be told
// from the certificate of a history that has replaced all its keys. It matches [rpc.ErrNotFound].
var ErrUnknownKeys = message.New("verification.unknown_keys").Wrap(rpc.ErrNotFound)

// verifyOtherKeys says why a proof that [verifyProof] has refused is not confirmed. It returns the proof if this replica was only behind.
func (s *Service) verifyOtherKeys(ctx context.Context, raw []byte) (*Proof, error) {
	if err := judgeOtherKeys(s.c.Ledger.State(), raw); !errors.Is(err, ErrContradicts) {
		return nil, err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}

	state := s.c.Ledger.State()
	if p, err := verifyProof(state, raw); !errors.Is(err, ErrFalse) {
		return p, err
	}
	if err := judgeOtherKeys(state, raw); !errors.Is(err, ErrContradicts) {
		return nil, err
	}

	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	if network.GetRecoveredAtMillis() != 0 { // no policy dates these keys, so they may be from before the recovery
		return nil, ErrLostCheckpoint
	}
	s.reportOtherHistory(message.New("verification.other_keys"))
	return nil, ErrContradicts
}

// judgeOtherKeys never returns nil. It returns [ErrContradicts] if any key that the log has had signed a checkpoint which the registry lacks.
func judgeOtherKeys(state *registry.State, raw []byte) error {
	signed, err := cluster.SignedCheckpoint(state, logProofOf(raw))
	if err != nil || signed.Size == 0 {
		return judgeStatement(state, raw)
	}

	known, err := state.CheckpointCovering(signed.Size - 1)
	switch {
	case errors.Is(err, registry.ErrNotFound):
		return ErrContradicts
	case err != nil:
		return err
	case !bytes.Equal(known.GetRoot(), signed.Root[:]):
		return ErrContradicts
	}
	return ErrFalse
}

// judgeStatement is [judgeOtherKeys] for a certificate under an unknown key of the log. It goes by the authority's signature.
func judgeStatement(state *registry.State, raw []byte) error {
	c, err := certificate.Parse(raw)
	if err != nil {
		return ErrFalse
	}
	network, err := state.Network()
	if err != nil {
		return err
	}

	number, _ := c.Value(tlog.FieldNumber)
	statement := tlog.CertificateStatement(network.GetOrigin(), number, c.Index, c.Commitment())
	signature, _, _ := strings.Cut(c.Signature, " ") // the SM2 key may be new too
	if tlog.VerifyStatement(c.AuthorityKey, statement, signature) != nil {
		return ErrFalse
	}

	if c.Index < state.Size() {
		leaf, err := state.Leaf(c.Index)
		if err != nil {
			return err
		}
		if bytes.Equal(leaf, tlog.Leaf(c.Kind, c.Commitment())) { // one of this registry, with a changed checkpoint
			return ErrFalse
		}
	}

	keys, err := state.Authorities()
	if err != nil {
		return err
	}
	if slices.ContainsFunc(keys.Authorities, func(a tlog.PolicyAuthority) bool { return a.VKey == c.AuthorityKey }) {
		return ErrContradicts
	}
	return ErrUnknownKeys
}
