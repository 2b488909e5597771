package document

import (
	"image"
	"slices"
)

const white = 255

// drawInks returns a page as [inksOf] and [beneathRed] do. A grey image that needs no change is spared the way through colour, a quarter
// of its cost.
func drawInks(doc document, page int, notes *Notes) (inks []*image.Gray, beneath *image.Gray, _ error) {
	p, isPicture := doc.(picture)
	if !isPicture {
		img, err := drawPage(doc, page, headPixels, notes)
		if err != nil {
			return nil, nil, err
		}
		return inksOf(grey(img), img), beneathRed(img), nil
	}
	img, err := decodeImage(p.content)
	if err != nil {
		return nil, nil, err
	}
	h, size := readImageHeader(p.content), img.Bounds().Size()
	notes.Truncated = h.animated
	if g, ok := img.(*image.Gray); ok && max(size.X, size.Y) < ocrPixels && h.orientation <= 1 && (h.aspect == 0 || h.aspect == 1) {
		ink := image.NewGray(g.Rect) // without the decoder's padding
		for y := range size.Y {
			copy(ink.Pix[y*size.X:][:size.X], g.Pix[y*g.Stride:])
		}
		return inksOf(ink, nil), nil, nil
	}
	colour := h.apply(img, headPixels)
	return inksOf(grey(colour), colour), beneathRed(colour), nil
}

// inksOf returns a page with white paper. A stamp may lie across print, so red ink comes again by itself, and a dark page also as a negative.
func inksOf(page *image.Gray, colour *image.RGBA) []*image.Gray {
	inks := []*image.Gray{page}
	if medianOf(page) < white/2 {
		negative := image.NewGray(page.Rect)
		for i, shade := range page.Pix {
			negative.Pix[i] = white - shade
		}
		inks = append(inks, negative)
	}
	for _, ink := range inks {
		whiten(ink)
	}
	if colour == nil {
		return inks
	}
	var red *image.Gray
	for i, shade := range page.Pix {
		if shade < inkShade && int(colour.Pix[4*i])-int(colour.Pix[4*i+1]) >= redness {
			if red == nil {
				red = whiteImage(page.Rect)
				inks = append(inks, red)
			}
			red.Pix[i] = shade
		}
	}
	return inks
}

// beneathRed returns the red channel of a page, in which a red stamp is nearly as light as paper and the print under it stays dark.
// It returns nil for a page without red ink.
func beneathRed(colour *image.RGBA) *image.Gray {
	const minRedPixels = 100 // fewer are a scanner's colour fringes
	channel, red := image.NewGray(colour.Rect), 0
	for i := range channel.Pix {
		r, g := int(colour.Pix[4*i]), int(colour.Pix[4*i+1])
		if r-g >= redness {
			red++
			r = min(r+(r-g), white) // dark red ink would still pass for print
		}
		channel.Pix[i] = uint8(r)
	}
	if red < minRedPixels {
		return nil
	}

	whiten(channel)
	return channel
}

// inkShade is the threshold of [eachComponent] on white paper.
const inkShade = white - white/4

func whiteImage(box image.Rectangle) *image.Gray {
	return &image.Gray{Pix: slices.Repeat([]uint8{white}, box.Dx()*box.Dy()), Stride: box.Dx(), Rect: box}
}

// whiten brightens each tile of a page until its paper is white, which also removes stains and shadows.
func whiten(img *image.Gray) {
	const side, step, darkest = 96, 16, 48
	var sample []uint8
	for top := 0; top < img.Rect.Dy(); top += side {
		for left := 0; left < img.Rect.Dx(); left += side {
			tile := image.Rect(left, top, left+side, top+side).Intersect(img.Rect)
			sample = sample[:0]
			for y := top; y < tile.Max.Y; y += step {
				for x := left; x < tile.Max.X; x += step {
					sample = append(sample, img.GrayAt(x, y).Y)
				}
			}
			slices.Sort(sample)
			gain := white << 16 / max(int(sample[len(sample)*4/5]), darkest)
			for y := top; y < tile.Max.Y; y++ {
				row := img.Pix[img.PixOffset(left, y):][:tile.Dx()]
				for x, shade := range row {
					row[x] = uint8(min(int(shade)*gain>>16, white))
				}
			}
		}
	}
}
