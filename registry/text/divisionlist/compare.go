package divisionlist

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Changes are what a list would change in a table. Everything is in the order of the codes.
type Changes struct {
	Added, Changed []*registrypb.Division
	Absent         []string // codes in use that the list lacks in a province that it covers; they stay as they are
	Split          []string // codes that go out of use with several successors; none is entered, because a successor gains rights
}

// Rows returns the added and the changed rows.
func (c Changes) Rows() []*registrypb.Division { return slices.Concat(c.Added, c.Changed) }

func (c *Changes) put(t *registry.DivisionTable, row *registrypb.Division) {
	if old, err := t.Of(row.GetCode()); err != nil {
		c.Added = append(c.Added, row)
	} else if !proto.Equal(old.Row(), row) {
		c.Changed = append(c.Changed, row)
	}
}

// Compare reads a list and returns what it would change in t. With an area it takes only that division, and those above and below it.
// Codes that went out of use before t had them are left out. Errors match [ErrList].
func Compare(ctx context.Context, t *registry.DivisionTable, content []byte, area string) (Changes, error) {
	entries, err := read(ctx, content)
	var c Changes
	if err == nil {
		c, err = compare(t, entries, area)
	}
	if err != nil {
		return Changes{}, fmt.Errorf("%w: %v", ErrList, err)
	}
	return c, nil
}

// Edit returns what rows that were typed in would change in t. An empty name, parent or level keeps the present one.
func Edit(t *registry.DivisionTable, rows []*registrypb.Division) (Changes, error) {
	var c Changes
	for _, r := range rows {
		old, _ := t.Of(r.GetCode()) // empty for a new one
		r = proto.CloneOf(r)
		if r.GetLevel() != uint32(registry.LevelProvince) {
			r.Parent = cmp.Or(r.GetParent(), old.Parent)
		}
		r.Name, r.Level = cmp.Or(r.GetName(), old.Name), cmp.Or(r.GetLevel(), uint32(usualLevel(old, r.GetCode(), r.GetParent())))
		c.put(t, r)
	}
	_, err := t.With(c.Rows())
	return c, err
}

// usualLevel is the level of a division for which none is given.
func usualLevel(old registry.Division, code, parent string) registry.Level {
	switch {
	case parent == "" && strings.HasSuffix(code, "0000"):
		return registry.LevelProvince
	case old.Level > registry.LevelProvince:
		return old.Level
	case strings.HasSuffix(code, "00"):
		return registry.LevelCity
	}
	return registry.LevelCounty
}

// directWords stand in lists where there is no city between a county and its province.
var directWords = []string{"直辖", "省直辖", "省直管", "市辖区", "县", "市辖县", "省直辖县级行政区划", "省直辖县级行政单位", "自治区直辖县级行政区划", "自治区直辖县级行政单位"}

// comparison is a list beside a table.
type comparison struct {
	table   *registry.DivisionTable
	entries map[string]entry    // by code: the row in use, or else the last one
	groups  map[string]bool     // codes of rows such as 市辖区, which are no divisions
	named   map[string][]string // codes in use, by name
}

func newComparison(t *registry.DivisionTable, entries []entry) (*comparison, error) {
	c := &comparison{table: t, entries: map[string]entry{}, groups: map[string]bool{}, named: map[string][]string{}}
	for _, e := range entries {
		old, seen := c.entries[e.code]
		switch {
		case slices.Contains(directWords, e.name) || e.code == "100000":
			c.groups[e.code] = true
		case seen && !old.retired && !e.retired && (old.name != e.name || old.parent != e.parent || old.city != e.city):
			return nil, fmt.Errorf("%s and %s both have the code %s", old.where, e.where, e.code)
		case !seen || old.retired && (!e.retired || e.until >= old.until):
			c.entries[e.code] = e
		}
	}
	for _, d := range t.All() {
		if _, listed := c.entries[d.Code]; !listed && d.InUse() {
			c.named[d.Name] = append(c.named[d.Name], d.Code)
		}
	}
	for code, e := range c.entries {
		if !e.retired {
			c.named[e.name] = append(c.named[e.name], code)
		}
	}
	return c, nil
}

