package storage

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"dengbei/registry/registrypb"
)

// An order's manifest is lost when the owner is recovered from a holder that never got it, or was put back. The repository then has the
// files from before the order again, with the destroyed content.

// IsOrderLost reports whether no centre has the list of the files that an order has released. Nobody can obey it.
func (k *Repositories) IsOrderLost(x *registrypb.Release) bool {
	m, err := k.ledger.State().Manifest(x.GetRepository(), x.GetManifestSequence())
	return err == nil && k.DeclaredLost(x.GetRepository(), fmt.Sprintf("documents/%x", m.GetDigest()))
}

// AwaitsRepeat reports whether a disposal or purge is lost, and no later order is known to have taken its place.
func (k *Repositories) AwaitsRepeat(x *registrypb.Release) bool {
	if !IsDestruction(x) || !k.IsOrderLost(x) {
		return false
	}
	later, _ := k.ledger.State().ReleasesAfter(x.GetRepository(), x.GetManifestSequence())
	return !slices.ContainsFunc(later, func(y *registrypb.Release) bool { return y.GetTerms().GetRepeats() == x.GetManifestSequence() })
}

// Repeatable returns the disposals and purges of a repository from a sequence on, if their content can be taken out again. That is not
// so for a thief's order, or one without terms.
func (k *Repositories) Repeatable(id string, from uint64) ([]*registrypb.Release, error) {
	orders, err := k.Destructions(id)
	if err != nil {
		return nil, err
	}

	orders = slices.DeleteFunc(orders, func(x *registrypb.Release) bool { return x.GetManifestSequence() < from })
	for _, x := range orders {
		if foreign, err := k.isForeign(x); err != nil || foreign || x.GetTerms() == nil {
			return nil, err
		}
	}
	return orders, nil
}

// PartsOf returns this centre's orders, about any repository, that rest on the same appraisals or blocks as some others. Only the one about
// a record's own repository names it. Those of a thief are left out.
func (k *Repositories) PartsOf(some []*registrypb.Release) (parts []*registrypb.Release, _ error) {
	all, err := k.ledger.State().Repositories(k.cfg.Centre)
	if err != nil {
		return nil, err
	}

	for _, r := range all {
		orders, err := k.Destructions(r.GetId())
		if err != nil {
			return nil, err
		}
		for _, x := range orders {
			if !slices.ContainsFunc(some, func(y *registrypb.Release) bool { return bytes.Equal(x.GetId(), y.GetId()) }) {
				continue
			}
			if foreign, err := k.isForeign(x); err != nil {
				return nil, err
			} else if !foreign {
				parts = append(parts, x)
			}
		}
	}
	return parts, nil
}

// Moved returns the snapshots that an order has to name for a plan. If a lost order has replaced one already, the registry looks for its
// records in that replacement, so the new snapshot takes the place of that.
func (w *Rewriter) Moved(plan *Rewritten) (moved []*registrypb.MovedSnapshot, _ error) {
	orders, err := w.service.ledger.State().Releases(w.own.ID)
	if err != nil {
		return nil, err
	}
	replacements := map[string]string{}
	for _, x := range slices.Backward(orders) {
		for _, m := range x.GetMoved() {
			replacements[m.GetFrom()] = cmp.Or(replacements[m.To], m.To)
		}
	}

	for _, m := range plan.Moves {
		from, to := m[0], m[1]
		if replacement, ok := replacements[from]; ok {
			if name := "snapshots/" + replacement; w.Has(name) && !w.service.repos.DeclaredLost(w.own.ID, name) {
				continue
			}
			from = replacement
		}
		if to != "" && !slices.ContainsFunc(moved, func(x *registrypb.MovedSnapshot) bool { return x.GetFrom() == from }) {
			moved = append(moved, &registrypb.MovedSnapshot{From: from, To: to})
		}
	}
	return moved, nil
}
