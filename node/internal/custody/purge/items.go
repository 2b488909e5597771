package purge

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// maxClassified bounds the items of one request.
const maxClassified = 1000

// ordinalsOf returns those of some items of a record. A mistyped one would leave the classified item's work, so each must exist.
func (s *Service) ordinalsOf(ctx context.Context, rec *registrypb.Record, ids []string) (ordinals []uint32, _ error) {
	if len(ids) > maxClassified {
		return nil, fmt.Errorf("%d items, at most %d: %w", len(ids), maxClassified, rpc.ErrInvalid)
	}
	if len(ids) == 0 {
		return nil, nil
	}
	last, err := s.lastOrdinal(ctx, rec)
	if err != nil {
		return nil, err
	}

	for _, text := range ids {
		id, err := item.ParseID(text)
		if err != nil || id.Record != rec.GetNumber() || id.Ordinal > last {
			return nil, message.New("purge.no_item", "item", fmt.Sprintf("%.60s", text), "record", rec.GetNumber()).Wrap(rpc.ErrInvalid)
		}
		ordinals = append(ordinals, uint32(id.Ordinal))
	}
	return ordinals, nil
}

// lastOrdinal returns that of a record's items, or the highest possible if its list is gone.
func (s *Service) lastOrdinal(ctx context.Context, rec *registrypb.Record) (last int, _ error) {
	rec, err := s.c.Ledger.State().BehindBlock(rec.GetSeq())
	if err != nil {
		return 0, err
	}
	err = s.c.Lists.EachArrived(ctx, rec, func(c *itemlist.Current) error {
		last = c.ID.Ordinal
		return nil
	})
	if err != nil && isGone(rec, err) {
		return math.MaxInt32, nil
	}
	return last, err
}

// nameItems notes with a block which items are classified. It deletes nothing, so it ends with the approval.
func (s *Service) nameItems(ctx context.Context, number string, ids []string) error {
	rec, p, err := s.find(ctx, number)
	if err != nil {
		return err
	}
	ordinals, err := s.ordinalsOf(ctx, rec, ids)
	switch {
	case err != nil:
		return message.New("purge.items_not_noted", "record", number).Wrap(err)
	case includes(p.GetClassified(), ordinals), p.GetApproval() != nil && !registry.KeepsWork(p):
		return nil
	case p.GetApproval() != nil:
		return message.New("purge.items_approved", "record", number).Wrap(rpc.ErrState)
	}

	return s.c.Ledger.Restrict(ctx, s.naming(rec, p.GetBlock().GetId(), ordinals))
}

// movedSinceApproval returns the block of some items under their present IDs, if the purge of their record is approved and they are all in
// one other record now. It is nil otherwise.
func (s *Service) movedSinceApproval(rec *registrypb.Record, req *nodepb.BlockRecordRequest) *nodepb.BlockRecordRequest {
	if p, _ := s.c.Ledger.State().Purge(rec.GetSeq()); p.GetApproval() == nil || len(req.GetItems()) > maxClassified { // most were never blocked
		return nil
	}

	present := recordinfo.PresentIDs(s.c.Ledger.State(), req.GetItems()...)
	from, to := use.Numbers(&nodepb.Selection{Items: req.GetItems()}), use.Numbers(&nodepb.Selection{Items: present})
	if !slices.Equal(from, []string{rec.GetNumber()}) || len(to) != 1 || to[0] == rec.GetNumber() {
		return nil
	}
	return &nodepb.BlockRecordRequest{Number: to[0], Items: present, Reason: req.GetReason()}
}

// checkNotHeld refuses an approval while a hold keeps what it calls classified. For the other items it is the order that waits, since they
// may move only after the approval.
func (s *Service) checkNotHeld(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge, req *nodepb.ApprovePurgeRequest) error {
	named := namedIn(p)
	if req.GetWhole() {
		named = []uint32{0}
	} else if len(req.GetItems()) > 0 {
		var err error
		if named, err = s.ordinalsOf(ctx, rec, req.GetItems()); err != nil {
			return err
		}
	}

	if s.isHeld(rec, named) {
		return fmt.Errorf("record %s stays blocked: %w", rec.GetNumber(), registry.ErrHeld)
	}
	return nil
}

// naming returns the restriction that names classified items of a record under a block.
func (s *Service) naming(rec *registrypb.Record, block []byte, ordinals []uint32) registry.Restriction {
	c := &registrypb.KeepWork{Authority: s.c.Node.Centre, Seq: rec.GetSeq(), Id: block, Classified: ordinals}
	return registry.Restriction{Subject: rec.GetNumber(), Command: &registrypb.Command{Kind: &registrypb.Command_KeepWork{KeepWork: c}}}
}

func includes(all, some []uint32) bool {
	return !slices.ContainsFunc(some, func(ordinal uint32) bool { return !slices.Contains(all, ordinal) })
}

