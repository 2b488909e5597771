package purge

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A block and a purge always take a whole record. If they name its classified items, the centre first registers the others as a remainder.

// sealedForItems is the sealed field of a block that was entered for some items only.
const sealedForItems = "for_items"

// isForItems reports whether the other items of a blocked record go on. Those of a block for the whole record wait for the approval:
// otherwise one officer could end it by naming an item.
func (s *Service) isForItems(p *registrypb.Purge) bool {
	return registry.KeepsWork(p) && (p.GetApproval() != nil || s.field(p.GetBlock().GetSealed(), sealedForItems) != "")
}

// moveAll has the remainders of this centre's blocked records registered.
func (s *Service) moveAll(ctx context.Context) error {
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering {
		return err
	}
	state := s.c.Ledger.State()
	purges, err := s.named.Get(state, registry.PurgesRevision, "", func() ([]*registrypb.Purge, error) {
		all, err := state.Purges()
		return slices.DeleteFunc(all, func(p *registrypb.Purge) bool { return p.GetPurgedAtMillis() != 0 || !s.isForItems(p) }), err
	})

	failed := []error{err, s.c.Remainders.DiscardOutdated()}
	for _, p := range purges {
		if state.CentreOf(p.GetBlock().GetAuthority()) == s.c.Node.Centre {
			failed = append(failed, s.move(ctx, p))
		}
	}
	return errors.Join(failed...)
}

func (s *Service) move(ctx context.Context, p *registrypb.Purge) error {
	rec, err := s.c.Ledger.State().BehindBlock(p.GetBlock().GetSeq())
	if err != nil || s.isPending(rec, p) {
		return err
	}

	if err = s.c.Remainders.Submit(ctx, p); err == nil {
		err = s.carryOpenings(ctx, rec)
	}
	if err != nil && !ledger.Waits(err) && !errors.Is(err, rpc.ErrNotPublished) {
		return message.New("about.record", "record", rec.GetNumber()).Wrap(err)
	}
	return nil
}

// carrying names a blocked record and a later one by their positions.
type carrying struct{ blocked, later uint64 }

// carryOpenings keeps the decisions on opening that the later versions of a blocked record's items have from it.
func (s *Service) carryOpenings(ctx context.Context, rec *registrypb.Record) error {
	lineage := s.c.Ledger.State().Lineage()
	for _, later := range lineage.Later(registry.Version{Record: rec}) {
		r := later.Record
		key := carrying{rec.GetSeq(), r.GetSeq()}
		isRemainder := r.GetRemainderOf() == rec.GetNumber() && r.GetDestroyedAtMillis() == 0
		if _, done := s.carried.Load(key); done || !isRemainder && !registry.MayHaveItemsInForce(r) {
			continue
		}

		if err := s.c.CarryOpenings(ctx, rec, r); err != nil {
			return err
		}
		s.carried.Store(key, true)
	}
	return lineage.Err()
}

// checkMoved returns an error matching [errWaits] until the purge of a record takes no item that officers have not named, and the
// remainder is as safe as the records that are rewritten for it.
func (s *Service) checkMoved(ctx context.Context, p *registrypb.Purge, rec *registrypb.Record) error {
	if err := s.c.Remainders.DiscardOutdated(); err != nil {
		return err
	}
	plan, err := s.c.Remainders.Plan(ctx, p)
	if err != nil {
		return err
	}

	waiting := s.c.Remainders.Waiting(rec.GetNumber())
	switch {
	case len(plan.Inseparable) > 0:
		return wait(message.New("purge.waits_inseparable", "n", strconv.Itoa(len(plan.Inseparable))))
	case len(waiting) > 0 && waiting[0].Phase == intake.Inspected:
		return wait(message.New("purge.waits_desk", "id", waiting[0].ID.Hex()[:12]))
	case len(plan.Movable)+len(waiting) > 0:
		return wait(message.New("purge.waits_remainder"))
	}

	lineage := s.c.Ledger.State().Lineage()
	for _, r := range lineage.Remainders(rec) {
		if err := s.checkSafe(r); err != nil {
			return err
		}
	}
	if err := lineage.Err(); err != nil || !registry.KeepsWork(p) {
		return err
	}
	return s.carryOpenings(ctx, rec)
}

