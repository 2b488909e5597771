package ofd

import (
	"math"
	"strings"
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
	return x.text.String(), nil
}

// extractor collects text. It joins what stands close together in any direction, because many writers make an object of each character.
type extractor struct {
	*page
	text         strings.Builder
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
	var startX, startY float64
	for _, code := range e.all("TextCode") {
		startX, startY = code.number("X", startX), code.number("Y", startY)
		switch pageX, pageY := m.apply(startX, startY); {
		case math.Hypot(pageX-x.lastX, pageY-x.lastY) <= 1.6*em:
		case math.Abs(pageY-x.lastY) < em/2:
			x.text.WriteByte(' ')
		default:
			x.text.WriteByte('\n')
		}
		text := unescape(code.text)
		x.text.WriteString(text)
		endX, endY, chars := startX, startY, []rune(text)
		deltaX, deltaY := numbers(code.attr("DeltaX")), numbers(code.attr("DeltaY"))
		for i := range len(chars) - 1 {
			endX, endY = endX+delta(deltaX, i), endY+delta(deltaY, i)
			if len(deltaX)+len(deltaY) == 0 {
				endX += size * usualWidth(chars[i])
			}
		}
		x.lastX, x.lastY = m.apply(endX, endY)
	}
}
