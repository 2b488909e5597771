package ledger

import (
	"context"
	"fmt"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry"
)

// replayWait is how long a question waits for a leader to say which entries are committed.
const replayWait = 3 * time.Second

// AwaitReplay returns an error matching [registry.ErrRebuilding] while the state may lack what it had before the node started, as after a
// rebuild or a lost end of its WAL. Once it has applied the log that it started with, no leader is needed.
func (l *Ledger) AwaitReplay(ctx context.Context) error {
	if !l.Replaying() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, replayWait)
	defer cancel()
	if l.Await(ctx, nodepb.ReadLevel_LINEARIZABLE) != nil {
		return fmt.Errorf("the registry here has applied %d of %d entries of its log: %w", l.State().Applied(), l.startedAt, registry.ErrRebuilding)
	}
	return nil
}

// Replaying reports whether the state has yet to apply some of the log that the node started with.
func (l *Ledger) Replaying() bool { return l.State().Applied() < l.startedAt }
