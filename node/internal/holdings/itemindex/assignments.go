package itemindex

import (
	"context"
	"database/sql"
	"fmt"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// assignmentSchema is added to an index of any schema. Terms keep the label of the registrant, so an assignment rewrites none. The tables
// tally, sorted and waiting go by the keeper.
const assignmentSchema = `
CREATE TABLE IF NOT EXISTS assigned (seq INTEGER PRIMARY KEY, keeper TEXT NOT NULL, trade_secrets INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS assigned_unit (keeper TEXT, unit TEXT, PRIMARY KEY (keeper, unit)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS assigned_place (place INTEGER PRIMARY KEY);
`

// SQL about the record r: its keeper, and whether that may read its trade secrets.
const (
	keeperOf       = "ifnull((SELECT keeper FROM assigned WHERE seq = r.seq), r.unit)"
	tradeSecretsOf = "ifnull((SELECT trade_secrets FROM assigned WHERE seq = r.seq), 1)"
)

// readAssigned adds the assignments that the index has not seen. It takes few, because the items of each are counted again.
func (s *span) readAssigned(tx *sql.Tx, log Log) (err error) {
	var after uint64
	if err := tx.QueryRow("SELECT ifnull(max(place), 0) FROM assigned_place").Scan(&after); err != nil {
		return err
	}
	if s.assigned, s.place, err = log.Assigned(after, 32); err == nil && s.place < after {
		return errOtherLog
	}
	return err
}

func (w *writer) assign(r *registrypb.Record) error {
	if _, err := w.eachOf(r.GetSeq(), func(e *entry) { w.count(e, -1); w.sortKeys(deleteSortKeys, e) }); err != nil {
		return err
	}
	keeper := registry.CurrentUnit(r)
	w.exec("INSERT OR REPLACE INTO assigned VALUES (?, ?, ?)", r.GetSeq(), keeper, registry.ReadsTradeSecrets(keeper, r))
	w.exec("INSERT OR IGNORE INTO assigned_unit VALUES (?, ?)", keeper, r.GetRegistrant())
	w.exec("INSERT OR IGNORE INTO unit VALUES (?)", keeper)
	w.exec("UPDATE waiting SET unit = ? WHERE seq = ?", keeper, r.GetSeq())
	_, err := w.eachOf(r.GetSeq(), func(e *entry) { w.count(e, 1); w.sortKeys(insertSortKeys, e) })
	return err
}

// readOrigins finds the registrants whose records were assigned from or to a visible unit.
func (v *visible) readOrigins(ctx context.Context, tx *sql.Tx) (err error) {
	v.origins, err = column[string](ctx, tx, "SELECT DISTINCT unit FROM assigned_unit WHERE "+v.condition("keeper")+" OR "+v.condition("unit"), v.unitsJSON(), v.unitsJSON())
	return err
}

// kept returns SQL that keeps the rows of an FTS5 table to what the visible units keep, where labels do not tell. Its one parameter is unitsJSON.
func (v visible) kept(table string) string {
	if len(v.origins) == 0 {
		return "? IS NOT NULL"
	}
	fonds := "(SELECT CAST(json AS TEXT) ->> 'fonds' FROM item WHERE id = " + table + ".rowid)"
	condition := v.condition(keeperOf) + " AND " + v.inParts(keeperOf, fonds)
	if table == "text_terms" {
		condition += " AND (" + tradeSecretsOf + " OR (SELECT CAST(json AS TEXT) ->> 'trade_secret' FROM item WHERE id = text_terms.rowid) IS NOT 1)"
	}
	return fmt.Sprintf("EXISTS (SELECT 1 FROM record r WHERE r.seq = %d - (%s.rowid >> %d) AND %s)", maxSeq, table, ordinalBits, condition)
}
