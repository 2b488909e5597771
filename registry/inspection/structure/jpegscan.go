package structure

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/bits"
	"slices"
)

// Limits of a JPEG.
const (
	maxImageBytes = 8 << 20 // for the fast path, which holds the file in memory
	// A progressive picture needs eight bytes for each block: this is 500 million samples.
	maxProgressiveBlocks = 8 << 20
	maxScans             = 256
	// maxSpareBytes may follow the codes of a scan. Some cameras leave a few; more mean that the codes were not read as they were written.
	maxSpareBytes = 8
)

const jpegProgressive = 0xc2 // SOF2

var (
	errJPEGEnd    = errors.New("a JPEG without its end marker")
	errJPEGHeader = errors.New("a JPEG whose headers cannot be read")
	errJPEGNoScan = errors.New("a JPEG without image data")
	errJPEGData   = errors.New("a JPEG whose data are corrupt")
	errJPEGSpare  = fmt.Errorf("%w", errJPEGData) // see maxSpareBytes
)

// checkJPEG decodes the Huffman codes of every scan (ISO/IEC 10918-1, F.2 and G.2). All that can be wrong with the data shows there, so no
// pixels are computed. What follows the end marker is not the image's. outerHeight is what a file around it states, or 0.
func checkJPEG(f File, outerHeight int64) error {
	if f.Size <= maxImageBytes && isSoundJPEG(f) {
		return nil
	}
	return new(jpegDecoder).decode(io.NewSectionReader(f.Content, 0, f.Size), outerHeight)
}

// jpegDecoder reads any sequential or progressive JPEG with Huffman codes as a stream.
type jpegDecoder struct {
	in            *bufio.Reader
	tables        [2][4]jpegTable // DC and AC; they outlast a stream, as TIFF needs
	components    []jpegComponent
	width, height int64
	across, down  int64 // the largest sampling factors
	progressive   bool
	restart       int64
	trueHeight    int64 // counts in place of the frame's; 0 if that is right
	implied       bool  // the last scan has used a standard table

	bits   uint64 // the next ones are the highest
	have   uint
	marker byte // that ended the codes; 0 while there are more
	skip   int  // blocks left of an end-of-band run
	bad    bool
}

type jpegComponent struct {
	id           byte
	across, down int64
	dc, ac       *jpegTable
	scanned      bool
	nonzero      []uint64 // by block, the coefficients that earlier scans have set
}

type jpegTable struct {
	counts  [16]byte
	symbols []byte
	short   [256]uint16 // by the next byte, length<<8 | symbol
}

// decode reads a JPEG, and once more if its frame turns out not to have its height.
func (d *jpegDecoder) decode(r io.ReaderAt, outerHeight int64) error {
	if d.in == nil {
		d.in = bufio.NewReaderSize(nil, 32<<10)
	}
	fromStart := func() *bufio.Reader {
		d.in.Reset(io.NewSectionReader(r, 0, math.MaxInt64))
		return d.in
	}

	fromStart()
	err := d.read(0)
	if err == nil || d.components == nil {
		return err
	}

	height, errEnd := heightAfterScan(fromStart())
	if isProvisional := d.height == 0 || d.height >= leastProvisionalHeight; isProvisional && height == 0 {
		if errEnd != nil {
			return errEnd
		}
		height = outerHeight
	}
	if height <= 0 || height > math.MaxUint16 || height == d.height {
		return err
	}

	fromStart()
	return d.read(height)
}

func (d *jpegDecoder) read(trueHeight int64) error {
	const start, temporary, lossless = 0xd8, 0x01, 0xf7
	d.trueHeight, d.implied = trueHeight, false
	d.components, d.marker, d.restart, d.bits, d.have = nil, 0, 0, 0, 0
	for scans := 0; ; {
		m, err := d.nextMarker()
		switch {
		case errors.Is(err, errJPEGSpare) && d.implied: // cameras fill their frames up
			return errJPEGMotion
		case err != nil:
			return err
		case m == jpegEnd && (scans == 0 || slices.ContainsFunc(d.components, func(c jpegComponent) bool { return !c.scanned })):
			return errJPEGNoScan
		case m == jpegEnd:
			return nil
		case m == start && d.components == nil, m == temporary, m&^7 == jpegRestart:
			continue
		case scans == 0 && (m > jpegProgressive && m <= 0xcf && m != jpegHuffman || m == lossless):
			return noDecoderError("JPEG (SOF3-SOF15)")
		case m == jpegScan && scans == maxScans:
			return errTooMany
		case m == jpegScan:
			scans++
		}
		if err := d.segment(m); err != nil {
			return err
		}
	}
}

