package continuity

import (
	"context"
	"math"
	"time"

	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Remaining returns the items of the amended record that no line replaces, so that they stay in force. Without a comparison all do.
func (c *Continuation) Remaining() []*registrypb.ItemRange {
	if c.Uncompared != nil {
		return []*registrypb.ItemRange{{First: 1, Last: math.MaxUint32}}
	}

	replaced := map[*Earlier]bool{}
	for _, p := range c.Pairs {
		replaced[p.Earlier] = replaced[p.Earlier] || p.Replaces
	}
	var ordinals []int
	for _, e := range c.Amended {
		if !replaced[e] {
			ordinals = append(ordinals, e.Ordinal)
		}
	}
	return registry.RangesOf(ordinals)
}

// sealedRemaining is the field by which releases 0.5 and 0.6 marked an amendment whose remaining items an older member could not store.
const sealedRemaining = "left_out"

// AwaitsRemaining reports whether the items that an amendment has left in its record return only when it is linked.
func (s *Service) AwaitsRemaining(amendment, amended *registrypb.Record) bool {
	isSettled := len(registry.RemainingItems(amended)) > 0 || amended.GetWithdrawnAtMillis() != 0 || amended.GetDestroyedAtMillis() != 0
	if isSettled || !registry.AwaitsLinks(amendment) {
		return false
	}
	hidden, _ := s.c.Keys.OpenRecord(amendment) // without its keys it is not linked either
	return hidden.Fields[sealedRemaining] != ""
}

// restoreRemaining brings back the items that [Service.AwaitsRemaining] is about.
func (s *Service) restoreRemaining(ctx context.Context, c *Continuation) error {
	amended, err := s.c.Ledger.State().RecordBySeq(c.record.GetContent().GetAmendment().GetSeq())
	if err != nil || !s.AwaitsRemaining(c.record, amended) || len(c.Remaining()) == 0 {
		return err
	}
	return s.ChangeRemaining(ctx, &registrypb.ChangeLeftOut{Id: ledger.NewDatedID(time.Now()), Seq: amended.GetSeq(), Items: c.Remaining()})
}

// ChangeRemaining signs a change as this centre's authority, and proposes it.
func (s *Service) ChangeRemaining(ctx context.Context, c *registrypb.ChangeLeftOut) (err error) {
	c.Authority = s.c.Centre
	c.Signature, err = s.c.Keys.SignNow(s.c.Ledger.State(), func(origin string) []byte { return registry.LeftOutStatement(origin, c) })
	if err != nil {
		return err
	}
	_, err = s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ChangeLeftOut{ChangeLeftOut: c}})
	return err
}
