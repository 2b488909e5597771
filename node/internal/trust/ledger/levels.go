package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// awaitsUpgrade reports whether some member's build is too old for a command, as far as this replica knows.
func (l *Ledger) awaitsUpgrade(c *registrypb.Command) bool {
	return errors.Is(l.State().AdmitLevel(c), registry.ErrLevel)
}

// Waits reports whether a command was not registered only for want of a quorum, or of some centre's upgrade.
func Waits(err error) bool { return Unavailable(err) || errors.Is(err, registry.ErrLevel) }

// withHeldUp has a refusal for a command's level say for which centres it waits.
func (l *Ledger) withHeldUp(c *registrypb.Command, err error) error {
	if !errors.Is(err, registry.ErrLevel) {
		return err
	}

	older, _ := l.State().HeldUpBy(c) // without them the leader's own text stands
	var codes []string
	for _, m := range older {
		codes = append(codes, m.GetCode())
	}
	if len(codes) == 0 {
		return err
	}
	return message.New("upgrade.awaited", "centres", strings.Join(codes, ", ")).Wrap(err)
}

// MustRaise reports whether this node leads a log that is below [registry.MinLevel].
func (l *Ledger) MustRaise() bool {
	network, err := l.State().Network()
	return err == nil && network.GetLevel() < registry.MinLevel && l.raft.IsLeader()
}

// Raise brings the log that this node leads to [registry.MinLevel]. It passes the gate, since the members that would hold it up are
// refused, and read the log only once they are upgraded. A leader on the preceding release then does not wait for them either.
func (l *Ledger) Raise(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	if err := l.fit(ctx); err != nil {
		return err
	}
	if err := l.caughtUp(ctx); err != nil || !l.MustRaise() {
		return err
	}

	c := registry.RaisingCommand()
	now, _ := l.credible()
	c.AtMillis = now.UnixMilli()
	entry, err := registry.EncodeEntry(c)
	if err != nil {
		return err
	}
	_, _, err = l.raft.Begin(ctx, entry)()
	return err
}

// forwardReady refuses the commands that wait for an upgrade, and forwards the rest. A leader of the preceding release would call such a
// command malformed.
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
