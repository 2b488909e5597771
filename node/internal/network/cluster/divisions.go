package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/divisionlist"
)

// What a second officer can be asked to read, in rows.
const (
	maxListedAdditions = 20
	maxChangedRows     = 60
)

// DivisionsServer answers the calls of the Divisions service.
type DivisionsServer struct {
	nodepb.UnimplementedDivisionsServer
	*Service
}

// List returns the table as this node has it.
func (s DivisionsServer) List(_ context.Context, req *nodepb.ListDivisionsRequest) (*nodepb.ListDivisionsReply, error) {
	state := s.ledger.State()
	table, stored := state.Divisions(), state.DivisionState()
	reply := &nodepb.ListDivisionsReply{Sequence: stored.GetSequence(), Divisions: stored.GetRows(), Waiting: stored.GetWaiting(), Former: stored.GetFormer()}
	reply.Closed = map[string]string{}
	for _, c := range stored.GetClosures() {
		if code := c.GetAcceptance().GetCode(); code != "" {
			reply.Closed[code] = table.CentreOf(code)
		}
	}
	if !req.GetRegisteredOnly() {
		reply.Divisions = nil
		for _, d := range table.All() {
			reply.Divisions = append(reply.Divisions, d.Row())
		}
	}
	if area := req.GetArea(); area != "" {
		if _, err := table.Of(area); err != nil {
			return nil, err
		}
		reply.Divisions = slices.DeleteFunc(reply.Divisions, func(d *registrypb.Division) bool {
			return d.GetCode() != area && !table.Supervises(area, d.GetCode())
		})
	}
	var err error
	reply.Moves, err = s.moves(stored.GetWaiting(), stored.GetConsented())
	return reply, err
}

// moves returns the members that rows would move. Rows that no longer fit the table move nobody.
func (s *Service) moves(rows []*registrypb.Division, consented []string) (all []*nodepb.DivisionMove, _ error) {
	if len(rows) == 0 {
		return nil, nil
	}
	state := s.ledger.State()
	members, err := state.Members()
	if err != nil {
		return nil, err
	}
	now := state.Divisions()
	next, unfit := now.With(rows)
	for _, m := range members {
		if id, code := registry.MemberID(m), m.GetCode(); unfit == nil && now.Moves(next, code) {
			all = append(all, &nodepb.DivisionMove{
				Code: code, From: now.Place(code), To: next.Place(code), Consented: id == s.CAHolder() || slices.Contains(consented, id),
			})
		}
	}
	return all, nil
}

// Preview compares a list or rows with the table, and makes the request that imports the difference.
func (s DivisionsServer) Preview(ctx context.Context, req *nodepb.PreviewDivisionsRequest) (*nodepb.PreviewDivisionsReply, error) {
	if (len(req.GetList()) == 0) == (len(req.GetRows()) == 0) {
		return nil, fmt.Errorf("give either a list that is not empty, or rows: %w", rpc.ErrInvalid)
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	table := s.ledger.State().Divisions()
	changes, err := divisionlist.Edit(table, req.GetRows())
	if len(req.GetList()) > 0 {
		changes, err = divisionlist.Compare(ctx, table, req.GetList(), req.GetArea())
	}
	if err != nil {
		return nil, fmt.Errorf("%v: %w", err, rpc.ErrInvalid)
	}
	reply := &nodepb.PreviewDivisionsReply{Added: changes.Added, Changed: changes.Changed, Absent: changes.Absent, Split: changes.Split}
	if reply.Request, err = importRequest(changes); err != nil {
		return nil, err
	}
	reply.Moves, err = s.moves(changes.Rows(), nil)
	return reply, err
}

func importRequest(c divisionlist.Changes) (*nodepb.ImportDivisionsRequest, error) {
	switch {
	case len(c.Changed) > maxChangedRows:
		return nil, fmt.Errorf("%d existing divisions would change, and a second officer reviews at most %d at once: import one area at a time: %w",
			len(c.Changed), maxChangedRows, rpc.ErrInvalid)
	case len(c.Rows()) == 0:
		return nil, nil
	case len(c.Added) <= maxListedAdditions:
		return &nodepb.ImportDivisionsRequest{Rows: c.Rows()}, nil
	}
	additions, err := proto.MarshalOptions{Deterministic: true}.Marshal(&registrypb.DivisionRows{Rows: c.Added})
	return &nodepb.ImportDivisionsRequest{Rows: c.Changed, Additions: additions, AdditionsCount: uint32(len(c.Added))}, err
}

// CheckImport checks a request for [DivisionsServer.Import].
func (s *Service) CheckImport(ctx context.Context, req *nodepb.ImportDivisionsRequest) error {
	rows, err := s.importedRows(ctx, req)
	if err != nil {
		return err
	}
	c, err := s.divisionsCommand(rows)
	if err != nil {
		return err
	}
	return s.ledger.Check(c)
}

// importedRows returns the rows of a request, or why this centre cannot import them now. It changes nothing.
func (s *Service) importedRows(ctx context.Context, req *nodepb.ImportDivisionsRequest) ([]*registrypb.Division, error) {
	if _, err := s.CA(ctx); err != nil {
		return nil, err
	}
	table, additions := s.ledger.State().Divisions(), &registrypb.DivisionRows{}
	if err := proto.Unmarshal(req.GetAdditions(), additions); err != nil || len(additions.GetRows()) != int(req.GetAdditionsCount()) {
		return nil, fmt.Errorf("the additions are not the %d divisions that the request states: %w", req.GetAdditionsCount(), rpc.ErrInvalid)
	}
	for _, row := range additions.GetRows() {
		if old, err := table.Of(row.GetCode()); err == nil && !proto.Equal(old.Row(), row) { // the second officer has not seen this row
			return nil, fmt.Errorf("division %s is not new: preview the list again: %w", row.GetCode(), rpc.ErrInvalid)
		}
	}
	rows := slices.Concat(req.GetRows(), additions.GetRows())
	if req.GetWithdraw() != (len(rows) == 0) {
		return nil, fmt.Errorf("give either rows, or withdraw: %w", rpc.ErrInvalid)
	}
	if _, err := table.With(rows); err != nil {
		return nil, fmt.Errorf("%v: %w", err, rpc.ErrInvalid)
	}
	slices.SortFunc(rows, func(a, b *registrypb.Division) int { return cmp.Compare(a.GetCode(), b.GetCode()) })
	return rows, nil
}

// Import signs a change of the table.
func (s DivisionsServer) Import(ctx context.Context, req *nodepb.ImportDivisionsRequest) (*nodepb.DivisionChangeReply, error) {
	_, done, err := s.order(ctx, s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	defer done()
	rows, err := s.importedRows(ctx, req)
	if err == nil {
		err = s.changeDivisions(ctx, rows)
	}
	if err != nil {
		return nil, err
	}
	return s.divisionChange()
}

func (s *Service) divisionsCommand(rows []*registrypb.Division) (_ *registrypb.Command, err error) {
	c := &registrypb.ChangeDivisions{Sequence: s.ledger.State().DivisionState().GetSequence() + 1, Rows: rows, KeepNames: true}
	c.By, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.DivisionsStatement(origin, c) })
	return &registrypb.Command{Kind: &registrypb.Command_ChangeDivisions{ChangeDivisions: c}}, err
}

