package preservation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// The content of records shares packs and snapshots with that of others, so it leaves a repository in two steps. First what others need is
// written anew and registered as a backup like any other, and the centres that hold the repository fetch it. Only once all of them have signed
// for that does an order release the old files. At no moment does anything that stays depend on one copy.

// Destruction takes the content of records out of one repository of this centre.
type Destruction struct {
	Service *Service
	Reason  registrypb.OrderReason
	ID      []byte               // of the appraisal, or of the order if its reason is another
	Records []*registrypb.Record // whose content goes, wherever it lies
	Order   *registrypb.ReleaseRecords

	Items []*registrypb.AppraisedItems // verdicts of the appraisal under which items of other records go
	cuts  []itemCut

	again bool // the content was destroyed before
	late  bool // and its order was obeyed

	empty bool       // the last Prepare found nothing to remove
	open  OpenPlaces // by the plans so far
}

// removal names the paths at which the content of the records, their item lists, corrections and recognised text lie in snapshots.
func (d *Destruction) removal() storage.Removal {
	out := storage.Removal{Reason: d.Reason, Again: d.again}
	if d.Reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL {
		out.Appraisal = d.ID
	}
	for _, r := range d.Records {
		out.DestroyedAtMillis = max(out.DestroyedAtMillis, r.GetDestroyedAtMillis())
		if d.late && r.GetPurgedAtMillis() == 0 { // descriptions may outlive a disposal
			out.Paths = append(append(out.Paths, snapshotpath.BagOf(r)), scantext.RecordPaths(d.Service.ledger.State(), r)...)
			continue
		}
		out.Paths = append(out.Paths, snapshotpath.BagOf(r), snapshotpath.ItemListOf(r))
		out.Paths = append(out.Paths, scantext.RecordPaths(d.Service.ledger.State(), r)...)
		out.Paths = append(out.Paths, itemlist.CorrectionPaths(d.Service.ledger.State(), r)...)
	}
	for _, c := range d.cuts {
		out.DestroyedAtMillis = max(out.DestroyedAtMillis, c.destroyedAtMillis)
		out.Paths, out.Notes = append(out.Paths, c.paths...), append(out.Notes, c.note)
		out.Paths = append(out.Paths, scantext.FilePaths(d.Service.ledger.State(), c.record, c.digests)...)
	}
	return out
}

// Prepare has everything that is to stay of a repository registered in files of its own, and returns which centres do not have them yet.
func (d *Destruction) Prepare(ctx context.Context, r *registrypb.Repository) (waits []string, err error) {
	err = d.Service.storage.Rewrite(ctx, r.GetId(), func(w *storage.Rewriter) error {
		x, err := w.Prepare(ctx, d.removal())
		if err != nil {
			return err
		}
		if d.empty = x == nil || len(x.Surplus) == 0; !d.empty {
			waits, err = d.Service.storage.Behind(r, x.Sequence)
		}
		return errors.Join(err, d.notePlan(r.GetId(), x))
	})
	return waits, err
}

// release has the surplus of a repository released, and deletes it here.
func (d *Destruction) release(ctx context.Context, r *registrypb.Repository) error {
	return d.Service.storage.Rewrite(ctx, r.GetId(), func(w *storage.Rewriter) error {
		order, surplus, err := d.OrderFor(ctx, r, w)
		if err == nil && d.Reason == registrypb.OrderReason_ORDER_REASON_EXPIRY {
			err = d.Service.stillExpired(ctx, r, d.Records)
		}
		if err != nil || order == nil {
			return err
		}
		if err := w.ReleaseAndDelete(ctx, surplus, func(m *registrypb.Manifest) error { return d.Register(ctx, order, m) }); err != nil {
			return err
		}
		w.ForgetPlan(d.removal())
		return nil
	})
}

// OrderFor returns the order for a repository and the files that it releases, or nil if the repository has nothing of the records.
// What [Destruction.Prepare] said is found out again.
func (d *Destruction) OrderFor(ctx context.Context, r *registrypb.Repository, w *storage.Rewriter) (_ *registrypb.ReleaseRecords, surplus []string, err error) {
	x, err := w.Prepare(ctx, d.removal())
	if err != nil {
		return nil, nil, err
	}
	c := &registrypb.ReleaseRecords{Authority: d.Service.cfg.Centre, Id: d.ID, Sealed: d.Order.GetSealed(), Witnesses: d.Order.GetWitnesses()}
	if c.Records, err = d.signed(r.GetId()); err != nil {
		return nil, nil, err
	}
	for _, cut := range d.cuts {
		if cut.record.GetRepository() == r.GetId() {
			c.ItemRecords = append(c.ItemRecords, cut.record.GetSeq())
		}
	}
	if err := d.notePlan(r.GetId(), x); err != nil {
		return nil, nil, err
	}
	if x == nil {
		x = &storage.Rewritten{}
	}
	if len(x.Surplus)+len(c.GetRecords())+len(c.GetItemRecords()) == 0 {
		return nil, nil, nil
	}
	if d.Reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL { // the other reasons have no paper
		if err := d.Service.SealOpen(c, d.open); err != nil {
			return nil, nil, err
		}
	}
	if behind, err := d.Service.storage.Behind(r, x.Sequence); err != nil {
		return nil, nil, err
	} else if len(behind) > 0 { // the plan had to be made anew
		return nil, nil, fmt.Errorf("repository %s has changed meanwhile, and centres %s first have to fetch something: release again when they have: %w",
			r.GetId(), strings.Join(behind, ", "), registry.ErrDisposalWaits)
	}
	c.Rewritten = x.Sequence
	c.Moved, err = w.Moved(x)
	return c, x.Surplus, err
}

