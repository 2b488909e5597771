package ppocr

import (
	"image"
	"math"
)

// The detector marks a shrunken kernel of each line (Liao et al., "Real-time Scene Text Detection with Differentiable Binarization").
const (
	kernelLikelihood = 77  // of 255, that a pixel needs
	lineLikelihood   = 128 // that a kernel needs on average
	leastKernelSize  = 8   // pixels
	expansion        = 1.6 // of a kernel's area divided by its perimeter, on each side
)

// boxesOf returns a box for each kernel in a map of likelihoods, which it erases.
func boxesOf(likelihood *image.Gray) (boxes []box) {
	for start, value := range likelihood.Pix {
		if value < kernelLikelihood {
			continue
		}
		pixels, sum := takeKernel(likelihood, image.Pt(start%likelihood.Stride, start/likelihood.Stride))
		if len(pixels) < leastKernelSize || sum < lineLikelihood*len(pixels) {
			continue
		}

		b := boxAround(pixels)
		margin := expansion * b.length * b.height / (2 * (b.length + b.height))
		b.length, b.height = b.length+2*margin, b.height+2*margin
		boxes = append(boxes, b)
	}
	return boxes
}

// takeKernel erases the connected pixels around one, and returns them with the sum of their likelihoods.
func takeKernel(likelihood *image.Gray, start image.Point) (pixels []image.Point, sum int) {
	take := func(p image.Point) {
		if value := likelihood.GrayAt(p.X, p.Y).Y; value >= kernelLikelihood {
			pixels, sum = append(pixels, p), sum+int(value)
			likelihood.Pix[likelihood.PixOffset(p.X, p.Y)] = 0
		}
	}

	take(start)
	for i := 0; i < len(pixels); i++ {
		for _, step := range [...]image.Point{{-1, 0}, {1, 0}, {0, -1}, {0, 1}} {
			take(pixels[i].Add(step))
		}
	}
	return pixels, sum
}

// boxAround returns the box of some pixels along their principal axis. It is at least as long as it is high.
func boxAround(pixels []image.Point) box {
	middleOf := func(p image.Point) vector { return vector{float64(p.X) + 0.5, float64(p.Y) + 0.5} }
	var mean vector
	for _, p := range pixels {
		mean = mean.plus(middleOf(p).times(1 / float64(len(pixels))))
	}
	var xx, xy, yy float64
	for _, p := range pixels {
		d := middleOf(p).minus(mean)
		xx, xy, yy = xx+d.x*d.x, xy+d.x*d.y, yy+d.y*d.y
	}

	direction := rightwards
	if hasAxis := math.Hypot(2*xy, xx-yy) > 0.4*(xx+yy); hasAxis {
		direction.y, direction.x = math.Sincos(math.Atan2(2*xy, xx-yy) / 2)
	}

	var least, most vector // x along that direction, and y across it
	for _, p := range pixels {
		d := middleOf(p).minus(mean)
		along, across := d.dot(direction), d.dot(direction.clockwise())
		least, most = vector{min(least.x, along), min(least.y, across)}, vector{max(most.x, along), max(most.y, across)}
	}
	shift := direction.times((least.x + most.x) / 2).plus(direction.clockwise().times((least.y + most.y) / 2))
	b := box{mean.plus(shift), direction, most.x - least.x + 1, most.y - least.y + 1}
	if b.height > b.length {
		return b.turned()
	}
	return b
}
