package importer

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/logbook"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/papers/page"
	"dengbei/registry/registrypb"
)

// ActionImport is the audit log's action for a record that an import has registered, or stored again.
const ActionImport = "import"

// One record is hashed while one is copied and inspected, and one is registered. A record that exceeds the bytes is in flight alone.
const (
	maxInFlight      = 3
	maxInFlightBytes = 8 << 30
)

// RunAll takes over the approved changes, runs the approved imports, and stores the reports of the finished ones.
func (s *Service) RunAll(ctx context.Context) error {
	return errors.Join(s.each(ctx, progress.takingOver, s.takeOverAll), s.runApproved(ctx), s.storeReports(ctx))
}

// runApproved runs imports until nothing of them waits, or they are paused or outside their hours.
func (s *Service) runApproved(ctx context.Context) error {
	return s.each(ctx, progress.runnable, func(ctx context.Context, t *task) error {
		s.running.Store(t)
		defer s.running.Store(nil)
		r := s.newRun(t)
		if err := s.mayRun(r.began.Approval); err != nil {
			return err
		}
		if err := r.reconcile(ctx); err != nil {
			return err
		}
		if overtaken, err := r.isOvertaken(); err != nil {
			return err
		} else if overtaken {
			defer s.wake()
			return t.replan(func(*state) {})
		}

		if err := r.submitAll(ctx); err != nil {
			return err
		}
		if waiting(r.plan.Summary()) > 0 {
			return nil
		}

		totals := totalsOf(r.plan.Summary())
		return t.updateFor(ctx, func(st *state) {
			if st.Outcome.Totals != totals { // the run of a plan that was made again may only find what was known
				st.Outcome.ending = ending{EndedAt: time.Now(), Totals: totals}
			}
		})
	})
}

// run is one attempt at an import, within its turn.
type run struct {
	*Service
	t     *task
	began state // for the settings and the approval
	plan  *importplan.Plan
	pacer *pacer

	catalogues importplan.CatalogueWatch

	// Of the goroutine that starts the records:
	sums     digest.Pairs
	taken    map[importplan.Key]bool // the items in flight, and the deferred ones
	deferred map[importplan.Key]deferred
	files    *exclusion.Screen
	inFlight map[*batch]int64 // with their bytes on a disk
	finished chan *batch
}

func (s *Service) newRun(t *task) *run {
	now := t.current()
	return &run{Service: s, t: t, began: now.state, plan: now.plan, pacer: &pacer{t: t, deliveries: s.c.Ingest.Delivering},
		sums: digest.Pairs{RoomBytes: 16 << 20}, taken: map[importplan.Key]bool{}, inFlight: map[*batch]int64{},
		finished: make(chan *batch, maxInFlight), deferred: map[importplan.Key]deferred{}, files: s.c.Exclusions.NewScreen()}
}

// reconcile tells the plan of the records that were registered when an earlier attempt ended. They are among the first that wait.
func (r *run) reconcile(ctx context.Context) error {
	if err := r.catchUp(ctx); err != nil {
		return err
	}
	defer clear(r.taken)
	for range maxInFlight {
		items, _, err := r.next(ctx)
		if err != nil {
			return err
		}
		for _, it := range items {
			r.taken[it.Key] = true
		}
	}
	return nil
}

// next returns the items of the next record that are neither registered nor in flight, and a lost record that has some of them.
func (r *run) next(ctx context.Context) ([]*importplan.Item, *registrypb.Record, error) {
	for ctx.Err() == nil {
		items, err := r.plan.Next(func(key importplan.Key) bool { return r.taken[key] })
		if err != nil || len(items) == 0 {
			return nil, nil, err
		}
		if err := r.index.catchUp(ctx); err != nil {
			return nil, nil, err
		}
		registered, err := r.standingsOf(ctx, r.t)
		if err != nil {
			return nil, nil, err
		}
		outcomes, lost, err := registered.sift(items)
		if err != nil {
			return nil, nil, err
		}
		if err := r.holdRegistered(ctx, items, outcomes); err != nil { // a crash may have come before it
			return nil, nil, err
		}
		if items, err = r.settle(items, outcomes); err != nil || len(items) > 0 {
			return items, lost, err
		}
	}
	return nil, nil, ctx.Err()
}

