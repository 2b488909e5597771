package verification

import (
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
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
