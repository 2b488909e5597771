package amendment

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Limits of a withdrawal, which keep its note within an event.
const (
	maxWithdrawn      = 1000
	maxReason         = 300 // characters
	maxNotedItemBytes = 8 << 10
)

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.Amendments_Withdraw_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.WithdrawLeftOutRequest) error {
			_, err := s.withdrawal(ctx, req)
			return err
		}),
	}
}

// withdrawal returns the change that a request asks for, without its event.
func (s *Service) withdrawal(ctx context.Context, req *nodepb.WithdrawLeftOutRequest) (*registrypb.ChangeLeftOut, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	if named := len(req.GetItems()); named > maxWithdrawn || req.GetAll() == (named > 0) {
		return nil, message.New("amendment.choose").Wrap(rpc.ErrInvalid)
	}
	if strings.TrimSpace(req.GetReason()) == "" || utf8.RuneCountInString(req.GetReason()) > maxReason {
		return nil, message.New("amendment.no_reason").Wrap(rpc.ErrInvalid)
	}

	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	state := s.c.Ledger.State()
	rec, err := state.RecordByNumber(req.GetNumber())
	if err != nil {
		return nil, err
	}
	if !state.Keeps(s.c.Centre, rec) || rec.GetEnded() == nil || !registry.MayHaveItemsInForce(rec) {
		return nil, message.New("amendment.none_left", "record", rec.GetNumber()).Wrap(rpc.ErrState)
	}

	c := &registrypb.ChangeLeftOut{Seq: rec.GetSeq(), Withdraw: true, Items: registry.RemainingItems(rec)}
	if req.GetAll() {
		return c, nil
	}
	var ordinals []int
	for _, text := range req.GetItems() {
		id, err := item.ParseID(text)
		if err != nil || id.Record != rec.GetNumber() || registry.ItemEnded(rec, id.Ordinal) {
			return nil, message.New("amendment.not_left_out", "item", call.Clip(text, 60)).Wrap(rpc.ErrState)
		}
		ordinals = append(ordinals, id.Ordinal)
	}
	slices.Sort(ordinals)
	c.Items = registry.RangesOf(ordinals)
	return c, nil
}

// Withdraw implements [nodepb.AmendmentsServer].
func (s Server) Withdraw(ctx context.Context, req *nodepb.WithdrawLeftOutRequest) (*nodepb.WithdrawLeftOutReply, error) {
	c, err := s.withdrawal(ctx, req)
	if err != nil {
		return nil, err
	}

	items := call.Clip(formatRanges(c.GetItems()), maxNotedItemBytes)
	note := message.New("note.withdrawn", "items", items, "name", call.Approver(ctx), "text", strings.TrimSpace(req.GetReason()))
	e := &registrypb.Event{}
	err = s.c.Outbox.Fill(e, life.WithdrawItems, map[string]string{ledger.EventBy: call.AccountOf(rpc.CallerOf(ctx).Subject), ledger.EventNote: note.Text})
	if err != nil {
		return nil, err
	}
	c.Id, c.Sealed = e.GetId(), e.GetSealed()
	if err := s.c.Continuity.ChangeRemaining(ctx, c); err != nil {
		return nil, err
	}

	rec, err := s.c.Ledger.State().RecordBySeq(c.GetSeq())
	return &nodepb.WithdrawLeftOutReply{Remaining: len(registry.RemainingItems(rec)) > 0}, err
}

// formatRanges writes ranges as "1-3 7".
func formatRanges(ranges []*registrypb.ItemRange) string {
	var words []string
	for _, x := range ranges {
		switch x.GetLast() {
		case x.GetFirst():
			words = append(words, fmt.Sprint(x.GetFirst()))
		case math.MaxUint32:
			words = append(words, fmt.Sprintf("%d-", x.GetFirst()))
		default:
			words = append(words, fmt.Sprintf("%d-%d", x.GetFirst(), x.GetLast()))
		}
	}
	return strings.Join(words, " ")
}
