package preservation

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/registry/registrypb"
)

// repeatLostOrders orders a disposal or purge again whose list of files is lost, and whose content is back in the repository. The new
// order needs the same countersignature as the first.
func (s *Service) repeatLostOrders(ctx context.Context, r *registrypb.Repository) error {
	s.disposing.Lock()
	defer s.disposing.Unlock()

	orders, err := s.repos.Destructions(r.GetId())
	if err != nil {
		return err
	}
	for _, x := range orders {
		key := orderKey{r.GetId(), x.GetManifestSequence()}
		if !s.repos.AwaitsRepeat(x) || slices.Contains(s.untraceable, key) || s.storage.Objection(s.cfg.Centre, x.GetId()) != nil {
			continue
		}

		switch err := s.repeat(ctx, r, x); {
		case errors.Is(err, errNothingTraced):
			s.untraceable = append(s.untraceable, key)
		case errors.Is(err, storage.ErrAwaitsPerson):
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}

type orderKey struct {
	repository string
	sequence   uint64
}

// errNothingTraced says that no snapshot leads to the content of a lost order. Its paper stays open.
var errNothingTraced = errors.New("no snapshot has the destroyed records")

func (s *Service) repeat(ctx context.Context, r *registrypb.Repository, lost *registrypb.Release) error {
	d := &Destruction{Service: s, Reason: lost.GetTerms().GetReason(), ID: lost.GetId()}
	var err error
	if d.Records, err = s.destroyedSince(lost); err != nil || len(d.Records) == 0 {
		return err
	}
	if err := awaitHolders(s.storage.BehindPlan(r, d.removal())); err != nil {
		return err
	}

	return s.storage.RewriteToDelete(ctx, r.GetId(), func(w *storage.Rewriter) error {
		plan, err := w.Prepare(ctx, d.removal())
		if err != nil {
			return err
		}
		if plan == nil || len(plan.Moves) == 0 {
			if err := d.takeOverResult(lost); err != nil {
				return err
			}
			plan = &storage.Rewritten{}
		}
		if err := awaitHolders(s.storage.Behind(r, plan.Sequence)); err != nil {
			return err
		}

		defer s.repos.NoteReturned() // records that shared a snapshot with the destroyed ones are whole again
		return d.issueAgain(ctx, w, lost, plan)
	})
}

// takeOverResult is for a lost order whose records went with the repetition of an earlier one. Its own repetition deletes nothing, but
// gives its paper the open places of that one, and the centres' word that they have obeyed it.
func (d *Destruction) takeOverResult(lost *registrypb.Release) error {
	later, err := d.Service.ledger.State().ReleasesAfter(lost.GetRepository(), lost.GetManifestSequence())
	for _, x := range later {
		if from := x.GetTerms().GetRepeats(); from != 0 && from < lost.GetManifestSequence() {
			d.open = d.Service.openPlaces(x, nil)
			return nil
		}
	}
	return cmp.Or(err, errNothingTraced)
}

// destroyedSince returns the records of an order and of all later ones, since the old snapshots have these too.
func (s *Service) destroyedSince(lost *registrypb.Release) (records []*registrypb.Record, _ error) {
	from := lost.GetTerms().GetRepeats() // a repeated order names no record
	orders, err := s.repos.Repeatable(lost.GetRepository(), cmp.Or(from, lost.ManifestSequence))
	if err != nil {
		return nil, err
	}

	for _, x := range orders {
		for _, seq := range x.GetRecords() {
			rec, err := s.ledger.State().BehindBlock(seq)
			if err != nil {
				return nil, err
			}
			if rec.GetDestroyedAtMillis() != 0 {
				records = append(records, rec)
			}
		}
	}
	return records, nil
}

func (d *Destruction) issueAgain(ctx context.Context, w *storage.Rewriter, lost *registrypb.Release, plan *storage.Rewritten) (err error) {
	c := &registrypb.ReleaseRecords{
		Id: d.ID, Sealed: lost.GetSealed(), Rewritten: plan.Sequence,
		Terms: &registrypb.OrderTerms{Reason: d.Reason, Repeats: lost.GetManifestSequence()},
	}
	if purge := lost.GetTerms().GetPurge(); purge != nil {
		c.Terms.Purge = &registrypb.PurgeTerms{Seq: purge.GetSeq()}
	}
	c.Moved, err = w.Moved(plan)
	if err := errors.Join(err, d.notePlan(lost.GetRepository(), plan)); err != nil {
		return err
	}
	if err := d.Service.SealOpen(c, d.open); err != nil {
		return err
	}

	released := slices.Clone(plan.Surplus)
	for _, rec := range d.Records {
		if purge := c.Terms.GetPurge(); purge != nil && purge.GetSeq() == rec.GetSeq() { // no other order may delete its report
			released = append(released, w.ReportOf(rec)...)
		}
	}
	slices.Sort(released)

	return w.ReleaseAndDelete(ctx, slices.Compact(released), func(m *registrypb.Manifest) error {
		c.Manifest = m
		return d.Service.storage.Issue(ctx, c)
	})
}
