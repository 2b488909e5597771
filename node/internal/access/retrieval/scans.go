package retrieval

import (
	"context"
	"errors"
	"math"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/pagemerge"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// addScans lists the new scans of an item in its view.
func (s *Service) addScans(ctx context.Context, c *itemlist.Current, v *nodepb.Item) error {
	v.NotDigitised = c.Description.IsNotDigitised()
	v.PagesConflict, v.PagesUndecided = c.Merge == pagemerge.Conflict, c.Merge == pagemerge.Undecided
	if c.Unlisted() != nil {
		return s.addUnreadScans(c.Entry, v)
	}

	v.Files = viewFiles(c.Renditions[0])
	for _, scan := range c.Renditions.Scans() {
		if s.mayDescribe(ctx, visibility.Of(scan.Record, scan.ID.Ordinal, scan.Item)) != nil {
			continue
		}
		opened, err := s.opened(ctx, scan.Record)
		if err != nil {
			return err
		}

		_, closed := s.Viewing(ctx, scan.Record, "", nodepb.ReadLevel_LOCAL).File(scan.Item.Files[0].FullPath(), scan.ID.Ordinal)
		v.Scans = append(v.Scans, &nodepb.ItemScan{
			Id: scan.ID.String(), Record: scan.ID.Record, Replaces: scan.Replaces(), Reason: scan.Reason, Files: viewFiles(scan),
			RegisteredAtMillis: scan.Record.GetRegisteredAtMillis(), Opened: opened[scan.ID.Ordinal], Closed: WhyClosed(closed),
			Replaced: scan.Replaced, Change: changeNames[scan.Mode], Position: uint32(scan.Position),
		})
	}
	return nil
}

// scannedItem returns the ID, the archival code and the title of the item that an entry is a scan of. The scan's row has only the ID, since
// the description may be corrected. Like any paper, the proof has no description of a trade secret.
func (s *Service) scannedItem(ctx context.Context, e *itemlist.Entry) []string {
	if e.Of == nil || !e.Of.Scan {
		return nil
	}
	id := e.Of.ID().String()
	found, err := s.entries(ctx, id)
	if err != nil || recordinfo.TitleWithheld(found[0].Item) { // the scan may outlast its item's list
		return []string{id}
	}
	return []string{id, found[0].Item.Code, found[0].Item.Title}
}

// isDamaged reports whether officers have accepted a damaged file with the item, or with a scan, and that still counts.
func (s *Service) isDamaged(ctx context.Context, c *itemlist.Current) (bool, error) {
	for _, r := range c.Renditions {
		if r.Replaced {
			continue
		}
		damaged, err := recordinfo.DamagedItems(s.keys, r.Record)
		if err != nil {
			return false, err
		}
		if slices.Contains(damaged, r.ID.Ordinal) && !s.isDamageReplaced(ctx, r) {
			return true, nil
		}
	}
	return false, nil
}

// isDamageReplaced reports whether new scans have replaced all damaged files of a rendition. Only its inspection report names them, so
// without that the damage still counts.
func (s *Service) isDamageReplaced(ctx context.Context, r itemlist.Rendition) bool {
	replaced := r.ReplacedFiles()
	if len(replaced) == 0 {
		return false
	}
	report, err := s.repos.InspectionReport(ctx, r.Record)
	if err != nil {
		return false
	}

	damaged, err := recordinfo.DamagedIn(report, true)
	present := slices.DeleteFunc(slices.Clone(r.Item.Files), func(f item.File) bool { return r.PositionOf(f) == 0 })
	return err == nil && damaged.Concern(replaced) && !damaged.Concern(present)
}

// changeNames has the API's word for each mode of a scan that neither replaces nor follows all files.
var changeNames = map[string]string{
	itemlist.ScanReplacesPage: "replace", itemlist.ScanInsertsPage: "insert", itemlist.ScanRemovesPage: "remove", itemlist.ScanUpdates: "source",
}

// viewFiles returns those of a rendition, with their places among the item's pages.
func viewFiles(r itemlist.Rendition) (all []*nodepb.ItemFile) {
	replaced := r.HasReplaced()
	for _, f := range r.Item.Files {
		v := itemlist.ViewFile(f)
		v.Position = uint32(r.PositionOf(f))
		v.Replaced, all = replaced && v.GetPosition() == 0, append(all, v)
	}
	return all
}

// addUnreadScans says what the registry knows of an item's scans, so that the item is still shown while their lists cannot be read.
func (s *Service) addUnreadScans(e *itemlist.Entry, v *nodepb.Item) error {
	lineage := s.ledger.State().Lineage()
	for _, scans := range lineage.Scans(e.Record) {
		rec := scans.Record
		id := item.ID{Record: rec.GetNumber(), Ordinal: 1 + slices.Index(scans.Items, e.ID.Ordinal)}
		if id.Ordinal > 0 && registry.ItemInForce(rec, id.Ordinal) {
			v.Scans = append(v.Scans, &nodepb.ItemScan{
				Id: id.String(), Record: id.Record, RegisteredAtMillis: rec.GetRegisteredAtMillis(), Closed: WhyClosed(rpc.ErrLost),
			})
		}
	}
	return lineage.Err()
}

// partsUnder returns those of an item's present renditions that go out under a request, or with a nil one. A scan that is not opened needs
// an officer's approval that was given when it was registered already: nobody could look at a later one. Only a scan that adds pages may
// be missing from what goes out.
func (s *Service) partsUnder(ctx context.Context, a *asked, c *itemlist.Current) (covered []*itemlist.Entry, _ error) {
	if len(c.Renditions.Scans()) == 0 {
		return c.Renditions.Present(), nil
	}

	approvedAt := int64(math.MaxInt64)
	if a != nil {
		if c.Merge == pagemerge.Undecided && !a.byUnit() {
			return nil, message.New("scan.undecided", "item", c.ID.String()).Wrap(rpc.ErrDenied)
		}
		hidden, err := s.keys.OpenHidden(a.GetDecision().GetSealed())
		if err != nil {
			return nil, err
		}
		if approvedAt = a.GetDecision().GetDecidedAtMillis(); hidden.Fields[sealedOpened] != "" || len(a.request.GetSelection().GetFiles()) > 0 {
			approvedAt = 0
		}
	}

	for _, scan := range c.Renditions.Present() {
		if scan.ID == c.ID {
			covered = append(covered, scan)
			continue
		}

		opened, err := s.opened(ctx, scan.Record)
		if err != nil {
			return nil, err
		}
		first, err := s.firstRegistration(scan.Record)
		if err != nil {
			return nil, err
		}
		isLater := first.GetRegisteredAtMillis() > approvedAt || a != nil && a.approvedBefore(first)
		err = rpc.ErrDenied
		if opened[scan.ID.Ordinal] || !isLater {
			err = s.mayHave(ctx, scan)
		}

		switch {
		case err == nil:
			covered = append(covered, scan)
		case !errors.Is(err, rpc.ErrDenied):
			return nil, err
		case standsForOthers(scan):
			return nil, nil
		}
	}
	return covered, nil
}

// firstRegistration returns a record of scans, or for a remainder the record that an approver may have seen them in.
func (s *Service) firstRegistration(scans *registrypb.Record) (*registrypb.Record, error) {
	lineage := s.ledger.State().Lineage()
	first, err := s.ledger.State().RecordBySeq(lineage.FirstPosition(scans))
	return first, errors.Join(lineage.Err(), err)
}

// standsForOthers reports a scan that has taken the place of files, so that its item is not whole without it.
func standsForOthers(scan *itemlist.Entry) bool {
	return itemlist.ReadScanRow(scan.Item.Metadata).TakesAway()
}

func errReplaced(id item.ID) error {
	return message.New("scan.replaced", "item", id.String()).Wrap(rpc.ErrDenied)
}

// presentParts returns what goes out for some items under a grant. A replaced file never stands in for a scan that the grant does not
// cover. A client that asks for the registered files gets those, but a reader never gets replaced ones: they may be another person's.
func (s *Service) presentParts(ctx context.Context, g *grant, items []*itemlist.Current, withScans bool) ([]*itemlist.Entry, error) {
	var own, scans []*itemlist.Entry
	for _, c := range items {
		e := c.Entry
		if g.use != nil {
			if err := errors.Join(checkNotReplaced(c), s.checkNoScanEnded(g.use, c), s.checkNotChanged(g.use, c)); err != nil {
				return nil, err
			}
		}

		if !withScans {
			forReader := g.use != nil && !g.use.byUnit()
			if forReader && (c.Renditions[0].HasReplaced() || c.Merge == pagemerge.Undecided || c.Unread != nil) {
				return nil, errReplaced(e.ID)
			}
			own = append(own, e)
			continue
		}

		parts, err := s.partsUnder(ctx, g.use, c)
		if err := errors.Join(err, c.Unread); err != nil {
			return nil, err
		}
		if len(parts) == 0 {
			return nil, errReplaced(e.ID)
		}

		for _, part := range parts {
			if part.ID == e.ID {
				own = append(own, part)
			} else if !slices.ContainsFunc(items, func(named *itemlist.Current) bool { return named.ID == part.ID }) {
				scans = append(scans, part.ScanOf(e))
			}
		}
	}
	return append(own, scans...), nil
}

// checkNotReplaced refuses a scan or a conversion that was named by its own ID, once a new scan has replaced any of its files.
func checkNotReplaced(e *itemlist.Current) error {
	if e.Of == nil || len(e.Renditions.Scans()) > 0 { // its renditions say what goes out
		return nil
	}
	replaced, err := e.HasReplaced()
	if replaced {
		return errReplaced(e.ID)
	}
	return err
}

// hasOpenedFiles reports whether the first of an opened item's present files, and all that stand for others, have passed a review too.
func (s *Service) hasOpenedFiles(ctx context.Context, c *itemlist.Current) (bool, error) {
	if c.Unread != nil || c.Merge == pagemerge.Undecided {
		return false, nil
	}

	parts := slices.DeleteFunc(c.Renditions.Present(), func(part *itemlist.Entry) bool { return len(part.Item.Files) == 0 })
	for i, part := range parts {
		isNeeded := i == 0 || standsForOthers(part)
		if part.ID == c.ID || !isNeeded {
			continue
		}
		if opened, err := s.opened(ctx, part.Record); err != nil || !opened[part.ID.Ordinal] {
			return false, err
		}
	}
	return true, nil
}
