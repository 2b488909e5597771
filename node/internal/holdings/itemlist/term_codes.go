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
	"dengbei/registry"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// Releases up to 0.5 took any number under 保管期限 for years, and certified it so. Only a record's files still tell 1 from 1年.

// MayBeCode reports years that would be ambiguous as a bare number.
func MayBeCode(years int) bool {
	return years > 0 && typed.StatedTerm(strconv.Itoa(years)) == typed.Ambiguous
}

// MayHaveTermCodes reports, without reading its files, whether a record's registered terms can come from codes.
func MayHaveTermCodes(hidden keyring.Hidden) bool {
	years, _ := strconv.Atoi(hidden.Fields[keyring.SealedRetention])
	switch {
	case MayBeCode(years) && hidden.Fields[keyring.SealedConverts] != "": // it has the years that its original was registered with
		return true
	case hidden.Fields[keyring.SealedByItem] == keyring.TermsWithoutCodes:
		return false
	}
	return MayBeCode(years) || hidden.Fields[keyring.SealedPackage] != ""
}

// HasTermCodes reports whether a record was registered with years that an ambiguous number gave. It reads the record's files once.
func (l *Lists) HasTermCodes(ctx context.Context, rec *registrypb.Record) (bool, error) {
	hidden, err := l.keys.OpenRecord(rec)
	if err != nil || !MayHaveTermCodes(hidden) {
		return false, err
	}
	found, err := l.statesTermCode(ctx, rec)
	if err != nil || found || hidden.Fields[keyring.SealedConverts] == "" {
		return found, err
	}

	original, err := l.ledger.State().RecordByNumber(hidden.Fields[keyring.SealedConverts])
	if err != nil {
		return false, err
	}
	if original.GetSeq() >= rec.GetSeq() { // that is no original of it
		return true, nil
	}

	found, err = l.HasTermCodes(ctx, original)
	if err != nil && storage.NotDestroyed(original) != nil { // it went before it was worked out, so nobody can tell any more
		return true, nil
	}
	return found, err
}

// statesTermCode reports whether a record or one of its items has a code as its term.
func (l *Lists) statesTermCode(ctx context.Context, rec *registrypb.Record) (bool, error) {
	if found, ok := loadFinding[bool](l, rec, foundTermCode); ok {
		return found, nil
	}
	if err := storage.NotDestroyed(rec); err != nil {
		return false, err
	}

	bag, err := l.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return false, err
	}
	r, open, err := Submitted(ctx, bag)
	if err != nil {
		return false, err
	}

	found := rec.GetImport() == nil && OwnFields(r.Metadata).TermCode // an import's plan has asked about that number
	if !found && r.Form != "" {
		found, err = itemsStateTermCode(ctx, r, delivery.TreeOf(r, open))
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if err != nil {
		return false, filestore.Unreadable(err)
	}
	saveFinding(l, rec, foundTermCode, found)
	return found, nil
}

func itemsStateTermCode(ctx context.Context, r *intake.Record, tree delivery.Tree) (found bool, _ error) {
	packed, fromSlip := isPackedTree(r.Metadata), false
	options := delivery.Options{Form: r.Form, Columns: delivery.Columns(r.Metadata), Basic: r.BasicCatalogue, Skim: true, Listed: true}
	options.Item = func(it *delivery.Item) error {
		found = found || it.Fields().TermCode
		fromSlip = fromSlip || packed && asBareNumber(it.Metadata).TermCode
		return nil
	}
	if _, err := delivery.Read(ctx, tree, options); err != nil || found || !strings.HasPrefix(r.Form, delivery.FormTransfer) {
		return found, err
	}

	// The slip gave its term to each item for which the unit's catalogue has none that can be read in its own row.
	rows, stated := 0, 0
	err := visitPackedCatalogue(ctx, tree, func(it *delivery.Item) error {
		f := it.Fields()
		found, rows = found || f.TermCode, rows+1
		if f.Retention != 0 && !slices.Contains(it.Advisory, elementTerm) || f.IsVolume {
			stated++
		}
		return nil
	})
	return found || fromSlip && (rows == 0 || stated < rows), err
}

// termChecker returns a test for the items of a record whose years may come from a code, and were not corrected.
func (l *Lists) termChecker(ctx context.Context, rec *registrypb.Record) func(*Entry) (bool, error) {
	known := map[uint64]bool{}
	hasCodes := func(rec *registrypb.Record) (bool, error) {
		if found, ok := known[rec.GetSeq()]; ok {
			return found, nil
		}
		found, err := l.HasTermCodes(ctx, rec)
		if errors.Is(err, rpc.ErrLost) || errors.Is(err, registry.ErrBlocked) || errors.Is(err, registry.ErrDestroyed) { // nobody can tell
			found, err = true, nil
		}
		if err == nil {
			known[rec.GetSeq()] = found
		}
		return found, err
	}

	return func(e *Entry) (bool, error) {
		years, _ := strconv.Atoi(e.Item.Retention)
		if !MayBeCode(years) || HasCorrectedTerm(e.Item) || e.Of != nil && e.Of.Scan && e.Of.termCorrected {
			return false, nil
		}
		if e.Of != nil && e.Of.Scan { // it has the term of its item
			return hasCodes(e.Of.Record)
		}
		return hasCodes(rec)
	}
}

// HasCorrectedTerm reports whether officers have changed the retention term of an item.
func HasCorrectedTerm(it *item.Item) bool {
	return slices.ContainsFunc(it.Revisions(), func(r item.Revision) bool { return r.Before.Retention != it.Retention })
}

// describeTermCode gives a description the number without 年, as if it were registered today.
func describeTermCode(it *item.Item) {
	setElement(it, item.Element{Name: elementTerm, Value: it.Retention})
	it.Retention = typed.Ambiguous.String()
}
