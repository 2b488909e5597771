package conversion

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/logbook"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// ActionConversion is the audit log's name for what came of one item.
const ActionConversion = "conversion"

const (
	maxFailures = 1000 // that a run names; the audit log has all
	// Results are accepted together, so that they share a snapshot.
	maxPending = 32
)

// run is the newest run as it is stored.
type run struct {
	ID        string           `json:"id"`
	By        identity.Subject `json:"by"`
	StartedAt time.Time        `json:"started_at"`
	EndedAt   time.Time        `json:"ended_at,omitzero"`
	Stopped   bool             `json:"stopped,omitempty"`

	// What it converts. Without records and items it is all records before LogSize.
	Records []string `json:"records,omitempty"`
	Items   []string `json:"items,omitempty"`
	Formats []string `json:"formats,omitempty"`
	LogSize uint64   `json:"log_size"`

	Counted bool   `json:"counted,omitempty"`
	Total   uint64 `json:"total"`

	// The last item that is pending or counted below.
	Seq     uint64 `json:"seq"`
	Ordinal int    `json:"ordinal"`

	Pending    []pending `json:"pending,omitempty"`
	Undecided  []pending `json:"undecided,omitempty"` // the results that count as waiting
	Registered uint64    `json:"registered"`
	Waiting    uint64    `json:"waiting"`
	Failed     uint64    `json:"failed"`
	Failures   []failure `json:"failures,omitempty"`
}

// pending is a result in the quarantine.
type pending struct {
	Item       item.ID       `json:"item"`
	Submission digest.Digest `json:"submission"`
}

func (r *run) active() bool { return r.ID != "" && r.EndedAt.IsZero() }

func (r *run) handled() uint64 { return r.Registered + r.Waiting + r.Failed + uint64(len(r.Pending)) }

func (r *run) fail(f failure) {
	if r.Failed++; len(r.Failures) < maxFailures {
		r.Failures = append(r.Failures, f)
	}
}

// wants reports whether an item of a selected record is still to be converted.
func (r *run) wants(seq uint64, c *candidate) bool {
	named := len(r.Items) == 0 || slices.Contains(r.Records, c.id.Record) || slices.Contains(r.Items, c.id.String())
	fits := func(f source) bool { return len(r.Formats) == 0 || slices.Contains(r.Formats, f.format.id) }
	return named && !c.converted && (seq > r.Seq || c.id.Ordinal > r.Ordinal) && slices.ContainsFunc(c.convertible(), fits)
}

func (s *Service) current() run {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.run
}

// update changes the run durably, or not at all.
func (s *Service) update(change func(*run) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.run
	next.Pending, next.Undecided, next.Failures = slices.Clone(next.Pending), slices.Clone(next.Undecided), slices.Clone(next.Failures)
	if err := change(&next); err != nil {
		return err
	}
	if err := s.runFile().Save(next); err != nil {
		return err
	}
	s.run, s.lastError = next, ""
	return nil
}

// work carries the run on to its end, if there is one.
func (s *Service) work(ctx context.Context) error {
	if err := os.RemoveAll(s.workDir); err != nil { // of a process that was killed
		return err
	}
	r := s.current()
	if !r.active() {
		return nil
	}
	if !r.Stopped {
		if err := s.convertAll(ctx, r); err != nil && !s.current().Stopped {
			return err
		}
	}
	if err := s.settle(ctx); err != nil {
		return err
	}
	return s.update(func(r *run) error {
		if r.EndedAt = time.Now(); !r.Stopped {
			r.Total = r.handled() // records may have ended since they were counted
		}
		return nil
	})
}

// unlessStopped does work that a stop of the run interrupts. Finishing a batch is no such work: what is converted is still registered.
func (s *Service) unlessStopped(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.mu.Lock()
	s.interrupt = cancel
	stopped := s.run.Stopped
	s.mu.Unlock()
	if stopped {
		return context.Canceled
	}

	err := work(ctx)
	if err != nil && ctx.Err() != nil { // no item is to blame
		return ctx.Err()
	}
	return err
}

// selected returns the records that a run has not finished with, in order.
func (s *Service) selected(ctx context.Context, r run) (seqs []uint64, err error) {
	if err := errors.Join(s.c.Ingest.MaySubmitOwn(), s.c.Records.CatalogueCurrent(ctx)); err != nil {
		return nil, err
	}
	numbers := slices.Clone(r.Records)
	for _, text := range r.Items {
		id, _ := item.ParseID(text) // it was checked
		numbers = append(numbers, id.Record)
	}
	for _, number := range numbers {
		rec, err := s.c.Ledger.State().RecordByNumber(number)
		if err != nil {
			return nil, err
		}
		seqs = append(seqs, rec.GetSeq())
	}
	if len(numbers) == 0 {
		seqs, err = s.recordsAtRisk(ctx)
	}
	slices.Sort(seqs)
	return slices.DeleteFunc(slices.Compact(seqs), func(seq uint64) bool { return seq < r.Seq || seq >= r.LogSize }), err
}

// listingTime is how long after its registration a record may still get its item list.
const listingTime = 10 * time.Minute

// wanted returns a record, and those of its items that a run has yet to convert.
func (s *Service) wanted(ctx context.Context, r run, seq uint64) (*registrypb.Record, []*candidate, error) {
	rec, err := s.c.Ledger.State().RecordBySeq(seq)
	if err != nil {
		return nil, nil, err
	}
	all, err := s.candidates(ctx, rec)
	if errors.Is(err, rpc.ErrNotPublished) && time.Since(time.UnixMilli(rec.GetRegisteredAtMillis())) > listingTime {
		err = &failure{Reason: reasonUnreadable}
	}
	return rec, slices.DeleteFunc(all, func(c *candidate) bool { return !r.wants(seq, c) }), blame(err)
}

