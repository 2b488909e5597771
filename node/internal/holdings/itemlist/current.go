package itemlist

import (
	"context"
	"errors"
	"slices"

	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// Current is an item as it is now. It checks no rights: a rendition may be withheld, or not opened, although its item is neither.
type Current struct {
	*Entry // with its corrections, and the files that it was registered with

	// Description is for whoever gets the item without its history. It has the present files, and nothing that they have made untrue.
	Description *item.Item

	Renditions Renditions

	// Unread says why a new scan is not among the renditions. It may replace the others, so no reader gets those meanwhile.
	Unread error
}

// InForce reports whether the item belongs to the holdings.
func (c *Current) InForce() bool {
	return !c.Item.Accompanying && registry.ItemInForce(c.Record, c.ID.Ordinal)
}

// Destroyed reports whether it was destroyed without the rest of its record.
func (c *Current) Destroyed() bool { return registry.ItemDestroyedAt(c.Record, c.ID.Ordinal) != 0 }

// Unlisted is Unread for staff's work on the item, which goes on without a scan that is blocked.
func (c *Current) Unlisted() error { return unlessBlocked(c.Unread) }

func unlessBlocked(err error) error {
	if errors.Is(err, registry.ErrBlocked) {
		return nil
	}
	return err
}

// Before returns the item without the renditions that were registered from a position of the log on.
func (c *Current) Before(seq uint64) *Current {
	earlier := slices.DeleteFunc(slices.Clone(c.Renditions.Scans()), func(r Rendition) bool { return r.Record.GetSeq() >= seq })
	return newCurrent(c.Entry, itemScans{earlier, c.Unread})
}

// Current returns the item of an entry.
func (l *Lists) Current(ctx context.Context, e *Entry) (*Current, error) {
	scans, err := l.scans(ctx, e.Record, e.ID.Ordinal)
	if err != nil {
		return nil, err
	}
	return newCurrent(e, scans[e.ID.Ordinal]), nil
}

// FindCurrent is [Lists.Find] for the items as they are now.
func (l *Lists) FindCurrent(ctx context.Context, rec *registrypb.Record, ordinals ...int) (all []*Current, _ error) {
	found, err := l.Find(ctx, rec, ordinals...)
	if err != nil {
		return nil, err
	}

	scans, err := l.scans(ctx, rec, ordinals...)
	for _, e := range found {
		all = append(all, newCurrent(e, scans[e.ID.Ordinal]))
	}
	return all, err
}

// EachCurrent is [Lists.Each] for the items as they are now. Their entries give no proofs.
func (l *Lists) EachCurrent(ctx context.Context, rec *registrypb.Record, visit func(*Current) error) error {
	scans, err := l.scans(ctx, rec)
	if err != nil {
		return err
	}
	return l.Each(ctx, rec, func(id item.ID, it *item.Item) error {
		return visit(newCurrent(&Entry{ID: id, Item: it, Record: rec}, scans[id.Ordinal]))
	})
}

func newCurrent(e *Entry, scans itemScans) *Current {
	c := &Current{Entry: e, Renditions: append(Renditions{{Entry: e}}, scans.read...), Unread: scans.unread}
	replaced := false
	for i, r := range slices.Backward(c.Renditions) {
		c.Renditions[i].Replaced, replaced = replaced, replaced || r.Replaces
	}

	c.Description = c.describe()
	return c
}

func (c *Current) describe() *item.Item {
	it := *c.Item
	if len(c.Renditions.Scans()) == 0 {
		return &it
	}

	it.Files = nil
	for _, r := range c.Renditions.Present() {
		it.Files = append(it.Files, r.Item.Files...)
	}

	aboutFiles := []string{item.SharedPagesElement, "计算机文件大小", "格式信息"}
	it.Metadata = slices.DeleteFunc(slices.Clone(it.Metadata), func(e item.Element) bool {
		return e == item.Element{Name: item.DigitisationElement, Value: item.NotDigitised} ||
			c.Renditions[0].Replaced && slices.Contains(aboutFiles, e.Name)
	})
	return &it
}
