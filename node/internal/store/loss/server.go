package loss

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// maxDue is how many lost records stand in the inbox. Their page lists all.
const maxDue = 20

// Server answers the calls of the Losses service.
type Server struct {
	nodepb.UnimplementedLossesServer
	*Service
}

// List implements [nodepb.LossesServer].
func (s Server) List(ctx context.Context, _ *nodepb.ListLossesRequest) (*nodepb.ListLossesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	records, err := s.c.Losses.Records()
	if err != nil {
		return nil, err
	}

	reply := &nodepb.ListLossesReply{SilentHolders: s.silentHolders()}
	for _, rec := range records {
		reply.Records = append(reply.Records, &nodepb.LostRecord{
			Number: rec.GetNumber(), Unit: registry.CurrentUnit(rec), LostAtMillis: rec.GetLostAtMillis(), GivenUpAtMillis: rec.GetGivenUpAtMillis(),
		})
	}
	return reply, nil
}

// Due reminds of the lost records that nobody has given up, and of the holders that a loss waits for.
func (s *Service) Due() ([]*nodepb.DueItem, error) {
	var items []*nodepb.DueItem
	for _, code := range s.silentHolders() {
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "silent_holder", Subject: code}, message.New("data_loss.silent", "centres", code)))
	}

	records, err := s.c.Losses.Records()
	records = slices.DeleteFunc(records, func(rec *registrypb.Record) bool { return rec.GetGivenUpAtMillis() != 0 })
	for _, rec := range records[:min(len(records), maxDue)] {
		item := &nodepb.DueItem{Kind: "lost", Subject: rec.GetNumber(), SinceMillis: rec.GetLostAtMillis()}
		items = append(items, call.Remind(item, message.New("record.lost")))
	}
	return items, err
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Losses_GiveUp_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.GiveUpRequest) error {
		_, err := s.checkGiveUp(ctx, req)
		return err
	})}
}

func (s *Service) checkGiveUp(ctx context.Context, req *nodepb.GiveUpRequest) (records []uint64, _ error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	if len(req.GetHolders())+len(req.GetNumbers()) == 0 || strings.TrimSpace(req.GetReason()) == "" {
		return nil, message.New("data_loss.nothing_named").Wrap(rpc.ErrInvalid)
	}

	for _, code := range req.GetHolders() {
		if !slices.Contains(s.silentHolders(), code) {
			return nil, message.New("data_loss.not_silent", "centre", fmt.Sprintf("%.12s", code)).Wrap(rpc.ErrState)
		}
	}
	for _, number := range req.GetNumbers() {
		state := s.c.Ledger.State()
		rec, err := state.RecordByNumber(number)
		if err != nil {
			return nil, err
		}
		if !registry.Lost(rec) || state.CentreOf(rec.GetAuthority()) != s.c.Node.Centre {
			return nil, message.New("data_loss.not_lost", "record", rec.GetNumber()).Wrap(rpc.ErrState)
		}
		records = append(records, rec.GetSeq())
	}
	return records, nil
}

// GiveUp implements [nodepb.LossesServer].
func (s Server) GiveUp(ctx context.Context, req *nodepb.GiveUpRequest) (*nodepb.ListLossesReply, error) {
	records, err := s.checkGiveUp(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := s.giveUp(ctx, req.GetHolders(), records); err != nil {
		return nil, err
	}
	return s.List(ctx, nil)
}

// GiveUpHolders registers the decision of two officers to recover without some centres. It passes over codes that are no members.
func (s *Service) GiveUpHolders(ctx context.Context, codes []string) error {
	codes = slices.DeleteFunc(slices.Clone(codes), func(code string) bool {
		_, err := s.c.Ledger.State().Member(code)
		return errors.Is(err, registry.ErrNotFound) || code == s.c.Node.Centre
	})
	if len(codes) == 0 {
		return nil
	}
	return s.giveUp(ctx, codes, nil)
}

func (s *Service) giveUp(ctx context.Context, holders []string, records []uint64) (err error) {
	c := &registrypb.GiveUp{
		Authority: s.c.Node.Centre, AtMillis: s.c.Ledger.Date().UnixMilli(),
		Holders: slices.Compact(slices.Sorted(slices.Values(holders))), Records: slices.Compact(slices.Sorted(slices.Values(records))),
	}
	if c.Signature, err = s.c.Keys.SignNow(s.c.Ledger.State(), func(origin string) []byte { return registry.GiveUpStatement(origin, c) }); err != nil {
		return err
	}
	if _, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_GiveUp{GiveUp: c}}); err != nil {
		return err
	}

	s.c.Repositories.NoteReturned() // the job goes on at once
	return s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}
