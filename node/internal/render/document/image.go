package document

import (
	"bufio"
	"errors"
	"fmt"
	"image"
	"image/draw"
	_ "image/gif" // for image.Decode
	"image/jpeg"
	"image/png"
	"io"
	"math"

	"golang.org/x/image/bmp"
	xdraw "golang.org/x/image/draw"
)

// maxImagePixels is more than A0 at 300 dpi.
const maxImagePixels = 150_000_000

func checkSize(c image.Config) error {
	if c.Width <= 0 || c.Height <= 0 {
		return fmt.Errorf("an image of %d by %d pixels", c.Width, c.Height)
	}
	if float64(c.Width)*float64(c.Height) > maxImagePixels {
		return fmt.Errorf("%w: an image of %d by %d pixels", ErrLimit, c.Width, c.Height)
	}
	return nil
}

// markUnsupported keeps a sound image that a decoder does not support from counting as damaged.
func markUnsupported(err error) error {
	if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, bmp.ErrUnsupported) ||
		errors.As(err, new(jpeg.UnsupportedError)) || errors.As(err, new(png.UnsupportedError)) ||
		errors.Is(err, jpeg.FormatError("uninitialized Huffman table")) { // document cameras imply the standard tables
		return fmt.Errorf("%w: %w", ErrUnsupported, err)
	}
	return err
}

func decodeImage(content *io.SectionReader) (image.Image, error) {
	c, format, err := image.DecodeConfig(bufio.NewReader(fromStart(content)))
	if err == nil && format == "jpeg" && c.Height == 0 { // from a sheet-fed scanner
		err = jpeg.UnsupportedError("height after the image")
	}
	if err == nil {
		err = checkSize(c)
	}
	if err != nil {
		return nil, markUnsupported(err)
	}
	img, _, err := image.Decode(bufio.NewReader(fromStart(content)))
	return img, markUnsupported(err)
}

// picture is a file with one image.
type picture struct{ content *io.SectionReader }

func (picture) pages() int               { return 1 }
func (picture) text(int) (string, error) { return "", nil }
func (picture) close()                   {}

func (p picture) draw(_, pixels int, notes *Notes) (*image.RGBA, error) {
	img, err := decodeImage(p.content)
	if err != nil {
		return nil, err
	}
	h := readImageHeader(p.content)
	notes.Truncated = h.animated
	return h.apply(img, pixels), nil
}

func (h imageHeader) apply(img image.Image, pixels int) *image.RGBA {
	return orient(stretch(shrink(img, pixels), h.aspect, pixels), h.orientation)
}

// stretch makes pixels square whose height is aspect times their width.
func stretch(src *image.RGBA, aspect float64, pixels int) *image.RGBA {
	if plausible := aspect >= 1.0/8 && aspect <= 8; !plausible || math.Abs(aspect-1) < 0.01 {
		return src
	}
	w, h := float64(src.Rect.Dx())*max(1, 1/aspect), float64(src.Rect.Dy())*max(1, aspect)
	scale := min(1, float64(pixels*3/2)/max(w, h))
	dst := image.NewRGBA(image.Rect(0, 0, max(1, int(math.Round(w*scale))), max(1, int(math.Round(h*scale)))))
	xdraw.ApproxBiLinear.Scale(dst, dst.Rect, src, src.Rect, draw.Src, nil)
	return dst
}

func blank(width, height int) *image.RGBA {
	img := image.NewRGBA(image.Rect(0, 0, width, height))
	draw.Draw(img, img.Rect, image.White, image.Point{}, draw.Src)
	return img
}

// shrink puts src on white and averages squares of pixels, so that the longer side has at most one and a half times so many. Unlike a
// general scaler it needs memory for one row only.
func shrink(src image.Image, pixels int) *image.RGBA {
	b := src.Bounds()
	limit := pixels * 3 / 2
	factor := (max(b.Dx(), b.Dy()) + limit - 1) / limit
	dst := blank((b.Dx()+factor-1)/factor, (b.Dy()+factor-1)/factor)
	if factor == 1 {
		draw.Draw(dst, dst.Rect, src, b.Min, draw.Over)
		return dst
	}
	row, sums := blank(b.Dx(), 1), make([]uint32, dst.Stride)
	for y := range dst.Rect.Dy() {
		clear(sums)
		rows := min(factor, b.Dy()-y*factor)
		for i := range rows {
			draw.Draw(row, row.Rect, image.White, image.Point{}, draw.Src)
			draw.Draw(row, row.Rect, src, b.Min.Add(image.Pt(0, y*factor+i)), draw.Over)
			for first := range factor {
				for from, to := 4*first, 0; from < len(row.Pix); from, to = from+4*factor, to+4 {
					sum, pixel := sums[to:to+3], row.Pix[from:from+3]
					sum[0], sum[1], sum[2] = sum[0]+uint32(pixel[0]), sum[1]+uint32(pixel[1]), sum[2]+uint32(pixel[2])
				}
			}
		}
		for x := range dst.Rect.Dx() {
			count := uint32(rows * min(factor, b.Dx()-x*factor))
			for c := range 3 {
				dst.Pix[y*dst.Stride+x*4+c] = uint8(sums[x*4+c] / count)
			}
		}
	}
	return dst
}

// orient turns and mirrors an image as TIFF's Orientation tag says.
func orient(src *image.RGBA, orientation uint32) *image.RGBA {
	if orientation < 2 || orientation > 8 {
		return src
	}
	transposed := orientation >= 5
	flipX := orientation == 2 || orientation == 3 || orientation == 6 || orientation == 7
	flipY := orientation == 3 || orientation == 4 || orientation == 7 || orientation == 8
	w, h := src.Rect.Dx(), src.Rect.Dy()
	if transposed {
		w, h = h, w
	}
	dst := image.NewRGBA(image.Rect(0, 0, w, h))
	first, right, down := 0, 4, src.Stride // in src: the first pixel of dst, and the steps to its neighbours
	if transposed {
		right, down = down, right
	}
	if flipX {
		first, right = first+(w-1)*right, -right
	}
	if flipY {
		first, down = first+(h-1)*down, -down
	}
	const band = 64 // columns, whose source stays in the processor's cache
	for left := 0; left < w; left += band {
		for y := range h {
			for x := left; x < min(left+band, w); x++ {
				*(*[4]byte)(dst.Pix[y*dst.Stride+4*x:]) = [4]byte(src.Pix[first+y*down+x*right:])
			}
		}
	}
	return dst
}
