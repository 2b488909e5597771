package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// Records implements [nodepb.ImportChecksServer].
func (s Server) Records(ctx context.Context, req *nodepb.ImportRequest) (*nodepb.ImportRecords, error) {
	t, err := s.find(ctx, req.GetId())
	if err != nil {
		return nil, err
	}
	all, err := s.inForceOf(ctx, t)
	if err != nil {
		return nil, err
	}
	changed, err := s.changedRecords(t)
	return &nodepb.ImportRecords{InForce: uint64(len(all)), Changed: changed}, err
}

// inForceOf returns the numbers of the records of an import's source that are in force. A blocked one is left to its purge.
func (s *Service) inForceOf(ctx context.Context, t *task) (numbers []string, _ error) {
	if err := s.index.catchUpFor(ctx); err != nil {
		return nil, err
	}
	records, err := s.index.recordsOf(t.id)
	for _, rec := range records {
		if recordinfo.StandingOf(rec).InForce() {
			numbers = append(numbers, rec.GetNumber())
		}
	}
	return numbers, err
}

// changedRecords returns the numbers of the records in force in which the plan lists an item as changed.
func (s *Service) changedRecords(t *task) (numbers []string, _ error) {
	now, listed := t.current(), map[string]bool{"": true}
	if !now.planned() {
		return nil, nil
	}

	err := eachProblem(now.plan, &nodepb.ListImportProblemsRequest{Kind: importplan.KindChanged}, func(p *nodepb.ImportProblem) {
		if !listed[p.GetRecord()] && s.isInForce(p.GetRecord()) {
			numbers = append(numbers, p.GetRecord())
		}
		listed[p.GetRecord()] = true
	})
	slices.Sort(numbers)
	return numbers, err
}

func (s *Service) isInForce(number string) bool {
	rec, err := s.c.Ledger.State().RecordByNumber(number)
	return err == nil && rec.GetImport() != nil && recordinfo.StandingOf(rec).InForce()
}

// CheckCancel refuses a request that would not tell the second officer the truth.
func (s *Service) CheckCancel(ctx context.Context, req *nodepb.CancelImportRequest) error {
	t, err := s.toCancel(ctx, req)
	if err != nil {
		return err
	}
	now, err := Server{Service: s}.Records(ctx, &nodepb.ImportRequest{Id: t.id})
	if err != nil {
		return err
	}

	count, named := now.GetInForce(), req.GetOnly()
	if len(named) > 0 {
		count = uint64(len(named))
	}
	switch {
	case count == 0:
		return message.New("imports.nothing_to_cancel").Wrap(rpc.ErrState)
	case count != req.GetRecords(), slices.ContainsFunc(named, func(number string) bool { return !slices.Contains(now.GetChanged(), number) }):
		return errPlanChanged
	}
	return nil
}

func (s *Service) toCancel(ctx context.Context, req *nodepb.CancelImportRequest) (*task, error) {
	t, err := s.find(ctx, req.GetId())
	switch reason := strings.TrimSpace(req.GetReason()); {
	case err != nil:
		return nil, err
	case reason == "" || utf8.RuneCountInString(reason) > maxReasonLength:
		return nil, message.New("imports.reason", "n", fmt.Sprint(maxReasonLength)).Wrap(rpc.ErrInvalid)
	case req.GetName() != t.current().Settings.GetName():
		return nil, errPlanChanged
	}
	return t, nil
}

// Cancel implements [nodepb.ImportChecksServer]. If it stops halfway, the same request for the remaining records finishes it.
func (s Server) Cancel(ctx context.Context, req *nodepb.CancelImportRequest) (*nodepb.ImportStatus, error) {
	t, err := s.toCancel(ctx, req)
	if err != nil {
		return nil, err
	}
	if call.Approver(ctx) == "" {
		return nil, fmt.Errorf("cancel import %s without a second officer: %w", t.id, rpc.ErrDenied)
	}

	defer s.wake()
	if err := t.hold(ctx, func() error { return s.cancel(ctx, t, req) }); err != nil {
		return nil, err
	}
	return s.status(t), nil
}

