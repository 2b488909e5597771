package catalogue

import (
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
)

// FileKeys returns the first 64 bits of the digests that were entered for some records. A purge leaves them, and a rebuild does not
// bring them back. It reads those of all records.
func (c *Catalogue) FileKeys(ctx context.Context, seqs ...uint64) (map[uint64][]uint64, error) {
	keys, err := view(ctx, c, func(tx *sql.Tx, _ progress) (map[uint64][]uint64, error) {
		keys := map[uint64][]uint64{}
		for _, seq := range seqs {
			keys[seq] = nil
		}
		add := func(e entry) {
			if known, wanted := keys[e.seq]; wanted {
				keys[e.seq] = append(known, e.key)
			}
		}

		if err := eachFresh(ctx, tx, add); err != nil {
			return nil, err
		}
		return keys, eachInRuns(ctx, tx, add)
	})
	if err != nil {
		return nil, fmt.Errorf("read the files of %d records: %w", len(seqs), err)
	}
	return keys, nil
}

func eachInRuns(ctx context.Context, tx *sql.Tx, f func(entry)) error {
	rows, err := tx.QueryContext(ctx, "SELECT entries FROM file")
	if err != nil {
		return err
	}
	defer rows.Close()

	for rows.Next() {
		var slot sql.RawBytes
		if err := rows.Scan(&slot); err != nil {
			return err
		}
		for ; len(slot) >= 2*keyBytes; slot = slot[2*keyBytes:] {
			f(entry{binary.BigEndian.Uint64(slot), binary.BigEndian.Uint64(slot[keyBytes:])})
		}
	}
	return rows.Err()
}
