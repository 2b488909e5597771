package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// hasToReport reports whether a unit has to report for a year: it was in the authority's scope, and not as a volunteer, when the year ended,
// or is now if it has not. A unit that ended before has successors that do.
func (s *Service) hasToReport(u *registrypb.Unit, year uint32) (bool, error) {
	from := u.GetFromMillis()
	if u.GetVersion() == 0 { // nobody has said since when: since there is the network
		network, err := s.c.Ledger.State().Network()
		if err != nil {
			return false, err
		}
		from = network.GetFoundedAtMillis()
	}
	at := min(registry.EndOfYear(int(year)).UnixMilli(), time.Now().UnixMilli())
	return registry.Scope(u.GetScope()) != registry.Voluntary && from <= at && (u.GetUntilMillis() == 0 || u.GetUntilMillis() > at), nil
}

// Reports goes through the units that have to report.
func (s RegistrantsServer) Reports(ctx context.Context, req *nodepb.ReportsRequest) (*nodepb.ReportsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if year := req.GetYear(); year < 1949 || int(year) > registry.Year(time.Now().UnixMilli()) || req.GetLimit() > call.MaxPageSize {
		return nil, fmt.Errorf("reports of %d units for %d: want a year that has begun, and at most %d units: %w", req.GetLimit(), year, call.MaxPageSize, rpc.ErrInvalid)
	}
	all, err := s.Units(req.GetArea())
	if err != nil {
		return nil, err
	}
	reply, room := &nodepb.ReportsReply{}, call.MaxPageBytes
	for _, u := range all {
		due, err := s.hasToReport(u, req.GetYear())
		if err != nil {
			return nil, err
		}
		if !due || u.GetId() <= req.GetAfter() {
			continue
		}
		if room <= 0 || len(reply.GetUnits()) == int(cmp.Or(req.GetLimit(), call.MaxPageSize)) {
			reply.NextAfter = reply.GetUnits()[len(reply.GetUnits())-1].GetUnit().GetUnit().GetId()
			break
		}
		v := &nodepb.UnitReport{Unit: s.entryOf(caller, u)}
		if d, err := s.c.Ledger.State().Divisions().Current(u.GetAuthority()); err == nil {
			v.Region = d.Code
		}
		rec, err := s.c.Ledger.State().Report(req.GetYear(), u.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if err == nil {
			v.Number, v.RegisteredAtMillis = rec.GetNumber(), rec.GetRegisteredAtMillis()
			if hidden, err := s.c.Info.Opener(caller, rec).OpenHidden(rec.GetContent().GetSealed()); err == nil {
				v.Form = hidden.Fields[recordinfo.SealedForm]
			}
		}
		reply.Units, room = append(reply.Units, v), room-proto.Size(v)
	}
	return reply, nil
}
