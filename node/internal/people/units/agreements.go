package units

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Propose offers a unit an agreement. The one that it has binds until it has signed.
func (s RegistrantsServer) Propose(ctx context.Context, req *nodepb.ProposeUnitAgreementRequest) (*nodepb.UnitEntry, error) {
	d, err := s.draftProposal(ctx, req)
	if err != nil {
		return nil, err
	}
	return s.putUnit(ctx, d)
}

func (s *Service) draftProposal(ctx context.Context, req *nodepb.ProposeUnitAgreementRequest) (*draft, error) {
	d, err := s.draft(ctx, req.GetId(), registry.UnitProposed, "")
	if err != nil {
		return nil, err
	}
	d.unit.Proposal = &registrypb.UnitAgreement{
		Id: req.GetAgreement(), Version: d.unit.GetVersion(), UntilMillis: req.GetUntilMillis(), Use: req.GetUse(), Drills: req.GetDrills(),
		Retention: req.GetRetention(),
	}
	if req.GetCustody() != registry.CustodyDistributed {
		d.unit.Proposal.Custody = req.GetCustody()
	}
	return d, nil
}

// Agree takes a unit's signature under what was proposed to it.
func (s RegistrantsServer) Agree(ctx context.Context, req *nodepb.AgreeRequest) (*nodepb.UnitEntry, error) {
	d, err := s.draft(ctx, call.RegistrantOf(rpc.CallerOf(ctx).Subject), registry.UnitAgreed, "")
	if err != nil {
		return nil, err
	}
	if d.unit.GetProposal() == nil {
		return nil, fmt.Errorf("no agreement waits for %s: %w", d.unit.GetId(), rpc.ErrState)
	}
	d.unit.Agreement, d.unit.Proposal = proto.CloneOf(d.unit.GetProposal()), nil
	d.unit.Agreement.Signature = req.GetSignature()
	return s.putUnit(ctx, d)
}

// Withdraw ends a unit's agreement, and what was proposed. That permits less, so either side does it alone.
func (s RegistrantsServer) Withdraw(ctx context.Context, req *nodepb.ApplicationRequest) (*nodepb.UnitEntry, error) {
	id, err := unitMeant(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	d, err := s.draft(ctx, id, registry.UnitWithdrawn, req.GetReason())
	if err != nil {
		return nil, err
	}
	if d.unit.GetAgreement() == nil && d.unit.GetProposal() == nil {
		return nil, fmt.Errorf("%s has no agreement: %w", id, rpc.ErrState)
	}
	d.unit.Agreement, d.unit.Proposal = nil, nil
	return s.putUnit(ctx, d)
}

// Permits reports whether a unit's agreement lets the archive open its records without a request for use: within the node for a drill, or else to
// give them out. One that was signed with a key which was replaced since permits nothing: that may have been stolen.
func (s *Service) Permits(unit string, drill bool) (bool, error) {
	u, err := s.c.Ledger.State().Unit(unit)
	if errors.Is(err, registry.ErrNotFound) { // the keeper is an archive
		return false, nil
	}
	a := registry.Agreed(u, max(time.Now().UnixMilli(), s.c.Ledger.State().NowMillis()))
	if !a.GetUse() && !(drill && a.GetDrills()) {
		return false, err
	}
	r, err := s.c.Ledger.State().Registrant(unit)
	return err == nil && registry.SignedBy(r, registry.UnitAgreementStatement(unit, a), a.GetSignature()), err
}

// convertsHoldings reports the centre's own conversion of an item that the archive has custody of.
func (s *Service) convertsHoldings(rec *registrypb.Record) bool {
	o, err := recordinfo.OriginalOf(s.c.Ledger.State(), s.c.Keys, rec)
	return err == nil && o.Converted != 0 && o.Record.GetTransferredAtMillis() != 0
}

// Permitted refuses to give out records without a request for use unless the archive has custody of them, or their units permit that.
func (s *Service) Permitted(records []uint64) error {
	asked := map[string]bool{}
	for _, seq := range records {
		rec, err := s.c.Ledger.State().RecordBySeq(seq)
		if err != nil {
			return err
		}
		if rec.GetTransferredAtMillis() != 0 {
			continue
		}
		unit := registry.CurrentUnit(rec)
		if !asked[unit] {
			if asked[unit], err = s.Permits(unit, false); err != nil {
				return err
			}
		}
		if !asked[unit] && !s.convertsHoldings(rec) {
			return fmt.Errorf("%s, whose record %s is, has signed no agreement with its present key that permits this (`dengbei registrant agreement`); %w",
				unit, rec.GetNumber(), ErrNoUse)
		}
	}
	return nil
}

// DueUnitAgreements are those that end.
func (s *Service) DueUnitAgreements(now, horizon time.Time) (items []*nodepb.DueItem, _ error) {
	units, err := s.Units("")
	for _, u := range units {
		if a := registry.Agreed(u, now.UnixMilli()); a != nil && registry.Agreed(u, horizon.UnixMilli()) == nil {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "agreement", Subject: u.GetId(), UntilMillis: a.GetUntilMillis()},
				message.New("due.unit_agreement")))
		}
	}
	return items, err
}

// ErrNoUse is returned for a restore without an approved access request.
var ErrNoUse = fmt.Errorf("records are restored under a request for use that the archive has approved: make one with `dengbei use request`, "+
	"and name it with --use: %w", rpc.ErrDenied)
