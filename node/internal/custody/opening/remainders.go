package opening

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// remaindersOf returns the records that have taken over the items of a transferred one, which was blocked for others.
func (s *Service) remaindersOf(h held) (all []held, _ error) {
	state := s.c.Ledger.State()
	rec, err := state.RecordBySeq(h.GetSeq())
	if err != nil || len(rec.GetLaterRecords()) == 0 {
		return nil, err
	}

	lineage := state.Lineage()
	for _, r := range lineage.Remainders(rec) {
		all = append(all, heldAlone(r, h.GetOpening()))
	}
	return all, lineage.Err()
}

// Carry registers for a later record the decisions that its items have from a blocked one, or through it. A purge blanks those, so they
// cannot be followed through the links. It leaves an item alone that has had a decision there, and so may be repeated.
func (s *Service) Carry(ctx context.Context, blocked, later *registrypb.Record) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	find := s.inheritedDecisions
	if later.GetRemainderOf() == blocked.GetNumber() {
		find = s.movedDecisions
	}
	before, err := find(ctx, blocked, later)
	if err != nil || len(before) == 0 {
		return err
	}

	unread := false
	err = s.events.Each(later.GetSeq(), func(_ *registrypb.Event, d *decision, unopened error) {
		unread = unread || unopened != nil
		for _, ordinal := range d.Items {
			delete(before, ordinal)
		}
	})
	if err != nil || unread { // that event may be a withdrawal
		return err
	}

	// The reason was given for several items, and may quote a classified one.
	reason := fmt.Sprintf("沿用原登记的决定 (carried over from) %s", blocked.GetNumber())
	var carried []*decision
	for _, ordinal := range slices.Sorted(maps.Keys(before)) {
		d := before[ordinal]
		at := slices.IndexFunc(carried, d.differsInItemsAlone)
		if at < 0 {
			at, carried = len(carried), append(carried, &decision{
				State: d.State, Reason: reason, Inherited: d.Inherited, PagesWarned: d.PagesWarned, ScansEnded: d.ScansEnded, Versions: later.GetSeq(),
				Passed: d.Passed, Controlled: d.Controlled, Unread: d.Unread,
			})
		}
		carried[at].Items = append(carried[at].Items, ordinal)
	}

	for _, d := range carried {
		if err := s.carryOne(ctx, later, *d); err != nil {
			return err
		}
	}
	return nil
}

// differsInItemsAlone reports whether two decisions can be carried as one.
func (d *decision) differsInItemsAlone(other *decision) bool {
	sawTheSame := d.Inherited == other.Inherited && d.PagesWarned == other.PagesWarned && d.ScansEnded == other.ScansEnded && d.Unread == other.Unread
	return d.State == other.State && sawTheSame && d.Passed == other.Passed && d.Controlled == other.Controlled
}

// decisionsBehindBlocks returns those that a record would have without any block, once it is in the archive's custody.
func (s *Service) decisionsBehindBlocks(ctx context.Context, rec *registrypb.Record) (map[int]*decision, error) {
	return s.decisionsWith(ctx, rec, knownDecisions{byPosition: map[uint64]map[int]*decision{}, behindBlocks: true})
}

// dropControlledAtTransfer ends the openings that were carried to a record before its transfer, if the unit has said 控制 then.
func (s *Service) dropControlledAtTransfer(rec *registrypb.Record, last map[int]*decision) error {
	isUnwarned := func(d *decision) bool { return d.Passed && !d.Controlled }
	if !slices.ContainsFunc(slices.Collect(maps.Values(last)), isUnwarned) {
		return nil
	}

	opinion, err := s.transferredOpinion(rec)
	maps.DeleteFunc(last, func(_ int, d *decision) bool { return isUnwarned(d) && opinion == intake.OpeningControlled })
	return err
}

// movedDecisions returns those that were in force for the items of a remainder, by their new ordinals.
func (s *Service) movedDecisions(ctx context.Context, blocked, remainder *registrypb.Record) (map[int]*decision, error) {
	old, err := s.c.Ledger.State().BehindBlock(blocked.GetSeq())
	if err != nil {
		return nil, err
	}
	before, err := s.decisionsBehindBlocks(ctx, old)
	if err != nil || len(before) == 0 {
		return nil, err
	}

	lineage, moved := s.c.Ledger.State().Lineage(), map[int]*decision{}
	return moved, s.c.Lists.EachCurrent(ctx, old, func(c *itemlist.Current) error {
		d, later := before[c.ID.Ordinal], lineage.Later(c.Version())
		if d == nil || len(later) == 0 || later[0].Record.GetSeq() != remainder.GetSeq() {
			return nil
		}
		if d.State != stateOpened || d.reviewedDescription(c.Item) == c.Item { // else nobody has reviewed what the remainder shows
			moved[later[0].Ordinal] = d
		}
		return lineage.Err()
	})
}

// inheritedDecisions returns those that would be in force without the block, for the items that have a version in the blocked record.
// It has no opening of a classified item.
func (s *Service) inheritedDecisions(ctx context.Context, blocked, later *registrypb.Record) (map[int]*decision, error) {
	all, err := s.decisionsBehindBlocks(ctx, later)
	if err != nil {
		return nil, err
	}

	state := s.c.Ledger.State()
	lineage, inherited := state.Lineage(), map[int]*decision{}
	for ordinal, d := range all {
		earlier := lineage.Earlier(registry.Version{Record: later, Ordinal: ordinal})
		at := slices.IndexFunc(earlier, func(v registry.Version) bool { return v.Record.GetSeq() == blocked.GetSeq() })
		if at < 0 || !registry.ItemInForce(later, ordinal) {
			continue
		}

		_, spared, err := state.Spared(earlier[at])
		if err != nil {
			return nil, err
		}
		if spared || d.State != stateOpened {
			inherited[ordinal] = d
		}
	}
	return inherited, lineage.Err()
}

func (s *Service) carryOne(ctx context.Context, rec *registrypb.Record, d decision) error {
	note := message.New("note.opening_closed", "n", strconv.Itoa(len(d.Items)))
	if d.State == stateOpened {
		note = message.New("note.opening_opened", "n", strconv.Itoa(len(d.Items)))
	}

	command, err := s.events.New(rec.GetSeq(), d, ledger.SystemActor, note.Text)
	if err != nil {
		return err
	}
	return s.register(ctx, []*registrypb.Command{command})
}
