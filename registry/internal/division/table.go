package division

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dengbei/registry/registrypb"
)

// Limits of a table of divisions.
const (
	maxDivisions         = 10_000
	maxDivisionDepth     = 6
	maxSuccessorChain    = 16 // in a row
	maxDivisionNameRunes = 40
)

// Table is a table of divisions. It never changes, and is safe for concurrent use.
type Table struct {
	keepers map[string]string // of closed centres
	all     []Division        // by code
	byCode  map[string]Division
	former  []*registrypb.FormerName // oldest first
}

func newTable(byCode map[string]Division) *Table {
	all := slices.SortedFunc(maps.Values(byCode), func(a, b Division) int { return cmp.Compare(a.Code, b.Code) })
	return &Table{all: all, byCode: byCode}
}

// Of returns the division of a code, in use or not, or an error matching [registrypb.ErrUnknownCode].
func (t *Table) Of(code string) (Division, error) {
	d, ok := t.byCode[code]
	if !ok {
		return Division{}, fmt.Errorf("code %.12q: %w", code, registrypb.ErrUnknownCode)
	}
	return d, nil
}

// All returns the whole table by code.
func (t *Table) All() []Division { return slices.Clone(t.all) }

// Name returns the name of a division, empty for an unknown code.
func (t *Table) Name(code string) string { return t.byCode[code].Name }

// Path returns a division after those above it, the province first. It is empty for an unknown code.
func (t *Table) Path(code string) []Division {
	var path []Division
	for d, ok := t.byCode[code]; ok && len(path) <= maxDivisionDepth; d, ok = t.byCode[d.Parent] {
		path = append(path, d)
	}
	slices.Reverse(path)
	return path
}

// FullName returns the name of a division with those above it, such as 湖南省长沙市长沙县. It is empty for an unknown code.
func (t *Table) FullName(code string) string {
	var name strings.Builder
	for _, d := range t.Path(code) {
		name.WriteString(d.Name)
	}
	return name.String()
}

// Current follows the successors of a code to the last one.
func (t *Table) Current(code string) (Division, error) {
	d, err := t.Of(code)
	for i := 0; err == nil && d.Successor != "" && i < maxSuccessorChain; i++ {
		d, err = t.Of(d.Successor)
	}
	return d, err
}

// TakenOver returns the division that answers now for a code that was replaced, and the year of that, 0 if it is not recorded.
func (t *Table) TakenOver(code string) (now Division, since int, ok bool) {
	old := t.byCode[code]
	if old.Successor == "" {
		return Division{}, 0, false
	}
	now, err := t.Current(code)
	return now, old.Until, err == nil
}

// At returns the division of a level that d lies in. That is d itself if it is no lower, or if the level is left out above it, as for a
// county directly under its province.
func (t *Table) At(d Division, level Level) Division {
	for d.Level > level {
		parent, ok := t.byCode[d.Parent]
		if !ok || parent.Level < level {
			break
		}
		d = parent
	}
	return d
}

// City returns the code that two centres share if they lie in the same city. The districts of a municipality (直辖市) do; counties
// directly under a province do not.
func (t *Table) City(code string) string {
	d, err := t.Current(code)
	if err != nil {
		return code
	}
	if top := t.At(d, LevelProvince); strings.HasSuffix(top.Name, "市") {
		return top.Code
	}
	return t.At(d, LevelCity).Code
}

// Supervises reports whether the division of code upper is above that of code lower.
func (t *Table) Supervises(upper, lower string) bool {
	for above := t.byCode[lower].Parent; above != ""; above = t.byCode[above].Parent {
		if above == upper {
			return true
		}
	}
	return false
}

// Area returns the codes of all divisions, past and present, that lie in the area of a code, or of its successor. An unknown code gives an
// error matching [registrypb.ErrUnknownCode].
func (t *Table) Area(code string) ([]string, error) {
	area, err := t.Current(code)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, d := range t.all {
		if now, err := t.Current(d.Code); err == nil && (now.Code == area.Code || t.Supervises(area.Code, now.Code)) {
			out = append(out, d.Code)
		}
	}
	return out, nil
}

