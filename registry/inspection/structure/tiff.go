package structure

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"

	"golang.org/x/image/ccitt"
	"golang.org/x/image/tiff/lzw"
)

// Limits of a TIFF file.
const (
	maxPages   = 10_000
	maxNumbers = 1 << 22 // strips and tiles of all its pages
	maxSide    = 1 << 20 // pixels
)

// Tags of TIFF 6.0.
const (
	tiffWidth, tiffHeight, tiffBits, tiffCompression = 256, 257, 258, 259
	tiffPhotometric, tiffFillOrder                   = 262, 266
	tiffStripOffsets, tiffSamples                    = 273, 277
	tiffStripRows, tiffStripCounts                   = 278, 279
	tiffPlanar, tiffT4Options                        = 284, 292
	tiffTileWidth, tiffTileHeight                    = 322, 323
	tiffTileOffsets, tiffTileCounts                  = 324, 325
	tiffJPEGTables, tiffSubsampling                  = 347, 530
)

// Values of tiffCompression.
const (
	tiffPlain, tiffGroup3, tiffGroup4, tiffLZW          = 1, 3, 4, 5
	tiffJPEG, tiffDeflate, tiffOldDeflate, tiffPackBits = 7, 8, 32946, 32773
)

var (
	errTIFFCut       = errors.New("a TIFF file that ends within its pages")
	errTIFFDirectory = errors.New("a TIFF directory that no reader follows")
)

func isTIFF(head []byte) bool { return hasPrefix(head, "II*\x00", "MM\x00*", "II+\x00", "MM\x00+") }

// tiffFile is a TIFF or BigTIFF file being decoded.
type tiffFile struct {
	File
	ctx     context.Context
	order   binary.ByteOrder
	wide    int64 // bytes of an offset
	numbers int64 // that may still be read
	packed  int64 // bytes of strips that may still be read: pages can share them
	decoded int64
	in      *bufio.Reader
	zlib    inflater
	jpeg    jpegDecoder

	dng      bool
	below    []int64 // offsets of directories that are no pages
	overhang bool    // a value or a preview ends beyond the file
}

// tiffPage is the values of a directory by tag.
type tiffPage map[int64][]int64

func (p tiffPage) value(tag, otherwise int64) int64 {
	if v := p[tag]; len(v) > 0 {
		return v[0]
	}
	return otherwise
}

// checkTIFF decodes every strip and tile of every page, and of the directories below them.
func checkTIFF(ctx context.Context, f File, head []byte) error {
	t := &tiffFile{File: f, ctx: ctx, order: binary.LittleEndian, wide: 4, numbers: maxNumbers, packed: 4*f.Size + 1<<20, in: bufio.NewReader(nil)}
	if head[0] == 'M' {
		t.order = binary.BigEndian
	}
	if head[2] == '+' || head[3] == '+' {
		t.wide = 8
	}
	b, err := t.read(t.wide, t.wide)
	if err != nil {
		return err
	}
	at := t.number(b)
	if at == 0 {
		return errors.New("a TIFF file without a page")
	}
	var left error // a page without a decoder must not hide a damaged one
	for number := 1; at != 0; number++ {
		if number > maxPages {
			return errTooMany
		}
		var page tiffPage
		if page, at, err = t.directory(at); err != nil {
			return err
		}
		if err := t.page(page); errors.As(err, new(noDecoderError)) {
			left = err
		} else if err != nil {
			return fmt.Errorf("TIFF #%d: %w", number, err)
		}
	}
	return firstError(t.subDirectories(), left)
}

func (t *tiffFile) read(at, n int64) ([]byte, error) {
	if at < 0 || n > t.Size-at {
		return nil, errTIFFCut
	}
	b := make([]byte, n)
	if got, _ := t.Content.ReadAt(b, at); got < len(b) {
		return nil, errTIFFCut
	}
	return b, nil
}

func (t *tiffFile) number(b []byte) int64 {
	switch len(b) {
	case 1:
		return int64(b[0])
	case 2:
		return int64(t.order.Uint16(b))
	case 4:
		return int64(t.order.Uint32(b))
	}
	return int64(min(t.order.Uint64(b), 1<<60))
}

