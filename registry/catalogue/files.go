package catalogue

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"dengbei/chunkstore/digest"
)

// Files are found through the first 64 bits of their digests. That only says where to look: who asks reads the record's own list of
// files before he believes it.
//
// Digests are as good as random, so in one large tree each would write a page of its own. Here a record's digests are first put
// down together, in the table fresh; when there are runKeys of them, all are sorted into a run, which is cut into slots by the first
// bits. Both fill the pages that they write. A question looks into one slot of each run, and through what is fresh.
const (
	runKeys  = 1 << 15
	slotBits = 9
	keyBytes = 8
)

func fileKey(d digest.Digest) uint64 { return binary.BigEndian.Uint64(d.Bytes()) }

// entry is a file in a run, stored as two big-endian numbers, in the order of both.
type entry struct{ key, seq uint64 }

// FileList is what a record holds.
type FileList struct {
	Seq     uint64
	Digests []digest.Digest // of each file, in every algorithm that is asked by
	Formats []Format        // that its files have, each once; without a count
}

// Unlisted returns the positions of at most limit records whose files are to be entered with [Catalogue.PutFiles] now, those
// first that wait longest.
func (c *Catalogue) Unlisted(ctx context.Context, now time.Time, limit int) ([]uint64, error) {
	out, err := view(ctx, c, func(tx *sql.Tx, _ progress) ([]uint64, error) {
		return collect(ctx, tx, scanSeq, "SELECT seq FROM unlisted WHERE due <= ? ORDER BY due, seq LIMIT ?", now.UnixMilli(), limit)
	})
	if err != nil {
		return nil, fmt.Errorf("records without a list of files: %w", err)
	}
	return out, nil
}

// OldestUnlisted returns when the first of a registrant's records was registered whose files are not entered, in milliseconds since 1970; 0 if there is
// none.
func (c *Catalogue) OldestUnlisted(ctx context.Context, registrant string) (atMillis int64, err error) {
	atMillis, err = view(ctx, c, func(tx *sql.Tx, _ progress) (at int64, err error) {
		err = tx.QueryRowContext(ctx, "SELECT registered_at FROM unlisted JOIN record USING (seq) WHERE registrant = ? ORDER BY seq LIMIT 1", registrant).Scan(&at)
		return at, err
	})
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return 0, fmt.Errorf("records of %s without a list of files: %w", registrant, err)
	}
	return atMillis, nil
}

// PutFiles enters records with all their files, all or none. Entering them again is not an error.
func (c *Catalogue) PutFiles(ctx context.Context, lists ...FileList) error {
	if err := c.update(ctx, func(tx *sql.Tx) error { return putFiles(context.WithoutCancel(ctx), tx, lists) }); err != nil {
		return fmt.Errorf("enter the files of %d records: %w", len(lists), err)
	}
	return nil
}

func putFiles(ctx context.Context, tx *sql.Tx, lists []FileList) error {
	added := 0
	for _, l := range lists {
		if err := addFresh(ctx, tx, l); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, "DELETE FROM unlisted WHERE seq = ?", int64(l.Seq)); err != nil {
			return err
		}
		if err := putFormats(ctx, tx, l); err != nil {
			return err
		}
		added += len(l.Digests)
	}
	return countFresh(ctx, tx, added)
}

// addFresh keeps the keys that a record has already.
func addFresh(ctx context.Context, tx *sql.Tx, l FileList) error {
	var keys []byte
	if err := tx.QueryRowContext(ctx, "SELECT keys FROM fresh WHERE seq = ?", int64(l.Seq)).Scan(&keys); err != nil && !errors.Is(err, sql.ErrNoRows) {
		return err
	}

	for _, d := range l.Digests {
		keys = binary.BigEndian.AppendUint64(keys, fileKey(d))
	}
	_, err := tx.ExecContext(ctx, "INSERT OR REPLACE INTO fresh VALUES (?, ifnull(?, x''))", int64(l.Seq), keys)
	return err
}

func countFresh(ctx context.Context, tx *sql.Tx, added int) error {
	var fresh int
	if err := tx.QueryRowContext(ctx, "UPDATE meta SET value = value + ? WHERE key = 'fresh' RETURNING value", added).Scan(&fresh); err != nil {
		return err
	}
	if fresh >= runKeys {
		return makeRun(ctx, tx)
	}
	return nil
}

// makeRun sorts what is fresh into a run.
func makeRun(ctx context.Context, tx *sql.Tx) error {
	var all []entry
	if err := eachFresh(ctx, tx, func(e entry) { all = append(all, e) }); err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b entry) int { return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.seq, b.seq)) })
	var run int64
	if err := tx.QueryRowContext(ctx, "UPDATE meta SET value = value + 1 WHERE key = 'runs' RETURNING value - 1").Scan(&run); err != nil {
		return err
	}
	insert, err := tx.PrepareContext(ctx, "INSERT INTO file VALUES (?, ?)")
	if err != nil {
		return err
	}
	defer insert.Close()
	var slot []byte
	for i, e := range all {
		slot = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(slot, e.key), e.seq)
		if i+1 < len(all) && slotOf(all[i+1].key) == slotOf(e.key) {
			continue
		}
		if _, err := insert.ExecContext(ctx, run<<slotBits+slotOf(e.key), slot); err != nil {
			return err
		}
		slot = slot[:0]
	}
	_, err = tx.ExecContext(ctx, "DELETE FROM fresh; UPDATE meta SET value = 0 WHERE key = 'fresh'")
	return err
}

