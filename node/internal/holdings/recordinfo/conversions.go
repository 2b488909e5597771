package recordinfo

import (
	"errors"
	"strings"

	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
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
