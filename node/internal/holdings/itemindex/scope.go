package itemindex

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dengbei/registry"
)

// Scope is what a caller may see. Hits, counts, groups and highlights depend on nothing outside it.
type Scope struct {
	Unit       func(unit string) bool        // asked of each record's keeper; nil: every unit
	Fonds      func(unit, fonds string) bool // with Unit, asked of each fonds of such a keeper; nil: every fonds
	PublicOnly bool                          // no restricted items, and no trade secrets
	Text       TextAccess
}

// TextAccess says whose full text is searched and shown.
type TextAccess int

// The kinds of access to text.
const (
	NoText TextAccess = iota
	TextWithoutTradeSecrets
	AllText
)

// visible is a scope with its units looked up.
type visible struct {
	Scope
	units, origins []string
	parts          []part // with Fonds
}

func visibleTo(ctx context.Context, tx *sql.Tx, scope Scope) (visible, error) {
	units, err := column[string](ctx, tx, "SELECT id FROM unit")
	v := visible{Scope: scope, units: units}
	if err == nil && scope.Unit != nil {
		v.units = slices.DeleteFunc(units, func(unit string) bool { return !scope.Unit(unit) })
		err = v.readOrigins(ctx, tx)
	}
	if err == nil && scope.Fonds != nil {
		err = v.readParts(ctx, tx)
	}
	return v, err
}

func (v visible) secrecy() secrecy {
	if v.PublicOnly {
		return public
	}
	return tradeSecret
}

// textSecrecy returns the highest secrecy whose text may be read.
func (v visible) textSecrecy() secrecy {
	switch v.Text {
	case AllText:
		return v.secrecy()
	case TextWithoutTradeSecrets:
		return min(v.secrecy(), restricted)
	}
	return public - 1
}

// condition returns SQL that keeps a column to the visible units. Its one parameter is unitsJSON.
func (v visible) condition(column string) string {
	if v.Unit == nil {
		return "? IS NOT NULL"
	}
	return column + " IN (SELECT value FROM json_each(?))"
}

func (v visible) unitsJSON() string { return jsonOf(v.units) }

// jsonOf returns a list for json_each.
func jsonOf[T ~string | ~int64 | ~uint64](list []T) string {
	b, _ := json.Marshal(list) // these always encode
	return string(b)
}

// Status says how complete the index is within a scope.
type Status struct {
	// Unindexed is how many records have no items in the index yet, up to [MaxCount]. Of them, Due have a list that is about to be
	// indexed, or were registered a moment ago and are about to get one.
	Unindexed, Due int
	// Behind is set if the log has more that may matter than Unindexed tells.
	Behind bool

	// Of the items of records in force whose text the scope may read. They are counted by keeper, and not by fonds:
	PendingText int // not extracted or not renewed yet
	WithoutText int // no text, or not all of it
	PartialText int // those of WithoutText of which a part was read
}

// Complete reports whether the metadata of every item in the scope was searched.
func (s Status) Complete() bool { return s.Unindexed == 0 && !s.Behind }

// listingTime is how long after its registration a record is expected to get its list.
const listingTime = time.Minute

// Status returns how complete the index is.
func (x *Index) Status(ctx context.Context, scope Scope) (Status, error) {
	return view(ctx, x, func(tx *sql.Tx) (Status, error) {
		v, err := visibleTo(ctx, tx, scope)
		if err != nil {
			return Status{}, err
		}
		return x.status(ctx, tx, v)
	})
}

func (x *Index) status(ctx context.Context, tx *sql.Tx, v visible) (s Status, err error) {
	waiting := "(SELECT count(*) FROM (SELECT 1 FROM waiting WHERE " + v.condition("unit") + " AND %s LIMIT %d))"
	err = tx.QueryRowContext(ctx, "SELECT "+fmt.Sprintf(waiting, "1", MaxCount)+", "+fmt.Sprintf(waiting, "due = 0", MaxCount)+" + "+
		fmt.Sprintf(waiting, "due IS NULL AND registered_at > ?", MaxCount),
		v.unitsJSON(), v.unitsJSON(), v.unitsJSON(), time.Now().Add(-listingTime).UnixMilli()).Scan(&s.Unindexed, &s.Due)
	if err != nil {
		return s, err
	}
	err = tx.QueryRowContext(ctx, "SELECT ifnull(sum(pending), 0), ifnull(sum(items - pending - texts), 0), ifnull(sum(partial), 0) "+
		"FROM tally WHERE depth = ? AND secrecy <= ? AND "+v.condition("+unit"),
		depthAll, v.textSecrecy(), jsonOf(v.keepers())).Scan(&s.PendingText, &s.WithoutText, &s.PartialText)
	if err != nil {
		return s, err
	}
	unseen, err := x.readSpan(tx)
	s.Behind = !unseen.last || len(unseen.assigned) > 0
	if err == nil && !s.Behind {
		s.Behind, err = awaitsCorrections(tx, unseen)
	}
	mine := func(authority, unit string) bool {
		return slices.Contains(unseen.centres, authority) && (v.Unit == nil || v.Unit(unit))
	}
	for _, r := range unseen.records {
		if mine(r.GetAuthority(), registry.CurrentUnit(r)) {
			s.Unindexed, s.Due = min(s.Unindexed+1, MaxCount), s.Due+1
		}
	}
	for _, r := range unseen.ended {
		s.Behind = s.Behind || mine(r.GetAuthority(), registry.CurrentUnit(r))
	}
	return s, err
}
