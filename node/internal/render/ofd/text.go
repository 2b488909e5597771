package ofd

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"unicode"

	"golang.org/x/image/font"
	"golang.org/x/image/font/sfnt"

	"dengbei/node/internal/render/fonts"
)

// defaultSize is that of body text (五号), for a text object that lacks its size.
const defaultSize = 3.7

var escaped = regexp.MustCompile(`\\(0x|u)?[0-9A-F]{4}`)

// unescape reads a TextCode, where a backslash and four hexadecimal digits stand for a space or a control character.
func unescape(text string) string {
	return escaped.ReplaceAllStringFunc(text, func(code string) string {
		if r, err := strconv.ParseUint(code[len(code)-4:], 16, 16); err == nil && (unicode.IsSpace(rune(r)) || unicode.IsControl(rune(r))) {
			return string(rune(r))
		}
		return code // part of a Windows path, such as \2024
	})
}

// glyph is one character, and its place in an embedded font if the document names it.
type glyph struct {
	char  rune
	index int // 0: not named
}

// glyphsOf applies the CGTransforms of a text object to one of its codes, which begins at a position among all its characters.
func glyphsOf(transforms map[int]*element, chars []rune, position int) (glyphs []glyph) {
	for i := 0; i < len(chars); {
		t := transforms[position+i]
		indexes, count := numbers(t.child("Glyphs").content()), max(1, int(t.number("CodeCount", 1)))
		if len(indexes) == 0 {
			indexes, count = []float64{0}, 1
		}
		for n, index := range indexes {
			glyphs = append(glyphs, glyph{chars[min(i+n, len(chars)-1)], int(index)})
		}
		i += count
	}
	return glyphs
}

// textRun is how the glyphs of one text object are drawn.
type textRun struct {
	embedded     *embeddedFont
	style        fonts.Style
	size         float64
	shape        matrix // from a glyph of size 1 to the object's coordinates, without its position
	fill, stroke bool
}

// mode returns PDF's text rendering mode, and the operator that paints a path in the same way.
func (r textRun) mode() (int, string) {
	switch {
	case r.fill && r.stroke:
		return 2, "B"
	case r.fill:
		return 0, "f"
	case r.stroke:
		return 1, "S"
	}
	return 3, "n"
}

func (p *painter) text(e *element, s style) {
	resource := p.resource("Font", e.attr("Font"))
	run := textRun{
		embedded: p.font(resource), style: fonts.StyleOf(resource.attr("FontName") + resource.attr("FamilyName")), size: e.number("Size", defaultSize),
		fill: e.flag("Fill", true), stroke: e.flag("Stroke", false),
	}
	run.shape = matrix{run.size * e.number("HScale", 1), 0, 0, run.size, 0, 0}
	if e.flag("Italic", false) {
		run.shape[2] = -run.size / 5
	}
	sin, cos := math.Sincos(e.number("CharDirection", 0) * math.Pi / 180)
	run.shape = run.shape.then(matrix{cos, sin, -sin, cos, 0, 0})
	if bold := e.number("Weight", 400) >= 700; bold && run.fill && !run.stroke {
		run.stroke = true
		p.pen(s, s.child("FillColor"))
		p.op("w", run.size/50)
	} else {
		p.pen(s, s.child("StrokeColor"))
	}
	transforms := map[int]*element{}
	for _, t := range e.all("CGTransform") {
		if run.embedded != nil { // the indexes mean nothing in another font
			transforms[int(t.number("CodePosition", 0))] = t
		}
	}
	readY, readX := math.Sincos(e.number("ReadDirection", 0) * math.Pi / 180)
	var startX, startY float64
	position := 0
	for _, code := range e.all("TextCode") {
		startX, startY = code.number("X", startX), code.number("Y", startY)
		x, y, chars := startX, startY, []rune(unescape(code.text))
		deltaX, deltaY := numbers(code.attr("DeltaX")), numbers(code.attr("DeltaY"))
		for i, g := range glyphsOf(transforms, chars, position) {
			dx, dy := delta(deltaX, i), delta(deltaY, i)
			advance := p.glyph(run, g, x, y, dx)
			if len(deltaX)+len(deltaY) == 0 {
				dx, dy = advance*readX, advance*readY
			}
			x, y = x+dx, y+dy
		}
		position += len(chars)
	}
}

// delta repeats the last offset, as readers do for writers that give only one.
func delta(offsets []float64, i int) float64 {
	if len(offsets) == 0 {
		return 0
	}
	return offsets[min(i, len(offsets)-1)]
}

// usualWidth is a character's width in em in a Chinese font.
func usualWidth(char rune) float64 {
	if char <= unicode.MaxLatin1 {
		return 0.5
	}
	return 1
}

// glyph draws a character and returns its width. room is the distance to the next one, if known.
func (p *painter) glyph(run textRun, g glyph, x, y, room float64) float64 {
	em := math.Hypot(run.shape[0], run.shape[1])
	if index := cmp.Or(g.index, run.embedded.lookUp(g.char)); index != 0 {
		m := matrix{1, 0, 0, -1, 0, 0}.then(run.shape).then(translation(x, y))
		p.op("BT")
		p.use(run.embedded.number, "1 Tf")
		mode, _ := run.mode()
		p.op("Tm", m[:]...)
		p.op(fmt.Sprintf("%d Tr <%04X> Tj ET", mode, uint16(index)))
		return em * usualWidth(g.char)
	}
	if unicode.IsControl(g.char) || g.char == ' ' {
		return em / 2
	}
	p.result.FontMissing = p.result.FontMissing || p.installed.Lacks(string(g.char))
	return p.substitute(run, g.char, x, y, room/em) * em
}

// substitute draws a character's outline from an installed font, and returns its width in em.
func (p *painter) substitute(run textRun, char rune, x, y, room float64) float64 {
	const unitsPerEm = 1024 << 6
	f, index := p.installed.Glyph(char, run.style)
	var buf sfnt.Buffer
	advance, _ := f.GlyphAdvance(&buf, index, unitsPerEm, font.HintingNone) // LoadGlyph fails too
	segments, err := f.LoadGlyph(&buf, index, unitsPerEm, nil)
	p.result.Incomplete = p.result.Incomplete || err != nil || index == 0 && !unicode.IsSpace(char)
	width, squeeze := float64(advance)/unitsPerEm, 1.0
	if char <= unicode.MaxLatin1 && room >= 0.2 && room < width { // the original font is narrower
		squeeze = room / width
	}
	indent := 0.0
	if char <= unicode.MaxLatin1 && room >= 0.5 && room <= 0.61 { // a fixed-width font has narrow characters in the middle
		indent = max(0, room-width) / 2
	}
	path := pathWriter{w: p.writer, m: matrix{squeeze, 0, 0, 1, indent, 0}.then(run.shape).then(translation(x, y))}
	for _, s := range segments {
		var v []float64
		for _, point := range s.Args {
			v = append(v, float64(point.X)/unitsPerEm, float64(point.Y)/unitsPerEm)
		}
		switch s.Op {
		case sfnt.SegmentOpMoveTo:
			path.segment("m", v[:2]...)
		case sfnt.SegmentOpLineTo:
			path.segment("l", v[:2]...)
		case sfnt.SegmentOpQuadTo:
			path.quadratic(v[0], v[1], v[2], v[3])
		case sfnt.SegmentOpCubeTo:
			path.segment("c", v...)
		}
	}
	if _, operator := run.mode(); path.begun {
		p.op(operator)
	}
	return width
}
