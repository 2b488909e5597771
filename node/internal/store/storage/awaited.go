package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/chunkstore/removal"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Only its directories say which chunks a record needs. While they are lost, a destruction could delete chunks that the record shares,
// and it would stay lost when they turn up. So the destruction waits until the record is back, or two officers have given it up.

// maxNamed is how many of these records a refusal names.
const maxNamed = 5

// awaitedAnswer is the last refusal for a repository. Tracing it pauses registration, so that is not repeated while nothing has changed.
type awaitedAnswer struct {
	head          string
	paths, others []string
	refusal       error
}

// checkAwaited returns an error matching [rpc.ErrState] if a removal may delete data of a lost record that is not given up.
func (w *Rewriter) checkAwaited(ctx context.Context, s removal.Store, r Removal) error {
	id := w.own.ID
	records, err := lostRecordsIn(w.service.ledger.State(), id)
	if err != nil {
		return err
	}

	now := awaitedAnswer{head: string(tipBytes(w.own.set)), paths: r.Paths}
	for _, rec := range records {
		later := r.DestroyedAtMillis != 0 && max(rec.GetRegisteredAtMillis(), rec.GetRelocatedAtMillis()) > r.DestroyedAtMillis
		if rec.GetGivenUpAtMillis() == 0 && !later && !slices.Contains(r.Paths, snapshotpath.BagOf(rec)) {
			now.others = append(now.others, snapshotpath.BagOf(rec))
		}
	}
	if len(now.others) == 0 {
		return nil
	}
	stored, _ := w.service.awaited.Load(id)
	if last, ok := stored.(awaitedAnswer); ok && last.head == now.head && slices.Equal(last.paths, now.paths) && slices.Equal(last.others, now.others) {
		return last.refusal
	}

	hidden, err := removal.Hidden(ctx, s, r.Paths, now.others)
	if err = errors.Join(err, w.own.Repo.Reload(context.WithoutCancel(ctx))); err != nil {
		return w.service.repos.stalled(ctx, id, err)
	}
	if len(hidden) == 0 {
		return nil
	}

	var numbers []string
	for _, rec := range records {
		if len(numbers) < maxNamed && slices.Contains(hidden, snapshotpath.BagOf(rec)) {
			numbers = append(numbers, rec.GetNumber())
		}
	}
	now.refusal = message.New("deletion.awaits_lost", "count", fmt.Sprint(len(hidden)), "records", strings.Join(numbers, ", ")).Wrap(rpc.ErrState)
	w.service.awaited.Store(id, now)
	return now.refusal
}
