package preservation

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// A disposal or purge is ordered again wherever its content turns up in a repository's set: as a repeated order if its list of files
// is lost, and else as a late one. Both need the same countersignature as the first, and wait until the holders have all that stays.

// errNothingTraced says that nothing leads to the content of an order. Its paper stays as it is.
var errNothingTraced = errors.New("no file has the destroyed records")

// orderKey names the manifest of a lost order, or that of a [storage.Suspicion].
type orderKey struct {
	repository string
	sequence   uint64
}

func (s *Service) isUntraceable(key orderKey) bool {
	_, is := s.untraceable.Load(key)
	return is
}

// repeatJob orders again what is known to be back, so that it does not wait for the hourly search.
func (s *Service) repeatJob() job.Job {
	return job.Job{
		Name: "repeat-orders", Delay: time.Minute, Every: reclaimAgain, Failure: job.Warn("destroyed content that is back stays for now"),
		Run: job.Plain(func(ctx context.Context) error {
			_, err := s.issueOrders(ctx, s.orderAgainIfBack)
			return err
		}),
	}
}

func (s *Service) orderAgainIfBack(ctx context.Context, r *registrypb.Repository) error {
	if waiting, err := s.ordersToRepeat(r.GetId()); err != nil || len(waiting) == 0 {
		return err
	}
	return s.orderAgain(ctx, r)
}

// orderAgain takes destroyed content out of a repository once more.
func (s *Service) orderAgain(ctx context.Context, r *registrypb.Repository) error {
	s.disposing.Lock()
	defer s.disposing.Unlock()

	orders, err := s.repos.Destructions(r.GetId())
	if err != nil {
		return err
	}
	if slices.ContainsFunc(orders, s.repos.AwaitsRepeat) {
		err = s.repeatLost(ctx, r, orders)
	} else {
		err = s.orderLate(ctx, r)
	}

	if errors.Is(err, storage.ErrAwaitsPerson) || ledger.Waits(err) {
		return nil
	}
	return err
}

