package structure

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"image"
	"image/jpeg"
	"sync"
)

// A sheet feeder writes the header of a JPEG before it knows the height, and a document camera leaves out the Huffman tables.

const (
	jpegLines = 0xdc // DNL, which gives the height after the first scan (B.2.5)
	// leastProvisionalHeight is beyond what libjpeg decodes, so no page has it.
	leastProvisionalHeight = 65_501
)

const (
	errJPEGNoHeight = noDecoderError("JPEG (DNL)")
	errJPEGMotion   = noDecoderError("Motion JPEG")
)

// heightAfterScan returns the height in the DNL segment of a JPEG, or 0 if its first scan ends otherwise.
func heightAfterScan(in *bufio.Reader) (int64, error) {
	const start = 0xd8

	for scanned := false; ; {
		marker, err := skipToMarker(in)
		switch {
		case err != nil:
			return 0, errJPEGEnd
		case marker == start, marker&^7 == jpegRestart:
			continue
		case marker == jpegEnd, scanned && marker != jpegLines:
			return 0, nil
		}

		head, err := in.Peek(4)
		if err != nil {
			return 0, errJPEGEnd
		}
		if scanned {
			return int64(binary.BigEndian.Uint16(head[2:])), nil
		}

		if _, err := in.Discard(int(binary.BigEndian.Uint16(head))); err != nil {
			return 0, errJPEGEnd
		}
		scanned = marker == jpegScan
	}
}

// skipToMarker passes over codes, and returns the marker behind them.
func skipToMarker(in *bufio.Reader) (byte, error) {
	for before := byte(0); ; {
		c, err := in.ReadByte()
		if isMarker := before == 0xff && c != 0 && c != 0xff; isMarker || err != nil {
			return c, err
		}
		before = c
	}
}

// standardTables are the Huffman tables of annex K.3, which the standard library writes into every colour picture.
var standardTables = sync.OnceValue(func() *[2][4]jpegTable {
	var sample bytes.Buffer
	_ = jpeg.Encode(&sample, image.NewRGBA(image.Rect(0, 0, 1, 1)), nil) // a buffer takes everything

	header := sample.Bytes()
	segment := header[bytes.Index(header, []byte{0xff, jpegHuffman})+2:]

	var d jpegDecoder
	_ = d.define(segment[2:binary.BigEndian.Uint16(segment)]) // they are well-formed
	return &d.tables
})

// table returns a Huffman table of a class, 0 for DC and 1 for AC. If the file has not defined it, it is the standard one, as in libjpeg.
func (d *jpegDecoder) table(class int, id byte) *jpegTable {
	if t := &d.tables[class][id]; t.symbols != nil {
		return t
	}
	return &standardTables()[class][id]
}
