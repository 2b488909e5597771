package importer

import (
	"context"
	"database/sql"
	"slices"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// An item keeps the key under which it was registered. A row with its corrected code, or with the paths of a new scan, has another one:
// an alias. Without it that row would be a new item.

const aliasSchema = `
CREATE TABLE aliases (alias BLOB PRIMARY KEY, key BLOB) WITHOUT ROWID;
CREATE TABLE revised (seq INTEGER PRIMARY KEY, revisions INTEGER)`

// addAliases reads the lists of the records that have got corrections or scans since they were last read.
func (x *index) addAliases(ctx context.Context) error {
	var records []*registrypb.Record
	read := map[uint64]int{}
	err := x.use(func() (err error) {
		if records, err = x.records("true"); err != nil {
			return err
		}
		return x.each(func(rows *sql.Rows) error {
			var seq uint64
			var revisions int
			err := rows.Scan(&seq, &revisions)
			read[seq] = revisions
			return err
		}, "SELECT seq, revisions FROM revised")
	})
	if err != nil {
		return err
	}

	for _, rec := range records {
		if revisions := x.revisionsOf(rec); revisions != read[rec.GetSeq()] {
			if err := x.putAliases(ctx, rec.GetSeq(), revisions); err != nil {
				return errBehind(rec, err)
			}
		}
	}
	return x.use(x.loadAliases)
}

// revisionsOf returns a number that changes with the corrections and scans of a record's items, and is 0 without any.
func (x *index) revisionsOf(rec *registrypb.Record) int {
	return int(rec.GetCorrections()+x.c.Ledger.State().Lineage().Inherited(rec)) + len(rec.GetScans())
}

func (x *index) putAliases(ctx context.Context, seq uint64, revisions int) error {
	rec, err := x.c.Ledger.State().BehindBlock(seq) // a blocked item must not come in again either
	if err != nil || storage.NotDestroyed(rec) != nil || x.c.Losses.Has(rec.GetNumber()) {
		return err
	}
	x.c.Lists.Await(ctx)
	list, err := x.c.Lists.Versions(ctx, rec)
	if err != nil {
		return err
	}

	return x.commit(func(tx *sql.Tx) error {
		for _, v := range list {
			key, _ := importplan.Identify(v.First)
			for _, alias := range aliasesOf(v) {
				if _, err := tx.Exec("INSERT OR REPLACE INTO aliases VALUES (?, ?)", alias[:], key[:]); err != nil {
					return err
				}
			}
		}
		_, err := tx.Exec("INSERT OR REPLACE INTO revised VALUES (?, ?)", seq, revisions)
		return err
	})
}

// loadAliases spares each row a second query.
func (x *index) loadAliases() error {
	aliases := map[importplan.Key]importplan.Key{}
	err := x.each(func(rows *sql.Rows) error {
		var alias, key []byte
		err := rows.Scan(&alias, &key)
		if err == nil {
			aliases[importplan.Key(alias)] = importplan.Key(key)
		}
		return err
	}, "SELECT alias, key FROM aliases")
	if err == nil {
		x.aliases = aliases
	}
	return err
}

// resolve returns the registration of the item that a row's key names, and that item's own key. An item in force that was registered
// under the key comes before one that has it as an alias.
func (v *standings) resolve(key importplan.Key) (entry, importplan.Key, error) {
	v.index.mu.Lock()
	own, isAlias := v.index.aliases[key]
	v.index.mu.Unlock()

	e, err := v.index.find(key)
	if err != nil || !isAlias {
		return e, key, err
	}
	if e.ordinal > 0 {
		if rec, err := v.record(e.seq); err != nil || recordinfo.ItemStanding(rec, e.ordinal).InForce() {
			return e, key, err
		}
	}
	e, err = v.index.find(own)
	return e, own, err
}

// aliasesOf returns the keys, other than the first, that a row has if it describes a later version.
func aliasesOf(v *itemlist.Versions) (keys []importplan.Key) {
	first, _ := importplan.Identify(v.First)
	for _, it := range v.Descriptions() {
		for _, files := range v.Files {
			metadata := v.Now.Metadata
			if len(files) > 0 {
				metadata = slices.DeleteFunc(slices.Clone(metadata), func(e item.Element) bool { return e.Name == item.DigitisationElement })
			}
			key, _ := importplan.Identify(&item.Item{Code: it.Code, Metadata: metadata, Files: files})
			if key != first && key != (importplan.Key{}) && !slices.Contains(keys, key) {
				keys = append(keys, key)
			}
		}
	}
	return keys
}
