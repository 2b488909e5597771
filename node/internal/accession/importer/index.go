package importer

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"

	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// index finds the imported record of an item. It is derived from the registry, and holds only digests. It is opened when it is first
// needed, and made again if it is damaged or outdated.
type index struct {
	c  Config
	db *catalogue.CheckedDB

	mu      sync.Mutex             // guards the rest, held while it catches up
	epoch   int64                  // of the registry, when it last caught up
	conn    *catalogue.CheckedConn // of the current operation
	byTag   *sql.Stmt              // on conn, or nil
	byTrait *sql.Stmt              // likewise
	empty   bool
	current bool              // it has caught up since it was opened
	unknown map[string]uint64 // by group, the newest record whose items are not known

	aliases map[importplan.Key]importplan.Key
}

// How much the index knows of a record.
const (
	knowsGroup        = iota // its sealed values are purged or cannot be opened
	knowsTags                // enough for a run
	knowsFingerprints        // from its item list, as release 0.4 has read it
	knowsTraits              // from its item list, as release 0.6 has read it
	knowsPlaces              // from its item list; enough for a plan
)

const schema = `
CREATE TABLE progress (epoch INTEGER, commits INTEGER);
CREATE TABLE records (seq INTEGER PRIMARY KEY, authority TEXT, source TEXT, knows INTEGER);
CREATE INDEX records_authority ON records (authority);
CREATE INDEX records_knows ON records (knows);
CREATE TABLE items (tag INTEGER, seq INTEGER, ordinal INTEGER, key BLOB, fingerprint BLOB, PRIMARY KEY (tag, seq)) WITHOUT ROWID;
INSERT INTO progress VALUES (?, 0)`

// laterSchema is added to an index of release 0.4, which may be all that knows the items of a purged record.
const laterSchema = `
CREATE TABLE traits (trait INTEGER, seq INTEGER, tag INTEGER, PRIMARY KEY (trait, seq, tag)) WITHOUT ROWID;
CREATE TABLE compared (tag INTEGER PRIMARY KEY, at_millis INTEGER, times INTEGER);
CREATE TABLE verified (seq INTEGER PRIMARY KEY)`

// epochOf changes when the network is recovered, after which the registry may lack records.
func epochOf(state *registry.State) (int64, error) {
	network, err := state.Network()
	return network.GetRecoveredAtMillis(), err
}

func newIndex(c Config) *index {
	x := &index{c: c}
	x.db = catalogue.NewCheckedDB(catalogue.CheckedOptions{
		Path:          c.Node.Path(importsDir, indexDir, "index.db"),
		OwnDir:        true,
		WritePragmas:  []string{"cache_size(-8000)", "temp_store(MEMORY)"},
		SelectCommits: "SELECT commits FROM progress",
		UpdateCommits: "UPDATE progress SET commits = ?",
		Create:        x.create,
		Emptied:       func() { x.current = false }, // within an operation, so x.mu is held
		ErrEmptied:    errOutdated,
	})
	return x
}

func (x *index) create(tx *sql.Tx) error {
	_, err := tx.Exec(schema, x.epoch)
	return err
}

func (x *index) close() error { return x.db.Close() }

// connected calls f with x.conn set.
func (x *index) connected(f func() error) error {
	return x.db.Use(func(conn *catalogue.CheckedConn) error {
		if conn != x.conn {
			x.conn, x.byTag, x.byTrait = conn, nil, nil
		}
		return f()
	})
}

// catchUp enters the records that this replica has got since the last call.
func (x *index) catchUp(ctx context.Context) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	state := x.c.Ledger.State()
	epoch, err := epochOf(state)
	if err != nil {
		return err
	}

	x.epoch, x.current = epoch, false
	if err := x.db.Open(); err != nil {
		return fmt.Errorf("open the index of imported items: %w", err)
	}

	enterAll := func() error { return x.enterAll(ctx, state) }
	err = x.connected(enterAll)
	if errors.Is(err, errOutdated) {
		err = x.connected(enterAll)
	}
	return err
}

// catchUpFor is catchUp for a call. One that was given up halfway would fail the plan that is being made.
func (x *index) catchUpFor(ctx context.Context) error { return x.catchUp(context.WithoutCancel(ctx)) }

func (x *index) enterAll(ctx context.Context, state *registry.State) error {
	var stored int64
	if err := x.conn.Writer.QueryRow("SELECT epoch FROM progress").Scan(&stored); err != nil {
		return fmt.Errorf("index imported items: %w", err)
	}
	if stored != x.epoch {
		return catalogue.ErrOutdated
	}
	if err := errors.Join(x.extendSchema("traits", laterSchema), x.extendSchema("aliases", aliasSchema)); err != nil {
		return fmt.Errorf("index imported items: %w", err)
	}

	x.empty = true
	for _, authority := range state.Kept(x.c.Node.Centre) {
		if err := x.enter(ctx, authority); err != nil {
			return fmt.Errorf("index imported items: %w", err)
		}
	}
	return x.retryUnknown()
}

