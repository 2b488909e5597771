// Package picture lays out the console's charts and its map. The templates in pages/picture.html draw them.
package picture

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"dengbei/registry"
)

// Chart is columns from zero, drawn as SVG and listed as a table.
type Chart struct {
	Title   string // key
	Columns []Column
	Top     float64 // that its scale reaches at least
}

// Column is one value of a chart.
type Column struct {
	Label, Text string
	Value       float64
	Target      float64 // drawn as a mark; 0: none
	Mood        string
}

// Shown reports whether the chart has something to show: one column, or columns of one height, say no more than a number.
func (c Chart) Shown() bool {
	return slices.ContainsFunc(c.Columns, func(x Column) bool { return x.Value != c.Columns[0].Value })
}

// Drawn is a column in the units of its picture.
type Drawn struct {
	Column
	X, Middle, Right, Width, Y, Height, TextY, TargetY int
	Named, Said                                        bool // there is room for its label, and its text
}

// MostColumns can be told apart on a phone. Of more the last are drawn; the table has all.
const MostColumns = 60

// Drawn lays the columns out between x = 45 and 435, standing on y = 150.
func (c Chart) Drawn() (all []Drawn) {
	columns, top, tallest := c.Columns[max(0, len(c.Columns)-MostColumns):], max(c.Top, math.SmallestNonzeroFloat64), 0
	for i, x := range columns {
		if top = max(top, x.Value, x.Target); x.Value >= columns[tallest].Value {
			tallest = i
		}
	}
	for i, x := range columns {
		n := len(columns)
		d := Drawn{Column: x, Middle: 45 + 390*(2*i+1)/(2*n), Width: min(56, 300/n), Height: int(math.Ceil(x.Value / top * 125))}
		d.X, d.Y, d.TargetY = d.Middle-d.Width/2, 150-d.Height, 150-int(x.Target/top*125)
		d.Right, d.TextY, d.Named, d.Said = d.X+d.Width, min(d.Y, d.TargetY)-6, n <= 5 && len(x.Label) < len(time.DateOnly) || (n-1-i)%((n+3)/4) == 0, n <= 5 || i == tallest
		all = append(all, d)
	}
	return all
}

// Counted returns a column for a whole number.
func Counted(label string, n uint64) Column {
	return Column{Label: label, Text: strconv.FormatUint(n, 10), Value: float64(n)}
}

// Region is a schematic map, without borders: cities where they lie, the province beside its first city, and counties in a ring round theirs.
type Region struct {
	Cities []spot
	Marks  []spot
}

type spot struct {
	registry.Division
	X, Y  int
	Mood  string
	Named bool
}

// spots has the divisions that are in use, by code, in a picture of 480 × 440.
var spots = sync.OnceValue(func() map[string]spot {
	west, east, south, north := math.Inf(1), math.Inf(-1), math.Inf(1), math.Inf(-1)
	var cities []registry.Division
	below := map[string][]registry.Division{}
	for _, d := range registry.Divisions() {
		if x, y := float64(d.LongitudeE6), float64(d.LatitudeE6); d.Level == registry.LevelCity && x != 0 {
			cities, west, east, south, north = append(cities, d), min(west, x), max(east, x), min(south, y), max(north, y)
		} else if d.InUse() {
			below[d.Parent] = append(below[d.Parent], d)
		}
	}
	all := map[string]spot{}
	for _, city := range cities {
		x, y := 45+390*(float64(city.LongitudeE6)-west)/(east-west), 40+350*(north-float64(city.LatitudeE6))/(north-south)
		all[city.Code] = spot{Division: city, X: int(x), Y: int(y)}
		if province, err := city.At(registry.LevelProvince); err == nil && all[province.Code].Code == "" {
			all[province.Code] = spot{Division: province, X: int(x) - 70, Y: int(y)}
		}
		for i, county := range below[city.Code] {
			sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(len(below[city.Code])))
			all[county.Code] = spot{Division: county, X: int(x + 19*sin), Y: int(y - 19*cos)}
		}
	}
	return all
})

// RegionOf draws centres, each with its mood by code, and names the own one. Who has no place is left to the table beside it.
func RegionOf(centres map[string]string, own string) (r Region) {
	for _, code := range slices.Sorted(maps.Keys(spots())) {
		s := spots()[code]
		if s.Level == registry.LevelCity {
			r.Cities = append(r.Cities, s)
		}
		if s.Mood, s.Named = centres[code], code == own; s.Mood != "" {
			r.Marks = append(r.Marks, s)
		}
	}
	if len(r.Marks) < 2 { // only Zhejiang's divisions have coordinates
		return Region{}
	}
	return r
}
