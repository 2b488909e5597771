package search

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

const (
	listsAtOnce = 64
	// turn is how long a job works before it looks for newer records again.
	turn = time.Second
)

// IndexLists follows the log, deletes some items of destroyed records, indexes the metadata of some lists, and renews some outdated
// items. It returns how much it did.
func (s *Service) IndexLists(ctx context.Context) (done int, err error) {
	if err := s.cfg.Index.Follow(ctx); err != nil {
		return 0, err
	}
	if err := errors.Join(s.withholdBlocked(ctx), s.followAppraisals(ctx)); err != nil {
		return 0, err
	}
	purged, errPurge := s.cfg.Index.Purge(ctx)
	done, err = s.addLists(ctx)
	renewed, errRenew := s.cfg.Index.Renew(ctx)
	moved, errFonds := s.cfg.Index.AddFonds(ctx)
	named, errNames := s.cfg.Index.AddNames(ctx)
	corrected, errCorrect := s.indexCorrections(ctx)
	if purged || corrected || renewed || moved || named {
		done++
	}
	return done, errors.Join(errPurge, err, errRenew, errFonds, errNames, errCorrect)
}

// withholdBlocked takes blocked records out of the index, and has those indexed again whose block has ended. Blocks that have ended are
// looked at only when a purge has changed.
func (s *Service) withholdBlocked(ctx context.Context) error {
	state := s.cfg.Ledger.State()
	withhold := func(purges []*registrypb.Purge, err error) error {
		for _, p := range purges {
			if err == nil && state.CentreOf(p.GetBlock().GetAuthority()) == s.cfg.Centre {
				err = s.cfg.Index.Withhold(ctx, p.GetBlock().GetSeq(), p.GetUnblocking() == nil)
			}
		}
		return err
	}
	return withhold(s.blocks.Get(state, registry.PurgesRevision, "", func() ([]*registrypb.Purge, error) {
		all, err := state.Purges()
		err = withhold(all, err)
		s.volumesSettled.Store(false)
		return slices.DeleteFunc(all, func(p *registrypb.Purge) bool { return p.GetUnblocking() != nil || p.GetPurgedAtMillis() != 0 }), err
	}))
}

func (s *Service) addLists(ctx context.Context) (done int, err error) {
	began := time.Now()
	lists, err := s.cfg.Index.Waiting(ctx, began, listsAtOnce)
	if err != nil || len(lists) == 0 {
		if err == nil && s.importsAdded.Swap(false) { // they may have the rest of a marked volume
			s.volumesSettled.Store(false)
		}
		return 0, err
	}
	if waits, err := s.cfg.Repositories.AwaitsIndexes(); err != nil || waits {
		return 0, err
	}
	contended := s.busy()
	if s.listsYield.to(contended) {
		lists = slices.DeleteFunc(lists, s.isLarge)
	}
	for ; done < len(lists) && time.Since(began) < turn; done++ {
		seq := lists[done].Record
		err := s.addList(ctx, lists[done], !contended)
		if errors.Is(err, errYielded) {
			break
		}
		if err == nil {
			delete(s.listFailures, seq)
			s.lastAdded.Store(time.Now().UnixMilli())
			continue
		}
		if ctx.Err() != nil {
			return done, ctx.Err()
		}
		s.listFailures[seq]++
		if !s.knownAbsent(seq, err) {
			s.cfg.Log.Warn("the items of a record are indexed later", "seq", seq, "err", err)
		}
		if err := s.cfg.Index.Postpone(ctx, seq, retryAt(s.listFailures[seq])); err != nil {
			return done, err
		}
	}
	return done, nil
}

// isLarge is false for a record that cannot be read, which addList reports.
func (s *Service) isLarge(list itemindex.List) bool {
	rec, _ := s.cfg.Ledger.State().RecordBySeq(list.Record)
	hidden, _ := s.cfg.Keys.OpenHidden(rec.GetContent().GetSealed())
	files, sizeBytes := hidden.Payload()
	return files > fewFiles || sizeBytes > fewBytes
}

var errYielded = errors.New("other work has begun")

// addList gives up a large list with errYielded if it is to yield.
func (s *Service) addList(ctx context.Context, list itemindex.List, yield bool) error {
	rec, err := s.cfg.Ledger.State().RecordBySeq(list.Record)
	if err != nil {
		return err
	}
	if rec.GetDestroyedAtMillis() != 0 {
		return s.cfg.Index.Destroy(ctx, list.Record)
	}
	if _, err := s.settle(ctx, list.Record); err != nil { // first, so that a new index shows no withheld item
		return err
	}
	if rec.GetImport() != nil {
		s.importsAdded.Store(true)
	}
	if s.cfg.Repositories.IndexesBack.Load() { // caches the list, so that no write to the index waits for a holder
		if _, err := s.cfg.Lists.FindCurrent(ctx, rec); err != nil {
			return err
		}
	}
	return s.cfg.Index.Add(ctx, list, func(add func(item.ID, itemindex.Row) error) error {
		return s.eachIndexed(ctx, rec, func(id item.ID, it itemindex.Row) error {
			if yield && id.Ordinal%fewFiles == 0 && s.busy() && s.isLarge(list) {
				return errYielded
			}
			return add(id, it)
		})
	})
}

// eachIndexed gives visit the items of a record as the index holds them.
func (s *Service) eachIndexed(ctx context.Context, rec *registrypb.Record, visit func(item.ID, itemindex.Row) error) error {
	return s.cfg.Lists.EachCurrent(ctx, rec, s.asRows(rec, visit))
}

// asRows passes the items of a record on as the index has them.
func (s *Service) asRows(rec *registrypb.Record, visit func(item.ID, itemindex.Row) error) func(*itemlist.Current) error {
	// An account that is limited to public records sees no item of another record, whatever the item says of itself.
	hidden, err := s.cfg.Keys.OpenHidden(rec.GetContent().GetSealed())
	public := err == nil && hidden.Fields[keyring.SealedLabel] == intake.SecrecyPublic

	return func(c *itemlist.Current) error {
		row := itemindex.Row{Item: *c.Description}
		row.Files, row.Restricted = c.Item.Files, row.Restricted || !public

		replaced, unknown := c.Replaced()
		row.Standing = itemindex.Standing{Rendition: c.IsRendition(), Replaced: replaced || unknown != nil || c.IsRemoval(), Destroyed: c.Destroyed()}
		if !replaced {
			for _, f := range c.ReplacedFiles() {
				row.ReplacedFiles = append(row.ReplacedFiles, f.FullPath())
			}
		}
		if c.Of != nil {
			row.Of, row.Scan = &itemindex.Position{Record: c.Of.Record.GetSeq(), Ordinal: c.Of.Ordinal}, c.Of.Scan
			row.Rendition = row.Rendition || replaced && len(c.Renditions.Scans()) == 0 // replaced pages never become an item
		}
		return visit(c.ID, row)
	}
}
