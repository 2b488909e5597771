package itemlist

import (
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/registrypb"
)

// One job works out what old catalogues state beside their lists, while they can still be read. A record that is asked for before its turn
// is worked out at once, and also only once. A provisional label would not do: "restricted" gives a trade secret to an approved reader,
// and corrections, signed forms and the index would keep it.

const (
	sweepAtOnce = 512     // records of the log
	sweepFile   = "sweep" // it lies among the findings, so that the job starts again if they are deleted
)

// sweep is how far the job is.
type sweep struct {
	Centres []string `json:"centres"` // whose records this centre kept; a merger adds one, and starts the job again
	Next    uint64   `json:"next"`    // position in the log
	Unread  []uint64 `json:"unread"`  // records before it that could not be read
}

// ReadOldCatalogues works out the next records, and returns how many it looked at. At the end of the log it tries the unread ones again.
func (l *Lister) ReadOldCatalogues(ctx context.Context) (int, error) {
	if recovering, err := l.repos.Recovering(); err != nil || recovering {
		return 0, err
	}
	state := l.ledger.State()
	var s sweep
	if err := datadir.LoadProgress(l.cfg, l.log, datadir.OldCatalogues, sweepFile, &s); err != nil {
		return 0, err
	}
	if kept := state.Kept(l.cfg.Centre); !slices.Equal(s.Centres, kept) {
		s = sweep{Centres: kept}
	}

	records, err := state.Records(s.Next, sweepAtOnce)
	if err != nil {
		return 0, err
	}
	looked, wereUnread := len(records), s.Unread
	if looked > 0 {
		s.Next = records[looked-1].GetSeq() + 1
	} else {
		s.Unread = nil
		for _, seq := range wereUnread {
			if rec, err := state.RecordBySeq(seq); err == nil {
				records = append(records, rec)
			}
		}
	}

	for _, rec := range records {
		if err := l.repos.Urgent.Wait(ctx); err != nil {
			return 0, err
		}
		if err := l.workOut(ctx, rec); err != nil { // whoever reads the record reports why
			s.Unread = append(s.Unread, rec.GetSeq())
		}
	}

	unchanged := looked == 0 && slices.Equal(s.Unread, wereUnread)
	if unchanged || ctx.Err() != nil {
		return 0, ctx.Err()
	}
	return looked, datadir.SaveProgress(l.cfg, datadir.OldCatalogues, sweepFile, s)
}

// workOut stores the findings that a record needs. It reads no file of a record that needs none, or has them.
func (l *Lists) workOut(ctx context.Context, rec *registrypb.Record) error {
	isGone := rec.GetPurgedAtMillis() != 0 || rec.GetDestroyedAtMillis() != 0
	if isGone || !l.ledger.State().Keeps(l.cfg.Centre, rec) {
		return nil
	}
	if err := storage.NotDestroyed(rec); err != nil { // its block may end
		return err
	}

	_, errCodes := l.HasTermCodes(ctx, rec)
	h, err := l.inheritanceOf(ctx, rec)
	return errors.Join(errCodes, err, h.unknown)
}