// Place describes who is above a division, and who has taken it over: "430000 湖南省 / 430121 长沙县".
func (t *Table) Place(code string) string {
	return t.place(code, func(d Division) string { return d.Code + " " + d.Name })
}

func (t *Table) place(code string, name func(Division) string) string {
	path := func(code string) string {
		var names []string
		for _, d := range t.Path(code) {
			names = append(names, name(d))
		}
		return strings.Join(names, " / ")
	}
	if now, _, ok := t.TakenOver(code); ok {
		return path(code) + " → " + path(now.Code)
	}
	if !t.byCode[code].InUse() {
		return path(code) + " → ∅"
	}
	return path(code)
}

// Moves reports whether a division has other superiors or another successor in next, or goes out of use there. A new name is no move.
func (t *Table) Moves(next *Table, code string) bool {
	codeOf := func(d Division) string { return d.Code }
	return t.place(code, codeOf) != next.place(code, codeOf)
}

// Row returns d as the registry stores it.
func (d Division) Row() *registrypb.Division {
	return &registrypb.Division{Code: d.Code, Name: d.Name, Level: uint32(d.Level), Parent: d.Parent, Until: uint32(d.Until), Successor: d.Successor}
}

// With returns the table with rows added or replaced. Rows that leave it inconsistent give an error matching [registrypb.ErrMalformed] or
// [registrypb.ErrUnknownCode].
func (t *Table) With(rows []*registrypb.Division) (*Table, error) {
	if len(rows) == 0 {
		return t, nil
	}
	byCode, seen := maps.Clone(t.byCode), make(map[string]bool, len(rows))
	for _, r := range rows {
		if err := checkDivisionRow(r); err != nil {
			return nil, err
		}
		if seen[r.GetCode()] {
			return nil, fmt.Errorf("division %s is given twice: %w", r.GetCode(), registrypb.ErrMalformed)
		}
		d := byCode[r.GetCode()] // a built-in row keeps its coordinates
		d.Code, d.Name, d.Level, d.Parent = r.GetCode(), r.GetName(), Level(r.GetLevel()), r.GetParent()
		d.Until, d.Successor = int(r.GetUntil()), r.GetSuccessor()
		byCode[d.Code], seen[d.Code] = d, true
	}
	if len(byCode) > maxDivisions {
		return nil, fmt.Errorf("%d divisions, at most %d: %w", len(byCode), maxDivisions, registrypb.ErrMalformed)
	}
	next := newTable(byCode)
	next.keepers = t.keepers
	for _, d := range next.all {
		if err := next.checkLinks(d); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// checkDivisionRow runs under Apply, so it asks no Unicode table that grows with the build.
func checkDivisionRow(r *registrypb.Division) error {
	code, name := r.GetCode(), r.GetName()
	switch {
	case !ValidCode(code) || code[0] == '0':
		return fmt.Errorf("code %.12q is not six digits: %w", code, registrypb.ErrUnknownCode)
	case name == "" || strings.TrimSpace(name) != name || utf8.RuneCountInString(name) > maxDivisionNameRunes || strings.ContainsFunc(name, misleadsInName):
		return fmt.Errorf("division %s needs a name of 1 to %d characters, without / and control characters: %w", code, maxDivisionNameRunes, registrypb.ErrMalformed)
	case r.GetLevel() < uint32(LevelProvince) || r.GetLevel() > uint32(LevelCounty):
		return fmt.Errorf("division %s has level %d, want 1 (province), 2 (city) or 3 (county): %w", code, r.GetLevel(), registrypb.ErrMalformed)
	case (r.GetLevel() == uint32(LevelProvince)) != (r.GetParent() == ""):
		return fmt.Errorf("division %s: a province has no parent, and every other division has one: %w", code, registrypb.ErrMalformed)
	case r.GetUntil() != 0 && (r.GetUntil() < 1949 || r.GetUntil() > 9999):
		return fmt.Errorf("division %s goes out of use in the year %d: %w", code, r.GetUntil(), registrypb.ErrMalformed)
	}
	return nil
}

// misleadsInName reports characters with which a name could imitate a [Table.Place], or reorder it.
func misleadsInName(c rune) bool {
	return c == '/' || c == '→' || unicode.IsControl(c) || c >= '\u2028' && c <= '\u202E' || c >= '\u2066' && c <= '\u2069'
}

func (t *Table) checkLinks(d Division) error {
	if parent, ok := t.byCode[d.Parent]; d.Parent != "" && !ok {
		return fmt.Errorf("parent %.12q of division %s: %w", d.Parent, d.Code, registrypb.ErrUnknownCode)
	} else if parent.Level > d.Level {
		return fmt.Errorf("%s %s cannot lie in %s %s: %w", d.Level, d.Code, parent.Level, parent.Code, registrypb.ErrMalformed)
	}
	if len(t.Path(d.Code)) > maxDivisionDepth {
		return fmt.Errorf("division %s lies in itself, or more than %d levels deep: %w", d.Code, maxDivisionDepth, registrypb.ErrMalformed)
	}
	now, err := t.Current(d.Code)
	if err != nil {
		return fmt.Errorf("successor of division %s: %w", d.Code, err)
	}
	if now.Successor != "" {
		return fmt.Errorf("division %s succeeds itself, or has more than %d successors in a row: %w", d.Code, maxSuccessorChain, registrypb.ErrMalformed)
	}
	return nil
}

// Entry returns the rows that enter a division which the table lacks, by code. If it lacks the parent too, that is entered under parentName as
// a city of its province. For a code that it has there are no rows, and a name or parent that is given must be the table's. A code that
// cannot be used gives an error matching [registrypb.ErrUnknownCode].
func (t *Table) Entry(code, name, parent, parentName string) ([]*registrypb.Division, error) {
	if d, ok := t.byCode[code]; ok {
		if name != "" && name != d.Name || parent != "" && parent != d.Parent {
			return nil, fmt.Errorf("the table has %s already, with another name or parent: %w", t.Place(code), registrypb.ErrMalformed)
		}
		return nil, AdmitCurrent(t, code)
	}
	if !ValidCode(code) {
		return nil, Admit(t, code)
	}
	level, _ := place(code)
	if name == "" || parent == "" && level != LevelProvince {
		return nil, fmt.Errorf("%w; if the code is right, give the division's name and the code of its parent", Admit(t, code))
	}
	var rows []*registrypb.Division
	if _, ok := t.byCode[parent]; !ok && ValidCode(parent) {
		if parentName == "" {
			return nil, fmt.Errorf("parent: %w; if the code is right, give the parent's name too", Admit(t, parent))
		}
		above := Division{Code: parent, Name: parentName, Level: LevelCity, Parent: parent[:2] + "0000"}
		if above.Parent == parent {
			above.Level, above.Parent = LevelProvince, ""
		}
		rows = append(rows, above.Row())
	}
	if parent != "" {
		level = max(level, LevelCity, t.byCode[parent].Level)
	}
	rows = append(rows, Division{Code: code, Name: name, Level: level, Parent: parent}.Row())
	slices.SortFunc(rows, ByCode)
	next, err := t.With(rows)
	if err == nil && parent != "" {
		err = AdmitCurrent(next, parent)
	}
	return rows, err
}

// ByCode orders rows by their codes.
func ByCode(a, b *registrypb.Division) int { return cmp.Compare(a.GetCode(), b.GetCode()) }

// Admit refuses a code that t lacks.
func Admit(t *Table, code string) error {
	_, err := t.Of(code)
	return err
}

// AdmitCurrent also refuses codes that are out of use: nothing new begins under them.
func AdmitCurrent(t *Table, code string) error {
	d, err := t.Of(code)
	switch {
	case err != nil || d.InUse():
		return err
	case d.Successor == "":
		return fmt.Errorf("code %s went out of use in %d: %w", code, d.Until, registrypb.ErrUnknownCode)
	}
	return fmt.Errorf("code %s was replaced by %s: %w", code, d.Successor, registrypb.ErrUnknownCode)
}
