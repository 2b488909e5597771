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

// Carry registers for the items of a remainder the decisions that were in force for them before. A purge blanks those, so they cannot be
// followed through the links. It leaves an item alone that has had a decision there, and so may be repeated.
func (s *Service) Carry(ctx context.Context, remainder *registrypb.Record) error {
	s.deciding.Lock()
	defer s.deciding.Unlock()
	old, err := s.c.Ledger.State().BehindBlock(remainder.GetContinues()[0].GetOther())
	if err != nil {
		return err
	}
	before, err := s.decisions(ctx, old)
	if err != nil || len(before) == 0 {
		return err
	}

	decided, unread := map[int]bool{}, false
	err = s.events.Each(remainder.GetSeq(), func(_ *registrypb.Event, d *decision, unopened error) {
		unread = unread || unopened != nil
		for _, ordinal := range d.Items {
			decided[ordinal] = true
		}
	})
	if err != nil || unread { // that event may be a withdrawal
		return err
	}

	lineage, carried := s.c.Ledger.State().Lineage(), map[*decision][]int{}
	err = s.c.Lists.EachCurrent(ctx, old, func(c *itemlist.Current) error {
		d, later := before[c.ID.Ordinal], lineage.Later(c.Version())
		if d == nil || len(later) == 0 || later[0].Record.GetSeq() != remainder.GetSeq() || decided[later[0].Ordinal] {
			return nil
		}
		if d.State != stateOpened || d.reviewedDescription(c.Item) == c.Item { // else nobody has reviewed what the remainder shows
			carried[d] = append(carried[d], later[0].Ordinal)
		}
		return lineage.Err()
	})
	if err != nil {
		return err
	}

	for _, d := range slices.SortedFunc(maps.Keys(carried), func(a, b *decision) int { return carried[a][0] - carried[b][0] }) {
		if err := s.carryOne(ctx, remainder, *d, carried[d]); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) carryOne(ctx context.Context, remainder *registrypb.Record, d decision, ordinals []int) error {
	note := message.New("note.opening_closed", "n", strconv.Itoa(len(ordinals)))
	if d.State == stateOpened {
		note = message.New("note.opening_opened", "n", strconv.Itoa(len(ordinals)))
	}

	// The reason was given for several items, and may quote a classified one.
	d.Reason = fmt.Sprintf("沿用原登记的决定 (carried over from) %s", remainder.GetRemainderOf())
	d.Items, d.Corrections, d.Versions = ordinals, 0, remainder.GetSeq()
	command, err := s.events.New(remainder.GetSeq(), d, ledger.SystemActor, note.Text)
	if err != nil {
		return err
	}
	return s.register(ctx, []*registrypb.Command{command})
}
