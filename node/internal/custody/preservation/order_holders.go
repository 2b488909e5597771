package preservation

import (
	"errors"
	"slices"

	"dengbei/node/internal/store/storage"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// orderHolders is what tells who had the content of an order. Receipts alone do not: they go on changing after its paper is signed.
type orderHolders struct {
	order     *registrypb.Release
	fetchers  []*registrypb.Member
	deletions []*registrypb.Deletion
	tooEarly  []string // server IDs of the machines that were revoked before the content was received
}

func (s *Service) holdersAt(x *registrypb.Release, fetchers []*registrypb.Member, deletions []*registrypb.Deletion) (orderHolders, error) {
	since, errSince := s.storedSince(x)
	members, err := s.ledger.State().AllMembers()

	holders := orderHolders{order: x, fetchers: fetchers, deletions: deletions}
	for _, m := range members {
		if !registry.Active(m) && m.GetRevokedAtMillis() < since {
			holders.tooEarly = append(holders.tooEarly, registry.MemberID(m))
		}
	}
	return holders, errors.Join(errSince, err)
}

// relevant returns those of a centre's receipts that may stand for a copy with the content of a destruction.
func (o orderHolders) relevant(history []*registrypb.Receipt) []*registrypb.Receipt {
	if !storage.IsDestruction(o.order) {
		return history
	}

	// A holder that meets a lost file signs for an earlier backup, without the released files. That overwrites any receipt for the same.
	mayHaveOverwritten := len(history) > 0 && o.wasHolder(history[0].GetHolder(), history)
	return slices.DeleteFunc(slices.Clone(history), func(h *registrypb.Receipt) bool {
		later := h.GetRegisteredAtMillis() > o.order.GetReleasedAtMillis()
		return later && !mayHaveOverwritten || slices.Contains(o.tooEarly, registry.ServerID(h.GetHolder(), h.GetHolderSerial()))
	})
}

// wasHolder reports whether a centre had a copy when it answered the order, or may have one if it has not answered.
func (o orderHolders) wasHolder(code string, history []*registrypb.Receipt) bool {
	if !slices.ContainsFunc(o.fetchers, func(m *registrypb.Member) bool { return m.GetCode() == code }) {
		return false
	}
	i := slices.IndexFunc(o.deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() == code })
	if i < 0 {
		return true
	}

	d := o.deletions[i]
	return d.GetFiles() > 0 || slices.ContainsFunc(history, func(h *registrypb.Receipt) bool {
		return h.GetHolderSerial() == d.GetHolderSerial() && h.GetRegisteredAtMillis() <= d.GetRegisteredAtMillis()
	})
}
