package document

import (
	"encoding/binary"
	"image"
	"math"
)

// deskew turns a page level if it was scanned askew. Tesseract cuts off the ends of slanting lines, and doubts many of their words.
func deskew(page *image.RGBA) *image.RGBA {
	const harmless = 0.008 // radians
	img := grey(page)
	paper := medianOf(img)
	if angle := skewOf(img, paper); math.Abs(angle) > harmless {
		return rotate(page, -angle, paper)
	}
	return page
}

// skewOf returns the clockwise angle at which the ink falls into the sharpest rows or columns, or 0 if none is clearly better than that.
func skewOf(img *image.Gray, paper uint8) (angle float64) {
	const step, steps, maxPoints, stride, bin = 0.003, 30, 10_000, 7, 4
	var ink []int32
	for at := 0; at < len(img.Pix); at += stride {
		if img.Pix[at] < paper-paper/3 {
			ink = append(ink, int32(at))
		}
	}
	var points []image.Point
	for i := 0; i < len(ink); i += 1 + len(ink)/maxPoints {
		points = append(points, image.Pt(int(ink[i])%img.Stride, int(ink[i])/img.Stride))
	}

	side := max(img.Rect.Dx(), img.Rect.Dy())
	rows, columns := make([]int, 3*side/bin+1), make([]int, 3*side/bin+1)
	sharpness := func(slope float64) (pairs int) { // of points that share a row or a column
		clear(rows)
		clear(columns)
		for _, p := range points {
			row, column := (side+p.Y-int(slope*float64(p.X)))/bin, (side+p.X+int(slope*float64(p.Y)))/bin
			pairs += rows[row] + columns[column]
			rows[row]++
			columns[column]++
		}
		return pairs
	}
	best := sharpness(0) * 103 / 100
	for i := -steps; i <= steps; i++ {
		if s := sharpness(float64(i) * step); s > best {
			best, angle = s, float64(i)*step
		}
	}
	return angle
}

// rotate turns a page clockwise on paper that is large enough for its corners. It interpolates in integers, for speed.
func rotate(src *image.RGBA, angle float64, paper uint8) *image.RGBA {
	const one = 1 << 16
	sin, cos := math.Sincos(angle)
	w, h := src.Rect.Dx(), src.Rect.Dy()
	dst := image.NewRGBA(image.Rect(0, 0, w+int(math.Abs(sin)*float64(h)), h+int(math.Abs(sin)*float64(w))))
	pixel := func(at int) uint32 { return binary.LittleEndian.Uint32(src.Pix[at:]) }
	stepX, stepY := int(cos*one), int(-sin*one)
	for row := range dst.Rect.Dy() {
		dx, dy := -dst.Rect.Dx()/2, row-dst.Rect.Dy()/2
		x, y := w/2*one+dx*stepX-dy*stepY, h/2*one+dx*stepY+dy*stepX
		for to := row * dst.Stride; to < (row+1)*dst.Stride; to, x, y = to+4, x+stepX, y+stepY {
			c := 0xFF000000 | 0x010101*uint32(paper)
			if x >= 0 && y >= 0 && x/one < w-1 && y/one < h-1 {
				at, right, down := y/one*src.Stride+x/one*4, uint8(x>>8), uint8(y>>8)
				c = mix(mix(pixel(at), pixel(at+4), right), mix(pixel(at+src.Stride), pixel(at+src.Stride+4), right), down)
			}
			binary.LittleEndian.PutUint32(dst.Pix[to:], c)
		}
	}
	return dst
}

// mix blends so many 256ths of the colour b into a, two channels at a time.
func mix(a, b uint32, parts uint8) uint32 {
	const even = 0x00FF00FF
	ofA, ofB := 256-uint32(parts), uint32(parts)
	return (a&even*ofA+b&even*ofB)>>8&even | (a>>8&even*ofA+b>>8&even*ofB)&^even
}
