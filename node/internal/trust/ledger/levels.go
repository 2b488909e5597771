package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// awaitsUpgrade reports whether some member's build is too old for a command, as far as this replica knows.
func (l *Ledger) awaitsUpgrade(c *registrypb.Command) bool {
	return errors.Is(l.State().AdmitLevel(c), registry.ErrLevel)
}

// forwardReady refuses the commands that wait for an upgrade, and forwards the rest. A leader of an earlier release would call such a command
// malformed, or admit what the next leader does not.
func (l *Ledger) forwardReady(ctx context.Context, commands []*registrypb.Command) ([]*nodepb.Outcome, uint64, error) {
	if !slices.ContainsFunc(commands, l.awaitsUpgrade) {
		return l.forward(ctx, commands)
	}
	if err := l.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // this replica may have missed the upgrade
		return nil, 0, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	outcomes := make([]*nodepb.Outcome, len(commands))
	var ready []*registrypb.Command
	for i, c := range commands {
		if err := l.State().AdmitLevel(c); errors.Is(err, registry.ErrLevel) {
			outcomes[i] = &nodepb.Outcome{Reason: rpc.ReasonOf(err), Detail: err.Error()}
		} else {
			ready = append(ready, c)
		}
	}
	if len(ready) == 0 {
		return outcomes, 0, nil
	}
	answers, index, err := l.forward(ctx, ready)
	if err != nil {
		return nil, 0, err
	}
	for i := range outcomes {
		if outcomes[i] == nil {
			outcomes[i], answers = answers[0], answers[1:]
		}
	}
	return outcomes, index, nil
}
