package preservation

import (
	"context"
	"slices"
	"strings"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// ShowRelease says which centres have deleted what an order of any reason has released, and which carriers still have it.
func (s *Service) ShowRelease(ctx context.Context, x *registrypb.Release) (*nodepb.DisposalRelease, error) {
	state := s.ledger.State()
	r := &nodepb.DisposalRelease{Repository: x.GetRepository(), Order: x.GetManifestSequence(), ReleasedAtMillis: x.GetReleasedAtMillis(),
		Records: uint32(len(x.GetRecords()))}
	if hidden, err := s.keys.OpenHidden(x.GetSealed()); err == nil {
		r.ReleasedBy, r.Witnesses = hidden.Fields[ledger.EventBy], strings.Split(hidden.Fields[hiddenWitnesses], "\n")
		_, r.Compared = hidden.Fields[hiddenSharing]
		r.Sharing, r.UnsearchedRepositories = strings.Fields(hidden.Fields[hiddenSharing]), strings.Fields(hidden.Fields[hiddenUnsearched])
	}
	deletions, err := state.Deletions(x.GetRepository(), x.GetManifestSequence())
	if err != nil {
		return nil, err
	}
	repository, err := state.Repository(x.GetRepository())
	if err != nil {
		return nil, err
	}
	holders, err := s.holdersAt(repository, x, deletions)
	if err != nil {
		return nil, err
	}
	open := s.openPlaces(x, deletions)
	if err := s.noteUnknownMedia(&open, x); err != nil {
		return nil, err
	}
	r.OtherCopies = open
	if r.Copies, err = s.deleted(holders, open); err != nil {
		return nil, err
	}
	if err := s.addSearches(r, x); err != nil {
		return nil, err
	}
	silent, err := s.undeleted(repository, holders)
	if err != nil {
		return nil, err
	}
	for _, c := range silent {
		code, _, _ := strings.Cut(c.GetCentre(), "-")
		d, err := state.Deferral(x, code)
		if err != nil {
			return nil, err
		}
		if c.GetCentre() == code || c.GetCentre() == registry.ServerID(code, d.GetHolderSerial()) {
			c.Locked, c.LockedUntilMillis = d.GetLocked(), d.GetLockedUntilMillis()
		}
	}
	r.Copies = append(r.Copies, silent...)
	carriers, err := s.offsite.AllCarriers()
	if err != nil {
		return nil, err
	}
	r.Carriers, r.DestroyedCarriers, err = s.offsite.CarriersWith(ctx, carriers, x)
	return r, err
}

// deleted lists the copies that had what an order released, or still may have its content, and whose centres have obeyed it.
func (s *Service) deleted(holders orderHolders, open OpenPlaces) (out []*nodepb.DisposalCopy, _ error) {
	state, x, deletions, fetchers := s.ledger.State(), holders.order, holders.deletions, holders.fetchers
	for _, d := range deletions {
		history, err := state.ReceiptHistory(x.GetRepository(), d.GetHolder())
		if err != nil {
			return nil, err
		}
		id := registry.ServerID(d.GetHolder(), d.GetHolderSerial())
		c := &nodepb.DisposalCopy{Centre: id, Files: d.GetFiles(), SizeBytes: d.GetSizeBytes(), Incomplete: open.affect(id)}
		if !c.GetIncomplete() {
			c.DeletedAtMillis = d.GetDeletedAtMillis()
		}

		// A later holder, machine or owner answers every order too, and so does a centre that has fetched nothing.
		owner := d.GetHolder() == x.GetAuthority() && len(history) == 0
		fetcher := slices.ContainsFunc(fetchers, func(m *registrypb.Member) bool { return registry.MemberID(m) == id })
		held := confirms(d, x, lastToHold(holders.relevant(history), x))

		// The line on an untraced repository covers its later holders. A row for each would change a signed paper.
		if owner || held || fetcher && (d.GetFiles() > 0 || c.GetIncomplete()) || open.areAt(id) {
			out = append(out, c)
		}
	}
	return out, nil
}

// lastToHold returns the serial of a holder's newest machine that has signed for a backup from before an order, or 0.
func lastToHold(history []*registrypb.Receipt, x *registrypb.Release) (serial uint64) {
	for _, h := range history {
		if h.GetManifestSequence() < x.GetManifestSequence() {
			serial = max(serial, h.GetHolderSerial())
		}
	}
	return serial
}

// confirms reports whether a deletion is by a machine that had the files, given [lastToHold] of its centre.
func confirms(d *registrypb.Deletion, x *registrypb.Release, last uint64) bool {
	return last != 0 && (d.GetHolderSerial() <= last || d.GetHolder() == x.GetAuthority())
}

// undeleted lists the copies that had what an order released, and whose centres have not signed that it is gone.
func (s *Service) undeleted(r *registrypb.Repository, holders orderHolders) (out []*nodepb.DisposalCopy, err error) {
	state, x, deletions, fetchers := s.ledger.State(), holders.order, holders.deletions, holders.fetchers
	if !slices.ContainsFunc(deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() == r.GetOwner() }) {
		out = append(out, &nodepb.DisposalCopy{Centre: r.GetOwner()})
	}
	receipts, err := state.Receipts(r.GetId())
	if err != nil {
		return nil, err
	}
	for _, c := range receipts {
		history, err := state.ReceiptHistory(r.GetId(), c.GetHolder())
		if err != nil {
			return nil, err
		}
		serial := lastToHold(holders.relevant(history), x)
		confirmed := func(d *registrypb.Deletion) bool { return d.GetHolder() == c.GetHolder() && confirms(d, x, serial) }
		if serial == 0 || slices.ContainsFunc(deletions, confirmed) {
			continue
		}
		id := registry.ServerID(c.GetHolder(), serial)
		obeys, err := s.obeysOrders(id)
		if err != nil {
			return nil, err
		}
		out = append(out, &nodepb.DisposalCopy{Centre: id, Away: !obeys})
	}
	for _, m := range fetchers {
		id := registry.MemberID(m)
		signed := func(d *registrypb.Deletion) bool {
			return d.GetHolder() == m.GetCode() && d.GetHolderSerial() == m.GetSerial()
		}
		if slices.ContainsFunc(deletions, signed) || slices.ContainsFunc(out, func(c *nodepb.DisposalCopy) bool { return c.GetCentre() == id }) {
			continue
		}
		obeys, err := s.obeysOrders(id)
		if err != nil {
			return nil, err
		}
		out = append(out, &nodepb.DisposalCopy{Centre: id, Away: !obeys})
	}
	former, err := s.formerMachines(holders)
	for _, id := range former {
		if !slices.ContainsFunc(out, func(c *nodepb.DisposalCopy) bool { return c.GetCentre() == id }) {
			out = append(out, &nodepb.DisposalCopy{Centre: id, Away: true})
		}
	}
	return out, err
}

