package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/fournature"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

const (
	patrolPause = 10 * time.Minute // between two rounds
	looksAtOnce = 64               // records in one question to the catalogue
	namedInDue  = 5
)

// reinspectJob inspects the records that are kept here on the schedule of the configuration (定期巡检). It has no memory of its own: when a record was
// last inspected stands in the registry, and the catalogue puts that into order.
func (n *Node) reinspectJob() job.Job {
	if n.cfg.Preservation.Every == 0 {
		return job.Job{}
	}
	limiter := replication.NewLimiter(n.cfg.Preservation.BytesPerSecond)
	pace := func(ctx context.Context, bytes int) error {
		if err := n.keeper.urgent.Wait(ctx); err != nil {
			return err
		}
		return limiter.Wait(ctx, bytes)
	}
	return job.Job{
		Name: "reinspect", Every: patrolPause, Failure: job.Warn("records that are due for their inspection wait"),
		Run: job.Plain(func(ctx context.Context) error {
			_, err := n.patrolRound(ctx, time.Now, pace)
			return err
		}),
	}
}

// patrolRound inspects what is due, the record first whose last inspection is oldest, while the hours of the configuration last. It returns how
// many it did. One that cannot be inspected now is passed over until the next round; the error is that of the first.
func (n *Node) patrolRound(ctx context.Context, now func() time.Time, pace func(context.Context, int) error) (done int, first error) {
	var last catalogue.Look
	alarmed := false
	for {
		due, err := n.catalogue.Looks(ctx, now().Add(-n.cfg.Preservation.Every).UnixMilli(), last, looksAtOnce)
		if err != nil || len(due) == 0 {
			return done, errors.Join(first, err)
		}
		for _, last = range due {
			if recovering, err := n.keeper.Recovering(); err != nil || recovering || !n.cfg.Preservation.Open(now()) {
				return done, errors.Join(first, err)
			}
			rec, err := n.ledger.state().RecordBySeq(last.Seq)
			if err != nil {
				return done, errors.Join(first, err)
			}
			if thereIs(rec) != nil {
				if err := n.catalogue.DropLook(ctx, last.Seq); err != nil {
					return done, errors.Join(first, err)
				}
				continue
			}
			report, err := n.look(ctx, rec, nobody, now(), pace)
			if ctx.Err() != nil {
				return done, ctx.Err()
			}
			if err != nil && !errors.Is(err, rpc.ErrLost) {
				if first == nil {
					first = fmt.Errorf("record %s: %w", rec.GetNumber(), err)
				}
				continue
			}
			done++
			if err == nil && report.Overall == fournature.Fail {
				err = fmt.Errorf("failed items: %s", strings.Join(itemsWith(report, fournature.Fail), ", "))
			}
			if err != nil && !alarmed { // the others are in the list of what is due
				n.incidents.Raise(alarm.Inspection, "a record that is kept here does not pass its inspection", fmt.Errorf("%s: %w", rec.GetNumber(), err))
				alarmed = true
			}
		}
	}
}

// look inspects a record that is kept, and notes what came of it: as an event in the registry, and for the order of the next. An error matching
// [rpc.ErrLost] is such an outcome too; after any other nothing is known, and nothing is noted.
func (n *Node) look(ctx context.Context, rec *registrypb.Record, by string, now time.Time, pace func(context.Context, int) error) (*fournature.Report, error) {
	report, err := n.inspectKept(ctx, rec, pace)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	kind, note, lost := life.FixityOK, "", err != nil
	switch {
	case errors.Is(err, rpc.ErrLost):
		kind, note = life.FixityFailed, clipNote(err.Error())
	case err != nil:
		return nil, err
	default:
		note = fmt.Sprintf("inspection %s %s: %s", report.Scheme.Name, report.Scheme.Version, report.Overall)
		for _, r := range []fournature.Result{fournature.Fail, fournature.Warn} {
			if items := itemsWith(report, r); len(items) > 0 {
				note += fmt.Sprintf("; %s %s", r, strings.Join(items, " "))
			}
		}
		if failed := itemsWith(report, fournature.Fail); len(failed) > 0 {
			kind, lost = life.FixityFailed, slices.Contains(failed, "1-1a") || slices.Contains(failed, "2-7")
		}
	}
	n.noteLoss(rec, lost)
	n.journal.Note(kind, aboutRecord(rec), by, note)
	look := catalogue.Look{Seq: rec.GetSeq(), At: now.UnixMilli(), Failed: kind == life.FixityFailed}
	if err := n.catalogue.PutLook(ctx, look); err != nil {
		n.log.Warn("an inspection is made again", "number", rec.GetNumber(), "err", err)
	}
	return report, err
}

