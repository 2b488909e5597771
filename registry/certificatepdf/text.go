package certificatepdf

import (
	"fmt"
	"strings"
	"unicode"

	"codeberg.org/go-pdf/fpdf"
)

// style is how a paragraph is set.
type style struct {
	points  float64
	leading float64 // millimetres from line to line
	align   string  // L, C or R
}

// document sets text in one font.
type document struct {
	*fpdf.Fpdf
	font *font
}

// spell writes characters that the font lacks as their code points, so that none is lost.
func (d document) spell(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r == ' ' || d.font.has(r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "[U+%04X]", r)
		}
	}
	return b.String()
}

// Punctuation that neither begins nor ends a line.
const (
	closing = "，。、；：！？）》”’…,.;:)"
	opening = "（《“‘("
)

func mayBreak(before, after rune) bool {
	if strings.ContainsRune(closing, after) || strings.ContainsRune(opening, before) {
		return false
	}
	return before == ' ' || before >= 0x2E80 || after >= 0x2E80
}

// lines breaks text by the rules of Chinese typesetting. The library's own breaking would begin lines with punctuation.
func (d document) lines(text string, s style, width float64) (all []string) {
	d.SetFontSize(s.points)
	for rest := []rune(d.spell(text)); len(rest) > 0; {
		end, lastBreak, used := 0, 0, 0.0
		for ; end < len(rest); end++ {
			if end > 0 && mayBreak(rest[end-1], rest[end]) {
				lastBreak = end
			}
			if used += d.GetStringWidth(string(rest[end])); used > width && end > 0 {
				break
			}
		}
		if end < len(rest) && lastBreak > 0 {
			end = lastBreak
		}
		all, rest = append(all, strings.TrimRightFunc(string(rest[:end]), unicode.IsSpace)), rest[end:]
	}
	return all
}

// paragraph sets text below what was set last.
func (d document) paragraph(text string, s style, left, width float64) {
	for _, line := range d.lines(text, s, width) {
		d.SetX(left)
		d.CellFormat(width, s.leading, line, "", 2, s.align, false, 0, "")
	}
}

// room begins a new page unless so many millimetres are left, and the text may go on to another page.
func (d document) room(height float64) {
	if auto, bottom := d.GetAutoPageBreak(); auto && d.GetY()+height > pageHeight-bottom {
		d.AddPage()
	}
}