// keepWork carries out what an approval says of items. A repeated one can only name more.
func (s *Service) keepWork(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge, req *nodepb.ApprovePurgeRequest) error {
	if err := s.notMoved(ctx, rec, p, req); err != nil {
		return err
	}
	if req.GetWhole() {
		if !registry.KeepsWork(p) {
			return nil
		}
		return s.classify(ctx, p, nil)
	}

	ordinals, err := s.ordinalsOf(ctx, rec, req.GetItems())
	switch approved := p.GetApproval() != nil; {
	case err != nil:
		return err
	case !approved && !includes(ordinals, p.GetClassified()):
		return message.New("purge.items_differ", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	case len(ordinals) == 0 && !(approved && req.GetGiveUp() && registry.KeepsWork(p)):
		return nil
	}

	givenUp, err := s.settleInseparable(ctx, rec, p, ordinals, req.GetGiveUp())
	if err != nil {
		return err
	}
	c := &registrypb.KeepWork{Classified: ordinals, GivenUp: givenUp}
	if p.GetApproval() != nil {
		return s.proposeWork(ctx, p, c)
	}
	return s.keep(ctx, p, c)
}

// notMoved refuses to extend an approved purge to an item that is in another record by now. This purge would not delete it there, and
// one officer alone would erase the work on it.
func (s *Service) notMoved(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge, req *nodepb.ApprovePurgeRequest) error {
	if p.GetApproval() == nil || !registry.KeepsWork(p) {
		return nil
	}
	ordinals, err := s.ordinalsOf(ctx, rec, req.GetItems())
	if err != nil {
		return err
	}

	for _, link := range rec.GetContinuedBy() {
		for ordinal := link.GetFirst(); ordinal < link.GetFirst()+link.GetCount(); ordinal++ {
			if !req.GetWhole() && !slices.Contains(ordinals, ordinal) {
				continue
			}

			x, err := s.c.Ledger.State().Moved(registry.Version{Record: rec, Ordinal: int(ordinal)})
			if err != nil {
				return err
			}
			if x.Record.GetSeq() != rec.GetSeq() && x.Record.GetPurgedAtMillis() == 0 {
				old, present := item.ID{Record: rec.GetNumber(), Ordinal: int(ordinal)}, item.ID{Record: x.Record.GetNumber(), Ordinal: x.Ordinal}
				return message.New("purge.item_moved", "item", old.String(), "present", present.String()).Wrap(rpc.ErrState)
			}
		}
	}
	return nil
}

// releaseScans ends the blocks of spared scans whose items have moved or come in again. After the purge of their original, it approves the
// purges of those that no item needs any more. Both happen under the approval of that purge.
func (s *Service) releaseScans(ctx context.Context) error {
	state := s.c.Ledger.State()
	_, err := s.released.Get(state, registry.PurgesRevision, strconv.FormatUint(state.Applied(), 10), func() (struct{}, error) {
		purges, err := state.Purges()
		for _, p := range purges {
			if len(p.GetClassified()) == 0 || p.GetUnblocking() != nil || state.CentreOf(p.GetBlock().GetAuthority()) != s.c.Node.Centre {
				continue
			}
			by := s.field(p.GetApproval().GetSealed(), keyring.HiddenDecidedBy)
			if by == "" {
				continue
			}

			if err = errors.Join(err, s.unblockReturned(ctx, p, by)); p.GetPurgedAtMillis() != 0 {
				err = errors.Join(err, s.decideConversions(ctx, p, by, ""))
			}
		}
		return struct{}{}, err
	})
	return err
}

func (s *Service) unblockReturned(ctx context.Context, original *registrypb.Purge, by string) error {
	all, err := s.blockedWith(original)
	if err != nil {
		return err
	}

	var commands []*registrypb.Command
	for _, b := range all {
		x, err := s.spared(b.record)
		if err != nil {
			return err
		}
		isWithheld := x.awaited && original.GetPurgedAtMillis() == 0 // the blocked record would still describe that item's scans
		if !x.returned || isWithheld {
			continue
		}

		c, err := s.decision(b.purge, by, "原件已重新登记 (its item is registered again)")
		if err != nil {
			return err
		}
		c.Unblock = true
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_DecidePurge{DecidePurge: c}})
	}
	return s.proposeAll(ctx, commands)
}

// notSpared refuses to end the block of scans that wait for their items, whose labels they would lack.
func (s *Service) notSpared(scans *registrypb.Record) error {
	x, err := s.spared(scans)
	if x.kept && !x.returned {
		return message.New("due.spared").Wrap(rpc.ErrState)
	}
	return err
}

// addWork says what becomes of staff's work on a record. p is nil before its block.
func (s *Service) addWork(v *nodepb.RecordPurge, rec *registrypb.Record, p *registrypb.Purge) (err error) {
	v.KeepsWork, v.NamedLater = registry.KeepsWork(p), p.GetLaterErasures() > 0 && len(p.GetClassified()) > 0
	v.ClassifiedItems = idsOf(rec, p.GetClassified())
	x, err := s.spared(rec)
	if v.Spared = x.kept; err != nil {
		return err
	}

	if p.GetApproval() == nil && p.GetUnblocking() == nil {
		v.LostWork, v.KeptWork, err = s.countWork(rec, p)
	}
	return err
}

// preview shows what the purge of a whole record would lose.
func (s *Service) preview(ctx context.Context, number string) (*nodepb.RecordPurge, error) {
	rec, err := s.record(ctx, number)
	if err != nil {
		return nil, err
	}
	v := &nodepb.RecordPurge{Number: rec.GetNumber()}
	return v, s.addWork(v, rec, nil)
}
