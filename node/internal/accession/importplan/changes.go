package importplan

import (
	"context"
	"errors"
	"os"
	"slices"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
	"dengbei/registry/typed"
)

// Why a change is not taken over; see nodepb.ImportLeft.
const (
	LeftRow         = "row"
	LeftCode        = "code"
	LeftShared      = "shared"
	LeftDescription = "description"
	LeftFiles       = "files"
	LeftDesk        = "desk"
)

// Change is what the source has of a registered item.
type Change struct {
	ID   item.ID
	Left string // why it cannot be taken over

	Fields   []string       // that have new values, or have lost theirs
	Elements []item.Element // those values
	Files    []File         // all of them, if they may differ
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
		return b.describeChange(c, d, v, list)
	}
	return nil
}

func (b *builder) describeChange(c *Change, d *draft, v *itemlist.Versions, list *List) error {
	fields, sameFiles := d.newFields(v, list), d.hasFilesOf(v)
	lifts := v.Now.Restricted && !d.fields.Restricted || v.Now.TradeSecret && !d.fields.TradeSecret
	switch {
	case !slices.Contains(fields, fieldCode) && typed.CodeKey(d.fields.Code) != typed.CodeKey(v.Now.Code): // another item may have its old code now
		c.Left = LeftCode
	case slices.Contains(fields, item.SharedPagesElement), d.shares && !sameFiles:
		c.Left = LeftShared
	case d.files == 0 && !sameFiles:
		c.Left = LeftRow
	case itemlist.HasLostCorrection(v.Now):
		c.Left = LeftDescription
	case lifts && (slices.Contains(fields, fieldLevel) || slices.Contains(fields, "商业秘密")): // as when an export lacks the column
		c.Left = LeftDescription
	}
	if c.Left != "" {
		return nil
	}

	c.Fields = slices.DeleteFunc(fields, func(name string) bool { return name == item.DigitisationElement })
	for _, e := range d.metadata {
		if slices.Contains(c.Fields, e.Name) {
			c.Elements = append(c.Elements, item.Element(e))
		}
	}
	if sameFiles && !d.mayBeReplaced() {
		return nil
	}

	var own Item
	err := readContent(b.writer, d.id, &own)
	c.Files = own.Files
	return err
}
