package ppocr

import (
	"image"
	"slices"
)

// A stamp that lies across print spoils both. Their colours tell them apart, so each is also read without the other.

// ink changes a cutting in place, to show some of what is on the paper.
type ink func(cutting) cutting

func inColour(c cutting) cutting { return c }

// withoutColour keeps the lightest channel, in which a coloured stamp is nearly as light as paper.
func withoutColour(c cutting) cutting {
	return c.toGrey(func(lightest, chroma float32) float32 { return min(lightest+chroma/2, 255) })
}

// onlyColour shows what is coloured as black on white.
func onlyColour(c cutting) cutting {
	const fringe = 25 // of the chroma that a scanner gives to black print
	return c.toGrey(func(_, chroma float32) float32 { return min(max(255-2*(chroma-fringe), 0), 255) })
}

func darkestChannel(lightest, chroma float32) float32 { return lightest - chroma }

// toGrey maps each pixel by its lightest channel and its distance from grey, as they would be on white paper.
func (c cutting) toGrey(shade func(lightest, chroma float32) float32) cutting {
	blue, green, red := c.plane(0), c.plane(1), c.plane(2)
	forBlue, forGreen, forRed := 255/paperOf(blue), 255/paperOf(green), 255/paperOf(red)
	for i := range blue {
		darkest, lightest := blue[i]*forBlue, green[i]*forGreen
		if darkest > lightest {
			darkest, lightest = lightest, darkest
		}
		if r := red[i] * forRed; r > lightest {
			lightest = r
		} else if r < darkest {
			darkest = r
		}

		grey := shade(lightest, lightest-darkest)
		blue[i], green[i], red[i] = grey, grey, grey
	}
	return c
}

// paperOf returns the shade of the paper in one plane.
func paperOf(plane []float32) float32 {
	const samples, darkest = 256, 32
	var shades []float32
	for i := 0; i < len(plane); i += len(plane)/samples | 1 {
		shades = append(shades, plane[i])
	}
	slices.Sort(shades)
	return max(shades[len(shades)*3/4], darkest)
}

// inked returns how many pixels of a grey cutting are darker than a shade, and where they lie.
func (c cutting) inked(shade float32) (pixels int, where image.Rectangle) {
	for i, value := range c.plane(0) {
		if value < shade {
			x, y := i%c.width, i/c.width
			pixels, where = pixels+1, where.Union(image.Rect(x, y, x+1, y+1))
		}
	}
	return pixels, where
}

const (
	inkShade       = 170
	leastInkPixels = 20 // fewer are specks
)

// overview returns the whole page at a scale.
func (p *page) overview(scale float64) cutting {
	whole := p.picture.bounds()
	return p.picture.cut(whole, int(whole.length*scale)+1, int(whole.height*scale)+1)
}

// hasInk reports whether a cutting shows anything but paper.
func (c cutting) hasInk(shade float32) bool {
	pixels, _ := c.toGrey(darkestChannel).inked(shade)
	return pixels >= leastInkPixels
}

// isBlank looks at a page so small that its grain is gone.
func (p *page) isBlank() bool { return !p.overview(p.scale / 2).hasInk(215) }

// isFaint reports a line that is hardly darker than light paper.
func (p *page) isFaint(b box) bool {
	c := p.cutLine(b)
	return paperOf(c.plane(1)) > 128 && !c.hasInk(200)
}

func (p *page) isBlack() bool { return slices.Max(p.overview(p.scale/2).planes) < 32 }

// readBeneathStamp reads a line again without colours, if it has both black and coloured ink.
func (p *page) readBeneathStamp(l line) (line, error) {
	if coloured, _ := onlyColour(p.cutLine(l.box)).inked(inkShade); coloured < leastInkPixels {
		return l, nil
	}
	if black, _ := withoutColour(p.cutLine(l.box)).inked(inkShade); black < leastInkPixels {
		return l, nil
	}

	beneath, err := p.recognise(l.box, withoutColour)
	if beneath.score() > l.score() {
		l, beneath = beneath, l
	}
	if l.isStamped = true; beneath.text != l.text && !beneath.isPoor() {
		l.variants = append(l.variants, beneath.text)
	}
	return l, err
}

// readStamps returns the lines of stamps that are not among those that were read, and what a stamp has hidden from the detector.
func (p *page) readStamps(read []line) ([]line, error) {
	scale := p.scale / 2
	pixels, where := onlyColour(p.overview(scale)).inked(inkShade)
	if pixels < leastInkPixels {
		return nil, nil
	}
	where = where.Inset(-sizeStep / 2)
	centre := vector{float64(where.Min.X + where.Max.X), float64(where.Min.Y + where.Max.Y)}.times(0.5 / scale)

	stamps, err := p.readOthers(box{centre, rightwards, float64(where.Dx()) / scale, float64(where.Dy()) / scale}, onlyColour, read)
	if err != nil || !slices.ContainsFunc(read, func(l line) bool { return l.isStamped }) {
		return stamps, err
	}
	beneath, err := p.readOthers(p.picture.bounds(), withoutColour, read)
	return append(stamps, beneath...), err
}

// readOthers returns the lines in one ink and in a part of the page, but for those that were read well.
func (p *page) readOthers(part box, ink ink, read []line) (others []line, _ error) {
	const settledConfidence = 0.97
	boxes, err := p.detect(part, ink)
	if err != nil {
		return nil, err
	}

	for _, b := range boxes {
		isSettled := slices.ContainsFunc(read, func(l line) bool {
			isSame := l.contains(b.centre) && max(l.length-b.length, b.length-l.length) < b.height
			return isSame && l.confidence > settledConfidence
		})
		if isSettled || !p.inScope(b) {
			continue
		}

		other, err := p.readAnyWay(b, ink)
		if err != nil {
			return nil, err
		}
		if isNew := !slices.ContainsFunc(read, func(l line) bool { return l.text == other.text }); isNew {
			others = append(others, other)
		}
	}
	return others, nil
}