func (s *Service) repeatLost(ctx context.Context, r *registrypb.Repository, orders []*registrypb.Release) error {
	for _, x := range orders {
		key := orderKey{r.GetId(), x.GetManifestSequence()}
		if !s.repos.AwaitsRepeat(x) || s.isUntraceable(key) || s.storage.Objection(s.cfg.Centre, x.GetId()) != nil {
			continue
		}

		s.noteReturnNow(ctx, x)
		if err := s.repeat(ctx, r, x); errors.Is(err, errNothingTraced) {
			s.untraceable.Store(key, true)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// repeat takes out the content of a lost order and of all later ones, since the old snapshots have that too.
func (s *Service) repeat(ctx context.Context, r *registrypb.Repository, lost *registrypb.Release) error {
	since, err := s.repos.Repeatable(r.GetId(), cmp.Or(lost.GetTerms().GetRepeats(), lost.GetManifestSequence()))
	if err != nil {
		return err
	}
	d, unlisted, err := s.destroyedBy(ctx, lost, since)
	if err != nil {
		return err
	}
	if unlisted || len(d.removal().Paths) == 0 { // without its list, a record would be whole again with its destroyed items
		return nil
	}
	return d.issueAgain(ctx, r, lost, &registrypb.OrderTerms{Repeats: lost.GetManifestSequence()})
}

// destroyedBy returns the destruction, under the ID of the order first, of all that some orders have destroyed. unlisted says that it
// lacks some items, because their record's list cannot be read.
func (s *Service) destroyedBy(ctx context.Context, first *registrypb.Release, orders []*registrypb.Release) (d *Destruction, unlisted bool, _ error) {
	parts, err := s.repos.PartsOf(orders)
	if err != nil {
		return nil, false, err
	}
	var seqs []uint64
	for _, x := range parts {
		seqs = slices.Concat(seqs, x.GetRecords(), x.GetItemRecords())
	}
	slices.Sort(seqs)

	d = &Destruction{Service: s, Reason: first.GetTerms().GetReason(), ID: first.GetId(), again: true}
	for _, seq := range slices.Compact(seqs) {
		rec, err := s.ledger.State().BehindBlock(seq)
		if err != nil {
			return nil, false, err
		}
		namesWhole := func(x *registrypb.Release) bool { return slices.Contains(x.GetRecords(), seq) }
		if rec.GetDestroyedAtMillis() != 0 && slices.ContainsFunc(parts, namesWhole) {
			d.Records = append(d.Records, rec)
			continue
		}

		cuts, err := s.cutsMade(ctx, rec, parts)
		if errors.Is(err, rpc.ErrLost) || errors.Is(err, registry.ErrNotFound) {
			s.log.Warn("destroyed items cannot be taken out again without their list", "number", rec.GetNumber(), "err", err)
			unlisted = unlisted || rec.GetDestroyedAtMillis() == 0
		} else if err != nil {
			return nil, false, err
		}
		d.cuts = append(d.cuts, cuts...)
	}
	return d, unlisted, nil
}

// cutsMade returns what some orders have taken out of a record's bag.
func (s *Service) cutsMade(ctx context.Context, rec *registrypb.Record, orders []*registrypb.Release) (cuts []itemCut, _ error) {
	listed, err := s.repos.RegisteredItems(ctx, rec)
	if err != nil {
		return nil, err
	}
	items := make(keptItems, len(listed))
	for i, it := range listed {
		items[i] = keptItem{Item: it, id: item.ID{Record: rec.GetNumber(), Ordinal: i + 1}}
	}

	// A shared file goes with the last of its items. The verdicts are in the order of their destruction.
	for _, v := range rec.GetItemVerdicts() {
		if v.GetDestroyedAtMillis() == 0 {
			continue
		}
		if slices.ContainsFunc(orders, func(x *registrypb.Release) bool { return bytes.Equal(x.GetId(), v.GetAppraisal()) }) {
			cut := items.cut(rec, v.GetOrdinals(), v.GetAppraisal())
			cut.destroyedAtMillis = v.GetDestroyedAtMillis()
			cuts = append(cuts, cut)
		}
		for i := range items {
			items[i].destroyed = items[i].destroyed || among(v.GetOrdinals())(&items[i])
		}
	}
	return cuts, nil
}

// issueAgain rewrites a repository, and gives the order first once more, with terms that say why.
func (d *Destruction) issueAgain(ctx context.Context, r *registrypb.Repository, first *registrypb.Release, terms *registrypb.OrderTerms) error {
	s := d.Service
	if err := awaitHolders(s.storage.BehindPlan(r, d.removal())); err != nil {
		return err
	}

	return s.storage.RewriteToDelete(ctx, r.GetId(), func(w *storage.Rewriter) error {
		plan, err := w.Prepare(ctx, d.removal())
		if err != nil {
			return err
		}
		if plan == nil || len(plan.Surplus) == 0 {
			if d.late {
				return errNothingTraced
			}
			if err := d.takeOverResult(first); err != nil {
				return err
			}
			plan = &storage.Rewritten{}
		}
		if err := awaitHolders(s.storage.Behind(r, plan.Sequence)); err != nil {
			return err
		}

		c, err := d.orderFrom(w, r, first, terms, plan)
		if err != nil {
			return err
		}
		defer s.repos.NoteReturned() // records that shared a snapshot with the destroyed ones are whole again
		return w.ReleaseAndDelete(ctx, d.releasedBy(w, c, plan), func(m *registrypb.Manifest) error {
			c.Manifest = m
			return s.storage.Issue(ctx, c)
		})
	})
}

// takeOverResult is for a lost order whose records went with the repetition of an earlier one. Its own repetition deletes nothing, but
// gives its paper the open places of that one, and the centres' word that they have obeyed it.
func (d *Destruction) takeOverResult(lost *registrypb.Release) error {
	later, err := d.Service.ledger.State().ReleasesAfter(lost.GetRepository(), lost.GetManifestSequence())
	for _, x := range later {
		if from := x.GetTerms().GetRepeats(); from != 0 && from < lost.GetManifestSequence() {
			d.open = d.Service.openPlaces(x, nil)
			if d.Service.repos.AwaitsRepeat(x) { // its files may be back from an old disk, and nobody can tell which they are
				d.open.AddUntraced(x.GetRepository())
			}
			return nil
		}
	}
	return cmp.Or(err, errNothingTraced)
}

// orderFrom returns an order like first that carries a plan out.
func (d *Destruction) orderFrom(w *storage.Rewriter, r *registrypb.Repository, first *registrypb.Release, terms *registrypb.OrderTerms,
	plan *storage.Rewritten) (c *registrypb.ReleaseRecords, err error) {
	terms.Reason = d.Reason
	c = &registrypb.ReleaseRecords{Id: d.ID, Sealed: first.GetSealed(), Rewritten: plan.Sequence, Terms: terms}
	if purge := first.GetTerms().GetPurge(); purge != nil {
		terms.Purge = &registrypb.PurgeTerms{Seq: purge.GetSeq()}
	}

	c.Moved, err = w.Moved(plan)
	if err := errors.Join(err, d.notePlan(r.GetId(), plan)); err != nil {
		return nil, err
	}
	return c, d.Service.SealOpen(c, d.open)
}

// releasedBy returns the files that an order which is given again deletes, ascending.
func (d *Destruction) releasedBy(w *storage.Rewriter, c *registrypb.ReleaseRecords, plan *storage.Rewritten) []string {
	released := slices.Clone(plan.Surplus)
	for _, rec := range d.Records {
		if purge := c.GetTerms().GetPurge(); purge != nil && purge.GetSeq() == rec.GetSeq() { // no other order may delete its report
			released = append(released, w.ReportOf(rec)...)
		}
	}
	slices.Sort(released)
	return slices.Compact(released)
}
