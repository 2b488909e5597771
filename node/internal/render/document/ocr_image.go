package document

import (
	"encoding/binary"
	"image"
	"image/color"
	"math"
	"slices"

	"golang.org/x/image/draw"
	"golang.org/x/image/math/f64"
)

// grey takes the darkest channel of each pixel, so that red and blue ink are as dark as black.
func grey(src *image.RGBA) *image.Gray {
	dst := image.NewGray(src.Rect)
	for i := range dst.Pix {
		c := binary.LittleEndian.Uint32(src.Pix[4*i:])
		dst.Pix[i] = uint8(min(c&0xFF, c>>8&0xFF, c>>16&0xFF))
	}
	return dst
}

const minCharPixels, speckPixels, framePixels = 12, 6, 36

// cutStrip copies a line with a margin of paper. It keeps its coordinates.
func cutStrip(img *image.Gray, box image.Rectangle, paper uint8) *image.Gray {
	strip := image.NewGray(box.Inset(-box.Dy() / 5)) // Tesseract reads worse with a wider or a narrower margin
	for i := range strip.Pix {
		strip.Pix[i] = paper
	}
	box = box.Inset(-1).Intersect(img.Rect).Intersect(strip.Rect)
	for y := box.Min.Y; y < box.Max.Y; y++ {
		copy(strip.Pix[strip.PixOffset(box.Min.X, y):], img.Pix[img.PixOffset(box.Min.X, y):][:box.Dx()])
	}
	return strip
}

// middleOf copies the middle ninth of a page.
func middleOf(page *image.RGBA) *image.RGBA {
	third := page.Rect.Size().Div(3)
	middle := image.NewRGBA(image.Rect(0, 0, third.X+1, third.Y+1))
	draw.Draw(middle, middle.Rect, page, third, draw.Src)
	return middle
}

// sampleChars are enough to tell whether a line is upright.
const sampleChars = 6

// sampleLine cuts so many characters out of the longest line, or returns nil if no line has them.
func sampleLine(img *image.Gray) *image.Gray {
	paper := medianOf(img)
	var longest image.Rectangle
	for _, box := range groupIntoLines(strokesOf(img, paper)) {
		if whole := box.Min.Y > 0 && box.Max.Y < img.Rect.Max.Y; whole && box.Dy() >= minCharPixels && box.Dx() > max(longest.Dx(), sampleChars*box.Dy()) {
			longest = box
		}
	}
	if longest.Empty() {
		return nil
	}
	longest.Max.X = longest.Min.X + sampleChars*longest.Dy()
	return cutStrip(img, longest, paper)
}

// widen makes a strip wider by so many eighths.
func widen(strip *image.Gray, eighths int) *image.Gray {
	dst := image.NewGray(image.Rectangle{Min: strip.Rect.Min, Max: strip.Rect.Max.Add(image.Pt(strip.Rect.Dx()*eighths/8, 0))})
	draw.CatmullRom.Scale(dst, dst.Rect, strip, strip.Rect, draw.Src, nil)
	return dst
}

// groupIntoLines merges the boxes of strokes that stand side by side, or above each other in one character.
func groupIntoLines(boxes []image.Rectangle) []image.Rectangle {
	for before := 0; before != len(boxes); {
		before = len(boxes)
		slices.SortStableFunc(boxes, func(a, b image.Rectangle) int { return b.Dy() - a.Dy() })
		var lines []image.Rectangle
		for _, b := range boxes {
			middle := b.Min.Y + b.Dy()/2
			i := slices.IndexFunc(lines, func(l image.Rectangle) bool {
				if max(l.Min.X-b.Max.X, b.Min.X-l.Max.X) > 3*l.Dy()/2 || max(l.Min.Y-b.Max.Y, b.Min.Y-l.Max.Y) > l.Dy() {
					return false
				}
				both := l.Union(b)
				stacked := both.Dx() < 2*both.Dy() && 5*both.Dy() < 6*both.Dx() && b.Inset(-both.Dx()/12).Overlaps(l)
				return stacked || max(l.Min.Y-middle, middle-l.Max.Y) <= l.Dy()/8
			})
			if i < 0 {
				lines = append(lines, b)
			} else {
				lines[i] = lines[i].Union(b)
			}
		}
		boxes = lines
	}
	slices.SortStableFunc(boxes, func(a, b image.Rectangle) int { return a.Min.Y - b.Min.Y })
	return boxes
}

