// Package areacode lists the country's current administrative divisions, so that people can choose theirs by name.
//
// The list only fills in forms. A division counts once a founding or an invitation has entered it in the network's table.
package areacode

import (
	_ "embed"
	"strings"
	"sync"
	"unicode/utf8"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

//go:embed divisions.txt
var list string

// Beside returns a table with the listed divisions that it lacks. Its own rows stay as they are. A table that the list does not fit, such
// as one that has a listed city as a county's part, is returned unchanged.
func Beside(t *registry.DivisionTable) *registry.DivisionTable {
	var rows []*registrypb.Division
	for line := range strings.Lines(list) {
		f := append(strings.Fields(line), "") // a province has no parent
		if _, err := t.Of(f[0]); err == nil || f[0] == "#" {
			continue
		}
		d := registry.Division{Code: f[0], Name: f[1], Parent: f[2], Level: registry.LevelCounty}
		if strings.HasSuffix(d.Code, "00") { // every province is built in
			d.Level = registry.LevelCity
		}
		rows = append(rows, d.Row())
	}
	if whole, err := t.With(rows); err == nil {
		return whole
	}
	return t
}

// Country is the built-in table with the list beside it.
var Country = sync.OnceValue(func() *registry.DivisionTable { return Beside(registry.BuiltinDivisions()) })

// Entry returns what [registry.DivisionTable.Entry] of t needs besides the code of a listed division: nothing if t has it.
func Entry(t *registry.DivisionTable, code string) (name, parent, parentName string) {
	if _, err := t.Of(code); err == nil {
		return "", "", ""
	}
	d, _ := Country().Of(code) // empty if it is not listed
	if _, err := t.Of(d.Parent); err != nil {
		parentName = Country().Name(d.Parent)
	}
	return d.Name, d.Parent, parentName
}

// Find returns the divisions in use that a text names: a code, or a name after any of those above it, which may be shortened, as in
// 湖南长沙县. If it names none, similar has those whose name it only resembles.
func Find(text string) (named, similar []registry.Division) {
	text = typed.Compact(text)
	for _, d := range Country().All() {
		above, ok := strings.CutSuffix(text, d.Name)
		switch stem := strings.TrimRight(d.Name, "省市区县"); {
		case !d.InUse():
		case text == d.Code || ok && utf8.RuneCountInString(above) != 1 && shortens(above, Country().FullName(d.Parent)):
			named = append(named, d)
		case utf8.RuneCountInString(text) > 1 && strings.Contains(d.Name, text), utf8.RuneCountInString(stem) > 1 && strings.Contains(text, stem):
			similar = append(similar, d)
		}
	}
	return named, similar
}

// shortens reports whether short is long with some characters left out.
func shortens(short, long string) (ok bool) {
	for _, c := range short {
		if _, long, ok = strings.Cut(long, string(c)); !ok {
			return false
		}
	}
	return true
}