// changeDivisions is called with s.orders held.
func (s *Service) changeDivisions(ctx context.Context, rows []*registrypb.Division) error {
	c, err := s.divisionsCommand(rows)
	if err == nil {
		_, err = s.ledger.ProposeOne(ctx, c)
	}
	return err
}

func (s *Service) divisionChange() (*nodepb.DivisionChangeReply, error) {
	stored := s.ledger.State().DivisionState()
	moves, err := s.moves(stored.GetWaiting(), stored.GetConsented())
	return &nodepb.DivisionChangeReply{Sequence: stored.GetSequence(), Moves: moves}, err
}

// ownMove returns the move that waits for this centre's consent, or nil.
func (s *Service) ownMove(stored *registrypb.DivisionState) (*nodepb.DivisionMove, error) {
	moves, err := s.moves(stored.GetWaiting(), stored.GetConsented())
	for _, m := range moves {
		if m.GetCode() == s.cfg.Centre && !m.GetConsented() {
			return m, nil
		}
	}
	return nil, err
}

// CheckConsent checks a request for [DivisionsServer.Consent].
func (s *Service) CheckConsent(ctx context.Context, req *nodepb.ConsentDivisionsRequest) error {
	_, err := s.consentedState(ctx, req)
	return err
}

// consentedState returns the state that a request consents to, or why it does not describe the move that waits. It changes nothing.
func (s *Service) consentedState(ctx context.Context, req *nodepb.ConsentDivisionsRequest) (*registrypb.DivisionState, error) {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	stored := s.ledger.State().DivisionState()
	move, err := s.ownMove(stored)
	switch {
	case err != nil:
		return nil, err
	case move == nil:
		return nil, fmt.Errorf("no change of the divisions waits for the consent of centre %s: %w", s.cfg.Centre, rpc.ErrState)
	case req.GetSequence() != stored.GetSequence() || req.GetPlace() != move.GetTo():
		return nil, fmt.Errorf("change %d waits now, and moves this centre to %s: %w", stored.GetSequence(), move.GetTo(), rpc.ErrState)
	}
	return stored, nil
}

// Consent signs this centre's consent to its move.
func (s DivisionsServer) Consent(ctx context.Context, req *nodepb.ConsentDivisionsRequest) (*nodepb.DivisionChangeReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	stored, err := s.consentedState(ctx, req)
	if err != nil {
		return nil, err
	}
	c := &registrypb.ConsentDivisions{Sequence: stored.GetSequence()}
	c.Code, c.Signature, err = s.keys.SignStatement(func(origin string) []byte { return registry.DivisionConsentStatement(origin, s.serverID, stored) })
	if err != nil {
		return nil, err
	}
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_ConsentDivisions{ConsentDivisions: c}}); err != nil {
		return nil, err
	}
	return s.divisionChange()
}

// DueMoves is the move of this centre that waits for its consent.
func (s *Service) DueMoves(_, _ time.Time) ([]*nodepb.DueItem, error) {
	move, err := s.ownMove(s.ledger.State().DivisionState())
	if move == nil {
		return nil, err
	}
	return []*nodepb.DueItem{call.Remind(&nodepb.DueItem{Kind: "division", Subject: move.GetTo()},
		message.New("due.division"))}, nil
}