func (t *tiffFile) directory(at int64) (page tiffPage, next int64, err error) {
	counted, entryBytes := map[int64]int64{4: 2, 8: 8}[t.wide], 4+2*t.wide
	b, err := t.read(at, counted)
	if err != nil {
		return nil, 0, err
	}
	entries := t.number(b)
	if t.numbers -= entries; t.numbers < 0 || entries >= 1<<16 {
		return nil, 0, errTooMany
	}
	if b, err = t.read(at+counted, entries*entryBytes+t.wide); err != nil {
		return nil, 0, err
	}
	page = tiffPage{}
	for ; entries > 0; entries, b = entries-1, b[entryBytes:] {
		t.overhang = t.overhang || t.liesBeyond(b[:entryBytes])
		switch tag := t.number(b[:2]); tag {
		case tiffWidth, tiffHeight, tiffBits, tiffCompression, tiffPhotometric, tiffFillOrder, tiffStripOffsets, tiffSamples, tiffStripRows, tiffStripCounts,
			tiffPlanar, tiffT4Options, tiffTileWidth, tiffTileHeight, tiffTileOffsets, tiffTileCounts, tiffJPEGTables, tiffSubsampling:
			if page[tag], err = t.values(b[:entryBytes]); err != nil {
				return nil, 0, err
			}
		case tiffSubDirectories, tiffExif, tiffPreviewOffset, tiffPreviewLength, tiffDNGVersion:
			// A plain page can be shown without these, but lost SubIFDs may be the picture.
			if page[tag], err = t.values(b[:entryBytes]); err != nil && tag == tiffSubDirectories {
				return nil, 0, err
			}
		}
	}
	t.noteReferences(page)
	return page, t.number(b), nil
}

// values returns the whole numbers of a directory entry.
func (t *tiffFile) values(entry []byte) (values []int64, err error) {
	var size int64
	switch t.number(entry[2:4]) {
	case 1, 6, 7:
		size = 1
	case 3, 8:
		size = 2
	case 4, 9, 13:
		size = 4
	case 16, 18:
		size = 8
	}
	count, b := t.number(entry[4:4+t.wide]), entry[4+t.wide:]
	if size == 0 || count > 1<<20 {
		return nil, errTIFFDirectory
	}
	if t.numbers -= count; t.numbers < 0 { // a directory can name the same numbers again and again
		return nil, errTooMany
	}
	if count*size > t.wide {
		if b, err = t.read(t.number(b), count*size); err != nil {
			return nil, err
		}
	}
	for i := range count {
		values = append(values, t.number(b[i*size:][:size]))
	}
	return values, nil
}

// tiffStrip is a strip or tile.
type tiffStrip struct {
	*io.SectionReader
	width, rows int64
	least, most int64 // bytes when decoded: the last strip may be filled up
	unmeasured  bool  // the file does not state its length, so other data may follow it in the reader
}

func (t *tiffFile) page(p tiffPage) error {
	width, height, samples := p.value(tiffWidth, 0), p.value(tiffHeight, 0), p.value(tiffSamples, 1)
	offsets, counts, across, down := p[tiffStripOffsets], p[tiffStripCounts], width, p.value(tiffStripRows, 0)
	tiled := p[tiffTileWidth] != nil
	if tiled {
		across, down = p.value(tiffTileWidth, 0), p.value(tiffTileHeight, 0)
	} else if down == 0 || down > height {
		down = height
	}
	if p[tiffTileOffsets] != nil {
		offsets, counts = p[tiffTileOffsets], p[tiffTileCounts]
	}
	if counts == nil {
		counts = make([]int64, len(offsets))
	}
	for i := range min(len(offsets), len(counts)) {
		if offsets[i]+counts[i] > t.Size {
			return errTIFFCut
		}
	}
	switch {
	case p.value(tiffCompression, tiffPlain) == 6: // its strips are often stated wrongly
		return noDecoderError("TIFF (Compression 6)")
	case min(width, height, across, down, samples) == 0 || samples > 256 || p.value(tiffBits, 1) > 128 || len(counts) < len(offsets):
		return errTIFFDirectory
	case max(width, height, across, down) > maxSide:
		return errImageLarge
	}
	planes, perPlane := int64(1), ceilDiv(width, across)*ceilDiv(height, down)
	if p.value(tiffPlanar, 1) == 2 {
		planes, samples = samples, 1
	}
	if int64(len(offsets)) < planes*perPlane {
		return errImageSize
	}
	size := func(rows int64) int64 { return rows * ceilDiv(across*samples*p.value(tiffBits, 1), 8) }
	if p.value(tiffPhotometric, 0) == 6 && samples == 3 { // YCbCr, section 21
		h, v := int64(2), int64(2)
		if s := p[tiffSubsampling]; len(s) == 2 {
			h, v = min(max(s[0], 1), 4), min(max(s[1], 1), 4)
		}
		size = func(rows int64) int64 {
			return ceilDiv(rows, v) * ceilDiv(ceilDiv(across, h)*(h*v+2)*p.value(tiffBits, 1), 8)
		}
	}
	for i := range planes * perPlane {
		s := tiffStrip{SectionReader: io.NewSectionReader(t.Content, offsets[i], counts[i]), width: across, rows: down}
		if counts[i] == 0 && offsets[i] > 0 { // a scanner that cannot go back to fill it in
			s.SectionReader, s.unmeasured = t.upToNext(offsets[i:]), true
		}
		if !tiled {
			s.rows = min(down, height-i%perPlane*down)
		}
		s.least, s.most = size(s.rows), size(down)
		if t.packed -= counts[i]; t.packed < 0 {
			return errTooMany
		}
		if t.decoded = min(t.decoded+s.least, 2*maxDecodedBytes); t.decoded > maxDecodedBytes {
			return errImageLarge
		}
		if err := t.strip(p, s); err != nil {
			return err
		}
		if s.unmeasured {
			read, _ := s.Seek(0, io.SeekCurrent) // cannot fail
			t.packed -= read
		}
	}
	return nil
}

