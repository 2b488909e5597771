package itemlist

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// Releases up to 0.5 listed a submitted item without the label, opinion and term that only its volume or its sheet states. The list is
// certified and stays as it is. The item gets them whenever it is read, where they close it further or keep it longer.

// inheritance is what the items of a record have from their volumes. The zero value has nothing. It is stored.
type inheritance struct {
	List     []byte                   `json:"list,omitempty"`     // root of the list that the ordinals are those of
	Elements map[int][][]item.Element `json:"elements,omitempty"` // by ordinal, from each row that may be the item's
	Closed   map[int]bool             `json:"closed,omitempty"`   // the items with a stricter label or opinion
	Terms    bool                     `json:"terms,omitempty"`    // some item is kept longer

	unknown error // why it cannot be worked out: the catalogue is lost, blocked or destroyed
}

// MayLackVolumes reports, without reading its files, whether a record's list may lack what its volumes state.
func MayLackVolumes(rec *registrypb.Record, hidden keyring.Hidden) bool {
	if rec.GetImport() != nil || hidden.Fields[keyring.SealedByItem] == keyring.TermsWithoutCodes {
		return false
	}

	withVolumes := []string{delivery.FormBag, delivery.FormTransfer, delivery.FormTable, delivery.FormCatalogue}
	return slices.ContainsFunc(withVolumes, func(form string) bool { return strings.HasPrefix(hidden.Fields[keyring.SealedPackage], form) })
}

// mayInherit is [MayLackVolumes] for a record that this centre keeps.
func (l *Lists) mayInherit(rec *registrypb.Record) bool {
	if rec == nil || !l.ledger.State().Keeps(l.cfg.Centre, rec) {
		return false
	}
	hidden, err := l.keys.OpenRecord(rec) // without its keys, its files cannot be read either
	return err == nil && MayLackVolumes(rec, hidden)
}

// HasInheritedTerms reports whether a volume or a sheet keeps some item of a record longer than it was registered for. If nobody can
// tell, it reports true with the reason.
func (l *Lists) HasInheritedTerms(ctx context.Context, rec *registrypb.Record) (bool, error) {
	h, err := l.inheritanceOf(ctx, rec)
	if h.unknown != nil {
		return true, h.unknown
	}
	return h.Terms, err
}

// ClosedByInheritance returns a test for the items of a record that may have a stricter label or opinion than they were registered with,
// or nil if there is none. Renditions follow their originals.
func (l *Lists) ClosedByInheritance(ctx context.Context, rec *registrypb.Record) (func(ordinal int) bool, error) {
	o, errOriginal := l.Original(rec)
	own, err := l.inheritanceOf(ctx, rec)
	if err := errors.Join(errOriginal, err); err != nil {
		return nil, err
	}

	all, some, originals := own.unknown != nil, len(own.Closed) > 0, map[uint64]inheritance{}
	for _, part := range o.Parts() {
		original, err := l.inheritanceOf(ctx, part.Record)
		if err != nil {
			return nil, err
		}
		originals[part.Record.GetSeq()] = original
		all = all || original.unknown != nil || o.ByUnit && len(original.Closed) > 0 // a unit's conversion may have any item's pages
		some = some || slices.ContainsFunc(part.Ordinals(), func(ordinal int) bool { return original.Closed[ordinal] })
	}
	if !all && !some {
		return nil, nil
	}

	return func(ordinal int) bool {
		part := o.For(ordinal)
		return all || own.Closed[ordinal] || part.Record != nil && originals[part.Record.GetSeq()].Closed[part.Ordinal(ordinal)]
	}, nil
}

// inheritanceOf returns what is stored for a record, and works it out if nothing is.
func (l *Lists) inheritanceOf(ctx context.Context, rec *registrypb.Record) (inheritance, error) {
	if !l.mayInherit(rec) {
		return inheritance{}, nil
	}

	root, _ := l.ledger.State().ItemRootOf(rec.GetSeq()) // without one, reading says why
	if h, ok := loadFinding[inheritance](l, rec, foundVolumes); ok {
		if len(h.List) == 0 || bytes.Equal(h.List, root.GetRoot()) { // a list that was made again may have other ordinals
			return h, nil
		}
	}
	if gone := storage.NotDestroyed(rec); gone != nil {
		return inheritance{unknown: gone}, nil
	}

	var h inheritance
	rows, err := l.readInheritingRows(ctx, rec)
	switch {
	case ctx.Err() != nil:
		return h, ctx.Err()
	case errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrVolume): // it may come back, so this is not stored
		return inheritance{unknown: err}, nil
	case err == nil && len(rows) > 0:
		h, err = l.matchRows(ctx, rec, rows)
	}
	if err == nil {
		saveFinding(l, rec, foundVolumes, h)
	}
	return h, err
}

// rowKey finds the row of a listed item. Its ordinal does not, since today's rules may give a record other items.
type rowKey struct{ code, file, title string }

// inheritingRows has the elements that rows inherit.
type inheritingRows map[rowKey][][]item.Element

func (rows inheritingRows) add(it *delivery.Item) error {
	var elements []item.Element
	for _, e := range it.Metadata {
		if slices.Contains(it.Advisory, e.Name) && canBeInherited(item.Element(e)) {
			elements = append(elements, item.Element(e))
		}
	}
	own := it.Fields()
	if len(elements) == 0 || own.IsVolume && len(it.Files) == 0 {
		return nil
	}

	key := rowKey{code: typed.CodeKey(own.Code)}
	if key.code == "" {
		if key.title = own.Title; len(it.Files) > 0 {
			key.file = it.Files[0]
		}
	}
	if !slices.ContainsFunc(rows[key], func(other []item.Element) bool { return slices.Equal(other, elements) }) {
		rows[key] = append(rows[key], elements)
	}
	return nil
}

