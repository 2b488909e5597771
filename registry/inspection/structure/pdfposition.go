package structure

import (
	"strconv"

	"dengbei/registry/internal/secrecy"
)

// pdfPosition follows where text is drawn (ISO 32000-1, 9.4.2), with estimated widths.
type pdfPosition struct {
	page, line             secrecy.Matrix
	advance                float64 // from the start of the line
	size, leading, spacing float64
}

func (t pdfToken) number() float64 {
	n, _ := strconv.ParseFloat(string(t.value), 64) // 0 for what is none
	return n
}

func (p *pdfPosition) apply(operator []byte, operands []pdfToken) {
	numbers := func() (m secrecy.Matrix) {
		for i, o := range operands[:min(len(operands), len(m))] {
			m[i] = o.number()
		}
		return m
	}
	switch string(operator) {
	case "cm":
		p.page = numbers().Then(p.page)
	case "BT":
		p.line, p.advance = secrecy.Identity, 0
	case "Tm":
		p.line, p.advance = numbers(), 0
	case "TD":
		p.leading = -numbers()[1]
		fallthrough
	case "Td":
		by := numbers()
		p.line, p.advance = secrecy.Shift(by[0], by[1]).Then(p.line), 0
	case "T*", "'", `"`:
		p.line, p.advance = secrecy.Shift(0, -p.leading).Then(p.line), 0
	case "TL":
		p.leading = numbers()[0]
	case "Tc":
		p.spacing = numbers()[0]
	case "Tf":
		p.size = numbers()[1]
	}
}

// draw returns where text stands, and moves on.
func (p *pdfPosition) draw(text string) secrecy.Span {
	width := secrecy.Width(text) * (p.size + p.spacing)
	span := secrecy.Shift(p.advance, 0).Then(p.line).Then(p.page).Span(text, p.size, width)
	p.advance += width
	return span
}
