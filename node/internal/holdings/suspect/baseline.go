package suspect

import "slices"

const (
	// A change is a jump if it replaces at least minJump of the rows, and jumpFactor times what is usual.
	minJump    = 0.2
	jumpFactor = 3

	// Random bytes are an attack if their share grows by so many points, and some rows are gone. New pictures take no rows away.
	minMoreRandom   = 5
	minLostToRandom = 0.02

	// usualOf is how many of the last changes say what is usual: a week of nights.
	usualOf = 7
)

// baseline is the last good version of one agent. The second night after an attack differs little from the first, so it is compared
// with that too.
type baseline struct {
	profile  *Profile
	replaced []float64 // by each of the last good versions
}

// compare returns how a version has changed, if that can be told, and why that is suspect.
func (b baseline) compare(p *Profile) (*change, Reason) {
	if p == nil || b.profile == nil {
		return nil, ""
	}

	c := p.rows.since(&b.profile.rows)
	isPartlyEncrypted := p.randomPercent-b.profile.randomPercent >= minMoreRandom && c.removed >= minLostToRandom
	switch {
	case p.isOtherKindThan(b.profile), isPartlyEncrypted:
		return &c, OtherKind
	case c.isReliable && b.isJump(c.replaced()):
		return &c, Rewritten
	}
	return &c, ""
}

// isJump knows none in a series whose versions have always had little in common. Before the usual is known, that is expected only of
// files whose rows cannot be seen.
func (b baseline) isJump(replaced float64) bool {
	if len(b.replaced) == 0 {
		return b.profile.showsRows() && replaced >= minJump
	}
	median := slices.Sorted(slices.Values(b.replaced))[(len(b.replaced)-1)/2]
	return replaced >= max(minJump, jumpFactor*median)
}

// after returns the baseline that follows a good version.
func (b baseline) after(v *Version) baseline {
	if v.change != nil {
		b.replaced = append(b.replaced[max(0, len(b.replaced)-usualOf+1):], v.change.replaced())
	}
	b.profile = v.profile
	return b
}
