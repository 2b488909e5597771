package recordinfo

import (
	"strconv"
	"strings"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/registrypb"
)

// sealedDamaged has the ordinals of the items that two officers have had imported or scanned with a damaged file, between spaces.
const sealedDamaged = "damaged"

// SealDamaged adds such an item to the hidden fields of a new record.
func SealDamaged(hidden keyring.Hidden, ordinal int) {
	hidden.Fields[sealedDamaged] = strings.TrimSpace(hidden.Fields[sealedDamaged] + " " + strconv.Itoa(ordinal))
}

// DamagedItems returns the ordinals of those in a record. Its inspection report names the files.
func DamagedItems(keys *keyring.Keys, rec *registrypb.Record) (ordinals []int, _ error) {
	if rec.GetImport() == nil && rec.GetScanOf() == nil {
		return nil, nil
	}

	hidden, err := keys.OpenRecord(rec)
	for text := range strings.FieldsSeq(hidden.Fields[sealedDamaged]) {
		ordinal, err := strconv.Atoi(text)
		if err != nil {
			return nil, err
		}
		ordinals = append(ordinals, ordinal)
	}
	return ordinals, err
}
