package itemindex

import (
	"cmp"
	"context"
	"database/sql"
)

// UnreadItems returns the ordinals of the items with a page that stays unread: OCR has finished with them, or there is none. Ordinal 0
// asks about all items of the record.
func (x *Index) UnreadItems(ctx context.Context, record uint64, ordinal int) (ordinals []int, _ error) {
	const query = "SELECT id FROM scanned WHERE id BETWEEN ? AND ? AND unread > 0 AND waiting = 0"

	keys, err := view(ctx, x, func(tx *sql.Tx) ([]key, error) {
		return column[key](ctx, tx, query, keyOf(record, ordinal), keyOf(record, cmp.Or(ordinal, maxOrdinal)))
	})
	for _, k := range keys {
		ordinals = append(ordinals, k.ordinal())
	}
	return ordinals, err
}
