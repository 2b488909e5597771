package unpack

import (
	"bufio"
	"errors"
	"io"
)

var errDeflate64 = errors.New("corrupt Deflate64 data")

// deflate64 decodes RFC 1951 with PKWARE's three changes: a window of 64 KiB, distance codes 30 and 31, and 16 extra bits for length code 285.
type deflate64 struct {
	in   *bufio.Reader
	bits uint32
	have uint
	err  error

	window  [1 << 16]byte
	written int64

	inBlock, last      bool
	stored             int // bytes left of a stored block
	copying, distance  int // of the match being copied
	literals, backward huffman
}

// huffman is a canonical code: how many codes each length has, and the symbols in the order of their codes.
type huffman struct {
	counts  [16]int
	symbols []uint16
}

func newDeflate64(r io.Reader) *deflate64 { return &deflate64{in: bufio.NewReader(r)} }

func (d *deflate64) Read(b []byte) (n int, _ error) {
	for n < len(b) && d.err == nil {
		var c byte
		switch {
		case d.copying > 0:
			d.copying--
			c = d.window[uint16(d.written-int64(d.distance))]
		case d.stored > 0:
			d.stored--
			c = byte(d.take(8))
		case !d.inBlock:
			d.beginBlock()
			continue
		default:
			symbol := d.decode(&d.literals)
			if symbol >= 256 {
				d.match(symbol)
				continue
			}
			c = byte(symbol)
		}
		if d.err == nil {
			b[n], d.window[uint16(d.written)] = c, c
			n, d.written = n+1, d.written+1
		}
	}
	return n, d.err
}

func (d *deflate64) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

func (d *deflate64) take(n uint) int {
	for d.have < n {
		c, err := d.in.ReadByte()
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			d.fail(err)
			return 0
		}
		d.bits, d.have = d.bits|uint32(c)<<d.have, d.have+8
	}
	v := d.bits & (1<<n - 1)
	d.bits, d.have = d.bits>>n, d.have-n
	return int(v)
}

func (d *deflate64) decode(h *huffman) int {
	code, before := 0, 0
	for _, count := range h.counts[1:] {
		if code = code<<1 | d.take(1); code < count {
			return int(h.symbols[before+code])
		}
		code, before = code-count, before+count
	}
	d.fail(errDeflate64)
	return 0
}

func (h *huffman) define(lengths []uint8) {
	h.counts, h.symbols = [16]int{}, h.symbols[:0]
	for length := uint8(1); length < 16; length++ {
		for symbol, l := range lengths {
			if l == length {
				h.counts[l]++
				h.symbols = append(h.symbols, uint16(symbol))
			}
		}
	}
}

// match reads what follows a symbol that is no literal (RFC 1951, 3.2.5).
func (d *deflate64) match(symbol int) {
	switch code := symbol - 257; {
	case symbol == 256:
		d.inBlock = false
		return
	case code < 8:
		d.copying = 3 + code
	case code < 28:
		extra := uint(code/4 - 1)
		d.copying = 3 + (4+code%4)<<extra + d.take(extra)
	case code == 28:
		d.copying = 3 + d.take(16)
	default:
		d.fail(errDeflate64)
	}
	code := d.decode(&d.backward)
	if d.distance = 1 + code; code >= 4 {
		extra := uint(code/2 - 1)
		d.distance = 1 + (2+code%2)<<extra + d.take(extra)
	}
	if int64(d.distance) > d.written {
		d.fail(errDeflate64)
	}
}

func (d *deflate64) beginBlock() {
	if d.last {
		d.fail(io.EOF)
		return
	}
	d.last = d.take(1) == 1
	var lengths [288 + 32]uint8
	literals, distances := 288, 32
	switch d.take(2) {
	case 0:
		d.take(d.have % 8)
		if d.stored = d.take(16); d.stored != d.take(16)^0xffff {
			d.fail(errDeflate64)
		}
		return
	case 1:
		from := 0
		for _, run := range [][2]int{{144, 8}, {256, 9}, {280, 7}, {288, 8}, {320, 5}} {
			for ; from < run[0]; from++ {
				lengths[from] = uint8(run[1])
			}
		}
	case 2:
		literals = 257 + d.take(5)
		distances = 1 + d.take(5)
		d.readLengths(lengths[:literals+distances])
	default:
		d.fail(errDeflate64)
	}
	d.literals.define(lengths[:literals])
	d.backward.define(lengths[literals : literals+distances])
	d.inBlock = true
}

// readLengths reads the code lengths of a dynamic block (RFC 1951, 3.2.7).
func (d *deflate64) readLengths(lengths []uint8) {
	var own [19]uint8
	for _, symbol := range []int{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}[:4+d.take(4)] {
		own[symbol] = uint8(d.take(3))
	}
	var h huffman
	h.define(own[:])
	for i := 0; i < len(lengths) && d.err == nil; {
		value, times := uint8(0), 1
		switch symbol := d.decode(&h); {
		case symbol < 16:
			value = uint8(symbol)
		case symbol == 16 && i > 0:
			value, times = lengths[i-1], 3+d.take(2)
		case symbol == 17:
			times = 3 + d.take(3)
		case symbol == 18:
			times = 11 + d.take(7)
		default:
			d.fail(errDeflate64)
		}
		if i+times > len(lengths) {
			d.fail(errDeflate64)
			return
		}
		for range times {
			lengths[i], i = value, i+1
		}
	}
}
