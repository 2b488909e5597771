package itemlist

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/typed"
)

// Releases up to 0.5 listed a submitted item without the label, opinion and term that only its volume or its sheet states. The list is
// certified and stays as it is. The item gets them whenever it is read, where they close it further or keep it longer.

// inheritance is what the items of a record have from their volumes. The zero value has nothing.
type inheritance struct {
	elements map[int][][]item.Element // by ordinal, from each row that may be the item's
	closed   map[int]bool             // the items with a stricter label or opinion
	terms    bool                     // some item is kept longer
	lost     bool                     // the catalogue cannot be read any more
}

// mayInherit reports, without reading its files, whether a record's list may lack what its volumes state.
func (l *Lists) mayInherit(rec *registrypb.Record) bool {
	if rec.GetImport() != nil || !l.ledger.State().Keeps(l.cfg.Centre, rec) || storage.NotDestroyed(rec) != nil {
		return false
	}
	hidden, err := l.keys.OpenRecord(rec) // without its keys, its files cannot be read either
	if err != nil || hidden.Fields[keyring.SealedByItem] == keyring.TermsWithoutCodes {
		return false
	}

	withVolumes := []string{delivery.FormBag, delivery.FormTransfer, delivery.FormTable, delivery.FormCatalogue}
	return slices.ContainsFunc(withVolumes, func(form string) bool { return strings.HasPrefix(hidden.Fields[keyring.SealedPackage], form) })
}

// HasInheritedTerms reports whether a volume or a sheet keeps some item of a record longer than it was registered for.
func (l *Lists) HasInheritedTerms(ctx context.Context, rec *registrypb.Record) (bool, error) {
	h, err := l.readInheritance(ctx, rec)
	return h.terms, err
}

// ClosedByInheritance returns a test for the items of a record that may have a stricter label or opinion than they were registered with.
func (l *Lists) ClosedByInheritance(ctx context.Context, rec *registrypb.Record) (func(ordinal int) bool, error) {
	h, err := l.readInheritance(ctx, rec)
	return func(ordinal int) bool { return h.lost || h.closed[ordinal] }, err
}

// readInheritance reads a record's catalogue once.
func (l *Lists) readInheritance(ctx context.Context, rec *registrypb.Record) (h inheritance, _ error) {
	if !l.mayInherit(rec) {
		return h, nil
	}
	if known, ok := l.inherited.Load(rec.GetSeq()); ok {
		return known.(inheritance), nil
	}

	rows, err := l.readInheritingRows(ctx, rec)
	switch {
	case ctx.Err() != nil:
		return h, ctx.Err()
	case errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrVolume): // it may come back, so this is not remembered
		return inheritance{lost: true}, nil
	case err == nil && len(rows) > 0:
		h, err = l.matchRows(ctx, rec, rows)
	}
	if err == nil {
		l.inherited.Store(rec.GetSeq(), h)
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
		if slices.Contains(it.Advisory, e.Name) {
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

	rows, tree := inheritingRows{}, delivery.Tree{Files: r.Files, Open: open}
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
	h := inheritance{elements: map[int][][]item.Element{}, closed: map[int]bool{}}
	_, _, err := l.read(ctx, rec, func(ordinal int, line []byte) error {
		it, err := parse(rec, line)
		if err != nil || it.Accompanying {
			return err
		}

		for _, elements := range rows.of(it) {
			closed, extended := inherit(it, elements)
			if closed || extended {
				h.elements[ordinal] = append(h.elements[ordinal], elements)
				h.closed[ordinal], h.terms = h.closed[ordinal] || closed, h.terms || extended
			}
		}
		return nil
	})
	return h, err
}

// applyTo gives an item what it inherits, and reports whether that may have changed it.
func (h inheritance) applyTo(it *item.Item, ordinal int) bool {
	if h.lost && !hasCorrectedLabel(it) { // nobody knows any more whether it was public
		it.Restricted = true
	}
	for _, elements := range h.elements[ordinal] {
		inherit(it, elements)
	}
	return h.lost || len(h.elements[ordinal]) > 0
}

// inherit adds the stricter ones of some elements to an item, unless officers have corrected what they are about.
func inherit(it *item.Item, elements []item.Element) (closed, extended bool) {
	correctedOpening := slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return r.Before.Opening != it.Opening })
	for _, e := range elements {
		switch stated := fieldsOf(nil, []item.Element{e}); {
		case (stated.Restricted && !it.Restricted || stated.TradeSecret && !it.TradeSecret) && !hasCorrectedLabel(it):
			addLabel(it, stated)
			closed = true
			setElement(it, e)
		case stated.Opening == intake.OpeningControlled && it.Opening != stated.Opening && !correctedOpening:
			it.Opening, closed = stated.Opening, true
			setElement(it, e)
		}
	}

	volume := fieldsOf(nil, elements)
	volume.Year = max(volume.Year, it.Year)
	switch years, notYears := strconv.Atoi(it.Retention); {
	case volume.Retention == "", !MayEndEarlier(it, volume), HasCorrectedTerm(it):
		return closed, false
	case notYears != nil && volume.Retention != item.Permanent: // an item without a deadline gets none this way
		return closed, false
	case MayBeCode(years) && volume.Retention == typed.Ambiguous.String(): // [Current.TermIsCode] says that
		return closed, false
	}

	for _, e := range elements {
		if stated := fieldsOf(nil, []item.Element{e}); stated.Retention != "" || stated.Year > it.Year {
			setElement(it, e)
		}
	}
	it.Retention, it.Year = volume.Retention, volume.Year
	return closed, true
}

func hasCorrectedLabel(it *item.Item) bool {
	return slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool {
		return r.Before.Restricted != it.Restricted || r.Before.TradeSecret != it.TradeSecret
	})
}

// setElement gives an item new metadata, in which an element replaces those of its name.
func setElement(it *item.Item, e item.Element) {
	it.Metadata = append(slices.DeleteFunc(slices.Clone(it.Metadata), func(old item.Element) bool { return old.Name == e.Name }), e)
}
