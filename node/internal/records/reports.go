package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// SealedForm is the name under which the form of an annual report is sealed with its record, for those who may add the reports up.
const SealedForm = "annual"

// MayReport refuses an annual report that could not be registered, before a byte is taken.
func MayReport(state *registry.State, sub *intake.Submission, id digest.Digest) error {
	for i := range sub.Records {
		rec := &sub.Records[i]
		if this := registry.Year(time.Now().UnixMilli()); rec.Report > this {
			return &intake.RuleError{Rule: intake.RuleForm, Item: "report", What: fmt.Sprintf("%d has not begun", rec.Report), Way: "report on a year that has"}
		}
		if rec.Amends != "" {
			old, err := state.RecordByNumber(rec.Amends)
			if err == nil && int(old.GetContent().GetReportYear()) != rec.Report {
				return &intake.RuleError{Rule: intake.RuleForm, Item: "amends", What: fmt.Sprintf("%s is not the same kind of registration, or for another year", rec.Amends),
					Way: "amend a record by a record, and an annual report by the report for the same year"}
			}
			continue // who may amend it is asked elsewhere
		}
		if rec.Report == 0 {
			continue
		}
		there, err := state.Report(uint32(rec.Report), sub.Registrant)
		if err == nil && string(there.GetSubmission()) != string(id.Bytes()) {
			return fmt.Errorf("%s for %d, number %s: %w", sub.Registrant, rec.Report, there.GetNumber(), registry.ErrReported)
		}
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return err
		}
	}
	return nil
}

// hasToReport reports whether a unit has to report for a year: it was in the authority's scope, and not as a volunteer, when the year ended,
// or is now if it has not. A unit that ended before has successors that do.
func (s *Service) hasToReport(u *registrypb.Unit, year uint32) (bool, error) {
	from := u.GetFromMillis()
	if u.GetVersion() == 0 { // nobody has said since when: since there is the network
		network, err := s.ledger.State().Network()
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
		if d, err := s.ledger.State().Divisions().Current(u.GetAuthority()); err == nil {
			v.Region = d.Code
		}
		rec, err := s.ledger.State().Report(req.GetYear(), u.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if err == nil {
			v.Number, v.RegisteredAtMillis = rec.GetNumber(), rec.GetRegisteredAtMillis()
			if hidden, err := s.Opener(caller, rec).OpenHidden(rec.GetContent().GetSealed()); err == nil {
				v.Form = hidden.Fields[SealedForm]
			}
		}
		reply.Units, room = append(reply.Units, v), room-proto.Size(v)
	}
	return reply, nil
}
