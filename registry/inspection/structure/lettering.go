package structure

import (
	"math"
	"math/bits"

	"dengbei/registry/internal/secrecy"
)

// Some programs draw characters as shapes, which have no text to search. Only OCR can tell what such lettering says.

const (
	// minSlantedEdges is how many curves and slanted lines make one path a character. A star has 10, a ring 8 or 16.
	minSlantedEdges = 20

	// Characters that are drawn stroke by stroke, or dot by dot, show in their corners. Those of rules, borders and shaded cells share a
	// few coordinates. So a square of the page has lettering if its corners lie on minCoordinates different columns and as many rows,
	// and in one direction fill minBands of its sixteen bands, which double borders do not.
	minCoordinates = 12
	minBands       = 10
	squarePoints   = 32 // each of its 64 columns and rows is half a point wide
	maxSquares     = 1 << 16

	// Large characters show in squares that are so many times as wide. A narrow table has up to twenty columns and rows in those.
	largeSquares        = 4
	minLargeCoordinates = 24
)

// shapes looks for lettering among the paths of one page. The zero value has seen none.
type shapes struct {
	lettered bool

	x, y    float64           // the current point
	path    outline           // the current one
	squares map[[3]int]square // by column, row and size
}

// outline is what is known of one path. Its bounds are in points on the page.
type outline struct {
	begun                    bool
	slanted                  int // edges
	left, right, bottom, top float64
}

func (o *outline) include(x, y float64) {
	if !o.begun {
		o.begun, o.left, o.right, o.bottom, o.top = true, x, x, y, y
	}
	o.left, o.right, o.bottom, o.top = min(o.left, x), max(o.right, x), min(o.bottom, y), max(o.top, y)
}

func (o *outline) mayBeCharacter() bool {
	const wavePoints, waveRatio = 4, 5 // a wavy underline is lower than any character, and much longer
	short, long := min(o.right-o.left, o.top-o.bottom), max(o.right-o.left, o.top-o.bottom)
	isWave := short < wavePoints && long > waveRatio*short
	return o.slanted >= minSlantedEdges && !isWave
}

// square has a bit for each of its columns and rows with a corner.
type square struct{ columns, rows uint64 }

func (q square) isDense(coordinates int) bool {
	const firstOfFour = 0x1111111111111111
	bands := func(b uint64) int { return bits.OnesCount64((b | b>>1 | b>>2 | b>>3) & firstOfFour) }
	return min(bits.OnesCount64(q.columns), bits.OnesCount64(q.rows)) >= coordinates && max(bands(q.columns), bands(q.rows)) >= minBands
}

// moveTo begins a part of the path. m leads from the coordinates to points on the page.
func (s *shapes) moveTo(m secrecy.Matrix, x, y float64) {
	s.x, s.y = x, y
	at := secrecy.Shift(x, y).Then(m)
	s.path.include(at[4], at[5])
	s.noteCorner(at[4], at[5], 1, minCoordinates)
	s.noteCorner(at[4]/largeSquares, at[5]/largeSquares, largeSquares, minLargeCoordinates)
}

func (s *shapes) lineTo(m secrecy.Matrix, x, y float64) {
	const tolerance = 0.02 // a rule's ends may be rounded differently
	across, down := math.Abs(x-s.x), math.Abs(y-s.y)
	if min(across, down) > tolerance*max(across, down) {
		s.curveTo(m, x, y)
	} else {
		s.moveTo(m, x, y)
	}
}

func (s *shapes) curveTo(m secrecy.Matrix, x, y float64) {
	s.path.slanted++
	s.moveTo(m, x, y)
}

func (s *shapes) endPath() { s.lettered, s.path = s.lettered || s.path.mayBeCharacter(), outline{} }

// noteCorner adds a point to the four squares that have it. They overlap by half, so that no character is cut into pieces.
func (s *shapes) noteCorner(x, y float64, size, coordinates int) {
	const half = squarePoints / 2
	if s.lettered {
		return
	}
	if s.squares == nil {
		s.squares = map[[3]int]square{}
	}

	column, row := int(math.Floor(x/half)), int(math.Floor(y/half))
	bit := func(position float64, from int) uint64 { return 1 << (int(2*(position-float64(from*half))) & 63) }
	for _, key := range [][3]int{{column, row, size}, {column - 1, row, size}, {column, row - 1, size}, {column - 1, row - 1, size}} {
		q := s.squares[key]
		q.columns, q.rows = q.columns|bit(x, key[0]), q.rows|bit(y, key[1])
		s.squares[key] = q
		s.lettered = s.lettered || q.isDense(coordinates) || len(s.squares) > maxSquares
	}
}

// applyPDF follows an operator of a content stream (ISO 32000-1, 8.5). A path that only clips counts too, since a fill can show through it.
func (s *shapes) applyPDF(m secrecy.Matrix, operator []byte, operands []pdfToken) {
	fromEnd := func(n int) float64 {
		if n > len(operands) {
			return 0
		}
		return operands[len(operands)-n].number()
	}

	switch string(operator) {
	case "m":
		s.moveTo(m, fromEnd(2), fromEnd(1))
	case "l":
		s.lineTo(m, fromEnd(2), fromEnd(1))
	case "c", "v", "y":
		s.curveTo(m, fromEnd(2), fromEnd(1))
	case "re":
		x, y := fromEnd(4), fromEnd(3)
		s.moveTo(m, x+fromEnd(2), y+fromEnd(1))
		s.moveTo(m, x, y)
	case "S", "s", "f", "F", "f*", "B", "B*", "b", "b*", "n":
		s.endPath()
	}
}

// noteLettering notes it for a page, from 1, or with 0 for a part that any page may show.
func (x *examiner) noteLettering(page int) {
	if x.lettered.pages == nil {
		x.lettered = Lettering{pages: map[int]bool{}, lacking: map[int]bool{}}
	}
	x.lettered.pages[page], x.textLeft, x.pictures = true, true, true
}
