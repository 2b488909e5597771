// Package tiff decodes TIFF 6.0 and BigTIFF as scanners and fax software write them. The Go libraries lack two-dimensional Group 3, JPEG
// in YCbCr and separate planes. A sound image of a kind that is not decoded gives [errors.ErrUnsupported].
package tiff

import (
	"encoding/binary"
	"errors"
	"image"
	"io"
	"math"
	"slices"
)

// Tags of TIFF 6.0 and its technical notes.
const (
	tagSubfileType, tagOldSubfileType, tagWidth, tagHeight       = 254, 255, 256, 257
	tagBits, tagCompression, tagPhotometric, tagFillOrder        = 258, 259, 262, 266
	tagStripOffsets, tagOrientation, tagSamples, tagStripRows    = 273, 274, 277, 278
	tagStripCounts, tagXResolution, tagYResolution, tagPlanar    = 279, 282, 283, 284
	tagT4Options, tagT6Options, tagPredictor, tagColourMap       = 292, 293, 317, 320
	tagTileWidth, tagTileHeight, tagTileOffsets, tagTileCounts   = 322, 323, 324, 325
	tagSubIFDs, tagInkSet, tagExtraSamples, tagSampleFormat      = 330, 332, 338, 339
	tagJPEGTables, tagJPEGStream, tagJPEGRestart, tagJPEGQTables = 347, 513, 515, 519
	tagJPEGDCTables, tagJPEGACTables, tagSubsampling             = 520, 521, 530
	tagReferenceLevels, tagWangAnnotations, tagImageLayer        = 532, 32932, 34732
)

const (
	maxPages  = 50_000
	maxValues = 1 << 21 // of one tag, and tags of all pages
)

var (
	errCut       = errors.New("the TIFF file ends within an image")
	errDirectory = errors.New("the TIFF directory describes no image")
)

// File is an open TIFF file.
type File struct {
	Pages     []*Page // at least one; without thumbnails and masks
	Truncated bool    // further pages cannot be read

	content *io.SectionReader
	order   binary.ByteOrder
	wide    int // bytes of an offset
}

// Page is an image file directory.
type Page struct {
	file    *File
	entries []byte
}

// Is reports whether a file that begins with head is a TIFF.
func Is(head []byte) bool {
	return slices.Contains([]string{"II*\x00", "MM\x00*", "II+\x00", "MM\x00+"}, string(head[:min(4, len(head))]))
}

// Open reads the list of pages.
func Open(content *io.SectionReader) (*File, error) {
	f := &File{content: content, order: binary.LittleEndian, wide: 4}
	head := f.read(0, 16)
	if len(head) < 16 || !Is(head) {
		return nil, errCut
	}
	if head[0] == 'M' {
		f.order = binary.BigEndian
	}
	countBytes := 2
	if f.order.Uint16(head[2:]) == '+' {
		f.wide, countBytes = 8, 8
	}
	seen, tags, widest := map[int]bool{}, 0, 0
	for at := f.number(head[f.wide:][:f.wide]); at != 0 && !seen[at]; {
		count := min(f.number(f.read(at, countBytes)), 1<<16)
		size := count * (4 + 2*f.wide)
		b := f.read(at+countBytes, size+f.wide)
		seen[at], tags = true, tags+count
		if f.Truncated = count == 0 || len(b) < size+f.wide || len(seen) > maxPages || tags > maxValues; f.Truncated {
			break
		}
		p := &Page{f, b[:size]}
		f.Pages, at, widest = append(f.Pages, p), f.number(b[size:]), max(widest, p.Size().X)
	}
	f.Pages = slices.DeleteFunc(f.Pages, func(p *Page) bool { // some scanners call every page reduced
		return p.value(tagPhotometric, 0) == transparencyMask || p.reduced() && p.Size().X <= (widest+1)/2 && p.Size().X < widest
	})
	if len(f.Pages) == 0 {
		return nil, errDirectory
	}
	return f, nil
}

// read returns fewer bytes at the end of the file.
func (f *File) read(at, n int) []byte {
	b := make([]byte, max(0, min(int64(n), f.content.Size()-int64(at))))
	n, _ = f.content.ReadAt(b, int64(at))
	return b[:n]
}

func (f *File) number(b []byte) int {
	switch len(b) {
	case 1:
		return int(b[0])
	case 2:
		return int(f.order.Uint16(b))
	case 4:
		return int(f.order.Uint32(b))
	case 8:
		return int(min(f.order.Uint64(b), math.MaxInt/4))
	}
	return 0
}

// data returns the bytes of a tag's first numbers, and the size of one. A fraction is two numbers.
func (p *Page) data(tag, most int) (b []byte, size int) {
	const rational = 5
	f, sizes := p.file, [...]int{1: 1, 3: 2, 4: 4, rational: 4, 6: 1, 7: 1, 8: 2, 9: 4, 13: 4, 16: 8, 18: 8}
	for entry := range slices.Chunk(p.entries, 4+2*f.wide) {
		kind, count, field := f.number(entry[2:4]), min(f.number(entry[4:][:f.wide]), maxValues), entry[4+f.wide:]
		if f.number(entry[:2]) != tag || kind >= len(sizes) || sizes[kind] == 0 {
			continue
		}
		if size = sizes[kind]; kind == rational {
			count *= 2
		}
		if count*size > f.wide {
			return f.read(f.number(field), min(count, most)*size), size
		}
		return field[:min(count, most)*size], size
	}
	return nil, 1
}

func (p *Page) values(tag int) (values []int) {
	for b := range slices.Chunk(p.data(tag, maxValues)) {
		values = append(values, p.file.number(b))
	}
	return values
}

func (p *Page) value(tag, absent int) int {
	if b, _ := p.data(tag, 1); len(b) > 0 {
		return p.file.number(b)
	}
	return absent
}

func (p *Page) has(tag int) bool { return p.value(tag, -1) >= 0 }

func (p *Page) reduced() bool {
	return p.value(tagSubfileType, 0)&1 != 0 || p.value(tagOldSubfileType, 0) == 2
}

// Size returns the width and height in pixels, as stored.
func (p *Page) Size() image.Point { return image.Pt(p.value(tagWidth, 0), p.value(tagHeight, 0)) }

// Orientation returns the tag of that name.
func (p *Page) Orientation() int { return p.value(tagOrientation, 1) }

// Aspect returns a pixel's height divided by its width: about 2 in a standard fax.
func (p *Page) Aspect() float64 {
	x, y := append(p.values(tagXResolution), 1), append(p.values(tagYResolution), 1)
	if len(x) < 2 || len(y) < 2 || x[1] == 0 || y[0] == 0 {
		return 1
	}
	return float64(x[0]) / float64(x[1]) * float64(y[1]) / float64(y[0])
}

// DPI returns the higher of the two resolutions, or 0 if the page states none.
func (p *Page) DPI() (dpi float64) {
	const tagResolutionUnit, inch, centimetre = 296, 2, 3
	unitsPerInch := map[int]float64{inch: 1, centimetre: 2.54}[p.value(tagResolutionUnit, inch)]
	for _, tag := range []int{tagXResolution, tagYResolution} {
		if fraction := p.values(tag); len(fraction) == 2 && fraction[1] != 0 {
			dpi = max(dpi, float64(fraction[0])/float64(fraction[1])*unitsPerInch)
		}
	}
	return dpi
}
