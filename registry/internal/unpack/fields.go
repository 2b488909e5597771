package unpack

import (
	"bufio"
	"io"
	"math"
)

// fields reads the fields of a header. After the first error it gives zeros.
type fields struct {
	in   *bufio.Reader
	read uint64
	err  error
}

func (f *fields) fail(err error) {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if f.err == nil {
		f.err = err
	}
}

func (f *fields) byte() byte {
	if f.err != nil {
		return 0
	}
	c, err := f.in.ReadByte()
	f.read++
	f.fail(err)
	return c
}

func (f *fields) bytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = f.byte()
	}
	return b
}

func (f *fields) skip(n uint64) {
	if f.err == nil {
		_, err := f.in.Discard(int(min(n, math.MaxInt32)))
		f.read += n
		f.fail(err)
	}
}

// varint reads a number of xz.
func (f *fields) varint() (v uint64) {
	for shift := 0; shift < 63; shift += 7 {
		c := f.byte()
		if v |= uint64(c&0x7f) << shift; c < 0x80 {
			break
		}
	}
	return v
}

// number reads a number of 7z: the leading ones of its first byte count the bytes that follow.
func (f *fields) number() (v uint64) {
	first := f.byte()
	for i := range 8 {
		mask := byte(0x80) >> i
		if first&mask == 0 {
			return v | uint64(first&(mask-1))<<(8*i)
		}
		v |= uint64(f.byte()) << (8 * i)
	}
	return v
}

// count reads a number of 7z that may be at most limit.
func (f *fields) count(limit int) int {
	n := f.number()
	if n > uint64(limit) {
		f.fail(ErrLimit)
		return 0
	}
	return int(n)
}