// Register issues an order together with the manifest that carries it out.
func (d *Destruction) Register(ctx context.Context, c *registrypb.ReleaseRecords, m *registrypb.Manifest) error {
	c.Manifest, c.Terms = m, &registrypb.OrderTerms{Reason: d.Reason}
	return d.Service.storage.Issue(ctx, c)
}

// signed returns the authority's word for each record whose backup is in a repository.
func (d *Destruction) signed(repository string) (out []*registrypb.ReleasedRecord, err error) {
	for _, r := range d.Records {
		if r.GetRepository() != repository {
			continue
		}
		signature, err := d.Service.keys.SignNow(d.Service.ledger.State(), func(origin string) []byte { return tlog.DestructionStatement(origin, r.GetNumber(), r.GetSeq()) })
		if err != nil {
			return nil, err
		}
		out = append(out, &registrypb.ReleasedRecord{Seq: r.GetSeq(), Signature: signature})
	}
	return out, nil
}

// run destroys the content of the records, or returns which centres first have to fetch something.
func (d *Destruction) run(ctx context.Context) (waits []string, err error) {
	d.Service.disposing.Lock()
	defer d.Service.disposing.Unlock()
	if err := d.Service.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	if err := d.Service.storage.Objection(d.Service.cfg.Centre, d.ID); err != nil {
		return nil, err
	}
	if err := d.cutItems(ctx); err != nil || len(d.Records)+len(d.cuts) == 0 {
		return nil, err
	}
	all, err := d.Service.ledger.State().Repositories(d.Service.cfg.Centre)
	if err != nil {
		return nil, err
	}
	home := func(r *registrypb.Repository) bool {
		return slices.ContainsFunc(d.Records, func(x *registrypb.Record) bool { return x.GetRepository() == r.GetId() }) ||
			slices.ContainsFunc(d.cuts, func(c itemCut) bool { return c.record.GetRepository() == r.GetId() })
	}
	all = slices.DeleteFunc(all, func(r *registrypb.Repository) bool {
		_, err := d.Service.ledger.State().Manifest(r.GetId(), 1)
		return errors.Is(err, registry.ErrNotFound) && !home(r) // nothing was ever in it
	})
	var open []*registrypb.Repository
	var unsearched []string
	for _, r := range all {
		behind, err := d.Prepare(ctx, r)
		if errors.Is(err, rpc.ErrLost) && !home(r) { // it is closed, and no backup can follow in it
			d.Service.log.Warn("a repository cannot be looked through for records that are to be destroyed", "repository", r.GetId(), "err", err)
			unsearched = append(unsearched, r.GetId())
			if err := d.noteUnsearched(r.GetId()); err != nil {
				return nil, err
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		open = append(open, r)
		for _, code := range behind {
			if !slices.Contains(waits, code) {
				waits = append(waits, code)
			}
		}
	}
	if len(waits) > 0 {
		return waits, nil
	}
	if d.Reason == registrypb.OrderReason_ORDER_REASON_DISPOSAL {
		if _, err := d.Service.outbox.Some(ctx); err != nil { // the certificate counts restores, and one may still wait there
			return nil, err
		}
		if err := d.sealSharing(ctx, unsearched); err != nil {
			return nil, fmt.Errorf("look for other records with the same files: %w", err)
		}
		if err := d.Service.leftovers.Seal(ctx, d.Order, d.losses()...); err != nil {
			return nil, err
		}
		if err := d.keepLists(ctx, maxListsBytes); err != nil {
			return nil, err
		}
	}
	// Records count as destroyed with their own repository, so that comes after those with what was stored of them before a loss.
	slices.SortStableFunc(open, func(a, b *registrypb.Repository) int {
		rank := map[bool]int{true: 1}
		return rank[home(a)] - rank[home(b)]
	})
	var asked error // the guardian gets all requests together, as far as that order allows
	for i, r := range open {
		if asked != nil && home(r) && !home(open[i-1]) {
			break
		}
		if err := d.release(ctx, r); errors.Is(err, storage.ErrAwaitsPerson) {
			asked = err
		} else if err != nil {
			return nil, err
		}
	}
	return nil, asked
}
