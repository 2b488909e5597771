package verification

import (
	"bytes"
	"errors"

	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Errors for a paper that may be from the entries which a recovery lacked. The registry can neither confirm it nor call it false.
// Both match [rpc.ErrNotFound].
var (
	ErrInJump         = message.New("verification.in_jump").Wrap(rpc.ErrNotFound)
	ErrLostCheckpoint = message.New("verification.lost_checkpoint").Wrap(rpc.ErrNotFound)
)

// CheckJump returns [ErrInJump] for a number that a recovery has skipped.
func CheckJump(state *registry.State, number string) error {
	n, err := registry.ParseNumber(number)
	if err != nil {
		return nil // nobody has ever issued it
	}

	skipped, err := ledger.InJump(state, n)
	if skipped {
		return ErrInJump
	}
	return err
}

// checkLostCheckpoint returns [ErrLostCheckpoint] for a proof whose checkpoint the log has signed, and the recovered registry lacks.
func checkLostCheckpoint(state *registry.State, proof []byte) error {
	jumps, err := ledger.Jumps(state)
	if err != nil || len(jumps) == 0 {
		return err
	}

	signed, err := cluster.SignedCheckpoint(state, logProofOf(proof))
	if err != nil || signed.Size == 0 {
		return nil // the proof is false
	}

	known, err := state.CheckpointCovering(signed.Size - 1)
	if errors.Is(err, registry.ErrNotFound) || err == nil && !bytes.Equal(known.GetRoot(), signed.Root[:]) {
		return ErrLostCheckpoint
	}
	return err
}
