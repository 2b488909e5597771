package itemindex

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/binary"
	"fmt"
	"os"
	"sync"
)

// FTS5 finds the page of a term by a key in the table %_idx, which is the beginning of that page's first term. A secure delete takes the
// term off the page, and leaves the key. Rebuilding the tables would take hours, so after a deletion each such key is replaced by the term
// that its page begins with now. The layout is described in SQLite's fts5_index.c.

// pageKeySchema is added to an index of any schema. It counts the deletions since the keys were last renewed. Release 0.6 never did that.
const pageKeySchema = `
CREATE TABLE IF NOT EXISTS stale_keys (deletions INTEGER NOT NULL);
INSERT INTO stale_keys SELECT EXISTS (SELECT 1 FROM record) WHERE NOT EXISTS (SELECT 1 FROM stale_keys);
`

const countDeletion = "UPDATE stale_keys SET deletions = deletions + 1"

// These bound one transaction, for which new lists wait.
const (
	keyBatch     = 4096
	mergesAtOnce = 4
	mergePages   = 500
)

// keyPass is how far the renewal of the keys is. It stays in memory, since it has a term, so a restart begins again.
type keyPass struct {
	mu        sync.Mutex
	deletions int      // that it covers
	tables    []string // that are left; none between passes
	last      pageKey  // in the first of them
}

type pageKey struct {
	segment int64
	term    []byte
}

// RenewKeys takes deleted terms out of some keys of the term tables, and reports whether there may be more.
func (x *Index) RenewKeys(ctx context.Context) (more bool, err error) {
	x.keys.mu.Lock()
	defer x.keys.mu.Unlock()
	deletions, err := view(ctx, x, func(tx *sql.Tx) (n int, err error) {
		err = tx.QueryRow("SELECT deletions FROM stale_keys").Scan(&n)
		return n, err
	})
	if err == nil && deletions > 0 {
		more, err = x.continuePass(ctx, deletions)
	}

	if !more || err != nil {
		x.keys.tables = nil // the index may have been emptied
	}
	if err != nil {
		return false, fmt.Errorf("take deleted terms out of the keys of the item index: %w", err)
	}
	return more, nil
}

func (x *Index) continuePass(ctx context.Context, deletions int) (more bool, _ error) {
	pass := &x.keys
	if len(pass.tables) == 0 {
		pass.deletions, pass.tables, pass.last = deletions, []string{"metadata_terms", "text_terms"}, pageKey{}
	}

	for len(pass.tables) > 0 {
		err := x.update(ctx, func(w *writer) (err error) {
			if pass.last.term == nil {
				if more, err = w.continueMerges(pass.tables[0]); more || err != nil {
					return err
				}
			}
			pass.last, more, err = w.renewKeys(pass.tables[0], pass.last)
			return err
		})
		if more || err != nil {
			return more, err
		}
		pass.tables, pass.last = pass.tables[1:], pageKey{}
	}

	// The count stays until the WAL is empty too, so that a crash repeats this. A deletion during the pass needs another one.
	if err := x.truncateWAL(); err != nil {
		return false, err
	}
	err := x.update(ctx, func(w *writer) error {
		return w.tx.QueryRow("UPDATE stale_keys SET deletions = iif(deletions = ?, 0, deletions) RETURNING deletions > 0", pass.deletions).Scan(&more)
	})
	return more, err
}

// continueMerges reports whether FTS5 has more merging to do. Until a merge ends, it keeps old pages that no deletion reaches.
func (w *writer) continueMerges(table string) (more bool, _ error) {
	changes := func() (n int64) {
		if w.err == nil {
			w.err = w.tx.QueryRow("SELECT total_changes()").Scan(&n)
		}
		return n
	}

	// The command itself counts as one change.
	for range mergesAtOnce {
		before := changes()
		w.exec("INSERT INTO "+table+" ("+table+", rank) VALUES ('merge', ?)", mergePages)
		if changes()-before < 2 {
			return false, w.err
		}
	}
	return true, w.err
}

// renewKeys renews the keys that follow one. It returns the last that it has seen, and whether there may be more.
func (w *writer) renewKeys(table string, after pageKey) (last pageKey, more bool, _ error) {
	type row struct {
		pageKey
		page []byte
	}

	// The lowest bit of pgno is a flag, and the ID of a page has its segment from bit 37 on. A segment's first key is empty.
	query := fmt.Sprintf(`SELECT k.segid, k.term, d.block FROM %s_idx k LEFT JOIN %[1]s_data d ON d.id = (k.segid << 37) + (k.pgno >> 1)
		WHERE (k.segid, k.term) > (?, CAST(ifnull(?, '') AS BLOB)) AND length(k.term) > 0 ORDER BY k.segid, k.term LIMIT ?`, table)
	rows, err := collect(context.Background(), w.tx, func(r *row) []any { return []any{&r.segment, &r.term, &r.page} },
		query, after.segment, after.term, keyBatch)

	for _, r := range rows {
		switch first := firstTerm(r.page); {
		case first == nil: // a merge that is under way has taken the page, and lookups begin behind it
			w.exec("DELETE FROM "+table+"_idx WHERE segid = ? AND term = ?", r.segment, r.term)
		case !bytes.HasPrefix(first, r.term):
			w.exec("UPDATE "+table+"_idx SET term = ? WHERE segid = ? AND term = ?", first, r.segment, r.term)
		}
		last = r.pageKey
	}
	return last, len(rows) == keyBatch, err
}

// firstTerm returns that of a leaf page, or nil if it has none. The header has the offset of the footer, which begins with that of the
// term's length.
func firstTerm(page []byte) []byte {
	if len(page) < 4 {
		return nil
	}
	footer := int(binary.BigEndian.Uint16(page[2:]))
	if footer >= len(page) {
		return nil
	}

	offset, _ := varint(page, footer)
	length, start := varint(page, offset)
	if length == 0 || start+length > footer {
		return nil
	}
	return page[start : start+length]
}

// varint reads a number below 2^21 in SQLite's encoding, and returns the offset behind it. It gives 0 for anything else.
func varint(b []byte, offset int) (n, next int) {
	for next = offset; next < min(len(b), offset+3); next++ {
		if n = n<<7 | int(b[next]&0x7f); b[next] < 0x80 {
			return n, next + 1
		}
	}
	return 0, offset
}

// maxClearedBytes is the size up to which the unused space of every page is zeroed. Above it, some pages look like those of another kind.
const maxClearedBytes = 64 << 30

// MayKeepCopies reports an index that is so large that unused space in its pages may have copies of what was deleted.
func (x *Index) MayKeepCopies() bool {
	info, err := os.Stat(x.path())
	return err == nil && info.Size() >= maxClearedBytes
}
