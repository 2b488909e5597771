package amendment

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Server is the gRPC service Amendments.
type Server struct {
	nodepb.UnimplementedAmendmentsServer
	*Service
}

// Limits of what is shown of a comparison.
const (
	defaultPage   = 100
	maxDetails    = 50 // fields of an item, and likewise files
	maxValueBytes = 1000
)

// amended is a record with what its amendment does to it.
type amended struct {
	comparison
	record  *registrypb.Record
	outcome string
	by      visibility.Item // what holds for all items of the amendment
}

// Compare implements [nodepb.AmendmentsServer].
func (s Server) Compare(ctx context.Context, req *nodepb.CompareAmendmentRequest) (*nodepb.AmendmentComparison, error) {
	if err := call.RequireOwnCentre(ctx, s.c.Centre); err != nil {
		return nil, err
	}
	id, err := call.ParseID(req.GetId())
	if err != nil {
		return nil, err
	}

	var all []amended
	registered, err := recordinfo.RecordsOf(s.c.Ledger.State(), s.c.Centre, id)
	if err == nil {
		all, err = s.amendedByRecords(ctx, registered)
	} else if errors.Is(err, registry.ErrNotFound) {
		all, err = s.amendedBySubmission(ctx, id)
	}
	if err != nil {
		return nil, err
	}
	return pageOf(all, visibility.CallerOf(ctx, s.c.Ledger.State(), visibility.Look), req), nil
}

func (s *Service) amendedBySubmission(ctx context.Context, id digest.Digest) (all []amended, _ error) {
	state, err := s.c.Quarantine.Load(id)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, message.New("about.submission", "id", id.Hex()).Wrap(rpc.ErrNotFound)
	} else if err != nil {
		return nil, err
	}
	if hold, err := s.c.Leftovers.HoldOn(id); hold != nil {
		return nil, hold.Why().Wrap(registry.ErrBlocked)
	} else if err != nil {
		return nil, err
	}

	// Nothing is parsed or quoted before the inspection has passed it: it may be classified.
	waits := slices.Contains([]intake.Phase{intake.Inspected, intake.Accepted, intake.Snapshotted}, state.Phase)
	if !waits || state.Inspection == string(fournature.Fail) || state.Inspection == string(fournature.Pending) && !s.asksOnlyAboutItems(id) {
		return nil, message.New("amendment.not_inspected").Wrap(rpc.ErrState)
	}

	err = s.c.Quarantine.Recall(ctx, id, func(sub *intake.Submission) (err error) {
		for i := range sub.Records {
			if sub.Records[i].Amends == "" {
				continue
			}
			a := amended{by: visibility.Item{Authority: sub.Authority, Keeper: sub.Registrant}}
			if a.record, err = s.c.Ledger.State().RecordByNumber(sub.Records[i].Amends); err != nil {
				return err
			}
			a.outcome = outcomeFor(a.record)
			continued, err := s.c.Continuity.Submitted(ctx, id, sub, i, false)
			if err != nil {
				return err
			}
			a.comparison = compare(continued)
			all = append(all, a)
		}
		return nil
	})
	return all, err
}

// asksOnlyAboutItems reports whether nothing but check 1-8 holds a submission up. Its officer needs the comparison to answer that.
func (s *Service) asksOnlyAboutItems(id digest.Digest) bool {
	encoded, err := s.c.Quarantine.Report(id)
	if err != nil {
		return false
	}
	report, err := fournature.ParseReport(encoded)
	if err != nil {
		return false
	}

	var blocking []string
	for _, check := range report.Items {
		if check.Blocking && check.Settled() == fournature.Open {
			blocking = append(blocking, check.ID)
		}
	}
	return slices.Equal(blocking, []string{"1-8"})
}

