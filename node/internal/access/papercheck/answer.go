package papercheck

import (
	"cmp"
	"slices"

	"dengbei/registry/certificate"
)

// Tone says how a part of an answer came out. The values are classes of the style sheet.
type Tone string

const (
	bad    Tone = "bad"
	unsure Tone = "look"
	good   Tone = "good"
)

// Part answers one part of a question. The zero value was not asked.
type Part struct {
	Text string
	Tone Tone
}

// Answer is what the paper should say, and how its record stands.
type Answer struct {
	Facts []certificate.Row

	file, status, loss, conversion, caveat, chain Part
}

// Parts returns the worst part first, for the headline. So that is good only if all are. Among equals the file comes first: whoever gives
// one asks about it.
func (a *Answer) Parts() []Part {
	rank := func(p Part) int { return slices.Index([]Tone{bad, unsure, good}, p.Tone) }
	parts := slices.DeleteFunc([]Part{a.file, a.status, a.loss, a.conversion, a.caveat, a.chain}, func(p Part) bool { return p == Part{} })
	slices.SortStableFunc(parts, func(x, y Part) int { return cmp.Compare(rank(x), rank(y)) })
	return parts
}
