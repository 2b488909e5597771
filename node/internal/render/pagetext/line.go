package pagetext

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// Distances, in units of the height of a line.
const (
	joined   = 0.15 // within a word
	touching = 0.3  // less than lies between cells, and more than a typesetter leaves between Chinese and digits
	near     = 3    // from a label to its value
	leading  = 1.5  // between the lines of a paragraph
)

// piece is characters that are drawn one after the other, without a gap.
type piece struct {
	glyphs []Glyph
	after  []Glyph // the blanks that follow
	box    Box

	index, drawnLine int // in the order of drawing
}

// line is pieces that are drawn one after the other along one baseline, and those that have moved in between.
type line struct {
	pieces []piece // from left to right
	after  []Glyph // the blanks that end it
	box    Box     // of the pieces that it was drawn with

	isFixed   bool // it is a character of a text that runs against the rest of the page
	isChinese bool
	isLabel   bool // it ends with a colon
	room      *Box // the gap of another line in which it stands as a value, or the space after a label

	// A word may run on from the line that was drawn before, or into the next.
	wrapsIn, wrapsOut bool
}

// linesOf returns the lines in the order of drawing. Whatever precedes the first placed character is a line without a box.
func linesOf(glyphs []Glyph) []*line {
	var lines []*line
	for _, p := range piecesOf(glyphs) {
		if len(lines) == 0 || !lines[len(lines)-1].last().box.precedes(p.box) {
			lines = append(lines, &line{box: p.box})
		}

		l := lines[len(lines)-1]
		p.drawnLine = len(lines) - 1
		l.pieces, l.after, l.box = append(l.pieces, p), p.after, l.box.Union(p.box)
		for _, g := range p.glyphs {
			l.isChinese = l.isChinese || unicode.Is(unicode.Han, g.Char)
			l.isLabel = g.Char == ':' || g.Char == '：'
		}
	}

	for i := 1; i < len(lines); i++ {
		if lines[i-1].runsBackTo(lines[i]) {
			lines[i-1].isFixed, lines[i].isFixed = true, true
		}
	}
	return lines
}

// runsBackTo reports two lines that are really two characters of one, which stands on its head or is read from the right.
func (l *line) runsBackTo(next *line) bool {
	from, to := l.last(), next.pieces[0]
	areAlike := len(from.glyphs) == 1 && len(to.glyphs) == 1 && l.isChinese == next.isChinese
	return areAlike && to.box.precedes(from.box) && to.box.gap(from.box) <= touching
}

// hasRightToLeftScript reports Uyghur, for example. Its lines mix directions, so places say little about the order.
func (l *line) hasRightToLeftScript() bool {
	return slices.ContainsFunc(l.pieces, func(p piece) bool {
		return slices.ContainsFunc(p.glyphs, func(g Glyph) bool { return unicode.In(g.Char, unicode.Arabic, unicode.Hebrew) })
	})
}

func piecesOf(glyphs []Glyph) (pieces []piece) {
	var current piece
	var last Box
	start, end := 0, 0 // of the current piece, without the blanks after it
	finish := func(next int) {
		current.glyphs, current.after, current.index = glyphs[start:end], glyphs[end:next], len(pieces)
		if next > start {
			pieces = append(pieces, current)
		}
	}

	for i, g := range glyphs {
		if g.isPlaced() {
			if continues := end == i && last.precedes(g.Box) && last.gap(g.Box) <= joined; !continues {
				finish(i)
				current, start = piece{box: g.Box}, i
			}
			current.box, last = current.box.Union(g.Box), g.Box
		}
		if !g.isBlank() {
			end = i + 1
		}
	}
	finish(len(glyphs))
	return pieces
}

func (l *line) last() piece { return l.pieces[len(l.pieces)-1] }

func (l *line) isWrapped() bool { return l.wrapsIn || l.wrapsOut }

// place returns where a box belongs among the pieces, and its distance from the nearest. It does not fit if it lies on top of one.
func (l *line) place(b Box) (at int, gap float64, fits bool) {
	at, _ = slices.BinarySearchFunc(l.pieces, b, func(p piece, b Box) int { return cmp.Compare(p.box.Left+p.box.Right, b.Left+b.Right) })
	neighbours := l.pieces[max(at-1, 0):min(at+1, len(l.pieces))]
	for i, p := range neighbours {
		if i == 0 || p.box.gap(b) < gap {
			gap = p.box.gap(b)
		}
	}
	return at, gap, gap > -touching && slices.ContainsFunc(neighbours, func(p piece) bool { return p.box.level(b) })
}

func (l *line) write(text *strings.Builder) {
	write := func(glyphs []Glyph) {
		for _, g := range glyphs {
			text.WriteRune(g.Char)
		}
	}

	for i, p := range l.pieces {
		switch before := l.pieces[max(i-1, 0)]; {
		case i == 0:
		case before.drawnLine == p.drawnLine && before.index+1 == p.index:
			write(before.after)
		case before.box.gap(p.box) > joined:
			text.WriteByte(' ')
		}
		write(p.glyphs)
	}

	if len(l.pieces) > 0 || !strings.HasSuffix(text.String(), "\n") {
		write(l.after)
	}
}