// settle stores outcomes in the plan, and returns the items that have none. The audit log comes first, so a crash can repeat its entry but
// not lose it.
func (r *run) settle(items []*importplan.Item, outcomes []importplan.Outcome) (rest []*importplan.Item, _ error) {
	if len(outcomes) == 0 {
		return items, nil
	}
	outcomes = importplan.WithSharing(items, outcomes)
	settled, logged := map[importplan.Key]importplan.State{}, map[string]bool{}
	for _, o := range outcomes {
		if settled[o.Key] = o.State; o.State == importplan.Done && !logged[o.Record] {
			logged[o.Record] = true
			e := logbook.Entry{Action: ActionImport, Outcome: logbook.Done, Actor: r.began.Approval.Actor, Object: r.t.id + " " + o.Record}
			if err := r.c.Audit(e); err != nil {
				return nil, err
			}
		}
	}
	if err := r.t.forgetWords(settled); err != nil {
		return nil, err
	}
	for _, it := range items {
		if _, ok := settled[it.Key]; !ok {
			rest = append(rest, it)
		}
	}
	return rest, r.plan.Settle(outcomes)
}

// submitAll keeps records in flight while the import may run. The first failure ends them all.
func (r *run) submitAll(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		for ctx.Err() == nil && r.t.current().inHours() {
			b, err := r.nextBatch(ctx)
			switch {
			case err != nil:
				return err
			case b != nil:
				g.Go(func() error { return r.submitBatch(ctx, b) })
			case len(r.inFlight) == 0:
				return r.settleDeferred()
			default:
				r.awaitOne(ctx)
			}
		}
		return ctx.Err()
	})
	return g.Wait()
}

// awaitOne returns when a record in flight is finished, or ctx has ended.
func (r *run) awaitOne(ctx context.Context) {
	select {
	case b := <-r.finished:
		delete(r.inFlight, b)
		for _, it := range b.items {
			delete(r.taken, it.Key)
		}
	case <-ctx.Done():
	}
}

// nextBatch hashes the files of the next record, once there is room for it. It returns nil if nothing waits that is not in flight.
func (r *run) nextBatch(ctx context.Context) (*batch, error) {
	items, lost, err := r.next(ctx)
	if err != nil || len(items) == 0 {
		return nil, err
	}
	b := &batch{items: items, lost: lost}
	if lost != nil {
		if b.items, err = r.itemsOf(lost); err != nil {
			return nil, err
		}
	}
	sizeBytes := diskBytes(b.items)
	if err := r.awaitRoom(ctx, sizeBytes); err != nil {
		return nil, err
	}
	if err := errors.Join(r.c.Ingest.MayImport(), r.mayRun(r.began.Approval)); err != nil {
		return nil, err
	}
	if b.source, err = r.openSource(ctx, r.began.Settings); err != nil {
		return nil, err
	}
	r.t.note(func(p *progress) { p.waits = false })
	if err = r.hash(ctx, b); err == nil && lost == nil {
		err = r.screen(ctx, b)
	}
	if err == nil {
		err = r.noteTimes(b)
	}
	if err != nil {
		return nil, errors.Join(err, b.source.Close())
	}
	r.inFlight[b] = sizeBytes
	for _, it := range b.items {
		r.taken[it.Key] = true
	}
	return b, nil
}

func diskBytes(items []*importplan.Item) (sizeBytes int64) {
	counted := map[string]bool{}
	for _, it := range items {
		for _, f := range it.Files {
			if !counted[f.Path] {
				sizeBytes, counted[f.Path] = sizeBytes+f.SizeBytes+intake.BlockBytes, true
			}
		}
	}
	return sizeBytes
}

// awaitRoom waits for records in flight until one more fits. Each needs its size in the quarantine and in a repository. The import stops
// a second reserve before admission does, which leaves that room to the units.
func (r *run) awaitRoom(ctx context.Context, sizeBytes int64) error {
	for ; ctx.Err() == nil; r.awaitOne(ctx) {
		free, err := r.c.FreeBytes()
		if err != nil {
			return err
		}
		total := sizeBytes
		for _, n := range r.inFlight {
			total += n
		}
		need := 2*total + r.c.Node.ReserveBytes
		switch fits := need <= free-r.c.Node.ReserveBytes; {
		case len(r.inFlight) == 0 && !fits:
			return message.New("imports.no_room", "path", r.c.Node.DataDir, "size", page.Size(uint64(need)))
		case len(r.inFlight) == 0, fits && len(r.inFlight) < maxInFlight && total <= maxInFlightBytes:
			return nil
		}
	}
	return ctx.Err()
}