// count notes how many items a run has to convert. A record that cannot be read counts as one, and will fail.
func (s *Service) count(ctx context.Context, r run, seqs []uint64) error {
	var total uint64
	s.c.Lists.Await(ctx)
	for _, seq := range seqs {
		_, items, err := s.wanted(ctx, r, seq)
		if _, failed := errors.AsType[*failure](err); failed {
			total++
		} else if err != nil {
			return err
		}
		total += uint64(len(items))
	}
	return s.update(func(r *run) error {
		r.Counted, r.Total = true, total
		return nil
	})
}

// wholeRecord is the ordinal behind all items of a record.
const wholeRecord = 1<<31 - 1

func (s *Service) convertAll(ctx context.Context, r run) error {
	var seqs []uint64
	err := s.unlessStopped(ctx, func(ctx context.Context) (err error) {
		if seqs, err = s.selected(ctx, r); err != nil || r.Counted {
			return err
		}
		return s.count(ctx, r, seqs)
	})
	if err != nil {
		return err
	}

	b := &batch{maxItems: maxBatchItems}
	if r.Counted { // what has ended the last attempt may end this one too, so it risks only one item at first
		b.maxItems = 1
	}
	for _, seq := range seqs {
		if seq == r.Seq && r.Ordinal == wholeRecord {
			continue
		}
		if err = s.convertRecord(ctx, b, r, seq); err != nil {
			break
		}
	}

	if ctx.Err() != nil {
		return errors.Join(ctx.Err(), os.RemoveAll(s.workDir))
	}
	return errors.Join(err, s.finish(ctx, b)) // also after a stop, or if the next item has to wait
}

// convertRecord converts the items of a record that a run still wants.
func (s *Service) convertRecord(ctx context.Context, b *batch, r run, seq uint64) error {
	var rec *registrypb.Record
	var items []*candidate
	err := s.unlessStopped(ctx, func(ctx context.Context) (err error) {
		rec, items, err = s.wanted(ctx, r, seq)
		return err
	})
	if f, failed := errors.AsType[*failure](err); failed {
		return s.add(ctx, b, entry{seq: seq, id: item.ID{Record: rec.GetNumber(), Ordinal: wholeRecord}, failure: f})
	}
	if err != nil {
		return err
	}

	for _, c := range items {
		if err := s.step(ctx, b, seq, c); err != nil {
			return err
		}
	}
	return nil
}

// prepare gives an entry the item's result in the quarantine, or else a draft in dir, unless a conversion is registered.
func (s *Service) prepare(ctx context.Context, e *entry, c *candidate, dir string) error {
	// In this order, for a submission moves from the quarantine to the catalogue.
	if earlier := s.c.Quarantine.List(intake.Filter{Phases: recordinfo.WaitingPhases(), Batch: recordinfo.ConversionBatch(c.id)}); len(earlier) > 0 {
		e.submission = earlier[0].ID
		return nil
	}
	if err := errors.Join(s.c.Ingest.MaySubmitOwn(), s.c.Records.CatalogueCurrent(ctx)); err != nil {
		return err
	}
	if done, err := s.converted(ctx, c); done || err != nil {
		return err
	}

	rec, err := s.original(*e)
	if err != nil {
		return err
	}
	e.draft, err = s.convert(ctx, rec, c, dir)
	return err
}

// original returns the record of an entry, or a failure if its item may no longer be converted.
func (s *Service) original(e entry) (*registrypb.Record, error) {
	rec, err := s.c.Ledger.State().RecordBySeq(e.seq)
	if err == nil && !convertible(rec, e.id) {
		return nil, &failure{Reason: reasonWithdrawn}
	}
	return rec, err
}

// submit puts the draft of an entry into the quarantine, unless it is invalid.
func (s *Service) submit(ctx context.Context, e entry) (id digest.Digest, _ error) {
	if e.draft.invalid != nil {
		return id, e.draft.invalid
	}

	// Both may have changed while the draft waited.
	if err := s.c.Ingest.MaySubmitOwn(); err != nil {
		return id, err
	}
	if _, err := s.original(e); err != nil {
		return id, err
	}
	return s.c.Ingest.SubmitDerived(ctx, e.draft.submission, e.draft.open)
}

// note moves the run behind an entry.
func (s *Service) note(e entry) error {
	if e.failure != nil {
		e.failure.Item = e.id.Record
		if e.id.Ordinal != wholeRecord {
			e.failure.Item = e.id.String()
		}
		if err := s.audit(logbook.Failed, e.failure.Item+" "+e.failure.Reason); err != nil {
			return err
		}
	}

	return s.update(func(r *run) error {
		r.Seq, r.Ordinal = e.seq, e.id.Ordinal
		switch {
		case e.failure != nil:
			r.fail(*e.failure)
		case !e.submission.IsZero():
			r.Pending = append(r.Pending, pending{e.id, e.submission})
		}
		return nil
	})
}

func (s *Service) audit(outcome logbook.Outcome, object string) error {
	return s.c.Audit(logbook.Entry{Action: ActionConversion, Outcome: outcome, Actor: s.current().By.String(), Object: object})
}
