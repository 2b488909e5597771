// Package succession assigns the records of a unit that has ended to its successors.
package succession

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node      config.Config
	Keys      *keyring.Keys
	Ledger    *ledger.Ledger
	Catalogue *catalogue.Catalogue
	Records   *records.Service
}

// Service checks and registers assignments. It is safe for concurrent use.
type Service struct {
	c Config
}

// New returns the service.
func New(c Config) *Service { return &Service{c: c} }

// maxAssignmentReason is small, in bytes, because the history of each record keeps it.
const maxAssignmentReason = 600

// SuccessionsServer assigns the records of ended units.
type SuccessionsServer struct {
	nodepb.UnimplementedSuccessionsServer
	*Service
}

// Successors returns the existing units that succeed an ended one, directly or through others that have ended since.
func (s *Service) Successors(unit string) (existing []string, _ error) {
	for chain, i := []string{unit}, 0; i < len(chain); i++ {
		u, err := s.c.Ledger.State().Unit(chain[i])
		if err != nil {
			return nil, err
		}
		if i > 0 && u.GetUntilMillis() == 0 {
			existing = append(existing, u.GetId())
		}
		for _, id := range u.GetSuccessors() {
			if !slices.Contains(chain, id) {
				chain = append(chain, id)
			}
		}
	}
	return existing, nil
}

// Assign implements [nodepb.SuccessionsServer]. If it is interrupted between two commands, the same request assigns the rest.
func (s SuccessionsServer) Assign(ctx context.Context, req *nodepb.AssignRecordsRequest) (*nodepb.AssignRecordsReply, error) {
	commands, err := s.assignment(ctx, req)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.AssignRecordsReply{}
	for _, c := range commands {
		if _, err := s.c.Ledger.ProposeOne(ctx, c); err != nil {
			return nil, fmt.Errorf("after %d records were assigned: %w", reply.GetRecords(), err)
		}
		reply.Records += uint64(len(c.GetAssignRecords().GetRecords()))
	}
	return reply, nil
}

// CheckAssignment checks a request for [SuccessionsServer.Assign].
func (s *Service) CheckAssignment(ctx context.Context, req *nodepb.AssignRecordsRequest) error {
	commands, err := s.assignment(ctx, req)
	if err != nil {
		return err
	}
	return s.c.Ledger.Check(commands[0])
}

// assignment returns the commands that carry out a request, at least one.
func (s *Service) assignment(ctx context.Context, req *nodepb.AssignRecordsRequest) (commands []*registrypb.Command, _ error) {
	if len(req.GetNumbers()) > registry.MaxAssignedRecords || len(req.GetReason()) > maxAssignmentReason {
		return nil, fmt.Errorf("want at most %d numbers and a reason of %d bytes: %w", registry.MaxAssignedRecords, maxAssignmentReason, rpc.ErrInvalid)
	}
	if err := s.checkSuccessor(ctx, req.GetUnit(), req.GetTo()); err != nil {
		return nil, err
	}
	a := &registrypb.RecordAssignment{Unit: req.GetUnit(), To: req.GetTo(), TradeSecrets: req.GetTradeSecrets()}
	from, note := cmp.Or(req.GetFrom(), a.GetUnit()), message.New("note.assigned", "name", a.GetTo())
	if a.GetTradeSecrets() {
		if from, note = cmp.Or(req.GetFrom(), a.GetTo()), message.New("note.trade_secrets", "name", a.GetTo()); from != a.GetTo() {
			return nil, message.New("assignment.secrets_later").Wrap(rpc.ErrInvalid)
		}
	}
	positions, err := s.toAssign(ctx, a, from, req.GetNumbers())
	if err != nil {
		return nil, err
	}
	if reason := strings.TrimSpace(req.GetReason()); reason != "" {
		note.Text += ": " + reason
	}
	sealed, err := s.c.Keys.SealHidden(s.c.Ledger.State(), keyring.Hidden{Fields: map[string]string{
		ledger.EventBy: call.AskerOf(rpc.CallerOf(ctx).Subject), ledger.EventNote: note.Text,
	}})
	for some := range slices.Chunk(positions, registry.MaxAssignedRecords) {
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_AssignRecords{AssignRecords: &registrypb.AssignRecords{
			Authority: s.c.Node.Centre, Id: ledger.NewDatedID(time.Now()), Assignment: a, From: from, Records: some, Sealed: sealed,
		}}})
	}
	return commands, err
}

