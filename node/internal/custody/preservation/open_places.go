package preservation

import (
	"errors"
	"slices"
	"strings"

	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Kinds of places that keep a paper open. They are public: add, never rename.
const (
	openUntraced = "untraced"       // a repository in which the content could not be found in full
	openReturned = "returned"       // a repository in which the content is back, until a further order is confirmed
	openUnlisted = "unlisted_packs" // a member and a repository
	openVolume   = "volume"         // a member and a volume
	openUnknown  = "unknown_media"  // the days of reports on carriers that this centre cannot read
)

// hiddenOpen is the sealed field of an order with a line "kind subject" for each open place.
const hiddenOpen = "open"

// OpenPlaces collects where destroyed content may stay, as far as the owner knows when it issues the orders.
type OpenPlaces []*nodepb.OtherCopy

// Add appends places that are not there yet.
func (o *OpenPlaces) Add(places ...*nodepb.OtherCopy) {
	for _, p := range places {
		if !slices.ContainsFunc(*o, func(c *nodepb.OtherCopy) bool { return c.GetKind() == p.GetKind() && c.GetSubject() == p.GetSubject() }) {
			*o = append(*o, p)
		}
	}
}

// AddUntraced notes a repository in which the content may stay.
func (o *OpenPlaces) AddUntraced(repository string) {
	o.Add(&nodepb.OtherCopy{Kind: openUntraced, Subject: repository})
}

func (o OpenPlaces) hasUntraced(repository string) bool {
	return slices.ContainsFunc(o, func(c *nodepb.OtherCopy) bool { return c.GetKind() == openUntraced && c.GetSubject() == repository })
}

func (o *OpenPlaces) addVolume(serverID, name string) {
	o.Add(&nodepb.OtherCopy{Kind: openVolume, Subject: serverID + " " + name})
}

// addRemains notes what a centre has signed that it still has.
func (o *OpenPlaces) addRemains(d *registrypb.Deletion) {
	id := registry.ServerID(d.GetHolder(), d.GetHolderSerial())
	for _, x := range d.GetRemains() {
		if x.GetVolume() != "" {
			o.addVolume(id, x.GetVolume())
		} else {
			o.Add(&nodepb.OtherCopy{Kind: openUnlisted, Subject: id + " " + x.GetRepository()})
		}
	}
}

// affect reports whether a member may still have the content. Any holder may have the packs of an untraced repository, and an order
// that cannot be opened may have named one.
func (o OpenPlaces) affect(serverID string) bool {
	return o.areAt(serverID) || o.LackKey() || slices.ContainsFunc(o, func(c *nodepb.OtherCopy) bool { return c.GetKind() == openUntraced })
}

// areAt reports whether a place is on a member's own storage.
func (o OpenPlaces) areAt(serverID string) bool {
	return slices.ContainsFunc(o, func(c *nodepb.OtherCopy) bool { return strings.HasPrefix(c.GetSubject(), serverID+" ") })
}

// LackKey reports whether something that is registered about the deletion cannot be opened.
func (o OpenPlaces) LackKey() bool {
	return slices.ContainsFunc(o, func(c *nodepb.OtherCopy) bool { return c.GetKind() == remains.MissingKey })
}

// HasUnknownMedia reports whether the list of the carriers with the content may be incomplete.
func (o OpenPlaces) HasUnknownMedia() bool {
	return slices.ContainsFunc(o, func(c *nodepb.OtherCopy) bool { return c.GetKind() == openUnknown })
}

// placeOf says how a record stands to a repository.
type placeOf struct {
	rec       *registrypb.Record // as the registry has it now
	bag, list bool               // may lie there
}

func (s *Service) placeOf(seq uint64, repository string) (placeOf, error) {
	rec, err := s.ledger.State().BehindBlock(seq)
	if err != nil {
		return placeOf{}, err
	}
	root, err := s.ledger.State().ItemRootOf(seq)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return placeOf{}, err
	}

	again := storage.StoredAgain(rec, root)
	return placeOf{rec: rec, bag: again || rec.GetRepository() == repository, list: again || root.GetRepository() == repository}, nil
}

// NotePlan adds to open what the plan for a repository leaves of a whole record. A nil plan has found nothing.
func (s *Service) NotePlan(open *OpenPlaces, repository string, plan *storage.Rewritten, seq uint64) error {
	at, err := s.placeOf(seq, repository)
	if err != nil || !at.bag && !at.list {
		return err
	}
	if plan == nil {
		plan = &storage.Rewritten{}
	}

	// A plan that finds nothing proves nothing: without its snapshot, the packs of a record look like anybody's.
	expected := at.rec.GetRepository() == repository && at.rec.GetDestroyedAtMillis() == 0
	found := slices.ContainsFunc(plan.Moves, func(m [2]string) bool { return m[0] == at.rec.GetSnapshot() })
	untraced := at.bag && slices.Contains(plan.Untraced, snapshotpath.BagOf(at.rec)) || at.list && slices.Contains(plan.Untraced, snapshotpath.ItemListOf(at.rec))
	untraced = untraced || at.bag && leavesAny(plan, scantext.RecordPaths(s.ledger.State(), at.rec))
	untraced = untraced || at.bag && leavesAny(plan, itemlist.CorrectionPaths(s.ledger.State(), at.rec))
	unheard, err := s.mayTurnUp(at.rec, repository)
	if err != nil {
		return err
	}
	if untraced || expected && !found || unheard {
		open.AddUntraced(repository)
	}
	return s.noteVolumes(open, repository, seq)
}