// strokesOf returns the boxes of the strokes on a page, the largest first. It erases table rules and the frames of stamps, and turns framed stamps level.
func strokesOf(img *image.Gray, paper uint8) (boxes []image.Rectangle) {
	const maxStrokes = 20_000
	var tilted []component
	eachComponent(img, paper, func(c component) {
		long, short := max(c.box.Dx(), c.box.Dy()), min(c.box.Dx(), c.box.Dy())
		stamp := 5*long > 6*short && c.hollow
		if !stamp && long < max(img.Rect.Dx(), img.Rect.Dy(), pagePixels)/10 {
			if len(c.pixels) > speckPixels {
				boxes = append(boxes, c.box)
			}
			return
		}
		for _, at := range c.pixels {
			img.Pix[at] = paper
		}
		inner := slices.ContainsFunc(tilted, func(outer component) bool { return c.box.In(outer.box) })
		if c.tilt = math.Remainder(c.tilt, math.Pi/2); stamp && !inner && math.Abs(c.tilt) > 0.04 {
			tilted = append(tilted, c)
		}
	})
	for _, c := range tilted {
		stamp := image.NewGray(c.box)
		draw.Draw(stamp, c.box, img, c.box.Min, draw.Src)
		sin, cos := math.Sincos(-c.tilt)
		x, y := float64(c.box.Min.X+c.box.Max.X)/2, float64(c.box.Min.Y+c.box.Max.Y)/2
		draw.BiLinear.Transform(img, f64.Aff3{cos, -sin, x - cos*x + sin*y, sin, cos, y - sin*x - cos*y}, stamp, c.box, draw.Src, nil)
		draw.Draw(stamp, c.box, img, c.box.Min, draw.Src)
		boxes = slices.DeleteFunc(boxes, func(b image.Rectangle) bool { return b.In(c.box) })
		eachComponent(stamp, paper, func(c component) {
			if len(c.pixels) > speckPixels {
				boxes = append(boxes, c.box)
			}
		})
	}
	slices.SortStableFunc(boxes, func(a, b image.Rectangle) int { return b.Dx() + b.Dy() - a.Dx() - a.Dy() })
	return boxes[:min(len(boxes), maxStrokes)]
}

// removeGrain whitens the paper of a page, and reports whether more than specks are left.
func removeGrain(page *image.RGBA) (inked bool) {
	img := grey(page)
	draw.Draw(page, page.Rect, image.White, image.Point{}, draw.Src)
	paper := medianOf(img)
	eachComponent(img, paper, func(c component) {
		if inked = inked || min(c.box.Dx(), c.box.Dy()) >= minCharPixels; len(c.pixels) > speckPixels {
			for _, at := range c.pixels {
				page.Set(int(at)%img.Stride, int(at)/img.Stride, color.Gray{Y: img.Pix[at]})
			}
		}
	})
	return inked || paper < 128 // a dark page is not blank
}

func medianOf(img *image.Gray) uint8 {
	var sample []uint8
	for i := 0; i < len(img.Pix); i += 997 {
		sample = append(sample, img.Pix[i])
	}
	slices.Sort(sample)
	return sample[len(sample)/2]
}

// component is a connected area of ink.
type component struct {
	pixels []int32 // offsets into the image
	box    image.Rectangle
	hollow bool    // it is large enough for a frame, and has no ink in its middle
	tilt   float64 // of its long axis, in radians
}

// eachComponent visits the connected areas that are clearly darker than the paper.
func eachComponent(img *image.Gray, paper uint8, visit func(component)) {
	seen, threshold := make([]bool, len(img.Pix)), paper-paper/4
	point := func(at int32) image.Point {
		return image.Pt(int(at%int32(img.Stride)), int(at/int32(img.Stride))).Add(img.Rect.Min)
	}
	for start, shade := range img.Pix {
		if shade >= threshold || seen[start] {
			continue
		}
		seen[start] = true
		c := component{pixels: []int32{int32(start)}}
		for i := 0; i < len(c.pixels); i++ {
			p := point(c.pixels[i])
			c.box = c.box.Union(image.Rectangle{p, p.Add(image.Pt(1, 1))})
			for _, q := range [...]image.Point{{p.X - 1, p.Y}, {p.X + 1, p.Y}, {p.X, p.Y - 1}, {p.X, p.Y + 1}} {
				if at := img.PixOffset(q.X, q.Y); q.In(img.Rect) && img.Pix[at] < threshold && !seen[at] {
					seen[at], c.pixels = true, append(c.pixels, int32(at))
				}
			}
		}
		if min(c.box.Dx(), c.box.Dy()) <= framePixels {
			visit(c)
			continue
		}
		c.hollow = true
		centre, reach := c.box.Min.Add(c.box.Max).Div(2), c.box.Dy()/5
		var sides [4]bool // a frame crosses both axes on both sides; a stroke such as 宀 does not
		var xx, xy, yy int
		for _, at := range c.pixels {
			d := point(at).Sub(centre)
			xx, xy, yy = xx+d.X*d.X, xy+d.X*d.Y, yy+d.Y*d.Y
			c.hollow = c.hollow && d.X*d.X+d.Y*d.Y > reach*reach
			for i, on := range [...]bool{d.X == 0 && d.Y < 0, d.X == 0 && d.Y > 0, d.Y == 0 && d.X < 0, d.Y == 0 && d.X > 0} {
				sides[i] = sides[i] || on
			}
		}
		c.hollow, c.tilt = c.hollow && !slices.Contains(sides[:], false), math.Atan2(float64(2*xy), float64(xx-yy))/2
		visit(c)
	}
}