func (x *index) extendSchema(table, statements string) error {
	var extended bool
	if err := x.conn.Writer.QueryRow("SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = ?)", table).Scan(&extended); err != nil || extended {
		return err
	}
	return x.conn.Commit(func(tx *sql.Tx) error {
		_, err := tx.Exec(statements)
		return err
	})
}

func (x *index) enter(ctx context.Context, authority string) error {
	for ctx.Err() == nil {
		var next uint64
		if err := x.conn.Writer.QueryRow("SELECT ifnull(max(seq) + 1, 0) FROM records WHERE authority = ?", authority).Scan(&next); err != nil {
			return err
		}
		x.empty = x.empty && next == 0
		var rec *registrypb.Record
		err := x.c.Ledger.State().Imported(authority, next, func(first *registrypb.Record) bool {
			rec = first
			return false
		})
		if err != nil || rec == nil {
			return err
		}
		if err := x.conn.Commit(func(tx *sql.Tx) error { return x.put(tx, rec) }); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// hiddenOf returns the sealed values of a record, also of a blocked one. It returns none if they are purged or cannot be opened.
func (x *index) hiddenOf(rec *registrypb.Record) keyring.Hidden {
	if registry.Blocked(rec) {
		rec, _ = x.c.Ledger.State().BehindBlock(rec.GetSeq())
	}
	hidden, _ := x.c.Keys.OpenRecord(rec)
	return hidden
}

func (x *index) put(tx *sql.Tx, rec *registrypb.Record) error {
	hidden := x.hiddenOf(rec)
	id, _ := recordinfo.ImportOf(hidden.Fields[keyring.HiddenBatch])
	tags, knows := exclusion.SealedTags(hidden), knowsGroup
	insert, err := tx.Prepare("INSERT OR IGNORE INTO items (tag, seq, ordinal) VALUES (?, ?, ?)")
	if err != nil {
		return err
	}
	defer insert.Close()
	for i, tag := range tags {
		if _, err := insert.Exec(int64(tag), rec.GetSeq(), i+1); err != nil {
			return err
		}
		knows = knowsTags
	}
	_, err = tx.Exec("INSERT OR REPLACE INTO records VALUES (?, ?, ?, ?)", rec.GetSeq(), rec.GetAuthority(), sourceOf(id), knows)
	return err
}

// retryUnknown enters the items of records whose key has come. It notes the groups of the others, unless the registry excludes their items.
func (x *index) retryUnknown() error {
	records, err := x.records("knows = ?", knowsGroup)
	if err != nil {
		return err
	}
	exclusions, err := x.c.Exclusions.View()
	if err != nil {
		return err
	}

	unknown := map[string]uint64{}
	for _, rec := range records {
		if covered, err := exclusions.Covers(rec); err != nil {
			return err
		} else if covered && rec.GetPurgedAtMillis() != 0 {
			continue
		}

		if len(exclusion.SealedTags(x.hiddenOf(rec))) == 0 {
			unknown[string(rec.GetImport().GetGroup())] = rec.GetSeq()
		} else if err := x.conn.Commit(func(tx *sql.Tx) error { return x.put(tx, rec) }); err != nil {
			return err
		}
	}
	x.unknown, x.current = unknown, true
	return nil
}

var errOutdated = fmt.Errorf("the index of imported items: %w", registry.ErrRebuilding)

// use calls f with the index locked, unless it is being made again.
func (x *index) use(f func() error) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.current {
		return errOutdated
	}
	return x.connected(f)
}

// commit is [index.use] for a transaction.
func (x *index) commit(write func(*sql.Tx) error) error {
	return x.use(func() error { return x.conn.Commit(write) })
}

// each calls visit for the rows of a query.
func (x *index) each(visit func(*sql.Rows) error, query string, args ...any) error {
	rows, err := x.conn.Writer.Query(query, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := visit(rows); err != nil {
			return err
		}
	}
	return rows.Err()
}

func (x *index) records(condition string, args ...any) (all []*registrypb.Record, err error) {
	err = x.each(func(rows *sql.Rows) error {
		var seq uint64
		if err := rows.Scan(&seq); err != nil {
			return err
		}
		rec, err := x.c.Ledger.State().RecordBySeq(seq)
		all = append(all, rec)
		return err
	}, "SELECT seq FROM records WHERE "+condition+" ORDER BY seq", args...)
	return all, err
}

// recordsOf returns the records of an import's source.
func (x *index) recordsOf(id string) (all []*registrypb.Record, err error) {
	err = x.use(func() (err error) {
		all, err = x.records("source = ?", sourceOf(id))
		return err
	})
	return all, err
}

// addFingerprints reads the item lists that were not read yet, of the records that are kept. It gives hold each one with an item that its
// earlier archive has held, before it notes the list as read.
func (x *index) addFingerprints(ctx context.Context, hold func(ctx context.Context, rec *registrypb.Record, since string) error) error {
	var records []*registrypb.Record
	err := x.use(func() (err error) {
		records, err = x.records("knows IN (?, ?, ?)", knowsTags, knowsFingerprints, knowsTraits)
		return err
	})
	if err != nil {
		return err
	}
	x.c.Lists.Await(ctx)
	for _, rec := range records {
		if storage.NotDestroyed(rec) != nil || x.c.Losses.Has(rec.GetNumber()) {
			continue
		}
		var items []listedItem
		var heldSince string
		err := x.c.Lists.EachRegistered(ctx, rec, func(_ item.ID, it *item.Item) error {
			key, fingerprint := importplan.Identify(it)
			sizes, specific := importplan.TraitsOf(it)
			items = append(items, listedItem{key, fingerprint, append(specific, sizes, importplan.PlaceTrait(it.Code))})
			if i := slices.IndexFunc(it.Metadata, statesHold); i >= 0 {
				heldSince = cmp.Or(heldSince, it.Metadata[i].Value)
			}
			return nil
		})
		if err != nil && rec.GetEnded() != nil && !registry.MayHaveItemsInForce(rec) { // none of its items could be registered twice
			continue
		} else if err != nil {
			return errBehind(rec, err)
		}
		if heldSince != "" {
			if err := hold(ctx, rec, heldSince); err != nil {
				return err
			}
		}
		if err := x.commit(func(tx *sql.Tx) error { return putListed(tx, rec.GetSeq(), items) }); err != nil {
			return fmt.Errorf("index imported items: %w", err)
		}
	}
	return nil
}

func errBehind(rec *registrypb.Record, cause error) error {
	return fmt.Errorf("%w: %w: %w", message.New("imports.behind", "record", rec.GetNumber()), cause, rpc.ErrState)
}

// listedItem is what the index takes from an item list.
type listedItem struct {
	key         importplan.Key
	fingerprint importplan.Fingerprint
	traits      []importplan.Trait
}

func putListed(tx *sql.Tx, seq uint64, items []listedItem) error {
	update, err := tx.Prepare("UPDATE items SET key = ?, fingerprint = ? WHERE tag = ? AND seq = ?")
	if err != nil {
		return err
	}
	defer update.Close()
	insert, err := tx.Prepare("INSERT OR IGNORE INTO traits VALUES (?, ?, ?)")
	if err != nil {
		return err
	}
	defer insert.Close()

	for _, it := range items {
		tag := int64(exclusion.TagOf(it.key))
		if _, err := update.Exec(it.key[:], it.fingerprint[:], tag, seq); err != nil {
			return err
		}
		for _, trait := range it.traits {
			if _, err := insert.Exec(int64(trait), seq, tag); err != nil {
				return err
			}
		}
	}
	_, err = tx.Exec("UPDATE records SET knows = ? WHERE seq = ?", knowsPlaces, seq)
	return err
}

// entry is the newest registration of an item.
type entry struct {
	seq         uint64
	ordinal     int    // 0 if there is none
	fingerprint []byte // nil until the item list is read

	comparedAtMillis, times int64 // see [comparison]; 0 without one
}

func (x *index) find(key importplan.Key) (entry, error) { return x.findTag(exclusion.TagOf(key)) }

func (x *index) findTag(tag exclusion.Tag) (e entry, err error) {
	const query = `SELECT seq, ordinal, fingerprint, ifnull(at_millis, 0), ifnull(times, 0) FROM items LEFT JOIN compared USING (tag)
		WHERE tag = ? ORDER BY seq DESC LIMIT 1`
	err = x.use(func() (err error) {
		if x.empty {
			return nil
		}
		if x.byTag == nil {
			if x.byTag, err = x.conn.Writer.Prepare(query); err != nil {
				return err
			}
		}
		return x.byTag.QueryRow(int64(tag)).Scan(&e.seq, &e.ordinal, &e.fingerprint, &e.comparedAtMillis, &e.times)
	})
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return e, err
}

// tagsOf returns the items of a record. It reads those of all records.
func (x *index) tagsOf(seq uint64) (tags []exclusion.Tag, err error) {
	err = x.use(func() error {
		return x.each(func(rows *sql.Rows) error {
			var tag int64
			err := rows.Scan(&tag)
			tags = append(tags, exclusion.Tag(tag))
			return err
		}, "SELECT tag FROM items WHERE seq = ?", seq)
	})
	return tags, err
}

// keysOf returns the items of an import's source whose lists were read.
func (x *index) keysOf(id string) (keys []importplan.Key, err error) {
	err = x.use(func() error {
		return x.each(func(rows *sql.Rows) error {
			var key []byte
			err := rows.Scan(&key)
			if err == nil {
				keys = append(keys, importplan.Key(key))
			}
			return err
		}, "SELECT DISTINCT key FROM items CROSS JOIN records USING (seq) WHERE source = ? AND key IS NOT NULL", sourceOf(id))
	})
	return keys, err
}
