package catalogue

import (
	"context"
	"database/sql"
	"fmt"
	"slices"

	"dengbei/chunkstore/digest"
)

// Finder looks up many files among those that were entered when it was made. It reads the table fresh once, where [Catalogue.Holding]
// reads it for each file.
type Finder struct {
	c          *Catalogue
	fresh      map[uint64][]uint64 // positions by key; fewer than runKeys
	runs       int64
	rebuilding bool
}

// Finder returns a finder for the files that are entered now.
func (c *Catalogue) Finder(ctx context.Context) (*Finder, error) {
	f, err := view(ctx, c, func(tx *sql.Tx, p progress) (f *Finder, err error) {
		f = &Finder{c: c, fresh: map[uint64][]uint64{}}
		if f.rebuilding, err = rebuildingFiles(ctx, tx, p); err != nil {
			return nil, err
		}
		if err := tx.QueryRowContext(ctx, "SELECT value FROM meta WHERE key = 'runs'").Scan(&f.runs); err != nil {
			return nil, err
		}
		return f, eachFresh(ctx, tx, func(e entry) { f.fresh[e.key] = append(f.fresh[e.key], e.seq) })
	})
	if err != nil {
		return nil, fmt.Errorf("look for files: %w", err)
	}
	return f, nil
}

// Holding is [Catalogue.Holding] for all registrants. While the catalogue is rebuilding, other records may hold the file too.
func (f *Finder) Holding(ctx context.Context, file digest.Digest, limit int) (seqs []uint64, rebuilding bool, err error) {
	if rebuilding = f.rebuilding; f.runs > 0 {
		seqs, err = view(ctx, f.c, func(tx *sql.Tx, p progress) ([]uint64, error) {
			now, err := rebuildingFiles(ctx, tx, p) // this look-up may be the one that has found damage
			if rebuilding = rebuilding || now; err != nil {
				return nil, err
			}
			return inRuns(ctx, tx, fileKey(file), f.runs, limit)
		})
	}
	if err != nil {
		return nil, false, fmt.Errorf("look for file %s: %w", file, err)
	}
	seqs = append(seqs, f.fresh[fileKey(file)]...)
	slices.Sort(seqs)
	seqs = slices.Compact(seqs)
	return seqs[:min(limit, len(seqs))], rebuilding, nil
}
