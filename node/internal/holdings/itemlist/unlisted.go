package itemlist

import (
	"context"
	"errors"
	"fmt"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// errLabelsElsewhere is returned for a record whose files do not tell all labels of its items.
var errLabelsElsewhere = errors.New("some items were restricted or destroyed after they were submitted")

// IsMissing reports an error which says that a record's list is lost or not made yet.
func IsMissing(err error) bool {
	return errors.Is(err, rpc.ErrNotPublished) || errors.Is(err, rpc.ErrLost)
}

// EachSubmitted gives visit the items of a record as its own files describe them, so that their labels count while its list is missing.
// They have no proofs and no corrections, and the members of a container no digests. After an error the labels are not known.
func (l *Lists) EachSubmitted(ctx context.Context, rec *registrypb.Record, visit func(*Current)) error {
	if err := l.labelsAsSubmitted(rec); err != nil {
		return err
	}
	bag, err := l.repos.OpenReadableBag(ctx, rec)
	if err != nil {
		return err
	}

	record, open, err := Submitted(ctx, bag)
	if errors.Is(err, rpc.ErrLost) && bag.Hidden.Fields[keyring.SealedPackage] == "" { // a plain folder has no rows
		return nil
	}
	if err != nil {
		return err
	}

	id := item.ID{Record: rec.GetNumber()}
	return Survey(ctx, record, Origin{Imported: rec.GetImport() != nil}, open, func(it *item.Item) {
		id.Ordinal++
		visit(newCurrent(&Entry{ID: id, Item: it, Record: rec}, itemScans{}, false))
	})
}

// labelsAsSubmitted returns nil if no item of a record is more restricted than its files say, and all of these are there to be read.
func (l *Lists) labelsAsSubmitted(rec *registrypb.Record) error {
	closed, err := l.closedByCorrection(rec)
	if err != nil {
		return err
	}
	original, err := l.Original(rec)
	lineage := l.ledger.State().Lineage()
	inherits := lineage.Inherited(rec) != 0
	for _, part := range original.Parts() {
		its, errPart := l.closedByCorrection(part.Record)
		closed, err = append(closed, its...), errors.Join(err, errPart)
		inherits = inherits || lineage.Inherited(part.Record) != 0
	}
	err = errors.Join(err, lineage.Err())

	if err == nil && (len(closed) > 0 || inherits || rec.GetAwaitsWork() || len(registry.DestroyedItems(rec)) > 0) {
		return fmt.Errorf("record %s: %w", rec.GetNumber(), errLabelsElsewhere)
	}
	return err
}