func (d *jpegDecoder) segment(marker byte) error {
	var length [2]byte
	if _, err := io.ReadFull(d.in, length[:]); err != nil {
		return errJPEGEnd
	}
	b := make([]byte, max(binary.BigEndian.Uint16(length[:]), 2)-2)
	if _, err := io.ReadFull(d.in, b); err != nil {
		return errJPEGEnd
	}
	switch {
	case marker == jpegBaseline, marker == jpegExtended, marker == jpegProgressive:
		d.progressive = marker == jpegProgressive
		return d.frame(b)
	case marker == jpegHuffman:
		return d.define(b)
	case marker == jpegScan:
		return d.scan(b)
	case marker == jpegInterval && len(b) == 2:
		d.restart = int64(binary.BigEndian.Uint16(b))
		return nil
	case marker == jpegLines && len(b) == 2 && int64(binary.BigEndian.Uint16(b)) == d.height:
		return nil
	case marker == jpegQuantum && areQuanta(b), marker >= jpegApp0 && marker <= jpegApp15, marker == jpegComment:
		return nil
	}
	return errJPEGHeader
}

func (d *jpegDecoder) frame(b []byte) error {
	if d.components != nil || len(b) < 6 || b[5] == 0 || b[5] > 4 || len(b) != 6+3*int(b[5]) {
		return errJPEGHeader
	}
	d.height, d.width, d.across, d.down = int64(binary.BigEndian.Uint16(b[1:])), int64(binary.BigEndian.Uint16(b[3:])), 1, 1
	d.height = cmp.Or(d.trueHeight, d.height)
	for c := b[6:]; len(c) > 0; c = c[3:] {
		across, down := int64(c[1]>>4), int64(c[1]&15)
		if across < 1 || across > 4 || down < 1 || down > 4 || d.width == 0 {
			return errJPEGHeader
		}
		d.components = append(d.components, jpegComponent{id: c[0], across: across, down: down})
		d.across, d.down = max(d.across, across), max(d.down, down)
	}
	var blocks int64
	for i := range d.components {
		blocks += d.blocks(&d.components[i])
	}
	switch {
	case d.height == 0:
		return errJPEGNoHeight
	case d.progressive && blocks > maxProgressiveBlocks:
		return errImageLarge
	}
	return nil
}

// blocks returns how many blocks a scan of one component has (A.2.2).
func (d *jpegDecoder) blocks(c *jpegComponent) int64 {
	return ceilDiv(ceilDiv(d.width*c.across, d.across), 8) * ceilDiv(ceilDiv(d.height*c.down, d.down), 8)
}

func (d *jpegDecoder) define(b []byte) error {
	for len(b) > 0 {
		if len(b) < 17 || b[0]&^0x13 != 0 {
			return errJPEGHeader
		}
		t, code := &d.tables[b[0]>>4][b[0]&3], 0
		*t, b = jpegTable{counts: [16]byte(b[1:17])}, b[17:]
		for i, n := range t.counts {
			if code <<= 1; int(n) > len(b) || code+int(n) > 2<<i {
				return errJPEGHeader
			}
			for _, symbol := range b[:n] {
				for j := 0; i < 8 && j < 128>>i; j++ {
					t.short[code<<(7-i)+j] = uint16(i+1)<<8 | uint16(symbol)
				}
				code++
			}
			t.symbols, b = append(t.symbols, b[:n]...), b[n:]
		}
	}
	return nil
}

// jpegBand is the coefficients that a scan is about, and whether it refines them.
type jpegBand struct {
	from, to int
	refines  bool
}

func (d *jpegDecoder) scan(b []byte) error {
	if len(b) < 6 || len(b) != 4+2*int(b[0]) || int(b[0]) > len(d.components) {
		return errJPEGHeader
	}
	band := jpegBand{0, jpegBlock - 1, false}
	if tail := b[len(b)-3:]; d.progressive {
		band = jpegBand{int(tail[0]), int(tail[1]), tail[2]>>4 != 0}
		if band.from > band.to || band.to >= jpegBlock || band.from == 0 && band.to > 0 || band.from > 0 && b[0] != 1 {
			return errJPEGHeader
		}
	}
	var unit []*jpegComponent // one for each block
	for s := b[1 : len(b)-3]; len(s) > 0; s = s[2:] {
		at := slices.IndexFunc(d.components, func(c jpegComponent) bool { return c.id == s[0] })
		if at < 0 || s[1]&^0x33 != 0 {
			return errJPEGHeader
		}
		c := &d.components[at]
		c.dc, c.ac, c.scanned = d.table(0, s[1]>>4), d.table(1, s[1]&3), true
		d.implied = !d.progressive && c.ac != &d.tables[1][s[1]&3]
		if band.from == 0 && !band.refines && c.dc.symbols == nil || band.to > 0 && c.ac.symbols == nil {
			return errJPEGMotion
		}
		unit = append(unit, slices.Repeat([]*jpegComponent{c}, int(c.across*c.down))...)
	}
	units := ceilDiv(d.width, 8*d.across) * ceilDiv(d.height, 8*d.down)
	if b[0] == 1 {
		unit, units = unit[:1], d.blocks(unit[0])
	}
	if band.from > 0 && unit[0].nonzero == nil {
		unit[0].nonzero = make([]uint64, units)
	}
	d.skip, d.bad = 0, false
	for n := range units {
		if d.restart > 0 && n > 0 && n%d.restart == 0 {
			if m, err := d.nextMarker(); err != nil || m != jpegRestart+byte((n/d.restart-1)%8) {
				return errJPEGData
			}
			d.skip = 0
		}
		for _, c := range unit {
			d.block(c, n, band)
		}
		if d.bad && d.marker == jpegCut {
			return errJPEGEnd
		} else if d.bad {
			return errJPEGData
		}
	}
	return nil
}

