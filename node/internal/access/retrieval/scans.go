package retrieval

import (
	"context"
	"errors"
	"math"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
)

// addScans lists the new scans of an item in its view.
func (s *Service) addScans(ctx context.Context, c *itemlist.Current, v *nodepb.Item) error {
	v.NotDigitised = c.Description.IsNotDigitised()
	if c.Unlisted() != nil {
		return s.addUnreadScans(c.Entry, v)
	}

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
			Id: scan.ID.String(), Record: scan.ID.Record, Replaces: scan.Replaces, Reason: scan.Reason, Files: itemlist.View(scan.ID, scan.Item).GetFiles(),
			RegisteredAtMillis: scan.Record.GetRegisteredAtMillis(), Opened: opened[scan.ID.Ordinal], Closed: WhyClosed(closed),
			Replaced: scan.Replaced,
		})
	}
	return nil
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
// an officer's approval that was given when it was registered already: nobody could look at a later one.
func (s *Service) partsUnder(ctx context.Context, a *asked, c *itemlist.Current) (covered []*itemlist.Entry, _ error) {
	if len(c.Renditions.Scans()) == 0 {
		return c.Renditions.Present(), nil
	}

	approvedAt := int64(math.MaxInt64)
	if a != nil {
		hidden, err := s.keys.OpenHidden(a.GetDecision().GetSealed())
		if err != nil {
			return nil, err
		}
		if approvedAt = a.GetDecision().GetDecidedAtMillis(); hidden.Fields[sealedOpened] != "" || len(a.request.GetSelection().GetFiles()) > 0 {
			approvedAt = 0
		}
	}

	for _, scan := range c.Renditions.Present() {
		if scan == c.Entry {
			covered = append(covered, scan)
			continue
		}

		opened, err := s.opened(ctx, scan.Record)
		if err != nil {
			return nil, err
		}
		isLater := scan.Record.GetRegisteredAtMillis() > approvedAt || a != nil && a.approvedBefore(scan.Record)
		if !opened[scan.ID.Ordinal] && isLater {
			continue
		}
		if err := s.mayHave(ctx, scan); err == nil {
			covered = append(covered, scan)
		} else if !errors.Is(err, rpc.ErrDenied) {
			return nil, err
		}
	}
	return covered, nil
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
			if forReader && (c.Renditions[0].Replaced || c.Unread != nil) {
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
			if part == e {
				own = append(own, e)
			} else if !slices.ContainsFunc(items, func(named *itemlist.Current) bool { return named.ID == part.ID }) {
				scans = append(scans, part.ScanOf(e))
			}
		}
	}
	return append(own, scans...), nil
}

// checkNotReplaced refuses a scan or a conversion that was named by its own ID, once a new scan has replaced it.
func checkNotReplaced(e *itemlist.Current) error {
	if e.Of == nil || len(e.Renditions.Scans()) > 0 { // its renditions say what goes out
		return nil
	}
	replaced, err := e.Replaced()
	if replaced {
		return errReplaced(e.ID)
	}
	return err
}

// hasOpenedFiles reports whether the first of an opened item's present files have passed a review too.
func (s *Service) hasOpenedFiles(ctx context.Context, c *itemlist.Current) (bool, error) {
	if c.Unread != nil {
		return false, nil
	}

	parts := c.Renditions.Present()
	first := slices.IndexFunc(parts, func(part *itemlist.Entry) bool { return len(part.Item.Files) > 0 })
	if first < 0 || parts[first] == c.Entry {
		return true, nil
	}
	opened, err := s.opened(ctx, parts[first].Record)
	return opened[parts[first].ID.Ordinal], err
}
