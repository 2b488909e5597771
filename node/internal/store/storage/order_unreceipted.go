package storage

import (
	"context"
	"errors"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

// A centre fetches files before it signs its first receipt, and may lose its place before that. The registry cannot tell that it did,
// so every centre that an agreement has allowed to fetch answers each destruction.

// MayHaveFetched reports whether one of some agreements has let a member fetch files of a repository between an instant and an order.
func MayHaveFetched(state *registry.State, agreements []*registrypb.Agreement, m *registrypb.Member, r *registrypb.Repository, x *registrypb.Release,
	fromMillis int64) (bool, error) {
	// The owner is the one that gave the order: a holder that has taken the repository over since was a holder then.
	if m.GetCode() == x.GetAuthority() {
		return false, nil
	}

	for _, a := range agreements {
		if a.GetHolder() != m.GetCode() || !coversRepository(state, a, r) {
			continue
		}
		joined, err := state.JoinedAtMillis(a, r.GetId())
		if err != nil {
			return false, err
		}
		if allowedBetween(a, m, max(fromMillis, joined), x.GetReleasedAtMillis()) {
			return true, nil
		}
	}
	return false, nil
}

// allowedBetween reports whether an agreement may have been in force for a member at some time between two instants.
func allowedBetween(a *registrypb.Agreement, m *registrypb.Member, fromMillis, untilMillis int64) bool {
	began := max(fromMillis, a.GetFromMillis(), a.GetOwnerApprovedAtMillis(), a.GetHolderApprovedAtMillis(), m.GetEnrolledAtMillis())
	if !registry.Active(m) {
		untilMillis = min(untilMillis, m.GetRevokedAtMillis())
	}
	if a.GetUntilMillis() != 0 { // the registry has no date for an agreement that a party has ended
		untilMillis = min(untilMillis, a.GetUntilMillis())
	}
	return began <= untilMillis
}

// coversRepository reports whether an agreement is or was one for a repository, also with an earlier owner.
func coversRepository(state *registry.State, a *registrypb.Agreement, r *registrypb.Repository) bool {
	return registry.Approved(a) && registry.Covers(a, r.GetClass()) && state.CentreOf(a.GetOwner()) == r.GetOwner()
}

// everAgreed returns the repositories of others for which this centre has or had an agreement.
func (s *Service) everAgreed() (all []*registrypb.Repository, _ error) {
	state := s.ledger.State()
	agreements, err := state.Agreements("", s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	var owners []string
	for _, a := range agreements {
		owners = append(owners, state.CentreOf(a.GetOwner()))
	}

	for _, owner := range slices.Compact(slices.Sorted(slices.Values(owners))) {
		theirs, err := s.repos.registered.Get(state, "", owner, func() ([]*registrypb.Repository, error) { return state.Repositories(owner) })
		if err != nil {
			return nil, err
		}
		for _, r := range theirs {
			covers := func(a *registrypb.Agreement) bool { return coversRepository(state, a, r) }
			if r.GetOwner() != s.cfg.Centre && slices.ContainsFunc(agreements, covers) {
				all = append(all, r)
			}
		}
	}
	return all, nil
}

// followUnassigned answers an order about a repository that this centre does not keep, and of which it may have fetched a part.
func (s *Service) followUnassigned(ctx context.Context, r *registrypb.Repository, x *registrypb.Release, later []*registrypb.Release, lingers bool) (
	done bool, err error) {
	state := s.ledger.State()
	if done, err := deletedBy(state, x, s.cfg.Centre); err != nil || done {
		return done, err
	}
	fetching := slices.ContainsFunc(s.replicator.Status(), func(st replication.Status) bool { return st.Repository == r.GetId() })
	if leaving, err := s.IsLeaving(r.GetId()); err != nil || leaving || fetching {
		return false, err
	}

	packs, err := s.packsHere(ctx, r.GetId())
	if err != nil {
		return false, err
	}
	if len(packs) > 0 {
		return s.followHeld(ctx, r, x, later, copyUnassigned, lingers)
	}

	if asked, err := s.isAsked(r, x); err != nil || !asked {
		return true, err
	}
	if obeyed, err := s.ownerHasDeleted(x); err != nil || !obeyed { // else the owner may still undo the order
		return false, err
	}
	if err := s.repos.eraseReport(x, func(string) bool { return false }); err != nil {
		return false, err
	}
	return s.confirmDeletion(ctx, x, &registrypb.Deletion{})
}

// eraseReport deletes the inspection report of a purged record, unless its name is needed. Documents outlast a surplus copy and a revert,
// and may come before the first pack, so the order may not list it.
func (k *Repositories) eraseReport(x *registrypb.Release, isNeeded func(name string) bool) error {
	if !isPurge(x) {
		return nil
	}
	rec, err := k.ledger.State().RecordBySeq(x.GetTerms().GetPurge().GetSeq())
	if err != nil || len(rec.GetContent().GetSealedReport()) == 0 {
		return err
	}

	report, err := digest.FromBytes(digest.SHA256, rec.GetContent().GetSealedReport())
	if err := errors.Join(err, k.ledger.State().VerifyOrder(x)); err != nil || isNeeded(filestore.DocumentName(report)) {
		return err
	}
	return k.docs.Erase(x.GetRepository(), report)
}

// isAsked reports whether the papers of an order wait for this centre's word even if it has no file.
func (s *Service) isAsked(r *registrypb.Repository, x *registrypb.Release) (bool, error) {
	if !IsDestruction(x) {
		return false, nil
	}
	state := s.ledger.State()
	self, err := state.MemberByServerID(registry.ServerID(s.cfg.Centre, s.holdings.serial))
	if err != nil {
		return false, err
	}

	agreements, err := state.Agreements("", s.cfg.Centre)
	if err != nil {
		return false, err
	}
	return MayHaveFetched(state, agreements, self, r, x, 0)
}
