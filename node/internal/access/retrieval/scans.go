package retrieval

import (
	"context"
	"errors"
	"math"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/visibility"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/item"
)

// addScans lists the new scans of an item in its view.
func (s *Service) addScans(ctx context.Context, e *itemlist.Entry, v *nodepb.Item) error {
	scans, err := s.lists.Scans(ctx, e.Record, e.ID.Ordinal)
	if errors.Is(err, rpc.ErrLost) || errors.Is(err, rpc.ErrNotPublished) {
		return s.addUnreadScans(e, v)
	} else if err != nil {
		return err
	}

	for _, scan := range scans[e.ID.Ordinal] {
		if s.mayDescribe(ctx, visibility.Of(scan.Record, scan.ID.Ordinal, scan.Item)) != nil {
			continue
		}
		opened, err := s.opened(scan.Record)
		if err != nil {
			return err
		}

		_, closed := s.Viewing(ctx, scan.Record, "", nodepb.ReadLevel_LOCAL).File(scan.Item.Files[0].FullPath(), scan.ID.Ordinal)
		v.Scans = append(v.Scans, &nodepb.ItemScan{
			Id: scan.ID.String(), Record: scan.ID.Record, Replaces: scan.Replaces, Reason: scan.Reason, Files: itemlist.View(scan.ID, scan.Item).GetFiles(),
			RegisteredAtMillis: scan.Record.GetRegisteredAtMillis(), Opened: opened[scan.ID.Ordinal], Closed: WhyClosed(closed),
		})
	}
	return nil
}

// addUnreadScans says what the registry knows of an item's scans, so that the item is still shown while their lists cannot be read.
func (s *Service) addUnreadScans(e *itemlist.Entry, v *nodepb.Item) error {
	records, err := recordinfo.ScanRecords(s.ledger.State(), e.Record)
	for _, rec := range records {
		id := item.ID{Record: rec.GetNumber(), Ordinal: 1 + slices.Index(rec.GetScanOf().GetOrdinals(), uint32(e.ID.Ordinal))}
		if id.Ordinal > 0 && recordinfo.ItemStanding(rec, id.Ordinal).InForce() {
			v.Scans = append(v.Scans, &nodepb.ItemScan{
				Id: id.String(), Record: id.Record, RegisteredAtMillis: rec.GetRegisteredAtMillis(), Closed: WhyClosed(rpc.ErrLost),
			})
		}
	}
	return err
}

// scansUnder returns the new scans that go out with an item, under a request or with a nil one. A scan that is not opened needs an
// officer's approval that was given when it was registered already: nobody could look at a later one.
func (s *Service) scansUnder(ctx context.Context, a *asked, e *itemlist.Entry) (covered itemlist.Scans, _ error) {
	scans, err := s.lists.Scans(ctx, e.Record, e.ID.Ordinal)
	if err != nil || len(scans) == 0 {
		return nil, err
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

	for _, scan := range scans[e.ID.Ordinal] {
		opened, err := s.opened(scan.Record)
		if err != nil {
			return nil, err
		}
		if !opened[scan.ID.Ordinal] && scan.Record.GetRegisteredAtMillis() > approvedAt {
			continue
		}
		if err := s.mayHave(ctx, scan.Entry); err == nil {
			covered = append(covered, scan)
		} else if !errors.Is(err, rpc.ErrDenied) {
			return nil, err
		}
	}
	return covered, nil
}

// withScans returns items, and after them their new scans as far as a grant covers these.
func (s *Service) withScans(ctx context.Context, g *grant, items []*itemlist.Entry) ([]*itemlist.Entry, error) {
	all := slices.Clone(items)
	for _, e := range items {
		scans, err := s.scansUnder(ctx, g.use, e)
		if err != nil {
			return nil, err
		}
		for _, scan := range scans {
			if !slices.ContainsFunc(items, func(named *itemlist.Entry) bool { return named.ID == scan.ID }) {
				all = append(all, scan.Entry)
			}
		}
	}
	return all, nil
}

// hasScans reports whether an item has new scans that can be read.
func (s *Service) hasScans(ctx context.Context, e *itemlist.Entry) bool {
	scans, _ := s.lists.Scans(ctx, e.Record, e.ID.Ordinal)
	return len(scans) > 0
}