// upToNext returns the bytes from the first offset to the second, or else to the end of the file.
func (t *tiffFile) upToNext(offsets []int64) *io.SectionReader {
	end := t.Size
	if len(offsets) > 1 && offsets[1] > offsets[0] {
		end = min(end, offsets[1])
	}
	return io.NewSectionReader(t.Content, offsets[0], end-offsets[0])
}

func (t *tiffFile) strip(p tiffPage, s tiffStrip) error {
	compression := p.value(tiffCompression, tiffPlain)
	if t.in.Reset(s); p.value(tiffFillOrder, 1) == 2 && compression != tiffJPEG {
		t.in.Reset(reversedBits{s})
	}
	switch compression {
	case tiffPlain:
		if s.Size() < s.least {
			return errImageSize
		}
		return nil
	case tiffLZW:
		if b, _ := t.in.Peek(2); len(b) == 2 && b[0] == 0 && b[1]&1 != 0 {
			return noDecoderError("TIFF 5.0 LZW")
		}
		var decoder io.Reader = lzw.NewReader(t.in, lzw.MSB, 8)
		if s.unmeasured { // its end code may be missing
			decoder = io.LimitReader(decoder, s.least)
		}
		return decodesTo(t.ctx, decoder, s.least, s.most)
	case tiffDeflate, tiffOldDeflate:
		if err := t.zlib.reset(t.in); err != nil {
			return err
		}
		return decodesTo(t.ctx, t.zlib, s.least, s.most)
	case tiffPackBits:
		enough := int64(math.MaxInt64)
		if s.unmeasured {
			enough = s.least
		}
		if n, err := runLengthSize(t.in, false, enough); err != nil || n < s.least || n > s.most {
			return errImageSize
		}
		return nil
	case tiffGroup4:
		return t.faxStrip(ccitt.Group4, s)
	case tiffGroup3: // the decoder knows neither two dimensions nor fill bits, so its complaint proves nothing
		if p.value(tiffT4Options, 0) == 0 && t.faxStrip(ccitt.Group3, s) == nil {
			return nil
		}
	case tiffJPEG:
		return t.jpegStrip(p[tiffJPEGTables], s)
	}
	return noDecoderError(fmt.Sprintf("TIFF (Compression %d)", compression))
}

func (t *tiffFile) faxStrip(format ccitt.SubFormat, s tiffStrip) error {
	if mayBeFilledUp := s.most > s.least; mayBeFilledUp || s.unmeasured {
		return decodeFax(t.ctx, t.in, format, s.width, s.rows, false)
	}
	return checkFax(t.ctx, t.in, format, s.width, s.rows, false)
}

// jpegStrip decodes a strip with the tables that its page shares (TIFF Technical Note 2).
func (t *tiffFile) jpegStrip(tables []int64, s tiffStrip) error {
	if len(tables) > 0 {
		b := make([]byte, len(tables))
		for i, v := range tables {
			b[i] = byte(v)
		}
		if err := t.jpeg.decode(bytes.NewReader(b), 0); !errors.Is(err, errJPEGNoScan) {
			return errJPEGHeader
		}
	}
	return t.jpeg.decode(s, s.rows)
}

// runLengthSize returns what PackBits data unpack to, and stops once that is enough. In PDF, 128 ends them.
func runLengthSize(in *bufio.Reader, hasEnd bool, enough int64) (size int64, _ error) {
	for size < enough {
		n, err := in.ReadByte()
		switch {
		case err == io.EOF, n == 128 && hasEnd:
			return size, nil
		case err != nil:
			return size, err
		case n < 128:
			var got int
			if got, err = in.Discard(int(n) + 1); n == 0 && got == 0 { // a byte that fills the strip up
				return size, nil
			}
			size += int64(n) + 1
		case n > 128:
			_, err = in.Discard(1)
			size += 257 - int64(n)
		}
		if err != nil {
			return size, io.ErrUnexpectedEOF
		}
	}
	return size, nil
}

type reversedBits struct{ in io.Reader }

func (r reversedBits) Read(b []byte) (int, error) {
	n, err := r.in.Read(b)
	for i, c := range b[:n] {
		b[i] = bits.Reverse8(c)
	}
	return n, err
}
