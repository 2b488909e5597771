package structure

import (
	"bufio"
	"bytes"
	"context"
	"io"

	"golang.org/x/image/ccitt"
)

// How many bytes may follow the last row of fax codes. More mean that the codes were not read as they were written.
const (
	maxBeforeFaxEnd  = 64      // up to the end-of-block code: a few rows of a margin
	maxWithoutFaxEnd = 1 << 10 // without that code: a writer's buffer, or the directory of a TIFF file
)

// checkFax decodes so many rows of CCITT codes, or all if rows is negative, and looks at what follows them.
func checkFax(ctx context.Context, in *bufio.Reader, format ccitt.SubFormat, width, rows int64, aligned bool) error {
	if err := decodeFax(ctx, in, format, width, rows, aligned); err != nil || rows < 0 {
		return err
	}

	_ = in.UnreadByte()           // the end code can begin in the last byte of the row; there is none without rows
	rest, _ := in.Peek(in.Size()) // shorter at the end
	spare, most := len(bytes.TrimRight(rest, "\x00")), maxWithoutFaxEnd
	if end := indexFaxEnd(rest); end >= 0 { // readers stop there, whatever follows
		spare, most = end, maxBeforeFaxEnd
	}

	if spare > most {
		return errImageSize
	}
	return nil
}

// decodeFax takes no byte from in beyond those of the rows.
func decodeFax(ctx context.Context, in *bufio.Reader, format ccitt.SubFormat, width, rows int64, aligned bool) error {
	decoder := ccitt.NewReader(byteByByte{in}, ccitt.MSB, format, int(width), int(rows), &ccitt.Options{Align: aligned})
	if rows < 0 {
		return decodesTo(ctx, decoder, 0, maxDecodedBytes)
	}

	size := ceilDiv(width, 8) * rows
	return decodesTo(ctx, io.LimitReader(decoder, size), size, size)
}

// indexFaxEnd returns the byte in which the first two end-of-line codes in a row end, or -1. They close a page (T.6, 2.4.1.1; T.4, 4.1.4).
func indexFaxEnd(codes []byte) int {
	const end, mask = 0x001001, 1<<24 - 1

	window := ^uint32(0)
	for i, c := range codes {
		window = window<<8 | uint32(c)
		for shift := range 8 {
			if window>>shift&mask == end {
				return i
			}
		}
	}
	return -1
}

// byteByByte keeps a decoder from reading ahead.
type byteByByte struct{ in *bufio.Reader }

func (r byteByByte) Read(b []byte) (_ int, err error) {
	if len(b) == 0 {
		return 0, nil
	}
	if b[0], err = r.in.ReadByte(); err != nil {
		return 0, err
	}
	return 1, nil
}
