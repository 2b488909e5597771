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

	"github.com/gen2brain/h265/heic"
	"golang.org/x/image/bmp"
	xdraw "golang.org/x/image/draw"

	"dengbei/node/internal/render/jpegheader"
	"dengbei/registry/inspection/structure"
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
		errors.As(err, new(jpeg.UnsupportedError)) || errors.As(err, new(png.UnsupportedError)) || errors.Is(err, heic.ErrUnsupported) {
		return fmt.Errorf("%w: %w", ErrUnsupported, err)
	}
	return err
}

// decodeImage returns the first image of a file. [imageHeader.apply] makes it upright.
func decodeImage(content *io.SectionReader) (img image.Image, err error) {
	head, err := readHead(content, content.Size(), 4096)
	switch {
	case err != nil:
	case isHEIC(head):
		img, err = decodeHEIC(content)
	case isWebP(head):
		img, err = decodeWebP(content)
	case structure.IsForeignPhotograph(head):
		err = errors.ErrUnsupported
	default:
		img, err = decodeRegistered(withJPEGHeader(content))
	}
	return img, markUnsupported(err)
}

// decodeRegistered decodes a format that package image knows.
func decodeRegistered(content *io.SectionReader) (image.Image, error) {
	c, format, err := image.DecodeConfig(bufio.NewReader(fromStart(content)))
	if err == nil && format == "jpeg" && c.Height == 0 {
		err = jpeg.UnsupportedError("no height before or after the image")
	}
	if err == nil {
		err = checkSize(c)
	}
	if err != nil {
		return nil, err
	}

	img, _, err := image.Decode(bufio.NewReader(fromStart(content)))
	return img, err
}

// withJPEGHeader returns a JPEG with all that its header needs, and any other file as it is.
func withJPEGHeader(content *io.SectionReader) *io.SectionReader {
	if head, _ := readHead(content, content.Size(), 4); !jpegheader.Is(head) {
		return content
	}

	b, err := readWhole(fromStart(content), content.Size())
	if err != nil {
		return content // the decoder needs less memory, and reports any other failure
	}
	return inMemory(jpegheader.Complete(b, 0))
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
	scale := min(1, float64(longerSide(w, h, pixels*3/2, pixels))/max(w, h))
	dst := image.NewRGBA(image.Rect(0, 0, max(1, int(math.Round(w*scale))), max(1, int(math.Round(h*scale)))))
	xdraw.ApproxBiLinear.Scale(dst, dst.Rect, src, src.Rect, draw.Src, nil)
	return dst
}

func blank(width, height int) *image.RGBA {
	img := image.NewRGBA(image.Rect(0, 0, width, height))
	draw.Draw(img, img.Rect, image.White, image.Point{}, draw.Src)
	return img
}

// longerSide returns the pixels for the longer side of a page that is asked for with so many: usual, unless the page is more than twice as
// long as it is wide. Such a page keeps half of usual across, as far as its area allows.
func longerSide(width, height float64, usual, pixels int) int {
	// Tesseract reads up to 32,767 pixels, and JPEG holds 65,535. The rest is for straightening a page, and for the watermark's strip.
	const maxSide = 32_000

	elongation := max(width, height) / min(width, height)
	if isLong := elongation > 2; !isLong {
		return usual
	}

	maxArea := math.Pow(float64(pixels*3/2), 2) // that of the largest square picture
	return max(usual, int(min(float64(usual)/2*elongation, math.Sqrt(maxArea*elongation), maxSide)))
}

// shrink puts src on white and averages squares of pixels, so that the longer side has at most one and a half times so many, or what
// [longerSide] allows a long picture. Unlike a general scaler it needs memory for one row only.
func shrink(src image.Image, pixels int) *image.RGBA {
	b := src.Bounds()
	limit := longerSide(float64(b.Dx()), float64(b.Dy()), pixels*3/2, pixels)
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
