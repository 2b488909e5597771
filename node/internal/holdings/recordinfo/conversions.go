package recordinfo

import (
	"errors"
	"strings"

	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// conversionBatch begins the batch of what a centre has converted itself. The ID of the original item follows.
const conversionBatch = "dengbei/conversion/"

// ConversionBatch returns the batch of the centre's own conversions of an item, by which quarantine and catalogue find them.
func ConversionBatch(original item.ID) string { return conversionBatch + original.String() }

// ConvertedItem is the inverse of [ConversionBatch].
func ConvertedItem(batch string) (original item.ID, ok bool) {
	text, ok := strings.CutPrefix(batch, conversionBatch)
	if !ok {
		return original, false
	}
	original, err := item.ParseID(text)
	return original, err == nil
}

// Source is the item or scan whose files the centre has converted.
type Source struct {
	Item   item.ID
	Record *registrypb.Record // nil if the registry has none with that number, as after a rollback
}

// SourceOf returns that of the submission or record with a batch, or nil if it is no conversion that the centre has made.
func SourceOf(state *registry.State, batch string) (*Source, error) {
	id, ok := ConvertedItem(batch)
	if !ok {
		return nil, nil
	}

	rec, err := state.RecordByNumber(id.Record)
	if errors.Is(err, registry.ErrNotFound) {
		return &Source{Item: id}, nil
	}
	if err != nil {
		return nil, err
	}
	return &Source{id, rec}, nil
}

// SourceOf is the function of that name for the present state.
func (s *Reader) SourceOf(batch string) (*Source, error) { return SourceOf(s.c.Ledger.State(), batch) }

// IsOwnConversion reports whether a submission is one record that converts the item which its batch names.
func IsOwnConversion(sub *intake.Submission) bool {
	original, ok := ConvertedItem(sub.Batch)
	return ok && len(sub.Records) == 1 && sub.Records[0].Converts == original.Record
}

// ConversionDiffers reports whether a record is a conversion that was later found to differ from its original.
func ConversionDiffers(state *registry.State, seq uint64) (bool, error) {
	_, err := state.NewestEvent(seq, life.ConversionDiffers)
	if errors.Is(err, registry.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// IsConversion reports whether a batch is that of a conversion which the centre has made.
func IsConversion(batch string) bool {
	_, ok := ConvertedItem(batch)
	return ok
}
