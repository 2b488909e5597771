package retrieval

import (
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// ErrShared is returned for a shared file, or a page of one, that is not permitted for all items that have it.
var ErrShared = fmt.Errorf("%w", rpc.ErrDenied)

func errNotNamed(other item.ID) error {
	return message.New("shared.not_named", "item", other.String()).Wrap(ErrShared)
}

func isDestroyed(rec *registrypb.Record, ordinal int) bool {
	return registry.ItemDestroyedAt(rec, ordinal) != 0
}

// names reports whether what was approved has an item that shares a file with a wanted one. A call may ask for less than that.
// Nobody has approved a request for opened items, so there only the other item's opening counts.
func (g *grant) names(id item.ID) bool {
	if g.use != nil && g.use.isOpened() {
		return false
	}
	approved := g.selections[len(g.selections)-1].GetItems()
	return len(approved) == 0 || slices.Contains(approved, id.String())
}

// Sight is a page that the caller may see.
type Sight struct {
	Permit
	Page        int
	First, Last int   // the pages of the item that was asked for, if the file has others too
	Closed      error // the page is the item's, but is not shown because of another item that has it too
}

// holdersOf returns the items that have a file, if they are several. Their ranges do not count in a member of the file.
// Without the list it returns none, and [ViewCheck.whole] decides.
func (v *ViewCheck) holdersOf(path string) itemlist.Holders {
	sharing, _ := v.sharing()
	if holders, ok := sharing[path]; ok {
		return holders
	}

	holders, _ := enclosing[itemlist.Holders](sharing, path)
	holders = slices.Clone(holders)
	for i := range holders {
		holders[i].First, holders[i].Last = 0, 0
	}
	return holders
}

// File says whether the caller may look at a whole file or, with an ordinal, at that item's pages of it.
func (v *ViewCheck) File(path string, ordinal int) (Permit, error) {
	if v.failure != nil {
		return Permit{}, v.failure
	}
	holders := v.holdersOf(path)
	if holders == nil {
		return v.whole(path)
	}
	if own, ok := holders.Find(ordinal); ok && holders.Pages() > 0 {
		return v.permit(path, itemlist.Holders{own}, ordinal, false)
	}
	return v.permit(path, holders, ordinal, true)
}

// Page says whether the caller may look at a page of a file. With an ordinal it must be one of that item. Page 0 is the first.
// count returns the pages of the file, or 0 if it cannot be drawn.
func (v *ViewCheck) Page(path string, ordinal, page int, count func() (int, error)) (sight Sight, err error) {
	sight.Page = max(page, 1)
	holders := v.holdersOf(path)
	if v.failure != nil || holders.Pages() == 0 {
		sight.Permit, err = v.File(path, ordinal)
		return sight, err
	}

	own, asked := holders.Find(ordinal)
	if asked {
		_, err = v.File(path, ordinal)
	} else {
		_, err = v.permitted(path, holders, 0, false) // nothing is opened for somebody who may see none of it
	}
	if err != nil {
		return sight, err
	}
	pages, err := count()
	if err != nil {
		return sight, err
	}

	if pages != holders.Pages() { // one image is a page of each. In a file of another length nobody knows whose a page is
		sight.Permit, err = v.permit(path, holders, ordinal, pages != 1)
	} else {
		if asked {
			sight.Page, sight.First, sight.Last = max(page, own.First), own.First, own.Last
			if page != 0 && (page < own.First || page > own.Last) {
				return sight, message.New("shared.other_page", "item", v.id(ordinal).String()).Wrap(ErrShared)
			}
		}
		if on := holders.On(sight.Page); len(on) > 0 {
			sight.Permit, err = v.permit(path, on, ordinal, false)
		} else {
			sight.Permit, err = v.permit(path, holders, ordinal, true)
		}
	}

	if asked && errors.Is(err, rpc.ErrDenied) {
		sight.Closed, err = err, nil
	}
	return sight, err
}

func (v *ViewCheck) id(ordinal int) item.ID {
	return item.ID{Record: v.record.GetNumber(), Ordinal: ordinal}
}

// permit is the rule for viewing what some items have together. None of them may be closed to the caller, who needs the right to one
// of them, or with all to each. The item with the ordinal is preferred for the audit log.
func (v *ViewCheck) permit(path string, holders itemlist.Holders, ordinal int, all bool) (Permit, error) {
	for _, h := range holders {
		if why := v.labels.why[h.Ordinal]; why != nil {
			return Permit{}, why
		}
	}
	return v.permitted(path, holders, ordinal, all)
}

// permitted is [ViewCheck.permit] without the items' labels.
func (v *ViewCheck) permitted(path string, holders itemlist.Holders, ordinal int, all bool) (Permit, error) {
	kept := slices.DeleteFunc(slices.Clone(holders), func(h itemlist.Holder) bool { return isDestroyed(v.record, h.Ordinal) })
	direct := slices.DeleteFunc(slices.Clone(kept), func(h itemlist.Holder) bool { return v.takesRequest(h.Ordinal) })
	switch _, named := kept.Find(ordinal); {
	case v.labels.err != nil:
		return Permit{}, v.labels.err
	case len(kept) == 0:
		return Permit{}, registry.ErrItemDestroyed
	case !slices.ContainsFunc(kept, func(h itemlist.Holder) bool { return v.notDestroyed(h.Ordinal) == nil }): // in their later versions
		return Permit{}, v.notDestroyed(kept[0].Ordinal)
	case all && v.notWhole != nil:
		return Permit{}, v.notWhole
	case len(direct) == 0, all && len(direct) < len(kept): // a request decides
	case v.holding && named:
		return Permit{Item: v.id(ordinal).String()}, nil
	case v.holding:
		return Permit{Item: v.id(kept[len(kept)-1].Ordinal).String()}, nil
	case v.unitsOwn:
		return Permit{}, nil
	}

	covers, err := v.requests()
	if err != nil {
		return Permit{}, err
	}
	refusal := v.noRequest()
	for _, c := range covers {
		has := func(h itemlist.Holder) bool { return c.has(path) && (c.items == nil || c.items[h.Ordinal]) }
		if !slices.ContainsFunc(kept, has) {
			continue
		}
		lacking := slices.IndexFunc(kept, func(h itemlist.Holder) bool { return !has(h) })
		if !all || lacking < 0 {
			return Permit{Use: c.use}, nil
		}
		refusal = message.New("shared.not_all", "item", v.id(kept[lacking].Ordinal).String()).Wrap(ErrShared)
	}
	return Permit{}, refusal
}