func (s *Service) amendedByRecords(ctx context.Context, records []*registrypb.Record) (all []amended, err error) {
	state := s.c.Ledger.State()
	for _, rec := range records {
		if !state.Keeps(s.c.Centre, rec) {
			return nil, message.New("about.record", "record", rec.GetNumber()).Wrap(rpc.ErrElsewhere)
		}
		if rec.GetContent().GetAmendment() == nil {
			continue
		}

		a := amended{by: visibility.In(rec), outcome: outcomeLeave}
		if a.record, err = state.RecordBySeq(rec.GetContent().GetAmendment().GetSeq()); err != nil {
			return nil, err
		}
		if len(registry.RemainingItems(a.record)) > 0 || a.record.GetWithdrawnAtMillis() != 0 {
			a.outcome = outcomeStay
		} else if s.c.Continuity.AwaitsRemaining(rec, a.record) {
			a.outcome = outcomeReturn
		}
		continued, err := s.c.Continuity.Registered(ctx, rec)
		if err != nil {
			return nil, err
		}
		a.comparison = compare(continued)
		all = append(all, a)
	}
	return all, nil
}

func pageOf(all []amended, caller visibility.Caller, req *nodepb.CompareAmendmentRequest) *nodepb.AmendmentComparison {
	reply := &nodepb.AmendmentComparison{}
	limit := int(min(cmp.Or(req.GetLimit(), defaultPage), call.MaxPageSize))
	place, sizeBytes := uint32(0), 0

	for _, a := range all {
		var toCheck, others []difference
		for _, d := range slices.Concat(a.leftOut, a.changed, a.added) {
			if d.needsCheck() {
				toCheck = append(toCheck, d)
			} else {
				others = append(others, d)
			}
		}

		reply.Records = append(reply.Records, &nodepb.AmendedRecord{
			Number: a.record.GetNumber(), Added: uint32(len(a.added)), Changed: uint32(len(a.changed)), Unchanged: uint32(a.unchanged),
			LeftOut: uint32(len(a.leftOut)), Uncompared: a.uncompared, Outcome: a.outcome, ToCheck: uint32(len(toCheck)),
		})
		for _, d := range slices.Concat(toCheck, others) {
			switch {
			case place < req.GetOffset():
			case len(reply.Differences) == limit || sizeBytes > call.MaxPageBytes:
				reply.NextOffset = cmp.Or(reply.NextOffset, place)
			default:
				v := a.view(d, caller)
				reply.Differences, sizeBytes = append(reply.Differences, v), sizeBytes+proto.Size(v)
			}
			place++
		}
	}
	return reply
}

func (a amended) view(d difference, caller visibility.Caller) *nodepb.ItemDifference {
	v := &nodepb.ItemDifference{Kind: d.kind}
	if d.earlier != nil && (d.before != nil || d.needsCheck()) {
		v.Item = d.earlier.ID().String()
	}
	if d.before != nil {
		v.Closed = !caller.Decide(visibility.Of(d.earlier.Record, d.earlier.Ordinal, d.before)).Allows(visibility.Description)
	}
	v.Guessed, v.Destroyed, v.KeptScans, v.FilesConflict = d.guessed, d.destroyed, uint32(d.scans), d.filesConflict
	if d.after != nil {
		v.Closed = v.Closed || !caller.Decide(a.by.With(0, d.after)).Allows(visibility.Description)
	}
	if v.Closed {
		return v
	}

	named, fields, files := cmp.Or(d.before, d.after), d.fields(), d.files()
	v.Code, v.Title = named.Code, named.Title
	v.Fields, v.Files = fields[:min(len(fields), maxDetails)], files[:min(len(files), maxDetails)]
	v.More = uint32(len(fields) - len(v.Fields) + len(files) - len(v.Files))
	for _, c := range d.kept[:min(len(d.kept), maxDetails)] {
		v.Kept = append(v.Kept, &nodepb.FieldDifference{Name: c.Name, Before: c.To, After: c.From})
	}
	for _, f := range slices.Concat(v.Fields, v.Kept) {
		f.Before, f.After = call.Clip(f.Before, maxValueBytes), call.Clip(f.After, maxValueBytes)
	}
	return v
}
