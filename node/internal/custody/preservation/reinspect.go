package preservation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

const (
	reinspectPause = 10 * time.Minute // between two rounds
	looksAtOnce    = 64               // records in one question to the catalogue
	namedInDue     = 5
)

// reinspectJob inspects the records that are kept here on the schedule of the configuration (定期巡检). It has no memory of its own: when a record was
// last inspected stands in the registry, and the catalogue puts that into order.
func (s *Service) reinspectJob() job.Job {
	if s.cfg.Preservation.Every == 0 {
		return job.Job{}
	}
	limiter := replication.NewLimiter(s.cfg.Preservation.BytesPerSecond)
	pace := func(ctx context.Context, bytes int) error {
		if err := s.repos.Urgent.Wait(ctx); err != nil {
			return err
		}
		return limiter.Wait(ctx, bytes)
	}
	return job.Job{
		Name: "reinspect", Every: reinspectPause, Failure: job.Warn("records that are due for their inspection wait"),
		Run: job.Plain(func(ctx context.Context) error {
			_, err := s.ReinspectRound(ctx, time.Now, pace)
			return err
		}),
	}
}

// ReinspectRound inspects what is due, the record first whose last inspection is oldest, while the hours of the configuration last. It returns how
// many it did. One that cannot be inspected now is passed over until the next round; the error is that of the first.
func (s *Service) ReinspectRound(ctx context.Context, now func() time.Time, pace func(context.Context, int) error) (done int, first error) {
	var last catalogue.Look
	alarmed, told := false, false
	for {
		due, err := s.dueLooks(ctx, now(), last)
		if errors.Is(err, registry.ErrRebuilding) { // the next round finds them
			return done, first
		}
		if err != nil {
			return done, errors.Join(first, err)
		}
		if len(due) == 0 {
			s.inspected.Idle()
			return done, first
		}
		for _, last = range due {
			if recovering, err := s.repos.Recovering(); err != nil || recovering || !s.cfg.Preservation.Open(now()) {
				return done, errors.Join(first, err)
			}
			rec, err := s.ledger.State().RecordBySeq(last.Seq)
			if err != nil {
				return done, errors.Join(first, err)
			}
			if storage.NotDestroyed(rec) != nil {
				if err := s.catalogue.DropLook(ctx, last.Seq); err != nil {
					return done, errors.Join(first, err)
				}
				continue
			}
			began := now()
			o, err := s.reinspect(ctx, rec, ledger.SystemActor, "", began, pace)
			if ctx.Err() != nil {
				return done, ctx.Err()
			}
			if err != nil && !errors.Is(err, rpc.ErrLost) {
				if first == nil {
					first = message.New("about.record", "record", rec.GetNumber()).Wrap(err)
				}
				continue
			}
			done++
			s.countInspected(ctx, rec, began)
			if o.kind == life.FixityFailed && !alarmed { // the others are in the list of what is due
				if err == nil {
					err = fmt.Errorf("failed items: %s", strings.Join(ItemsWith(o.report, fournature.Fail), ", "))
				}
				s.incidents.Raise(alarm.Inspection, message.New("record.inspection_failed"), fmt.Errorf("%s: %w", rec.GetNumber(), err))
				alarmed = true
			}
			if o.unsettled && !alarmed && !told {
				s.incidents.Raise(alarm.Inspection, message.New("record.new_findings"), fmt.Errorf("%s: %s", rec.GetNumber(), o.note))
				told = true
			}
		}
	}
}

// dueLooks returns the next inspections that are too old, and then those that were dated by a clock that ran ahead.
func (s *Service) dueLooks(ctx context.Context, now time.Time, after catalogue.Look) ([]catalogue.Look, error) {
	due, err := s.catalogue.Looks(ctx, now.Add(-s.cfg.Preservation.Every).UnixMilli(), after, looksAtOnce)
	if err != nil || len(due) > 0 {
		return due, err
	}
	if tomorrow := max(now.UnixMilli(), s.ledger.State().NowMillis()) + (24 * time.Hour).Milliseconds(); after.At < tomorrow {
		after = catalogue.Look{At: tomorrow}
	}
	return s.catalogue.Looks(ctx, math.MaxInt64, after, looksAtOnce)
}