func (s *Service) cancel(ctx context.Context, t *task, req *nodepb.CancelImportRequest) (err error) {
	if err := s.catchUp(ctx); err != nil { // records in flight are registered first
		return err
	}
	numbers := req.GetOnly()
	if len(numbers) == 0 {
		if numbers, err = s.inForceOf(ctx, t); err != nil {
			return err
		}
	}

	if err := s.c.Records.CatalogueCurrent(ctx); err != nil { // it knows their conversions
		return err
	}

	// The approval goes first: after a crash it must not bring the cancelled items in again.
	if err := t.replan(func(st *state) { st.Approval = approval{} }); err != nil {
		return err
	}
	for _, number := range numbers {
		if !s.isInForce(number) {
			continue
		}
		if err := s.cancelWithScans(ctx, number, req.GetReason()); err != nil {
			return err
		}
	}
	return nil
}

// cancelWithScans cancels a record last, so that a repeated request still finds its scans and the centre's conversions.
func (s *Service) cancelWithScans(ctx context.Context, number, reason string) error {
	rec, err := s.c.Ledger.State().RecordByNumber(number)
	if err != nil {
		return err
	}
	lineage := s.c.Ledger.State().Lineage()
	var scans []*registrypb.Record
	for _, x := range lineage.Scans(rec) {
		if x.Own {
			scans = append(scans, x.Record)
		}
	}
	conversions, err := s.c.Records.ConversionRecords(ctx, rec)
	if err := errors.Join(lineage.Err(), err); err != nil {
		return err
	}
	conversions = slices.DeleteFunc(conversions, func(x *registrypb.Record) bool {
		o, _ := s.c.Lists.Original(x) // what is not known to be the centre's stays
		return o.Converted == 0
	})

	for _, x := range append(slices.Concat(conversions, scans), rec) {
		if !recordinfo.StandingOf(x).InForce() {
			continue
		}
		if err := s.c.Records.CancelImported(ctx, x.GetNumber(), reason); err != nil {
			return err
		}
	}
	return nil
}

// mayReturn reports whether an item that is no longer in force is imported again without an answer.
func (v *standings) mayReturn(rec *registrypb.Record, ordinal int) bool {
	if standing := recordinfo.ItemStanding(rec, ordinal); standing.Decisive().Reason != recordinfo.Cancelled || standing.Gone() {
		return false
	}

	again, known := v.cancelled[rec.GetSeq()]
	if !known {
		again = v.c.Records.IsCancelledWithImport(rec)
		v.cancelled[rec.GetSeq()] = again
	}
	return again
}

// isWithheld reports whether an item has a secrecy mark that was found after its registration, and that nobody has cleared.
func (v *standings) isWithheld(rec *registrypb.Record, ordinal int) (_ bool, err error) {
	withheld, known := v.withheld[rec.GetSeq()]
	if !known {
		if withheld, err = v.c.Search.Withheld(v.ctx, rec); err != nil {
			return false, err
		}
		v.withheld[rec.GetSeq()] = withheld
	}
	return withheld.Has(ordinal), nil
}

// withheldParam marks the problem of such an item. No answer in an import lets it in, since its new record would show it.
const withheldParam = "withheld"

func errWithheld(number string) *message.Message {
	return message.New("imports.withheld", "record", number)
}

// replaced returns the words for a record's title that name the newest cancelled record with one of its items, or "". Without them an
// unchanged source would give the very submission that was cancelled.
func (r *run) replaced(items []*importplan.Item) (string, error) {
	var newest *registrypb.Record
	for _, it := range items {
		e, err := r.index.find(it.Key)
		if err == nil && e.ordinal > 0 && (newest == nil || e.seq > newest.GetSeq()) {
			newest, err = r.c.Ledger.State().RecordBySeq(e.seq)
		}
		if err != nil {
			return "", err
		}
	}

	if newest.GetEnded() == nil {
		return "", nil
	}
	return "（原登记号 " + newest.GetNumber() + "）", nil
}
