package storage

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// unusualFactor times the daily mean of the earlier waiting orders is an unusual day. The repository's size is no measure: junk inflates it.
const unusualFactor = 3

// guardOf returns the guard of the centre that answers for an order now.
func (s *Service) guardOf(x *registrypb.Release) (*registrypb.Guard, error) {
	return s.ledger.State().Guard(s.ledger.State().CentreOf(x.GetAuthority()))
}

// isGuarded reports whether a guard covers an order. Turning it off frees none that was registered under it.
func isGuarded(g *registrypb.Guard, x *registrypb.Release) bool {
	return registry.Guarded(g) || registry.GuardedAt(g, x.GetReleasedAtMillis())
}

// isStopped reports whether an officer has stopped an order, or its centre was revoked while it waited.
func (s *Service) isStopped(g *registrypb.Guard, x *registrypb.Release) bool {
	return len(g.GetStops()) > 0 || !IsDestruction(x) && x.GetReleasedAtMillis() <= g.GetRevokedAtMillis() && s.Suspended(g)
}

// Suspended reports whether the orders that waited at a centre's last revocation are still stopped. Its guardian resumes them, or a
// holder if it has none.
func (s *Service) Suspended(g *registrypb.Guard) bool {
	if g.GetRevokedAtMillis() == 0 || g.GetResumedAtMillis() != 0 {
		return false
	}

	resumedSince := func(step *registrypb.GuardStep) bool {
		return step.GetKind() == registrypb.GuardStep_RESUME && step.GetAtMillis() > g.GetRevokedAtMillis()
	}
	if !slices.ContainsFunc(g.GetLast(), resumedSince) {
		return true
	}
	guardians, err := s.ledger.State().Guardians(g.GetCentre(), nil, 0)
	return err != nil || len(guardians) > 0
}

// around returns the manifests before and of an order. The first is nil at the start of a chain.
func (s *Service) around(x *registrypb.Release) (before, after *registrypb.Manifest, err error) {
	if after, err = s.ledger.State().Manifest(x.GetRepository(), x.GetManifestSequence()); err == nil && x.GetManifestSequence() > 1 {
		before, err = s.ledger.State().Manifest(x.GetRepository(), x.GetManifestSequence()-1)
	}
	return before, after, err
}

// checkAmounts refuses an order that would delete other amounts than officers were shown.
func (s *Service) checkAmounts(ctx context.Context, x *registrypb.Release) error {
	before, after, err := s.around(x)
	if err != nil {
		return err
	}
	doc, err := s.repos.Order(ctx, x)
	if err != nil {
		return err
	}
	return onlyReleases(doc, before, after)
}

// Held returns the repositories of others of which this centre has a copy, whether that counts or not.
func (s *Service) Held() (all []*registrypb.Repository, _ error) {
	facts, err := s.holdings.plans.Read(s.ledger.State())
	if err != nil {
		return nil, err
	}
	held, errHeld := facts.At(s.cfg.Centre)
	left, errLeft := facts.Left(s.cfg.Centre)
	for _, k := range slices.Concat(held, left) {
		all = append(all, k.Repository)
	}
	return all, errors.Join(errHeld, errLeft)
}

// Waiting sums up, by repository, the orders that wait at this holder and that no person has agreed to.
func (s *Service) Waiting() (all []*nodepb.WaitingOrders, _ error) {
	state := s.ledger.State()
	held, errHeld := s.Held()
	copies, err := state.CopyOrders(s.cfg.Centre)
	if err := errors.Join(errHeld, err); err != nil {
		return nil, err
	}
	for _, r := range held {
		open, err := s.unobeyed.Get(state, r.GetId(), r.GetId(), func() ([]*registrypb.Release, error) {
			open, err := s.repos.openOrders(r.GetId())
			return slices.DeleteFunc(open, func(x *registrypb.Release) bool {
				done, _ := deletedBy(state, x, s.cfg.Centre) // if unknown, it is listed
				return done || IsDestruction(x)
			}), err
		})
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(copies, func(x *registrypb.Release) bool { return x.GetRepository() == r.GetId() }); i >= 0 {
			open = append(slices.Clip(open), copies[i])
		}
		if len(open) == 0 {
			continue
		}
		w, err := s.sumUp(r, open)
		if err != nil {
			return nil, err
		}
		all = append(all, w)
	}
	return all, nil
}

func (s *Service) sumUp(r *registrypb.Repository, open []*registrypb.Release) (*nodepb.WaitingOrders, error) {
	g, err := s.guardOf(open[0])
	if err != nil {
		return nil, err
	}
	w := &nodepb.WaitingOrders{
		Centre: r.GetOwner(), Repository: r.GetId(), Orders: uint32(len(open)), FirstAtMillis: open[0].GetReleasedAtMillis(),
		UntilMillis: s.waitEnds(open[0]), Stopped: s.isStopped(g, open[0]),
	}
	var days, earlierBytes uint64 // of the days before the present one that had orders
	dayBegan := w.GetFirstAtMillis()
	for _, x := range open {
		before, after, err := s.around(x)
		if err != nil {
			return nil, err
		}
		if x.GetReleasedAtMillis()-dayBegan >= (20 * time.Hour).Milliseconds() { // nightly orders come at varying times
			days, earlierBytes, dayBegan = days+1, w.GetSizeBytes(), x.GetReleasedAtMillis()
		}
		if w.WholeCopy = x.GetTerms().GetHolder() != ""; w.GetWholeCopy() {
			before, after = after, nil
		}
		w.LastAtMillis = max(w.GetLastAtMillis(), x.GetReleasedAtMillis())
		w.Files += before.GetFiles() - min(before.GetFiles(), after.GetFiles())
		w.SizeBytes += before.GetSizeBytes() - min(before.GetSizeBytes(), after.GetSizeBytes())
		if days == 0 || w.GetWholeCopy() || w.GetSizeBytes()-earlierBytes > unusualFactor*earlierBytes/days {
			w.UnusualAtMillis = max(w.GetUnusualAtMillis(), x.GetReleasedAtMillis())
		}
	}
	return w, nil
}

// DropsFiles reports whether a manifest that is no order takes files out of a held repository, which no genuine one does. It looks at
// those after a number up to this centre's receipt, whose number it returns.
func (s *Service) DropsFiles(id string, after uint64) (drops bool, receipted uint64, err error) {
	if receipted, err = s.holdings.Receipted(id); err != nil || receipted <= after {
		return false, receipted, err
	}
	chain, err := s.ledger.State().Manifests(id, after, int(receipted-after))
	for _, m := range chain {
		sum, err := digest.FromBytes(digest.SHA256, m.GetDigest())
		if err != nil {
			return false, 0, err
		}
		text, _ := s.docs.Get(id, sum) // the scrub reports one that is missing
		if doc, err := manifest.Parse(text); err == nil && len(doc.Released) > 0 && len(m.GetDisposal()) == 0 {
			drops = true
		}
	}
	return drops, receipted, err
}