// waiting is a reason that matches [errWaits], and has no other words than its message.
type waiting struct{ *message.Message }

func (waiting) Is(target error) bool { return target == errWaits }

func wait(why *message.Message) error { return waiting{why} }

func (s *Service) checkSafe(remainder *registrypb.Record) error {
	if remainder.GetDestroyedAtMillis() != 0 || registry.Blocked(remainder) {
		return nil
	}
	state := s.c.Ledger.State()
	if _, err := state.ItemRootOf(remainder.GetSeq()); errors.Is(err, registry.ErrNotFound) {
		return wait(message.New("purge.waits_remainder"))
	} else if err != nil {
		return err
	}

	r, err := state.Repository(remainder.GetRepository())
	if err != nil {
		return err
	}
	behind, err := s.c.Storage.Behind(r, remainder.GetManifestSequence())
	if err != nil {
		return err
	}
	return s.oneHolderHas(r, behind)
}

// settleInseparable refuses an approval that would take further items with it, unless the officer gives them up. ordinals are those that
// she names.
func (s *Service) settleInseparable(ctx context.Context, rec *registrypb.Record, p *registrypb.Purge, ordinals []uint32, giveUp bool) ([]uint32, error) {
	approved := &registrypb.Purge{Block: p.GetBlock(), Classified: slices.Concat(p.GetClassified(), ordinals), GivenUp: p.GetGivenUp()}
	plan, err := s.c.Remainders.Plan(ctx, approved)
	if err != nil && isGone(rec, err) {
		return nil, message.New("purge.items_unread", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	if err != nil || len(plan.Inseparable) == 0 {
		return nil, err
	}

	if !giveUp {
		const shown = 20
		ids := idsOf(rec, plan.Inseparable[:min(len(plan.Inseparable), shown)])
		return nil, message.New("purge.inseparable", "n", strconv.Itoa(len(plan.Inseparable)), "items", strings.Join(ids, ", ")).Wrap(rpc.ErrState)
	}

	var givenUp []uint32
	for _, ordinal := range plan.Inseparable {
		givenUp = append(givenUp, uint32(ordinal))
	}
	return givenUp, nil
}

func idsOf[T int | uint32](rec *registrypb.Record, ordinals []T) (ids []string) {
	for _, ordinal := range ordinals {
		ids = append(ids, item.ID{Record: rec.GetNumber(), Ordinal: int(ordinal)}.String())
	}
	return ids
}

// addRemainders says where the other items of a blocked record are now.
func (s *Service) addRemainders(v *nodepb.RecordPurge, rec *registrypb.Record, p *registrypb.Purge) error {
	v.GivenUpItems = idsOf(rec, p.GetGivenUp())

	lineage := s.c.Ledger.State().Lineage()
	for _, r := range lineage.Remainders(rec) {
		if r.GetRemainderOf() != rec.GetNumber() {
			continue
		}
		v.Remainders = append(v.Remainders, r.GetNumber())
		for _, link := range r.GetContinues() {
			v.MovedItems += link.GetCount()
		}
	}
	return lineage.Err()
}

// addPlan says which items have still to move, and which cannot. A list that cannot be read hides nothing else: the approval says so.
func (s *Service) addPlan(ctx context.Context, v *nodepb.RecordPurge, rec *registrypb.Record, p *registrypb.Purge) {
	if plan, err := s.c.Remainders.Plan(ctx, p); err == nil {
		v.MovingItems, v.InseparableItems = uint32(len(plan.Movable)), idsOf(rec, plan.Inseparable)
	}
}

// notOnlyForItems refuses to call a whole record blocked whose other items go on in a remainder.
func (s *Service) notOnlyForItems(rec *registrypb.Record) error {
	if !registry.Blocked(rec) {
		return nil
	}
	p, err := s.c.Ledger.State().Purge(rec.GetSeq())
	if err != nil {
		return fmt.Errorf("block of record %s: %w", rec.GetNumber(), err)
	}
	if s.isForItems(p) {
		return message.New("purge.only_items", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}
	return nil
}