func (d *jpegDecoder) block(c *jpegComponent, n int64, band jpegBand) {
	switch {
	case band.from == 0 && band.refines:
		d.take(1)
	case band.from == 0:
		size := d.symbol(c.dc)
		d.bad = d.bad || size > 15
		if d.take(uint(size & 15)); band.to > 0 {
			d.coefficients(c.ac, jpegBand{1, band.to, false})
		}
	case band.refines:
		d.refine(c.ac, band, &c.nonzero[n])
	case d.skip > 0:
		d.skip--
	default:
		c.nonzero[n] |= d.coefficients(c.ac, band)
	}
}

// coefficients reads the AC coefficients of a block for the first time, and returns which are not zero (F.2.2.2, G.1.2.2).
func (d *jpegDecoder) coefficients(t *jpegTable, band jpegBand) (nonzero uint64) {
	for k := band.from; k <= band.to && !d.bad; k++ {
		symbol := d.symbol(t)
		run, size := symbol>>4, uint(symbol&15)
		if size == 0 && run < 15 {
			if d.progressive {
				d.skip = 1<<run - 1 + d.take(uint(run))
			}
			break
		}
		if k += run; size > 0 {
			d.bad = d.bad || k > band.to
			nonzero |= 1 << k
			d.take(size)
		}
	}
	return nonzero
}

// refine reads one more bit of each coefficient (G.1.2.3).
func (d *jpegDecoder) refine(t *jpegTable, band jpegBand, nonzero *uint64) {
	k := band.from
	for ; d.skip == 0 && k <= band.to && !d.bad; k++ {
		symbol := d.symbol(t)
		run, size := symbol>>4, symbol&15
		if size == 0 && run < 15 {
			d.skip = 1<<run + d.take(uint(run))
			break
		}
		d.take(uint(min(size, 1))) // the sign
		for ; k <= band.to; k++ {
			if *nonzero&(1<<k) != 0 {
				d.take(1)
			} else if run--; run < 0 {
				break
			}
		}
		if size > 0 {
			d.bad = d.bad || size > 1 || k > band.to
			*nonzero |= 1 << k
		}
	}
	if d.skip > 0 {
		for n := bits.OnesCount64(*nonzero << (63 - band.to) >> (63 - band.to) >> k); n > 0; n -= 16 {
			d.take(uint(min(n, 16)))
		}
		d.skip--
	}
}

// jpegCut stands for the end of the file, and is no marker.
const jpegCut = 0xff

// fill reads codes up to the next marker, without the zero that follows each 0xff in them.
func (d *jpegDecoder) fill() {
	for d.have <= 48 && d.marker == 0 {
		c, err := d.in.ReadByte()
		for next := c; next == 0xff && err == nil; {
			next, err = d.in.ReadByte()
			d.marker = next
		}
		if err != nil {
			d.marker = jpegCut
		}
		if d.marker == 0 {
			d.bits, d.have = d.bits|uint64(c)<<(56-d.have), d.have+8
		}
	}
}

func (d *jpegDecoder) take(n uint) int {
	if d.have < n {
		if d.fill(); d.have < n {
			d.bad = true
			return 0
		}
	}
	v := d.bits >> (64 - n)
	d.bits, d.have = d.bits<<n, d.have-n
	return int(v)
}

func (d *jpegDecoder) symbol(t *jpegTable) int {
	if d.have < 16 {
		d.fill()
	}
	if short := t.short[d.bits>>56]; short != 0 {
		d.take(uint(short >> 8))
		return int(short & 0xff)
	}
	first, before := 0, 0
	for i, n := range t.counts {
		if at := int(d.bits>>(63-i)) - first; at >= 0 && at < int(n) {
			d.take(uint(i + 1))
			return int(t.symbols[before+at])
		}
		first, before = (first+int(n))<<1, before+int(n)
	}
	d.bad = true
	return 0
}

// nextMarker drops what is left of the codes and returns the marker behind them.
func (d *jpegDecoder) nextMarker() (byte, error) {
	spare := d.have / 8
	for d.marker == 0 && spare <= maxSpareBytes {
		d.bits, d.have = 0, 0
		d.fill()
		spare += d.have / 8
	}
	m := d.marker
	d.bits, d.have, d.marker = 0, 0, 0
	switch {
	case spare > maxSpareBytes:
		return 0, errJPEGSpare
	case m == jpegCut:
		return 0, errJPEGEnd
	}
	return m, nil
}