// leavesAny reports whether a plan, which may be nil, may leave content of one of some paths.
func leavesAny(plan *storage.Rewritten, paths []string) bool {
	return plan != nil && slices.ContainsFunc(plan.Untraced, func(p string) bool { return slices.Contains(paths, p) })
}

// mayTurnUp reports whether a holder that was given up may bring back an earlier copy of a record, which no plan can have seen.
func (s *Service) mayTurnUp(rec *registrypb.Record, repository string) (bool, error) {
	if rec.GetRelocatedAtMillis() == 0 {
		return false, nil
	}
	lost, err := s.ledger.State().LossHistory(repository)
	return slices.ContainsFunc(lost, func(f *registrypb.LostFile) bool { return f.GetFoundSequence() == 0 && len(f.GetGivenUp()) > 0 }), err
}

// noteVolumes adds the volumes of this centre that may have a record. Its deletion names them too, but only from level 7 on.
func (s *Service) noteVolumes(open *OpenPlaces, repository string, seq uint64) error {
	self, err := s.ledger.State().Member(s.cfg.Centre)
	if err != nil {
		return err
	}
	since, err := storage.StoredSince(s.ledger.State(), []uint64{seq})
	if err != nil {
		return err
	}

	names, err := s.storage.VolumesOutOfReach(repository, since)
	for _, name := range names {
		open.addVolume(registry.MemberID(self), name)
	}
	return err
}

// notePlan is [Service.NotePlan] for all that a destruction takes.
func (d *Destruction) notePlan(repository string, plan *storage.Rewritten) error {
	for _, rec := range d.Records {
		if err := d.Service.NotePlan(&d.open, repository, plan, rec.GetSeq()); err != nil {
			return err
		}
	}

	for _, cut := range d.cuts {
		at, err := d.Service.placeOf(cut.record.GetSeq(), repository)
		if err != nil {
			return err
		}
		if !at.bag {
			continue
		}
		missed := plan == nil && len(cut.paths) > 0 && at.rec.GetRepository() == repository
		if missed || leavesAny(plan, cut.paths) || leavesAny(plan, scantext.FilePaths(d.Service.ledger.State(), cut.record, cut.digests)) {
			d.open.AddUntraced(repository)
		}
		if err := d.Service.noteVolumes(&d.open, repository, cut.record.GetSeq()); err != nil {
			return err
		}
	}
	return nil
}

// noteUnsearched notes a repository that cannot be rewritten, if it may have something of the records.
func (d *Destruction) noteUnsearched(repository string) error {
	losing := slices.Clone(d.Records)
	for _, cut := range d.cuts {
		losing = append(losing, cut.record)
	}

	for _, rec := range losing {
		at, err := d.Service.placeOf(rec.GetSeq(), repository)
		if err != nil {
			return err
		}
		if at.bag || at.list && d.takesWhole(rec) {
			d.open.AddUntraced(repository)
		}
	}
	return nil
}

// SealOpen adds the open places to the sealed values of an order.
func (s *Service) SealOpen(c *registrypb.ReleaseRecords, open OpenPlaces) (err error) {
	if len(open) == 0 {
		return nil
	}
	hidden := keyring.Hidden{Fields: map[string]string{}}
	if len(c.GetSealed()) > 0 {
		if hidden, err = s.keys.OpenHidden(c.GetSealed()); err != nil {
			return err
		}
	}

	for _, p := range open {
		hidden.Fields[hiddenOpen] += p.GetKind() + " " + p.GetSubject() + "\n"
	}
	c.Sealed, err = s.keys.SealHidden(s.ledger.State(), hidden)
	return err
}

// openPlaces returns what was sealed with an order, and what the centres have added in their deletions.
func (s *Service) openPlaces(x *registrypb.Release, deletions []*registrypb.Deletion) (open OpenPlaces) {
	hidden, err := s.keys.OpenHidden(x.GetSealed())
	if err != nil && len(x.GetSealed()) > 0 && storage.IsDestruction(x) { // what cannot be read may have named some
		open.Add(&nodepb.OtherCopy{Kind: remains.MissingKey, Subject: x.GetRepository()})
	}
	for line := range strings.Lines(hidden.Fields[hiddenOpen]) {
		kind, subject, _ := strings.Cut(strings.TrimSpace(line), " ")
		open.Add(&nodepb.OtherCopy{Kind: kind, Subject: subject})
	}

	for _, d := range deletions {
		open.addRemains(d)
	}
	return open
}
