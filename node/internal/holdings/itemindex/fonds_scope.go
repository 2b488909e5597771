package itemindex

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// part is what one unit keeps of one fonds.
type part struct{ unit, fonds string }

func (v *visible) readParts(ctx context.Context, tx *sql.Tx) error {
	all, err := collect(ctx, tx, func(p *part) []any { return []any{&p.unit, &p.fonds} },
		"SELECT DISTINCT unit, fonds FROM tally WHERE depth = ? AND "+v.condition("+unit"), depthFonds, v.unitsJSON())
	v.parts = slices.DeleteFunc(all, func(p part) bool { return !v.Fonds(p.unit, p.fonds) })
	return err
}

// keepers returns the units that may keep a visible item which is indexed.
func (v visible) keepers() (units []string) {
	if v.Fonds == nil {
		return v.units
	}
	for _, p := range v.parts {
		units = append(units, p.unit)
	}
	return units
}

// inParts returns SQL that keeps a keeper and a fonds to the visible parts. Their values are in hex, so it has no parameter.
func (v visible) inParts(unit, fonds string) string {
	if v.Fonds == nil {
		return "1"
	}
	values := make([]string, len(v.parts))
	for i, p := range v.parts {
		values[i] = fmt.Sprintf("'%X.%X'", p.unit, p.fonds)
	}
	return fmt.Sprintf("hex(%s) || '.' || hex(%s) IN (%s)", unit, fonds, strings.Join(values, ", "))
}

// tallied is [visible.condition] for the tallies that have a fonds.
func (v visible) tallied() string { return v.condition("+unit") + " AND " + v.inParts("unit", "fonds") }

// partLabels returns the FTS5 expression for the visible parts. Assigned records keep the label of their registrant, so
// [visible.kept] decides about them.
func (v visible) partLabels() string {
	var parts, fonds, origins []string
	for _, p := range v.parts {
		label := quoted(labelFonds.of(p.fonds))
		parts, fonds = append(parts, "("+quoted(labelUnit.of(p.unit))+" AND "+label+")"), append(fonds, label)
	}
	for _, unit := range v.origins {
		origins = append(origins, quoted(labelUnit.of(unit)))
	}
	return anyOf(append(parts, "("+anyOf(origins)+" AND "+anyOf(fonds)+")"))
}

// countRecords counts the visible items of records one by one, since their tallies have no fonds.
func (v visible) countRecords(ctx context.Context, tx *sql.Tx, records []uint64) (groups []Group, _ error) {
	m := match{visible: v, metadata: upTo(v.partLabels(), v.secrecy())}
	for _, seq := range slices.Compact(slices.Sorted(slices.Values(records))) {
		m.first, m.last = keyOf(seq, 0), keyOf(seq, maxOrdinal)
		keys, err := m.keys(ctx, tx, maxOrdinal)
		if err != nil {
			return nil, err
		}
		if len(keys) > 0 {
			groups = append(groups, Group{Name: strconv.FormatUint(seq, 10), Items: len(keys)})
		}
	}
	return groups, nil
}

// RecordsOfFonds returns a test of whether the record at a position may have items of some fonds. It is true for whatever is not indexed
// as it is now. Records that are blocked or destroyed have no items.
func (x *Index) RecordsOfFonds(ctx context.Context, numbers []string) (func(seq uint64) bool, error) {
	var labels []string
	for _, fonds := range numbers {
		labels = append(labels, quoted(labelFonds.of(fonds)))
	}

	return view(ctx, x, func(tx *sql.Tx) (func(uint64) bool, error) {
		unseen, err := x.readSpan(tx)
		if err != nil {
			return nil, err
		}
		complete, err := column[int](ctx, tx, "SELECT 1 FROM fonds_progress WHERE next IS NULL")
		if err != nil || len(complete) == 0 || !unseen.last {
			return func(uint64) bool { return true }, err
		}

		query := fmt.Sprintf("SELECT %d - (rowid >> %d) FROM metadata_terms(?) UNION SELECT seq FROM waiting UNION SELECT seq FROM corrected WHERE root > 0 "+
			"UNION SELECT seq FROM record WHERE destroyed = ?", maxSeq, ordinalBits)
		found, err := column[uint64](ctx, tx, query, anyOf(labels), withheld) // a block may just have ended
		for _, root := range unseen.roots {
			found = append(found, root.GetRecord())
		}
		for _, list := range unseen.corrected {
			found = append(found, list.GetRecord())
		}
		slices.Sort(found)

		return func(seq uint64) bool {
			_, has := slices.BinarySearch(found, seq)
			return has || seq >= unseen.from
		}, err
	})
}