// obeysOrders reports whether orders reach a machine. If not, people must destroy its copy.
func (s *Service) obeysOrders(serverID string) (bool, error) {
	m, err := s.ledger.State().MemberByServerID(serverID)
	return err == nil && registry.Active(m), err
}

// formerMachines returns the members that had what an order released, and were closed, removed or replaced without signing for it. No order
// reaches their disks.
func (s *Service) formerMachines(holders orderHolders) (ids []string, _ error) {
	state, x, deletions := s.ledger.State(), holders.order, holders.deletions
	owners := map[string]int64{registry.FirstOwner(x.GetRepository()): 0} // since when
	for _, offer := range state.Handovers(registry.FirstOwner(x.GetRepository())) {
		owners[offer.GetSuccessor()] = state.Closure(offer.GetCode()).GetClosedAtMillis()
	}
	for _, m := range holders.revoked {
		signed := func(d *registrypb.Deletion) bool {
			return d.GetHolder() == m.GetCode() && d.GetHolderSerial() == m.GetSerial()
		}
		if m.GetEnrolledAtMillis() > x.GetReleasedAtMillis() || slices.ContainsFunc(deletions, signed) {
			continue
		}
		history, err := state.ReceiptHistory(x.GetRepository(), m.GetCode())
		if err != nil {
			return nil, err
		}
		from, owned := owners[m.GetCode()]
		// The receipt of a replacement overwrites that for the same manifest.
		held := slices.ContainsFunc(holders.relevant(history), func(h *registrypb.Receipt) bool {
			return h.GetManifestSequence() < x.GetManifestSequence() && h.GetHolderSerial() >= m.GetSerial()
		})
		if held || owned && from <= min(m.GetRevokedAtMillis(), x.GetReleasedAtMillis()) {
			ids = append(ids, registry.MemberID(m))
		}
	}
	return ids, nil
}