// Reinspect inspects a record that is kept, and notes what came of it: in the registry, and for the order of the next. An error matching
// [rpc.ErrLost] is such an outcome too; after any other nothing is known, and nothing is noted.
func (s *Service) Reinspect(ctx context.Context, rec *registrypb.Record, by string, now time.Time, pace func(context.Context, int) error) (*fournature.Report, error) {
	o, err := s.reinspect(ctx, rec, by, "", now, pace)
	return o.report, err
}

// outcome is what came of a re-inspection.
type outcome struct {
	report    *fournature.Report // nil if the record is lost
	kind      life.Event
	note      string
	unsettled bool // it has new findings that wait for an officer
}

// reinspect is [Service.Reinspect]. With a reason, by settles the new findings.
func (s *Service) reinspect(ctx context.Context, rec *registrypb.Record, by, reason string, now time.Time, pace func(context.Context, int) error) (outcome, error) {
	report, err := s.inspectKept(ctx, rec, pace)
	if ctx.Err() != nil {
		return outcome{}, ctx.Err()
	}
	o, lost := outcome{report: report, kind: life.FixityOK}, err != nil
	switch {
	case errors.Is(err, rpc.ErrLost):
		o.kind, o.note = life.FixityFailed, ledger.ClipNote(err.Error())
	case err != nil:
		return outcome{}, err
	default:
		o.note = fmt.Sprintf("inspection %s %s: %s", report.Scheme.Name, report.Scheme.Version, report.Overall)
		for _, r := range []fournature.Result{fournature.Fail, fournature.Warn} {
			if items := ItemsWith(report, r); len(items) > 0 {
				o.note += fmt.Sprintf("; %s %s", r, strings.Join(items, " "))
			}
		}
		if lost = report.Altered(); lost || slices.Contains(ItemsWith(report, fournature.Fail), "X-11") {
			o.kind = life.FixityFailed
		} else if err := s.judgeFindings(ctx, rec, &o, fournature.Confirmation{Officer: by, Reason: reason, At: now.UTC()}); err != nil {
			return outcome{}, err
		}
	}
	s.losses.Mark(rec, lost)
	if by == ledger.SystemActor && o.kind == life.FixityOK && s.isUnchanged(rec, o.note) {
		s.outbox.Pass(o.kind, ledger.AboutRecord(rec), o.note)
	} else {
		s.outbox.Note(o.kind, ledger.AboutRecord(rec), by, o.note)
	}
	look := catalogue.Look{Seq: rec.GetSeq(), At: now.UnixMilli(), Failed: o.kind == life.FixityFailed || o.unsettled}
	if err := s.catalogue.PutLook(ctx, look); err != nil {
		s.log.Warn("an inspection is made again", "number", rec.GetNumber(), "err", err)
	}
	return o, err
}

// isUnchanged reports whether an inspection has the result of the last one that is an event, or no findings if there is none.
func (s *Service) isUnchanged(rec *registrypb.Record, note string) bool {
	last, err := s.ledger.State().NewestEvent(rec.GetSeq(), life.FixityOK, life.FixityFailed)
	if errors.Is(err, registry.ErrNotFound) {
		return ledger.InspectionResult(note) == ledger.FlawlessResult
	}
	_, before := noteOf(s.keys, last)
	return ledger.InspectionResult(note) == ledger.InspectionResult(before)
}

// ItemsWith lists the items of a report with a result.
func ItemsWith(r *fournature.Report, result fournature.Result) (ids []string) {
	for i := range r.Items {
		if r.Items[i].Settled() == result {
			ids = append(ids, r.Items[i].ID)
		}
	}
	return ids
}

