package storage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// AppendDerived takes a snapshot of files that were derived from the repository's own records, and registers the command that command
// makes for its manifest. Such files must lie where the orders about their records reach them, so a repository takes them even if it is
// full, retired or closed.
func (w *Rewriter) AppendDerived(ctx context.Context, b Batch, command func(*registrypb.Manifest) *registrypb.Command) error {
	k, own := w.service.repos, w.own
	if damaged, err := k.Damaged(own.ID); err != nil {
		return err
	} else if damaged {
		return fmt.Errorf("repository %s has damage that is neither repaired nor registered as a loss: %w", own.ID, rpc.ErrState)
	}
	closed, err := k.Closed(own.ID)
	if err != nil {
		return err
	}
	if b.Anew = closed != ""; b.Anew { // its index names blobs that are nowhere
		if err := w.dropReturned(ctx); err != nil {
			return err
		}
	}

	// Looking for what others have left behind reads the whole index, so a correction would cost more in a large repository.
	clean := w.clean && !b.Anew && len(own.tracked.unregistered()) == 0
	w.clean = false
	snapshot, added, err := k.store(ctx, own, b, time.Now(), clean)
	if err != nil {
		return err
	}
	t, err := k.next(own, snapshot.Hex(), added, nil)
	if err != nil {
		return err
	}

	c := command(t.Manifest)
	outcome, err := w.service.ledger.ProposeOne(ctx, c)
	if outcome == nil {
		k.unanswered.Store(c)
	}
	if err == nil {
		(&Writer{repos: k, own: own}).Registered(t)
	}
	return err
}

// dropReturned deletes released files that were brought back for a loss. The next manifest would register them again.
func (w *Rewriter) dropReturned(ctx context.Context) error {
	s, done, err := w.store(ctx)
	if err != nil {
		return err
	}
	return errors.Join(w.dropReleased(ctx, s), done())
}
