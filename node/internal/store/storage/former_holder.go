package storage

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// checkBreaking is for a copy that obeys an order without having got the files that replace the released ones. It reports whether the
// order touches the copy at all, and fails while those files may be the last place of the records that stay.
func (s *Service) checkBreaking(ctx context.Context, store *filestore.Store, x *registrypb.Release, after manifest.Set, receipt *registrypb.Receipt) (
	touched bool, _ error) {
	here, errHere := s.repos.undeleted(ctx, store.Files, x, after)
	doc, errDoc := s.repos.Order(ctx, x)
	signed, gap, err := s.repos.SetAt(ctx, store.ID, receipt.GetManifestSequence())
	if err := errors.Join(errHere, errDoc, err); err != nil {
		return false, err
	}
	if len(here) == 0 { // they never came, or went before a crash
		return gap != nil || slices.ContainsFunc(doc.Released, func(name string) bool { _, ok := signed.File(name); return ok }), nil
	}

	others, errOthers := s.replacements(store.ID, x.GetManifestSequence())
	lost, err := lostRecordsIn(s.ledger.State(), store.ID)
	if err := errors.Join(errOthers, err); err != nil {
		return true, err
	}
	lostSince := func(rec *registrypb.Record) bool {
		hadIt := rec.GetRegisteredAtMillis() <= receipt.GetRegisteredAtMillis()
		return hadIt && rec.GetLostAtMillis() > x.GetReleasedAtMillis() && rec.GetGivenUpAtMillis() == 0
	}
	if len(others) == 0 || slices.ContainsFunc(lost, lostSince) {
		return true, s.repos.stalled(ctx, store.ID, message.New("deletion.last_copy"))
	}
	return true, nil
}

// withoutDeletedEarly takes out of the set of a sequence what later orders have deleted here, since a purge overtakes an order that waits.
// This copy never got their replacements, so another one must be whole.
func (s *Service) withoutDeletedEarly(ctx context.Context, store *filestore.Store, set manifest.Set, sequence uint64, later []*registrypb.Release) (
	manifest.Set, error) {
	for _, x := range later {
		if x.GetManifestSequence() <= sequence {
			continue
		}
		doc, err := s.repos.Order(ctx, x)
		if err != nil { // then it has not been obeyed
			continue
		}

		deleted := slices.DeleteFunc(slices.Clone(doc.Released), func(name string) bool {
			_, listed := set.File(name)
			_, here, err := store.Size(ctx, name)
			return !listed || here || err != nil
		})
		if len(deleted) == 0 {
			continue
		}

		others, err := s.replacements(store.ID, x.GetManifestSequence())
		if err != nil {
			return set, err
		}
		if len(others) == 0 {
			return set, s.repos.stalled(ctx, store.ID, message.New("deletion.last_copy"))
		}
		set = set.Without(deleted)
	}
	return set, nil
}

// DueFormerCopies lists the copies here whose agreement has ended and that others have replaced.
func (s *Service) DueFormerCopies(_, _ time.Time) (items []*nodepb.DueItem, _ error) {
	state := s.ledger.State()
	facts, err := s.holdings.plans.Read(state)
	if err != nil {
		return nil, err
	}
	left, errLeft := facts.Left(s.cfg.Centre)
	orders, err := state.CopyOrders(s.cfg.Centre)
	if err := errors.Join(errLeft, err); err != nil {
		return nil, err
	}

	for _, k := range left {
		if k.Agreed {
			continue
		}
		receipt, errReceipt := s.holdings.Receipt(k.GetId())
		surplus, err := isSurplus(state, k.Repository, receipt)
		if err := errors.Join(errReceipt, err); err != nil {
			return nil, err
		}
		if !surplus {
			continue
		}

		what := message.New("due.former_copy", "centre", k.GetOwner())
		if i := slices.IndexFunc(orders, func(x *registrypb.Release) bool { return x.GetRepository() == k.GetId() }); i >= 0 {
			day := time.UnixMilli(s.waitEnds(orders[i])).In(beijing.Zone).Format(time.DateOnly)
			what = message.New("due.former_copy_ordered", "centre", k.GetOwner(), "date", day)
		}
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "former_copy", Subject: k.GetId()}, what))
	}
	return items, nil
}
