package ppocr

import (
	"image"
	"math"
	"slices"
)

// The detector's time grows with the pixels that it gets, so a page is first searched small, and again larger only if its print needs that.
const (
	firstSide       = 736 // pixels of the shorter side, in which A4 has about 90 dpi
	leastLinePixels = 13  // a lower line may be missed, or joined with the next
	goodLinePixels  = 20
	maxSearchPixels = 24_000_000
)

// findLines returns the boxes of all lines.
func (p *page) findLines() ([]box, error) {
	whole := p.picture.bounds()
	largest := min(2, math.Sqrt(maxSearchPixels/(whole.length*whole.height)))
	p.scale = min(firstSide/min(whole.length, whole.height), 1, largest)

	for enlargements := 0; ; enlargements++ {
		boxes, err := p.detect(whole, inColour)
		if err != nil || enlargements == 2 {
			return boxes, err
		}

		wanted := p.scale
		if len(boxes) == 0 && enlargements == 0 && !p.isBlank() {
			wanted = min(2*p.scale, 1)
		} else if low := lowLineHeight(boxes); len(boxes) > 0 && low*p.scale < leastLinePixels {
			wanted = goodLinePixels / low
		}
		if wanted = min(wanted, largest); wanted < 1.2*p.scale {
			return boxes, nil
		}
		p.scale = wanted
	}
}

// lowLineHeight returns the height that three quarters of the lines reach.
func lowLineHeight(boxes []box) float64 {
	if len(boxes) == 0 {
		return 0
	}
	var heights []float64
	for _, b := range boxes {
		heights = append(heights, b.height)
	}
	slices.Sort(heights)
	return heights[len(heights)/4]
}

// findSlantingLines searches a page again along its lines, if they slant so much that the detector has broken them up.
func (p *page) findSlantingLines(found []box) ([]box, error) {
	const harmless = 0.17 // the sine of ten degrees
	if min(math.Abs(p.direction.x), math.Abs(p.direction.y)) < harmless {
		return found, nil
	}

	whole := p.picture.bounds()
	slanting := box{whole.centre, p.direction, whole.extent(p.direction), whole.extent(p.direction.clockwise())}
	if pixels := slanting.length * slanting.height * p.scale * p.scale; pixels > maxSearchPixels {
		return found, nil
	}
	return p.detect(slanting, inColour)
}

// detect returns the lines in a part of the page, at the page's scale.
func (p *page) detect(part box, ink ink) ([]box, error) {
	width, height := roundUp(part.length*p.scale), roundUp(part.height*p.scale)
	turn := func(v vector) vector { return part.direction.times(v.x).plus(part.direction.clockwise().times(v.y)) }
	onPage := func(v vector) vector {
		return part.centre.plus(turn(v.minus(vector{float64(width) / 2, float64(height) / 2})).times(1 / p.scale))
	}

	// The tiles overlap, and write into one map. So a line that crosses their edges is found whole.
	likelihood := image.NewGray(image.Rect(0, 0, width, height))
	for _, tile := range tilesOf(likelihood.Rect) {
		size, sum := tile.seen.Size(), tile.seen.Min.Add(tile.seen.Max)
		area := box{onPage(vector{float64(sum.X) / 2, float64(sum.Y) / 2}), part.direction, float64(size.X) / p.scale, float64(size.Y) / p.scale}
		values, err := ink(p.picture.cut(area, size.X, size.Y)).run(p.detector, [3]float32{0.485, 0.456, 0.406}, [3]float32{0.229, 0.224, 0.225})
		if err != nil {
			return nil, err
		}

		for y := tile.kept.Min.Y; y < tile.kept.Max.Y; y++ {
			row := values[(y-tile.seen.Min.Y)*size.X:]
			for x := tile.kept.Min.X; x < tile.kept.Max.X; x++ {
				likelihood.Pix[y*width+x] = uint8(255 * row[x-tile.seen.Min.X])
			}
		}
	}

	boxes := boxesOf(likelihood)
	for i, b := range boxes {
		boxes[i] = box{onPage(b.centre), turn(b.direction), b.length / p.scale, b.height / p.scale}
	}
	return boxes, nil
}

// sizeStep divides each side of the detector's input.
const sizeStep = 32

func roundUp(pixels float64) int { return max(1, int(math.Ceil(pixels/sizeStep-0.01))) * sizeStep }

// tile is what the detector sees at once, and the part of its answer that is not too near the edge.
type tile struct{ seen, kept image.Rectangle }

// tilesOf divides a picture evenly, so that the detector's memory does not grow with it.
func tilesOf(all image.Rectangle) (tiles []tile) {
	const maxSide, margin = 33 * sizeStep, 2 * sizeStep
	step := func(side int) int { return roundUp(float64(side) / math.Ceil(float64(side)/maxSide)) }

	across, down := step(all.Dx()), step(all.Dy())
	for y := 0; y < all.Dy(); y += down {
		for x := 0; x < all.Dx(); x += across {
			kept := image.Rect(x, y, x+across, y+down).Intersect(all)
			tiles = append(tiles, tile{kept.Inset(-margin).Intersect(all), kept})
		}
	}
	return tiles
}