func compare(t *registry.DivisionTable, entries []entry, area string) (Changes, error) {
	c, err := newComparison(t, entries)
	if err != nil {
		return Changes{}, err
	}
	var rows []*registrypb.Division
	for _, code := range slices.Sorted(maps.Keys(c.entries)) {
		row, err := c.row(c.entries[code])
		if err != nil {
			return Changes{}, fmt.Errorf("%s: %w", c.entries[code].where, err)
		}
		if row != nil {
			rows = append(rows, row)
		}
	}
	whole, err := t.With(rows)
	if err != nil {
		return Changes{}, err
	}
	if _, err := whole.Of(area); area != "" && err != nil {
		return Changes{}, fmt.Errorf("it has no area %.12q", area)
	}
	changes := c.within(whole, rows, area)
	_, err = t.With(changes.Rows())
	return changes, err
}

func (c *comparison) within(whole *registry.DivisionTable, rows []*registrypb.Division, area string) (changes Changes) {
	inside := func(code string) bool {
		return area == "" || code == area || whole.Supervises(area, code) || whole.Supervises(code, area) || c.table.Supervises(area, code)
	}
	covered := map[string]bool{} // provinces
	for _, row := range rows {
		if !inside(row.GetCode()) {
			continue
		}
		changes.put(c.table, row)
		if row.GetParent() != "" {
			covered[whole.Path(row.GetCode())[0].Code] = true
		}
		if e := c.entries[row.GetCode()]; e.retired && len(e.successors) > 1 {
			changes.Split = append(changes.Split, e.code)
		}
	}
	for _, d := range c.table.All() {
		if _, listed := c.entries[d.Code]; !listed && d.InUse() && d.Parent != "" && inside(d.Code) && covered[whole.Path(d.Code)[0].Code] {
			changes.Absent = append(changes.Absent, d.Code)
		}
	}
	return changes
}

// row returns what an entry makes of its division, or nil if it is of no concern.
func (c *comparison) row(e entry) (*registrypb.Division, error) {
	old, err := c.table.Of(e.code)
	if e.retired {
		if err != nil || !old.InUse() {
			return nil, nil
		}
		if old.Until, old.Successor = e.until, c.successor(e); old.InUse() {
			return nil, fmt.Errorf("division %s is out of use: give the year (弃用时间) or one new code (新代码)", e.code)
		}
		return old.Row(), nil
	}
	parent, err := c.parent(e, old)
	if err != nil {
		return nil, err
	}
	return registry.Division{Code: e.code, Name: e.name, Parent: parent, Level: cmp.Or(e.level, usualLevel(old, e.code, parent))}.Row(), nil
}

// successor returns the one code that took over. It passes over codes that came and went while the table did not have them.
func (c *comparison) successor(e entry) string {
	for range len(c.entries) {
		if len(e.successors) != 1 {
			break
		}
		code := e.successors[0]
		next, listed := c.entries[code]
		if _, err := c.table.Of(code); err == nil || !listed || !next.retired {
			return code
		}
		e = next
	}
	return ""
}

// parent returns the parent that the list names. If it names none, a division that the table has keeps its own. Only a new one is
// placed by its digits: in its city if there is such a division, else directly under its province.
func (c *comparison) parent(e entry, old registry.Division) (string, error) {
	province, city := e.code[:2]+"0000", e.code[:4]+"00"
	switch {
	case c.groups[e.parent]:
		return e.parent[:2] + "0000", nil
	case startsWithDigit(e.parent):
		return e.parent, nil
	case e.level == registry.LevelProvince:
		return "", nil
	case slices.Contains(directWords, e.parent):
		return province, nil
	case e.parent != "":
		return c.codeOf(e.parent, e)
	case e.city != "" && e.city != e.name && e.city != e.province && !slices.Contains(directWords, e.city):
		return c.codeOf(e.city, e)
	case e.city != "" && e.province != "" && e.province != e.name:
		return c.codeOf(e.province, e)
	case old.Code != "":
		return old.Parent, nil
	case e.code == province:
		return "", nil
	case e.code != city && e.city == "" && c.inUse(city):
		return city, nil
	}
	return province, nil
}

func (c *comparison) inUse(code string) bool {
	if e, listed := c.entries[code]; listed {
		return !e.retired
	}
	d, err := c.table.Of(code)
	return err == nil && d.InUse()
}

// codeOf finds the parent of an entry by its name. Of several with that name it takes the one in the entry's province.
func (c *comparison) codeOf(name string, child entry) (string, error) {
	codes := slices.DeleteFunc(slices.Clone(c.named[name]), func(code string) bool { return code == child.code })
	if len(codes) > 1 {
		codes = slices.DeleteFunc(codes, func(code string) bool { return code[:2] != child.code[:2] })
	}
	if len(codes) != 1 {
		return "", fmt.Errorf("no division, or more than one, is named %.40q: give the code of the parent of %s in a column 上级代码", name, child.code)
	}
	return codes[0], nil
}
