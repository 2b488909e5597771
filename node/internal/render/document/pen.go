package document

import (
	"image"
	"image/color"
	"image/draw"
	"math"

	xdraw "golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/font/sfnt"
	"golang.org/x/image/math/f64"
	"golang.org/x/image/math/fixed"

	"dengbei/node/internal/render/fonts"
)

// pen measures and writes text of one size, taking each character from a font that has it.
type pen struct {
	fonts    *fonts.Set
	pixels   int
	faces    map[*sfnt.Font]font.Face
	advances map[rune]int
}

func newPen(set *fonts.Set, pixels int) *pen {
	return &pen{fonts: set, pixels: pixels, faces: map[*sfnt.Font]font.Face{}, advances: map[rune]int{}}
}

func (p *pen) face(r rune) font.Face {
	f, _ := p.fonts.Glyph(r, fonts.Hei)
	if p.faces[f] == nil {
		p.faces[f], _ = opentype.NewFace(f, &opentype.FaceOptions{Size: float64(p.pixels), DPI: 72}) // it never fails
	}
	return p.faces[f]
}

func (p *pen) advance(r rune) int {
	width, ok := p.advances[r]
	if !ok {
		exact, _ := p.face(r).GlyphAdvance(r) // that of the box if the glyph is missing
		width = exact.Ceil()
		p.advances[r] = width
	}
	return width
}

func (p *pen) width(text string) (width int) {
	for _, r := range text {
		width += p.advance(r)
	}
	return width
}

// write draws text from a point on its baseline.
func (p *pen) write(dst draw.Image, ink color.Color, x, y int, text string) {
	src := image.NewUniform(ink)
	for _, r := range text {
		if area, mask, at, _, _ := p.face(r).Glyph(fixed.P(x, y), r); mask != nil {
			draw.DrawMask(dst, area, src, image.Point{}, mask, at, draw.Over)
		}
		x += p.advance(r)
	}
}

// watermark writes text diagonally across a page, and once in full on a strip below it.
func (e *Engine) watermark(page *image.RGBA, text string) *image.RGBA {
	longer, shorter := max(page.Rect.Dx(), page.Rect.Dy()), min(page.Rect.Dx(), page.Rect.Dy())
	size := max(16, min(longer, 2*shorter)/64) // the letters of a long page go by its width
	small := newPen(e.fonts(), max(14, size*2/3))
	out := blank(max(page.Rect.Dx(), small.width(text)+2*size), page.Rect.Dy()+2*small.pixels)
	draw.Draw(out, page.Rect, page, image.Point{}, draw.Src)
	strip := image.Rect(0, page.Rect.Dy(), out.Rect.Dx(), out.Rect.Dy())
	draw.Draw(out, strip, image.NewUniform(color.Gray{0xEE}), image.Point{}, draw.Src)
	small.write(out, color.Gray{0x44}, size, strip.Min.Y+small.pixels*4/3, text)

	p := newPen(e.fonts(), size)
	line := image.NewRGBA(image.Rect(0, 0, p.width(text)+1, 2*size))
	p.write(line, color.NRGBA{0x80, 0x80, 0x80, 0x48}, 0, size*3/2, text) // grey shows on light and on dark pages
	sin, cos := math.Sincos(math.Pi / 7)
	rise := float64(line.Rect.Dx()) * sin
	tile := image.NewRGBA(image.Rect(0, 0, line.Rect.Dx()+2*size, int(rise)+3*size))
	xdraw.ApproxBiLinear.Transform(tile, f64.Aff3{cos, sin, 0, -sin, cos, rise}, line, line.Rect, draw.Over, nil)
	for row, y := 0, 0; y < page.Rect.Dy(); row, y = row+1, y+max(tile.Rect.Dy(), 10*size) {
		for x := -(row % 2) * tile.Rect.Dx() / 2; x < page.Rect.Dx(); x += tile.Rect.Dx() + size {
			draw.Draw(out, tile.Rect.Add(image.Pt(x, y)).Intersect(page.Rect), tile, image.Pt(max(0, -x), 0), draw.Over)
		}
	}
	return out
}