// clipNote keeps a note within what an event may take.
func clipNote(s string) string {
	const length = 2000
	return strings.ToValidUTF8(s[:min(len(s), length)], "")
}

// itemsWith lists the items of a report with a result.
func itemsWith(r *fournature.Report, result fournature.Result) (ids []string) {
	for i := range r.Items {
		if r.Items[i].Settled() == result {
			ids = append(ids, r.Items[i].ID)
		}
	}
	return ids
}

// lastLook tells the catalogue when a record of this centre was last inspected. Its bytes were read back when they were stored, too.
func (n *Node) lastLook(rec *registrypb.Record) (catalogue.Look, bool) {
	if !n.isOwn(rec) || thereIs(rec) != nil {
		return catalogue.Look{}, false
	}
	look := catalogue.Look{Seq: rec.GetSeq(), At: max(rec.GetRegisteredAtMillis(), rec.GetRelocatedAtMillis())}
	e, err := n.ledger.state().NewestEvent(rec.GetSeq(), life.FixityOK, life.FixityFailed)
	if err != nil && !errors.Is(err, registry.ErrNotFound) && !errors.Is(err, registry.ErrClosed) { // else the catalogue begins anew
		n.log.Warn("a record is inspected earlier than it has to be", "number", rec.GetNumber(), "err", err)
	}
	if e.GetAtMillis() > look.At {
		look.At, look.Failed = e.GetAtMillis(), e.GetKind() == string(life.FixityFailed)
	}
	return look, true
}

// lookAgain makes a record due whose bytes have come back.
func (n *Node) lookAgain(number string) {
	ctx := context.Background()
	rec, err := n.ledger.state().RecordByNumber(number)
	if err == nil {
		var look catalogue.Look
		if look, _, err = n.catalogue.LastLook(ctx, rec.GetSeq()); err == nil && look.Failed {
			look.At = min(look.At, time.Now().Add(-n.cfg.Preservation.Every).UnixMilli())
			err = n.catalogue.PutLook(ctx, look)
		}
	}
	if err != nil {
		n.log.Warn("a record that has come back is inspected in its turn", "number", number, "err", err)
	}
}

// dueInspections are records that did not pass their last inspection.
func (n *Node) dueInspections(ctx context.Context) ([]*nodepb.DueItem, error) {
	failed, all, err := n.catalogue.FailedLooks(ctx, namedInDue)
	if err != nil || all == 0 {
		return nil, err
	}
	var numbers []string
	for _, l := range failed {
		rec, err := n.ledger.state().RecordBySeq(l.Seq)
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, rec.GetNumber())
	}
	return []*nodepb.DueItem{{Kind: "inspection", Subject: n.cfg.Centre, Count: uint32(min(all, 1<<31)), SinceMillis: failed[0].At,
		Text: fmt.Sprintf("records that did not pass their inspection (长期保存), such as %s: see `dengbei record inspect`", strings.Join(numbers, ", "))}}, nil
}

// Inspect inspects a record of this centre because an officer wants to know.
func (s recordsService) Inspect(req *nodepb.ShowRecordRequest, stream nodepb.Records_InspectServer) error {
	n, ctx := s.n, stream.Context()
	if err := n.own(ctx); err != nil {
		return err
	}
	rec, err := s.find(ctx, req)
	if err != nil {
		return err
	}
	if rec.GetAuthority() != n.cfg.Centre {
		return fmt.Errorf("record %s lies at centre %s, have it inspected there: %w", rec.GetNumber(), rec.GetAuthority(), rpc.ErrElsewhere)
	}
	report, err := n.look(ctx, rec, accountOf(rpc.CallerOf(ctx).Subject), time.Now(), nil)
	if errors.Is(err, rpc.ErrLost) {
		return fmt.Errorf("%w; %s", err, wayBack)
	}
	if err != nil {
		return err
	}
	text, err := report.Encode()
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(text, reportPiece) {
		if err := stream.Send(&nodepb.ReportReply{Report: piece}); err != nil {
			return err
		}
	}
	return nil
}
