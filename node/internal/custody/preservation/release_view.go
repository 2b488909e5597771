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
	for _, c := range deletions {
		history, err := state.ReceiptHistory(x.GetRepository(), c.GetHolder())
		if err != nil {
			return nil, err
		}
		successor := c.GetHolder() != x.GetAuthority() && state.CentreOf(c.GetHolder()) == state.CentreOf(x.GetAuthority())
		if (len(history) > 0 || successor) && !confirms(c, x, lastToHold(history, x)) {
			continue // a later holder, machine or owner answers every order, but never had these files
		}
		r.Copies = append(r.Copies, &nodepb.DisposalCopy{Centre: registry.ServerID(c.GetHolder(), c.GetHolderSerial()),
			DeletedAtMillis: c.GetDeletedAtMillis(), Files: c.GetFiles(), SizeBytes: c.GetSizeBytes()})
	}
	repository, err := state.Repository(x.GetRepository())
	if err != nil {
		return nil, err
	}
	silent, err := s.undeleted(repository, x, deletions)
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
func (s *Service) undeleted(r *registrypb.Repository, x *registrypb.Release, deletions []*registrypb.Deletion) (out []*nodepb.DisposalCopy, err error) {
	state := s.ledger.State()
	if !slices.ContainsFunc(deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() == r.GetOwner() }) {
		out = append(out, &nodepb.DisposalCopy{Centre: r.GetOwner()})
	}
	receipts, err := state.Receipts(r.GetId())
	if err != nil {
		return nil, err
	}
	current, err := s.offsite.CopiesOf(r)
	if err != nil {
		return nil, err
	}
	for _, c := range receipts {
		history, err := state.ReceiptHistory(r.GetId(), c.GetHolder())
		if err != nil {
			return nil, err
		}
		serial := lastToHold(history, x)
		confirmed := func(d *registrypb.Deletion) bool { return d.GetHolder() == c.GetHolder() && confirms(d, x, serial) }
		if serial == 0 || slices.ContainsFunc(deletions, confirmed) {
			continue
		}
		holds := slices.ContainsFunc(current, func(h *registrypb.Receipt) bool {
			return h.GetHolder() == c.GetHolder() && h.GetHolderSerial() == serial
		})
		out = append(out, &nodepb.DisposalCopy{Centre: registry.ServerID(c.GetHolder(), serial), Away: !holds})
	}
	former, err := s.formerMachines(x, deletions)
	for _, id := range former {
		if !slices.ContainsFunc(out, func(c *nodepb.DisposalCopy) bool { return c.GetCentre() == id }) {
			out = append(out, &nodepb.DisposalCopy{Centre: id, Away: true})
		}
	}
	return out, err
}

// formerMachines returns the members that had what an order released, and were closed, removed or replaced without signing for it. No order
// reaches their disks.
func (s *Service) formerMachines(x *registrypb.Release, deletions []*registrypb.Deletion) (ids []string, _ error) {
	state := s.ledger.State()
	since, err := s.storedSince(x)
	if err != nil {
		return nil, err
	}
	owners := map[string]int64{registry.FirstOwner(x.GetRepository()): 0} // since when
	for _, offer := range state.Handovers(registry.FirstOwner(x.GetRepository())) {
		owners[offer.GetSuccessor()] = state.Closure(offer.GetCode()).GetClosedAtMillis()
	}
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		signed := func(d *registrypb.Deletion) bool {
			return d.GetHolder() == m.GetCode() && d.GetHolderSerial() == m.GetSerial()
		}
		if registry.Active(m) || m.GetRevokedAtMillis() < since || m.GetEnrolledAtMillis() > x.GetReleasedAtMillis() ||
			slices.ContainsFunc(deletions, signed) {
			continue
		}
		history, err := state.ReceiptHistory(x.GetRepository(), m.GetCode())
		if err != nil {
			return nil, err
		}
		from, owned := owners[m.GetCode()]
		// The receipt of a replacement overwrites that for the same manifest.
		held := slices.ContainsFunc(history, func(h *registrypb.Receipt) bool {
			return h.GetManifestSequence() < x.GetManifestSequence() && h.GetHolderSerial() >= m.GetSerial()
		})
		if held || owned && from <= min(m.GetRevokedAtMillis(), x.GetReleasedAtMillis()) {
			ids = append(ids, registry.MemberID(m))
		}
	}
	return ids, nil
}

// storedSince returns when the first of an order's records was received, 0 if that is not known. An order about another repository than
// theirs names none of them.
func (s *Service) storedSince(x *registrypb.Release) (millis int64, _ error) {
	seqs := slices.Concat(x.GetRecords(), x.GetItemRecords())
	if purge := x.GetTerms().GetPurge(); purge != nil {
		seqs = append(seqs, purge.GetSeq())
	}
	if len(seqs) == 0 {
		return 0, nil
	}
	rec, err := s.ledger.State().RecordBySeq(slices.Min(seqs))
	return min(rec.GetReceivedAtMillis(), rec.GetRegisteredAtMillis()), err
}
