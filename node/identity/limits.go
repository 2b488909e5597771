package identity

import (
	"slices"
	"strings"
)

// Limits narrow a person's role down to some of the records. The zero value narrows nothing. They are the word of the person's centre, and
// stand in no credential.
type Limits struct {
	// A record is within the limits if one of the three lists names it, or all are empty.
	Centres []string `json:"centres,omitempty"` // codes
	Units   []string `json:"units,omitempty"`   // "<code>/<short name>"
	Fonds   []string `json:"fonds,omitempty"`   // "<code>/<fonds number>": each archive counts its own

	// PublicOnly is a clearance for records of secrecy code GK alone (GB/T 7156), and for no trade secret.
	PublicOnly bool `json:"public_only,omitempty"`
}

// None reports whether l narrows nothing.
func (l Limits) None() bool { return !l.PublicOnly && !l.listed() }

func (l Limits) listed() bool { return len(l.Centres)+len(l.Units)+len(l.Fonds) > 0 }

// Cover reports whether a record of a unit is within l. fonds is the unit's fonds number, if it has one.
func (l Limits) Cover(unit, fonds string, public bool) bool {
	if l.PublicOnly && !public {
		return false
	}
	code, _, _ := strings.Cut(unit, "/")
	return !l.listed() || slices.Contains(l.Centres, code) || slices.Contains(l.Units, unit) || slices.Contains(l.Fonds, code+"/"+fonds)
}

// Valid reports whether every name in l has its form.
func (l Limits) Valid() bool {
	return !slices.ContainsFunc(l.Centres, func(code string) bool { return !validCode(code) }) &&
		!slices.ContainsFunc(slices.Concat(l.Units, l.Fonds), func(id string) bool {
			code, name, _ := strings.Cut(id, "/")
			return !validCode(code) || name == ""
		})
}
