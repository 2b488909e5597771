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
	deletions []*registrypb.Deletion
	fetchers  []*registrypb.Member // that an agreement has let fetch the content; they need not have signed a receipt
	tooEarly  []string             // server IDs of the machines that were revoked before the content was received
	revoked   []*registrypb.Member // since then
	first     uint64               // see [Service.firstManifest]
}

func (s *Service) holdersAt(r *registrypb.Repository, x *registrypb.Release, deletions []*registrypb.Deletion) (orderHolders, error) {
	state := s.ledger.State()
	since, errSince := storage.StoredSince(state, storage.OrderedRecords(x))
	members, errMembers := state.AllMembers()
	first, errFirst := s.firstManifest(x)
	agreements, errAgreements := state.Agreements("", "")

	holders := orderHolders{order: x, deletions: deletions, first: first}
	for _, m := range members {
		if !registry.Active(m) && m.GetRevokedAtMillis() < since {
			holders.tooEarly = append(holders.tooEarly, registry.MemberID(m))
		} else if !registry.Active(m) {
			holders.revoked = append(holders.revoked, m)
		}

		mayHaveFetched, err := storage.MayHaveFetched(state, agreements, m, r, x, since)
		if err != nil {
			return orderHolders{}, err
		}
		if storage.IsDestruction(x) && mayHaveFetched { // only a destruction is answered by all of them
			holders.fetchers = append(holders.fetchers, m)
		}
	}
	return holders, errors.Join(errSince, errMembers, errFirst, errAgreements)
}

// firstManifest returns the sequence of the backup that brought the first of an order's records, or 0 if that is not known.
func (s *Service) firstManifest(x *registrypb.Release) (uint64, error) {
	state, seqs := s.ledger.State(), storage.OrderedRecords(x)
	if len(seqs) == 0 {
		return 0, nil
	}
	rec, err := state.RecordBySeq(slices.Min(seqs))
	if err != nil || rec.GetRepository() != x.GetRepository() || rec.GetRelocatedAtMillis() != 0 {
		return 0, err
	}

	registered, err := state.Outcome(rec.GetAuthority(), rec.GetSubmission())
	return registered.Sequence, err
}

// predates reports a receipt for a backup without the content, by a machine that has found nothing to delete. Its time would not do:
// a holder signs again when it takes back a copy that it had given up.
func (o orderHolders) predates(h *registrypb.Receipt) bool {
	return h.GetManifestSequence() < o.first && slices.ContainsFunc(o.deletions, func(d *registrypb.Deletion) bool {
		return d.GetHolder() == h.GetHolder() && d.GetHolderSerial() == h.GetHolderSerial() && d.GetFiles() == 0 && d.GetHolder() != o.order.GetAuthority()
	})
}

// relevant returns those of a centre's receipts that may stand for a copy with the content of a destruction.
func (o orderHolders) relevant(history []*registrypb.Receipt) []*registrypb.Receipt {
	if !storage.IsDestruction(o.order) {
		return history
	}

	history = slices.DeleteFunc(slices.Clone(history), o.predates)

	// A holder that meets a lost file signs for an earlier backup, without the released files. That overwrites any receipt for the same.
	mayHaveOverwritten := len(history) > 0 && o.wasHolder(history[0].GetHolder(), history)
	return slices.DeleteFunc(history, func(h *registrypb.Receipt) bool {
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