// LastLook tells the catalogue when a record of this centre was last inspected. Its bytes were read back when they were stored, too.
func LastLook(centre string, state *registry.State, keys *keyring.Keys, log *slog.Logger, rec *registrypb.Record) (catalogue.Look, bool) {
	if !state.Keeps(centre, rec) || storage.NotDestroyed(rec) != nil {
		return catalogue.Look{}, false
	}
	look := catalogue.Look{Seq: rec.GetSeq(), At: max(rec.GetRegisteredAtMillis(), rec.GetRelocatedAtMillis())}
	e, err := state.NewestEvent(rec.GetSeq(), life.FixityOK, life.FixityFailed)
	if err != nil && !errors.Is(err, registry.ErrNotFound) && !errors.Is(err, registry.ErrClosed) { // else the catalogue begins anew
		log.Warn("a record is inspected earlier than it has to be", "number", rec.GetNumber(), "err", err)
	}
	passes, _ := state.RecordPasses(rec.GetSeq(), life.FixityOK) // without them it is only inspected earlier
	// A counted pass has the result of the event before it.
	if at := max(e.GetAtMillis(), passes.LastMillis); at > look.At {
		look.At, look.Failed = at, e.GetKind() == string(life.FixityFailed) || isUnsettled(keys, e)
	}
	return look, true
}

// LookAgain makes a record due whose bytes have come back.
func (s *Service) LookAgain(number string) {
	ctx := context.Background()
	rec, err := s.ledger.State().RecordByNumber(number)
	if err == nil {
		var look catalogue.Look
		if look, _, err = s.catalogue.LastLook(ctx, rec.GetSeq()); err == nil && look.Failed {
			look.At = min(look.At, time.Now().Add(-s.cfg.Preservation.Every).UnixMilli())
			err = s.catalogue.PutLook(ctx, look)
		}
	}
	if err != nil {
		s.log.Warn("a record that has come back is inspected in its turn", "number", number, "err", err)
	}
}

// DueInspections are records that did not pass their last inspection.
func (s *Service) DueInspections(ctx context.Context) ([]*nodepb.DueItem, error) {
	failed, all, err := s.catalogue.FailedLooks(ctx, namedInDue)
	if err != nil || all == 0 {
		return nil, err
	}
	var numbers []string
	item := &nodepb.DueItem{Kind: "inspection", Subject: s.cfg.Centre, Count: uint32(min(all, 1<<31)), SinceMillis: failed[0].At}
	for _, l := range failed {
		rec, err := s.ledger.State().RecordBySeq(l.Seq)
		if err != nil {
			return nil, err
		}
		number := rec.GetNumber()
		item.Target = cmp.Or(item.GetTarget(), number) // the page of the first: there is no list of them
		if e, err := s.ledger.State().NewestEvent(l.Seq, life.FixityOK, life.FixityFailed); err == nil && isUnsettled(s.keys, e) {
			number += " (" + newFindings + ")"
		}
		numbers = append(numbers, number)
	}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.inspection", "list", strings.Join(numbers, ", ")))}, nil
}

// Inspect inspects a record of this centre because an officer wants to know.
func (s InspectionServer) Inspect(req *nodepb.ShowRecordRequest, stream nodepb.Records_InspectServer) error {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}
	rec, err := s.records.FindRecord(ctx, req)
	if err != nil {
		return err
	}
	if !s.ledger.State().Keeps(s.cfg.Centre, rec) {
		return fmt.Errorf("record %s lies at centre %s, have it inspected there: %w", rec.GetNumber(), rec.GetAuthority(), rpc.ErrElsewhere)
	}
	if err := s.records.WhollyWithin(ctx, rec); err != nil {
		return err
	}
	o, err := s.reinspect(ctx, rec, call.AccountOf(rpc.CallerOf(ctx).Subject), strings.TrimSpace(req.GetSettle()), time.Now(), nil)
	if errors.Is(err, rpc.ErrLost) {
		return fmt.Errorf("%w; %w", err, ledger.LostRemedy())
	}
	if err != nil {
		return err
	}
	text, err := o.report.Encode()
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(text, ingest.ReportPiece) {
		if err := stream.Send(&nodepb.ReportReply{Report: piece}); err != nil {
			return err
		}
	}
	return nil
}
