package retrieval

import (
	"context"
	"slices"
	"strconv"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// recordDecisions is what officers have decided on a record, as far as the next archive must know it. Their reasons stay here, because
// the next archive shows every element to its readers.
type recordDecisions struct {
	lineage *registry.Lineage
	opened  map[int]bool // by ordinal; false for an item that was kept closed or withdrawn
}

func (s *Service) decisionsOn(ctx context.Context, rec *registrypb.Record) (d recordDecisions, _ error) {
	opened, err := s.reviews(ctx, rec)
	d.lineage, d.opened = s.ledger.State().Lineage(), opened
	return d, err
}

// rowElements returns an item's present description with the decisions on it. These replace what an earlier archive has decided.
func (d recordDecisions) rowElements(it *itemlist.Current) []*nodepb.ItemElement {
	described := itemlist.Elements(it.Description)
	replace := func(name, value string) {
		described = slices.DeleteFunc(described, func(e item.Element) bool { return e.Name == name })
		if value != "" {
			described = append(described, item.Element{Name: name, Value: value})
		}
	}

	switch until := it.ExtendedUntil(); {
	case until == registry.KeptForEver:
		replace(itemlist.AppraisedElement, "永久")
	case until > 0:
		replace(itemlist.AppraisedElement, strconv.Itoa(registry.Year(until-1)))
	}

	if holds := d.lineage.Holds(it.Version()); len(holds) > 0 {
		replace(itemlist.HeldElement, heldSince(holds))
	}

	if opened, decided := d.opened[it.ID.Ordinal]; opened {
		replace(itemlist.ReviewElement, itemlist.ReviewOpened)
	} else if decided {
		replace(itemlist.ReviewElement, itemlist.ReviewClosed)
	} else if isChanged := len(it.Item.Revisions())+len(it.Renditions.Scans()) > 0; isChanged { // an earlier archive has opened something else
		described = slices.DeleteFunc(described, func(e item.Element) bool {
			return e == item.Element{Name: itemlist.ReviewElement, Value: itemlist.ReviewOpened}
		})
	}
	return itemlist.ViewElements(described)
}

// heldSince returns the day of the oldest hold in force, or "" if all are lifted.
func heldSince(holds []registry.Hold) string {
	var millis []int64
	for _, h := range holds {
		if h.GetLiftedAtMillis() == 0 {
			millis = append(millis, h.GetHeldAtMillis())
		}
	}

	if len(millis) == 0 {
		return ""
	}
	return time.UnixMilli(slices.Min(millis)).In(beijing.Zone).Format(time.DateOnly)
}