// canBeInherited keeps a volume's title and other text out of what is stored, which outlasts a disposal.
func canBeInherited(e item.Element) bool {
	stated := fieldsOf(nil, []item.Element{e})
	return stated.Restricted || stated.TradeSecret || stated.Opening != "" || stated.Retention != "" || stated.Year != 0
}

func (rows inheritingRows) of(it *item.Item) [][]item.Element {
	own := fieldsOf(nil, it.Metadata)
	found := rows[rowKey{title: own.Title}]
	if own.Code != "" {
		found = slices.Concat(found, rows[rowKey{code: typed.CodeKey(own.Code)}])
	}
	if len(it.Files) > 0 {
		found = slices.Concat(found, rows[rowKey{file: it.Files[0].Path, title: own.Title}])
	}
	return found
}

func (l *Lists) readInheritingRows(ctx context.Context, rec *registrypb.Record) (inheritingRows, error) {
	bag, err := l.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return nil, err
	}
	r, open, err := Submitted(ctx, bag)
	if err != nil {
		return nil, err
	}

	rows, tree := inheritingRows{}, delivery.TreeOf(r, open)
	_, err = delivery.Read(ctx, tree, delivery.Options{Form: r.Form, Columns: delivery.Columns(r.Metadata), Skim: true, Listed: true, Item: rows.add})
	if err == nil && isPackedTree(r.Metadata) { // its XML has no more than those releases read
		err = visitPackedCatalogue(ctx, tree, rows.add)
	}
	if err != nil {
		return nil, filestore.Unreadable(err)
	}
	return rows, nil
}

// matchRows keeps of the rows what changes a registered item.
func (l *Lists) matchRows(ctx context.Context, rec *registrypb.Record, rows inheritingRows) (inheritance, error) {
	h := inheritance{Elements: map[int][][]item.Element{}, Closed: map[int]bool{}}
	root, _, err := l.read(ctx, rec, func(ordinal int, line []byte) error {
		it, err := parse(rec, line)
		if err != nil || it.Accompanying {
			return err
		}

		for _, elements := range rows.of(it) {
			closed, extended := inherit(it, elements)
			if closed || extended {
				h.Elements[ordinal] = append(h.Elements[ordinal], elements)
			}
			if closed {
				h.Closed[ordinal] = true
			}
			h.Terms = h.Terms || extended
		}
		return nil
	})
	h.List = root.GetRoot()
	return h, err
}

// applyTo gives an item what it inherits, and reports whether that may have changed it.
func (h inheritance) applyTo(it *item.Item, ordinal int) bool {
	if h.unknown != nil && !hasOrHad(it, isRestricted) { // nobody knows any more whether it was public
		it.Restricted = true
	}
	for _, elements := range h.Elements[ordinal] {
		inherit(it, elements)
	}
	return h.unknown != nil || len(h.Elements[ordinal]) > 0
}

// inherit adds the stricter ones of some elements to an item. A correction lifts only what its officers have seen.
func inherit(it *item.Item, elements []item.Element) (closed, extended bool) {
	for _, e := range elements {
		switch stated := fieldsOf(nil, []item.Element{e}); {
		case stated.TradeSecret && !hasOrHad(it, isTradeSecret), stated.Restricted && !hasOrHad(it, isRestricted):
			addLabel(it, stated)
			closed = true
			setElement(it, e)
		case isControlled(stated) && !hasOrHad(it, isControlled):
			it.Opening, closed = stated.Opening, true
			setElement(it, e)
		}
	}

	volume := fieldsOf(nil, elements)
	if hasOrHad(it, func(x *item.Item) bool { return !keepsLonger(*volume, x) }) {
		return closed, false
	}

	for _, e := range elements {
		if stated := fieldsOf(nil, []item.Element{e}); stated.Retention != "" || stated.Year > it.Year {
			setElement(it, e)
		}
	}
	it.Retention, it.Year = volume.Retention, max(volume.Year, it.Year)
	return closed, true
}

// keepsLonger reports whether the term of a volume replaces that of an item.
func keepsLonger(volume item.Item, it *item.Item) bool {
	volume.Year = max(volume.Year, it.Year)
	switch years, notYears := strconv.Atoi(it.Retention); {
	case volume.Retention == "", !MayEndEarlier(it, &volume):
		return false
	case notYears != nil && volume.Retention != item.Permanent: // an item without a deadline gets none this way
		return false
	case MayBeCode(years) && volume.Retention == typed.Ambiguous.String(): // [Current.TermIsCode] says that
		return false
	}
	return true
}

// hasOrHad reports whether something holds for an item, or did so before one of its corrections.
func hasOrHad(it *item.Item, holds func(*item.Item) bool) bool {
	return holds(it) || slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return holds(r.Before) })
}

func isRestricted(it *item.Item) bool  { return it.Restricted }
func isTradeSecret(it *item.Item) bool { return it.TradeSecret }
func isControlled(it *item.Item) bool  { return it.Opening == intake.OpeningControlled }

// setElement gives an item new metadata, in which an element replaces those of its name.
func setElement(it *item.Item, e item.Element) {
	it.Metadata = append(slices.DeleteFunc(slices.Clone(it.Metadata), func(old item.Element) bool { return old.Name == e.Name }), e)
}