func slotOf(key uint64) int64 { return int64(key >> (64 - slotBits)) }

func eachFresh(ctx context.Context, tx *sql.Tx, f func(entry)) error {
	rows, err := tx.QueryContext(ctx, "SELECT seq, keys FROM fresh ORDER BY seq")
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var seq int64
		var keys sql.RawBytes
		if err := rows.Scan(&seq, &keys); err != nil {
			return err
		}
		for ; len(keys) >= keyBytes; keys = keys[keyBytes:] {
			f(entry{binary.BigEndian.Uint64(keys), uint64(seq)})
		}
	}
	return rows.Err()
}

// Postpone has [Catalogue.Unlisted] pass over records until an instant: their lists cannot be read now.
func (c *Catalogue) Postpone(ctx context.Context, until time.Time, seqs ...uint64) error {
	list, err := json.Marshal(seqs)
	if err == nil {
		err = c.exec(ctx, "UPDATE unlisted SET due = ? WHERE seq IN (SELECT value FROM json_each(?))", until.UnixMilli(), string(list))
	}
	if err != nil {
		return fmt.Errorf("postpone the files of %d records: %w", len(seqs), err)
	}
	return nil
}

// Holding returns the positions of records that may hold a file, at most limit of them and those first that were entered first, and
// how many records there are whose files are not entered. An empty registrant stands for all. Of the records returned, few if any do
// not hold the file; of the others that are entered, none does, unless there are more than limit.
//
// During a rebuild, the positions of the log that are not read again yet count as records whose files are not entered.
func (c *Catalogue) Holding(ctx context.Context, file digest.Digest, registrant string, limit int) (seqs []uint64, unlisted uint64, err error) {
	seqs, err = view(ctx, c, func(tx *sql.Tx, p progress) ([]uint64, error) {
		seqs, n, err := holding(ctx, tx, file, registrant, limit)
		unlisted = n + uint64(p.missing())
		return seqs, err
	})
	if err != nil {
		return nil, 0, fmt.Errorf("look for file %s: %w", file, err)
	}
	return seqs, unlisted, nil
}

func holding(ctx context.Context, tx *sql.Tx, file digest.Digest, registrant string, limit int) (seqs []uint64, unlisted uint64, err error) {
	var missing, runs int64
	if registrant == "" {
		err = tx.QueryRowContext(ctx, "SELECT count(*) FROM unlisted").Scan(&missing)
	} else {
		err = tx.QueryRowContext(ctx, "SELECT count(*) FROM unlisted JOIN record USING (seq) WHERE registrant = ?", registrant).Scan(&missing)
	}
	if err != nil {
		return nil, 0, err
	}
	if err := tx.QueryRowContext(ctx, "SELECT value FROM meta WHERE key = 'runs'").Scan(&runs); err != nil {
		return nil, 0, err
	}
	most := 0 // which hits are a registrant's is found out below
	if registrant == "" {
		most = limit
	}
	hits, err := inRuns(ctx, tx, fileKey(file), runs, most)
	if err != nil {
		return nil, 0, err
	}
	err = eachFresh(ctx, tx, func(e entry) {
		if e.key == fileKey(file) {
			hits = append(hits, e.seq)
		}
	})
	if err != nil {
		return nil, 0, err
	}
	slices.Sort(hits)
	hits = slices.Compact(hits) // one record may have it twice
	if registrant == "" {
		return hits[:min(limit, len(hits))], uint64(missing), nil
	}
	for len(hits) > 0 && len(seqs) < limit { // a style sheet may be in millions of records, and in none of the registrant's
		var next int64 // of the registrant's records
		err := tx.QueryRowContext(ctx, "SELECT seq FROM record WHERE registrant = ? AND seq >= ? ORDER BY seq LIMIT 1",
			registrant, int64(hits[0])).Scan(&next)
		if errors.Is(err, sql.ErrNoRows) {
			break
		}
		if err != nil {
			return nil, 0, err
		}
		at, found := slices.BinarySearch(hits, uint64(next))
		if found {
			seqs = append(seqs, uint64(next))
			at++
		}
		hits = hits[at:]
	}
	return seqs, uint64(missing), nil
}

// inRuns returns the positions that the runs have for a key, or the first most of them and a few more; 0 stands for all.
func inRuns(ctx context.Context, tx *sql.Tx, key uint64, runs int64, most int) (seqs []uint64, err error) {
	rows, err := tx.QueryContext(ctx, `WITH RECURSIVE run (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM run WHERE n + 1 < ?)
		SELECT entries FROM run CROSS JOIN file ON place = n * ? + ?`, runs, 1<<slotBits, slotOf(key))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for (most == 0 || len(seqs) < most) && rows.Next() {
		var entries sql.RawBytes
		if err := rows.Scan(&entries); err != nil {
			return nil, err
		}
		const size = 2 * keyBytes
		at := func(i int) uint64 { return binary.BigEndian.Uint64(entries[i*size:]) }
		n := len(entries) / size
		for i := sort.Search(n, func(i int) bool { return at(i) >= key }); i < n && at(i) == key; i++ {
			if seq := binary.BigEndian.Uint64(entries[i*size+keyBytes:]); len(seqs) == 0 || seqs[len(seqs)-1] != seq { // one record may have it twice
				seqs = append(seqs, seq)
			}
		}
	}
	return seqs, rows.Err()
}
