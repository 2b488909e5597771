package ofd

import (
	"math"

	"dengbei/node/internal/render/pagetext"
)

// Text returns the text of a page.
func (d *Document) Text(number int) (string, error) {
	p, err := d.page(number)
	if err != nil {
		return "", err
	}
	x := extractor{page: p}
	for _, layer := range p.layers {
		x.visit(layer, translation(0, 0), 0)
	}
	return pagetext.Read(x.glyphs), nil
}

// extractor collects text. It joins what stands close together in any direction, because many writers make an object of each character.
type extractor struct {
	*page
	glyphs       []pagetext.Glyph
	lastX, lastY float64 // of the last character
}

func (x *extractor) visit(e *element, outer matrix, depth int) {
	if depth > maxDepth {
		return
	}
	m, parts := placement(e).then(outer), e.children
	switch e.name {
	case "TextObject":
		x.add(e, m)
		return
	case "CompositeObject":
		parts = x.resource("CompositeGraphicUnit", e.attr("ResourceID")).all("Content")
	}
	for _, part := range parts {
		x.visit(part, m, depth+1)
	}
}

func (x *extractor) add(e *element, m matrix) {
	size := e.number("Size", defaultSize)
	em := size * math.Hypot(m[2], m[3])
	sin, cos := math.Sincos(e.number("CharDirection", 0) * math.Pi / 180)
	readY, readX := math.Sincos(e.number("ReadDirection", 0) * math.Pi / 180)
	width := size * e.number("HScale", 1)
	shape := matrix{width, 0, 0, size, 0, 0}.then(matrix{cos, sin, -sin, cos, 0, 0})

	var startX, startY float64
	for _, code := range e.all("TextCode") {
		startX, startY = code.number("X", startX), code.number("Y", startY)
		switch pageX, pageY := m.apply(startX, startY); {
		case math.Hypot(pageX-x.lastX, pageY-x.lastY) <= 1.6*em:
		case math.Abs(pageY-x.lastY) < em/2:
			x.glyphs = append(x.glyphs, pagetext.Glyph{Char: ' '})
		default:
			x.glyphs = append(x.glyphs, pagetext.Glyph{Char: '\n'})
		}

		atX, atY := startX, startY
		x.lastX, x.lastY = m.apply(atX, atY)
		deltaX, deltaY := numbers(code.attr("DeltaX")), numbers(code.attr("DeltaY"))
		for i, char := range []rune(unescape(code.text)) {
			x.glyphs = append(x.glyphs, pagetext.Glyph{Char: char, Box: glyphBox(char, shape.then(translation(atX, atY)).then(m))})
			x.lastX, x.lastY = m.apply(atX, atY)

			dx, dy := delta(deltaX, i), delta(deltaY, i)
			if len(deltaX)+len(deltaY) == 0 {
				dx, dy = width*usualWidth(char)*readX, width*usualWidth(char)*readY
			}
			atX, atY = atX+dx, atY+dy
		}
	}
}

// glyphBox returns the place on the page of a character of size 1 that is drawn at the origin of m.
func glyphBox(char rune, m matrix) pagetext.Box {
	const ascent = 0.86 // of Chinese fonts
	corner := func(x, y float64) pagetext.Box {
		x, y = m.apply(x, y)
		return pagetext.Box{Left: x, Top: y, Right: x, Bottom: y}
	}

	width := usualWidth(char)
	return corner(0, -ascent).Union(corner(width, -ascent)).Union(corner(0, 1-ascent)).Union(corner(width, 1-ascent))
}
