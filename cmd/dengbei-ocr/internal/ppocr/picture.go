package ppocr

import (
	"encoding/binary"
	"image"
)

// pyramid is a picture at its own size, at half of it, and so on. A box is cut from the level that has about the wanted resolution,
// which averages the grain of the paper away.
type pyramid struct{ levels []*image.RGBA }

func newPyramid(img *image.RGBA) *pyramid { return &pyramid{[]*image.RGBA{img}} }

func (p *pyramid) bounds() box {
	width, height := float64(p.levels[0].Rect.Dx()), float64(p.levels[0].Rect.Dy())
	return box{vector{width / 2, height / 2}, rightwards, width, height}
}

func (p *pyramid) level(n int) *image.RGBA {
	for len(p.levels) <= n {
		p.levels = append(p.levels, halve(p.levels[len(p.levels)-1]))
	}
	return p.levels[n]
}

func halve(src *image.RGBA) *image.RGBA {
	width, height := src.Rect.Dx(), src.Rect.Dy()
	dst := image.NewRGBA(image.Rect(0, 0, (width+1)/2, (height+1)/2))
	for y := range dst.Rect.Dy() {
		upper, lower, row := src.Pix[2*y*src.Stride:], src.Pix[min(2*y+1, height-1)*src.Stride:], dst.Pix[y*dst.Stride:]
		for x := range dst.Rect.Dx() {
			left, right := 2*x, min(2*x+1, width-1)
			sum := pixelAt(upper, left) + pixelAt(upper, right) + pixelAt(lower, left) + pixelAt(lower, right)
			row[4*x], row[4*x+1], row[4*x+2] = uint8(sum>>2), uint8(sum>>(laneBits+2)), uint8(sum>>(2*laneBits+2))
		}
	}
	return dst
}

// A pixel's red, green and blue are spread over one integer, with room for each to be weighted by 12 bits.
const (
	laneBits = 21
	laneMask = 1<<laneBits - 1
)

func pixelAt(row []uint8, x int) uint64 {
	c := uint64(binary.LittleEndian.Uint32(row[4*x:]))
	return c&0xFF | c&0xFF00<<(laneBits-8) | c&0xFF0000<<(2*laneBits-16)
}

// cutting is a part of a page as a model takes it: planes of blue, green and red, from 0 to 255.
type cutting struct {
	planes        []float32
	width, height int
}

func (c cutting) plane(i int) []float32 { return c.planes[i*c.width*c.height:][:c.width*c.height] }

// cut resamples a box to a size, so that its direction runs to the right. Beyond the edge of the page, that edge is repeated.
func (p *pyramid) cut(b box, width, height int) cutting {
	const steps = 64 // between two pixels
	right, down := b.direction.times(b.length/float64(width)), b.direction.clockwise().times(b.height/float64(height))
	first := b.centre.minus(right.times(float64(width-1) / 2)).minus(down.times(float64(height-1) / 2))

	level := 0
	for pitch := b.height / float64(height); pitch > 1.8; pitch /= 2 {
		level, first, right, down = level+1, first.times(0.5), right.times(0.5), down.times(0.5)
	}
	src := p.level(level)
	lastX, lastY := src.Rect.Dx()-1, src.Rect.Dy()-1

	c := cutting{make([]float32, 3*width*height), width, height}
	blue, green, red := c.plane(0), c.plane(1), c.plane(2)
	for y := range height {
		at := first.plus(down.times(float64(y))).minus(vector{0.5, 0.5}) // a pixel's colour is that of its middle
		for i := y * width; i < (y+1)*width; i, at = i+1, at.plus(right) {
			fineX, fineY := min(max(int(at.x*steps), 0), lastX*steps), min(max(int(at.y*steps), 0), lastY*steps)
			x0, y0, partX, partY := fineX/steps, fineY/steps, uint64(fineX%steps), uint64(fineY%steps)
			x1, upper, lower := min(x0+1, lastX), src.Pix[y0*src.Stride:], src.Pix[min(y0+1, lastY)*src.Stride:]

			sum := (pixelAt(upper, x0)*(steps-partX)+pixelAt(upper, x1)*partX)*(steps-partY) +
				(pixelAt(lower, x0)*(steps-partX)+pixelAt(lower, x1)*partX)*partY
			red[i] = float32(int32(sum&laneMask)) / (steps * steps)
			green[i] = float32(int32(sum>>laneBits&laneMask)) / (steps * steps)
			blue[i] = float32(int32(sum>>(2*laneBits))) / (steps * steps)
		}
	}
	return c
}

// run normalises a cutting in place, as a model was trained, and gives it to that.
func (c cutting) run(m Model, mean, deviation [3]float32) ([]float32, error) {
	for i := range 3 {
		plane, factor, offset := c.plane(i), 1/(255*deviation[i]), mean[i]/deviation[i]
		for j, shade := range plane {
			plane[j] = shade*factor - offset
		}
	}
	return m(c.planes, c.width, c.height)
}
