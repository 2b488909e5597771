package registry

import (
	"dengbei/registry/internal/division"
	"dengbei/registry/registrypb"
)

type (
	// Level is the administrative level of a division.
	Level = division.Level
	// Division is an administrative division (GB/T 2260), in use or not.
	Division = division.Division
	// DivisionTable is a table of divisions. It never changes, and is safe for concurrent use. A network's own is [Reader.Divisions].
	DivisionTable = division.Table
)

// The levels.
const (
	LevelProvince = division.LevelProvince
	LevelCity     = division.LevelCity
	LevelCounty   = division.LevelCounty
)

// DivisionOf returns the division of a code, in use or not, or an error matching [ErrUnknownCode].
//
// It knows Zhejiang alone, like the other functions and methods here that take no table. A network's table is [Reader.Divisions].
func DivisionOf(code string) (Division, error) { return division.Zhejiang().Of(code) }

// Divisions returns Zhejiang's table by code.
func Divisions() []Division { return division.Zhejiang().All() }

// TakenOver is [DivisionTable.TakenOver] in Zhejiang's table.
func TakenOver(code string) (now Division, since int, ok bool) {
	return division.Zhejiang().TakenOver(code)
}

// CurrentDivision is [DivisionTable.Current] in Zhejiang's table.
func CurrentDivision(code string) (Division, error) { return division.Zhejiang().Current(code) }

// Supervises is [DivisionTable.Supervises] in Zhejiang's table.
func Supervises(upper, lower string) bool { return division.Zhejiang().Supervises(upper, lower) }

// Area is [DivisionTable.Area] in Zhejiang's table.
func Area(code string) ([]string, error) { return division.Zhejiang().Area(code) }

// BuiltinDivisions returns the table that every network begins with: all provinces, and the cities and counties of Zhejiang.
func BuiltinDivisions() *DivisionTable { return division.Builtin() }

// CentreOf is [DivisionTable.CentreOf] in the network's table.
func (r *Reader) CentreOf(authority string) string { return r.Divisions().CentreOf(authority) }

// Kept is [DivisionTable.Kept] in the network's table.
func (r *Reader) Kept(centre string) []string { return r.Divisions().Kept(centre) }

// Keeps reports whether a centre is responsible for a record: it has registered it, or taken it over from a closed centre.
func (r *Reader) Keeps(centre string, rec *registrypb.Record) bool {
	return r.CentreOf(rec.GetAuthority()) == centre
}

func (t *tx) centreOf(authority string) string { return t.divisions.table.CentreOf(authority) }
