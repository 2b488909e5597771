package preservation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// ShownRelease is an order with what is registered of its content.
type ShownRelease struct {
	*nodepb.DisposalRelease
	Facts *whereabouts.Facts

	givenUp []string // carriers
}

// ShowRelease puts the confirmations of centres and witnesses beside the machines and media that are registered for an order of any reason.
func (s *Service) ShowRelease(ctx context.Context, x *registrypb.Release) (ShownRelease, error) {
	r := &nodepb.DisposalRelease{Repository: x.GetRepository(), Order: x.GetManifestSequence(), ReleasedAtMillis: x.GetReleasedAtMillis(),
		Records: uint32(len(x.GetRecords()))}
	if hidden, err := s.keys.OpenHidden(x.GetSealed()); err == nil {
		r.ReleasedBy, r.Witnesses = hidden.Fields[ledger.EventBy], strings.Split(hidden.Fields[hiddenWitnesses], "\n")
		r.ReleasedByName = hidden.Fields[keyring.HiddenOfficerName]
		_, r.Compared = hidden.Fields[hiddenSharing]
		r.Sharing, r.UnsearchedRepositories = strings.Fields(hidden.Fields[hiddenSharing]), strings.Fields(hidden.Fields[hiddenUnsearched])
	}

	facts, err := s.whereabouts.Of(ctx, x)
	if err != nil {
		return ShownRelease{}, err
	}
	r.CentreNames, r.Provisional = facts.Names, facts.Provisional

	deletions, err := s.ledger.State().Deletions(x.GetRepository(), x.GetManifestSequence())
	if err != nil {
		return ShownRelease{}, err
	}
	open := slices.DeleteFunc(s.openPlaces(x, deletions), func(c *nodepb.OtherCopy) bool {
		return c.GetKind() == openUntraced && facts.TracedBy(c.GetSubject()) != 0
	})
	if facts.OpenReturn() != nil || s.awaitsAgain(x) {
		open.Add(&nodepb.OtherCopy{Kind: openReturned, Subject: x.GetRepository()})
	}
	if facts.UnknownMedia != "" {
		open.Add(&nodepb.OtherCopy{Kind: openUnknown, Subject: facts.UnknownMedia})
	}
	r.OtherCopies = open
	if err := s.addCopies(r, x, facts.Machines, deletions); err != nil {
		return ShownRelease{}, err
	}
	if err := s.dateByLateOrders(r, facts.Traced); err != nil {
		return ShownRelease{}, err
	}
	if err := s.addSearches(r, x); err != nil {
		return ShownRelease{}, err
	}

	inventory, err := s.offsite.AllCarriers()
	if err != nil {
		return ShownRelease{}, err
	}
	carriers := s.whereabouts.Carriers(facts, inventory)
	r.Carriers, r.CarrierPlaces, r.DestroyedCarriers, r.CarrierNotes = carriers.Left, carriers.Places, carriers.Destroyed, carriers.Notes
	return ShownRelease{DisposalRelease: r, Facts: facts, givenUp: carriers.GivenUp}, nil
}

// addCopies gives each listed machine its answer. Every later holder, machine and owner answers an order too, and gets a row only if it
// has remains, or answers for an owner that could not.
func (s *Service) addCopies(r *nodepb.DisposalRelease, x *registrypb.Release, machines []whereabouts.Machine, deletions []*registrypb.Deletion) error {
	open, answers := OpenPlaces(r.GetOtherCopies()), map[string]*registrypb.Deletion{}
	for _, d := range deletions {
		answers[registry.ServerID(d.GetHolder(), d.GetHolderSerial())] = d
	}

	roles := map[string]whereabouts.Role{}
	for _, m := range machines {
		roles[m.ID] = m.Role
	}
	for id := range answers {
		if roles[id] == "" && open.areAt(id) {
			roles[id] = whereabouts.Holder
		}
	}
	answering, err := s.answersForOwner(x, deletions)
	if err != nil {
		return err
	}
	roles[answering] = whereabouts.Owner

	for id, role := range roles {
		d := answers[id]
		if d == nil {
			c, err := s.unconfirmed(x, id)
			if err != nil {
				return err
			}
			r.Copies = append(r.Copies, c)
			continue
		}

		c := &nodepb.DisposalCopy{Centre: id, Files: d.GetFiles(), SizeBytes: d.GetSizeBytes(), Incomplete: open.affect(id)}
		if !c.GetIncomplete() {
			c.DeletedAtMillis = d.GetDeletedAtMillis()
		}
		if role == whereabouts.Allowed && d.GetFiles() == 0 && !c.GetIncomplete() {
			r.WithoutFiles = append(r.WithoutFiles, c)
		} else {
			r.Copies = append(r.Copies, c)
		}
	}

	byCentre := func(a, b *nodepb.DisposalCopy) int { return cmp.Compare(a.GetCentre(), b.GetCentre()) }
	slices.SortFunc(r.Copies, byCentre)
	slices.SortFunc(r.WithoutFiles, byCentre)
	return nil
}

// answersForOwner returns the machine that has confirmed an order as the owner of its repository, or else the one that has to. It is a bare
// code while that centre has no machine.
func (s *Service) answersForOwner(x *registrypb.Release, deletions []*registrypb.Deletion) (string, error) {
	state := s.ledger.State()
	owner := state.CentreOf(x.GetAuthority())
	for _, code := range []string{x.GetAuthority(), owner} {
		if i := slices.IndexFunc(deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() == code }); i >= 0 {
			return registry.ServerID(code, deletions[i].GetHolderSerial()), nil
		}
	}

	m, err := state.Member(owner)
	if errors.Is(err, registry.ErrNotFound) {
		return owner, nil
	}
	return registry.MemberID(m), err
}

// unconfirmed says why a machine has not signed for an order, as far as that is registered.
func (s *Service) unconfirmed(x *registrypb.Release, id string) (*nodepb.DisposalCopy, error) {
	c := &nodepb.DisposalCopy{Centre: id}
	code, _, isMachine := strings.Cut(id, "-")
	if !isMachine {
		return c, nil
	}

	m, err := s.ledger.State().MemberByServerID(id)
	if err != nil {
		return nil, err
	}
	c.Away = !registry.Active(m) // no order reaches it, so people must destroy its copy

	d, err := s.ledger.State().Deferral(x, code)
	if d != nil && d.GetHolderSerial() == m.GetSerial() {
		c.Locked, c.LockedUntilMillis = true, d.GetLockedUntilMillis()
	}
	return c, err
}

// Departures dates the leaving of those of some machines that have left since an instant.
func (s *Service) Departures(serverIDs []string, sinceMillis int64) (events []*nodepb.LaterEvent, _ error) {
	for _, id := range serverIDs {
		m, err := s.ledger.State().MemberByServerID(id)
		if err != nil {
			return nil, err
		}
		if !registry.Active(m) && m.GetRevokedAtMillis() > sinceMillis {
			events = append(events, &nodepb.LaterEvent{AtMillis: m.GetRevokedAtMillis(), Kind: "left", Subject: id})
		}
	}
	return events, nil
}
