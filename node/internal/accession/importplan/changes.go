package importplan

import (
	"context"
	"errors"
	"os"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// Why a change is not taken over; see nodepb.ImportLeft.
const (
	LeftRow         = "row"
	LeftCode        = "code"
	LeftShared      = "shared"
	LeftDescription = "description"
	LeftFiles       = "files"
	LeftDesk        = "desk"
	LeftUnseen      = "unseen"
	LeftEarlier     = "earlier"
	LeftConflict    = "conflict"
)

// Change is what the source has of a registered item.
type Change struct {
	ID   item.ID
	Left string // why it cannot be taken over
	Kept string // why a part of it is not

	Fields   []*nodepb.ImportFieldChange // that the source has given new values, or emptied
	Elements []item.Element              // the values of those and other fields
	Files    []File                      // all of them

	Listed *nodepb.ImportChange // for the caller: what the officers were shown
}

// ReadChanges reads a source as [Build] does, since a plan keeps no text of registered items. It returns the changes of those with some
// keys, and the digest that a plan would have. The plan in file stays as it is.
func ReadChanges(ctx context.Context, file string, source *Source, settings *nodepb.ImportSettings, registered Registered,
	keys map[Key]bool) (map[Key]*Change, string, error) {
	b := &builder{ctx: ctx, source: source, registered: registered, wanted: keys, changes: map[Key]*Change{}}
	err := b.buildInto(unfinishedPath(file), settings)
	return b.changes, b.summary.GetPlan(), errors.Join(err, os.RemoveAll(unfinishedPath(file)))
}

// noteChange keeps that of a judged row, if it is wanted.
func (b *builder) noteChange(d *draft) error {
	if d.key == nil || !b.wanted[Key(d.key)] || d.known.Standing != Imported {
		return nil
	}
	c := &Change{ID: item.ID{Record: d.known.Record, Ordinal: d.known.Ordinal}}
	_, twice := b.changes[Key(d.key)]
	b.changes[Key(d.key)] = c

	list, err := b.history.List(d.known.Record)
	if err != nil {
		return err
	}
	asNew := *d // a changed row passes all that a new one does
	asNew.state, asNew.problems, asNew.accepted = SetAside, nil, nil
	if err := b.judgeNew(&asNew); err != nil {
		return err
	}

	v := list.VersionsAt(d.known.Ordinal)
	switch {
	case twice:
		c.Left = LeftCode
	case v == nil || asNew.state != Waiting:
		c.Left = LeftRow
	default:
		return b.describeChange(c, d, v)
	}
	return nil
}

func (b *builder) describeChange(c *Change, d *draft, v *itemlist.Versions) error {
	metadata, sameFiles := d.merged(v), d.keepsFiles(v)
	fields := slices.DeleteFunc(fieldChanges(v, metadata), followsFiles)
	field := func(name string) *nodepb.ImportFieldChange { return fieldNamed(fields, name) }
	mayBeAnother := slices.ContainsFunc(fields, func(f *nodepb.ImportFieldChange) bool { return !f.GetEarlier() }) || !d.hasFilesOf(v)
	ofSource, ofStaff := splitFields(v, fields)
	switch {
	case field(fieldCode).GetEarlier() && mayBeAnother: // the catalogue may have given its old code to another item
		c.Left = LeftCode
	case field(item.SharedPagesElement) != nil, d.shares && !sameFiles:
		c.Left = LeftShared
	case d.files == 0 && !sameFiles:
		c.Left = LeftRow
	case itemlist.HasLostCorrection(v.Now):
		c.Left = LeftDescription
	case HasConflict(ofStaff):
		c.Left = LeftConflict
	}
	if c.Left != "" {
		return nil
	}

	c.Fields = ofSource
	for _, e := range metadata {
		c.Elements = append(c.Elements, item.Element(e))
	}

	// No take-over lifts a label. A row that only lags behind the correction of one still gives the rest.
	if c.LiftsLabel(v.Now) {
		c.Kept, c.Fields = LeftDescription, slices.DeleteFunc(ofSource, func(f *nodepb.ImportFieldChange) bool {
			return f.GetEarlier() && (f.GetName() == fieldLevel || f.GetName() == fieldTradeSecret)
		})
	}

	var own Item
	err := readContent(b.writer, d.id, &own)
	c.Files = own.Files
	return err
}

// fieldNamed returns the change of a field, or nil.
func fieldNamed(fields []*nodepb.ImportFieldChange, name string) *nodepb.ImportFieldChange {
	if at := slices.IndexFunc(fields, func(f *nodepb.ImportFieldChange) bool { return f.GetName() == name }); at >= 0 {
		return fields[at]
	}
	return nil
}

// AppliedTo returns an item's metadata with the change. Elements keep their places.
func (c *Change) AppliedTo(metadata []item.Element) (changed []item.Element) {
	stays := func(e item.Element) bool { return fieldNamed(c.Fields, e.Name) == nil }
	rest := slices.DeleteFunc(slices.Clone(c.Elements), stays)
	for _, e := range metadata {
		if stays(e) {
			changed = append(changed, e)
		} else if i := slices.IndexFunc(rest, func(x item.Element) bool { return x.Name == e.Name }); i >= 0 {
			changed = append(changed, rest[i])
			rest = slices.Delete(rest, i, i+1)
		}
	}
	return append(changed, rest...)
}

// LiftsLabel reports whether the change would open an item to more readers.
func (c *Change) LiftsLabel(it *item.Item) bool {
	next := itemlist.Redescribe(nil, it, c.AppliedTo(it.Metadata))
	return it.Restricted && !next.Restricted || it.TradeSecret && !next.TradeSecret
}
