// Package pagetext turns the characters that a page of PDF or OFD draws into the text that a person reads.
//
// The order of drawing is right for most text, and alone tells columns and cells apart, so it is kept. Two things are changed: a character
// that is printed over itself counts once, and text that was drawn at another time than the line in which it stands moves into that line.
package pagetext

import (
	"math"
	"slices"
	"strings"
	"unicode"
)

// Glyph is a drawn character.
type Glyph struct {
	Char rune
	Box  Box // empty for white space between texts, and for a character that shares the place of the one before
}

// Box is as wide as a character's advance and as high as its font. Y grows downwards, and the unit does not matter.
type Box struct{ Left, Top, Right, Bottom float64 }

func (b Box) width() float64  { return b.Right - b.Left }
func (b Box) height() float64 { return b.Bottom - b.Top }
func (b Box) middle() float64 { return (b.Top + b.Bottom) / 2 }

// Union returns the smallest box that holds both.
func (b Box) Union(o Box) Box {
	return Box{min(b.Left, o.Left), min(b.Top, o.Top), max(b.Right, o.Right), max(b.Bottom, o.Bottom)}
}

// turned returns the box on a page that is turned anticlockwise by a quarter.
func (b Box) turned() Box { return Box{b.Top, -b.Right, b.Bottom, -b.Left} }

// level reports whether two boxes may be parts of one line.
func (b Box) level(o Box) bool {
	lower, higher := min(b.height(), o.height()), max(b.height(), o.height())
	shared := min(b.Bottom, o.Bottom) - max(b.Top, o.Top)
	return shared > lower/2 && higher <= 2*lower
}

// gap returns the horizontal distance between two boxes in units of the lower one's height. It is negative if they overlap.
func (b Box) gap(o Box) float64 {
	return (max(b.Left, o.Left) - min(b.Right, o.Right)) / min(b.height(), o.height())
}

// precedes reports whether o stands further along the same line.
func (b Box) precedes(o Box) bool { return o.Left > b.Left && b.level(o) }

// isBlank reports a character that keeps room free, into which a form may print a value.
func (g Glyph) isBlank() bool { return unicode.IsSpace(g.Char) || g.Char == '_' || g.Char == '＿' }

func (g Glyph) isPlaced() bool {
	area := g.Box.width() * g.Box.height()
	return g.Box.width() > 0 && area > 0 && !math.IsInf(area, 0) && !g.isBlank()
}

// Read returns the text of a page whose glyphs are given in the order of drawing. It overwrites them.
func Read(glyphs []Glyph) string {
	turnUpright(glyphs)
	lines := linesOf(withoutOverprints(glyphs))
	if !slices.ContainsFunc(lines, (*line).hasRightToLeftScript) {
		gather(lines)
	}

	var text strings.Builder
	for _, l := range lines {
		l.write(&text)
	}
	return text.String()
}

// turnUpright turns the page so that most of its text runs from left to right. Vertical writing then looks like any other.
func turnUpright(glyphs []Glyph) {
	var steps [4]int // by the number of turns
	var last Box
	for _, g := range glyphs {
		if !g.isPlaced() {
			continue
		}
		from, to := last, g.Box
		for turns := range steps {
			if from.precedes(to) && math.Abs(from.gap(to)) <= touching {
				steps[turns]++
				break
			}
			from, to = from.turned(), to.turned()
		}
		last = g.Box
	}

	for range slices.Index(steps[:], slices.Max(steps[:])) {
		for i := range glyphs {
			glyphs[i].Box = glyphs[i].Box.turned()
		}
	}
}

// withoutOverprints drops the further copies of a character that is drawn several times to look bold, or to cast a shadow.
func withoutOverprints(glyphs []Glyph) []Glyph {
	const maxCompared = 512 // the latest of the same character; it bounds the time for a page full of one

	drawn := map[rune][]Box{}
	kept, dropping := glyphs[:0], false
	for _, g := range glyphs {
		if g.isPlaced() {
			earlier := drawn[g.Char]
			if dropping = slices.ContainsFunc(earlier[max(0, len(earlier)-maxCompared):], g.Box.overprints); !dropping {
				drawn[g.Char] = append(earlier, g.Box)
			}
		}

		switch {
		case !dropping, g.isBlank():
			kept = append(kept, g)
		default: // the white space before a copy only marks the way back to the original
			for len(kept) > 0 && kept[len(kept)-1].isBlank() {
				kept = kept[:len(kept)-1]
			}
		}
	}
	return kept
}

// overprints reports whether two boxes are so nearly the same that a person sees one character.
func (b Box) overprints(o Box) bool {
	const maxShift = 0.25
	return math.Abs(b.Left-o.Left) < maxShift*b.width() && math.Abs(b.Top-o.Top) < maxShift*b.height() &&
		math.Abs(b.Right-o.Right) < maxShift*b.width()
}