func (s *Service) checkSuccessor(ctx context.Context, unit, to string) error {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	successors, err := s.Successors(unit)
	if err != nil || to == unit || slices.Contains(successors, to) {
		return err
	}

	refusal := message.New("assignment.no_successor", "name", unit).Wrap(rpc.ErrState)
	if len(successors) > 0 {
		return refusal
	}

	// One officer ends a unit without a successor. That must not keep two from naming one later.
	ended, err := s.c.Ledger.State().Unit(unit)
	if err != nil {
		return err
	}
	next, err := s.c.Ledger.State().Unit(to)
	if err != nil {
		return err
	}
	isOwn := s.c.Ledger.State().CentreOf(next.GetAuthority()) == s.c.Node.Centre
	if ended.GetUntilMillis() == 0 || next.GetUntilMillis() != 0 || !isOwn {
		return refusal
	}
	return nil
}

// toAssign returns the positions of the records that an assignment changes, in order.
func (s *Service) toAssign(ctx context.Context, a *registrypb.RecordAssignment, from string, numbers []string) ([]uint64, error) {
	if err := s.c.Records.CatalogueCurrent(ctx); err != nil {
		return nil, err
	}
	if err := s.c.Records.AssignmentsCurrent(ctx); err != nil {
		return nil, err
	}
	found := map[uint64]bool{}
	add := func(rec *registrypb.Record) error {
		switch {
		case !registry.Assignable(rec, a.GetUnit(), from):
			if slices.Contains(numbers, rec.GetNumber()) && registry.CurrentUnit(rec) != a.GetTo() {
				return message.New("transfer.other_unit", "record", rec.GetNumber(), "name", from).Wrap(rpc.ErrNotFound)
			}
		case from != a.GetTo() && registry.InTransfer(rec):
			return message.New("assignment.in_transfer", "record", rec.GetNumber(), "id", fmt.Sprintf("%x", rec.GetTransfer())).Wrap(registry.ErrTransferState)
		case from != a.GetTo() || registry.LastAssignment(rec).GetTradeSecrets() != a.GetTradeSecrets():
			found[rec.GetSeq()] = true
		}
		return nil
	}
	err := s.eachRelated(ctx, numbers, add)
	if len(numbers) == 0 {
		err = s.eachKept(ctx, from, add)
	}
	if err == nil && len(found) == 0 {
		if err = message.New("assignment.nothing", "name", from).Wrap(rpc.ErrState); a.GetTradeSecrets() {
			err = message.New("assignment.secrets_later").Wrap(err)
		}
	}
	return slices.Sorted(maps.Keys(found)), err
}

func (s *Service) eachKept(ctx context.Context, unit string, f func(*registrypb.Record) error) error {
	for filter := (catalogue.Filter{Authorities: s.c.Ledger.State().Kept(s.c.Node.Centre), Registrant: unit, Limit: call.MaxPageSize}); ; {
		rows, _, err := s.c.Catalogue.List(ctx, filter)
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
			if err == nil {
				err = f(rec)
			}
			if err != nil {
				return err
			}
		}
		filter.ToSeq = &rows[len(rows)-1].Seq
	}
}

// eachRelated visits records with their amendments, conversions, new scans and series. Those share content, so a division keeps them together.
func (s *Service) eachRelated(ctx context.Context, numbers []string, f func(*registrypb.Record) error) error {
	state, seen, seenSeries := s.c.Ledger.State(), map[string]bool{"": true}, map[[2]string]bool{}
	for queue := slices.Clone(numbers); len(queue) > 0; queue = queue[1:] {
		if seen[queue[0]] {
			continue
		}
		seen[queue[0]] = true
		rec, err := state.RecordByNumber(queue[0])
		if err != nil {
			return err
		}
		conversions, err := s.c.Records.ConversionsOf(ctx, rec)
		if err != nil {
			return err
		}
		if err := f(rec); err != nil {
			return err
		}
		for _, row := range conversions {
			queue = append(queue, row.Number)
		}
		linked := rec.GetScans()
		if x := rec.GetScanOf(); x != nil {
			linked = []uint64{x.GetSeq()}
		}
		for _, seq := range linked {
			other, err := state.RecordBySeq(seq)
			if err != nil {
				return err
			}
			queue = append(queue, other.GetNumber())
		}
		hidden, _ := s.c.Keys.OpenHidden(rec.GetContent().GetSealed()) // a purged record has none
		queue = append(queue, hidden.Fields[keyring.SealedConverts], rec.GetContent().GetAmendment().GetNumber(), rec.GetEnded().GetSuccessor(), rec.GetReplacedBy())
		if series := [2]string{rec.GetRegistrant(), rec.GetSeries()}; rec.GetSeries() != "" && !seenSeries[series] {
			seenSeries[series] = true
			versions, err := state.Versions(rec.GetRegistrant(), rec.GetSeries(), 0, 0)
			if err != nil {
				return err
			}
			for _, v := range versions {
				queue = append(queue, v.GetNumber())
			}
		}
	}
	return nil
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Successions_Assign_FullMethodName: call.CheckOf(s.CheckAssignment)}
}
