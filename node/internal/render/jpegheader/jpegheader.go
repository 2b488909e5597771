// Package jpegheader puts into the header of a JPEG (ITU-T T.81) what sheet feeders and document cameras leave out, and decoders need there.
//
// Its functions never change their argument. They return it as it is if nothing is missing, and leave damage for the decoder to report.
package jpegheader

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
)

// Markers, from table B.1.
const (
	temporary     = 0x01
	baseline      = 0xC0
	progressive   = 0xC2
	huffman       = 0xC4
	firstRestart  = 0xD0
	startOfImage  = 0xD8
	endOfImage    = 0xD9
	startOfScan   = 0xDA
	numberOfLines = 0xDC
	comment       = 0xFE
)

// Is reports whether a file that begins with head is a JPEG.
func Is(head []byte) bool { return bytes.HasPrefix(head, []byte{0xFF, startOfImage, 0xFF}) }

// Complete returns a JPEG with its height and its Huffman tables. See [WithHeight] for outerHeight.
func Complete(b []byte, outerHeight int) []byte {
	b, _ = WithHeight(b, outerHeight)
	return withTables(b)
}

// WithHeight returns a JPEG whose frame header has the true height, and reports whether it had to be changed. A sheet feeder knows the height
// only when the sheet has passed: it writes 0 or a provisional height, and the true one in a DNL segment after the first scan (B.2.5).
//
// outerHeight is the height according to the file around the JPEG, or 0. It counts only if the JPEG has no usable height at all.
func WithHeight(b []byte, outerHeight int) (_ []byte, changed bool) {
	const heightOffset = 1   // in a frame header
	const maxHeight = 65_500 // libjpeg's limit; what lies above it is provisional

	var frame, lines *segment
	for s := range segments(b) {
		switch {
		case frame == nil && s.marker >= baseline && s.marker <= progressive && len(s.data) >= heightOffset+2:
			frame = &s
		case lines == nil && s.marker == numberOfLines && len(s.data) == 2:
			lines = &s
		}
	}
	if frame == nil {
		return b, false
	}

	stated := binary.BigEndian.Uint16(frame.data[heightOffset:])
	isProvisional := stated == 0 || stated > maxHeight
	var height uint16
	switch {
	case lines != nil:
		height = binary.BigEndian.Uint16(lines.data)
	case isProvisional && outerHeight > 0 && outerHeight <= maxHeight:
		height = uint16(outerHeight)
	}
	if height == 0 {
		return b, false
	}

	b = slices.Clone(b)
	binary.BigEndian.PutUint16(b[frame.start+segmentHeadBytes+heightOffset:], height)
	if lines != nil {
		b[lines.start+1] = comment // package jpeg refuses the marker
	}
	return b, true
}

// withTables adds the standard Huffman tables to a JPEG that uses a table without defining it.
func withTables(b []byte) []byte {
	const classAC = 0x10
	var defined [256]bool // by class and number
	first := 0            // the JPEG's own tables must follow the standard ones, so that they replace them

	for s := range segments(b) {
		if first == 0 && (s.marker == huffman || s.marker == startOfScan) {
			first = s.start
		}

		if s.marker == huffman {
			for table := range tables(s.data) {
				defined[table] = true
			}
		}
		if s.marker != startOfScan || len(s.data) < 4 {
			continue
		}

		// A progressive scan uses one class of tables, or none.
		components, band := s.data[1:len(s.data)-3], s.data[len(s.data)-3:]
		usesDC, usesAC := band[0] == 0 && band[2]>>4 == 0, band[1] > 0
		for i := 1; i < len(components); i += 2 {
			lacksDC := usesDC && !defined[components[i]>>4]
			lacksAC := usesAC && !defined[classAC|components[i]&0x0F]
			if lacksDC || lacksAC {
				return slices.Concat(b[:first], []byte(standardTables), b[first:])
			}
		}
	}
	return b
}

// tables returns the class and number of each table in a DHT segment (B.2.4.2).
func tables(data []byte) iter.Seq[byte] {
	const headBytes = 17
	return func(yield func(byte) bool) {
		for len(data) >= headBytes && yield(data[0]) {
			size := headBytes
			for _, codes := range data[1:headBytes] {
				size += int(codes)
			}
			data = data[min(size, len(data)):]
		}
	}
}

// segmentHeadBytes are those of the marker and the length.
const segmentHeadBytes = 4

type segment struct {
	marker byte
	start  int // of the marker in the file
	data   []byte
}

// segments returns the marker segments of the first image, without those of a thumbnail inside one of them.
func segments(b []byte) iter.Seq[segment] {
	return func(yield func(segment) bool) {
		for at := 0; Is(b); {
			skipped := bytes.IndexByte(b[at:], 0xFF)
			if at += skipped; skipped < 0 || at+segmentHeadBytes > len(b) || b[at+1] == endOfImage {
				return
			}

			marker := b[at+1]
			isPadding := marker == 0 || marker == 0xFF
			standsAlone := marker == temporary || (marker >= firstRestart && marker <= startOfImage)
			if isPadding || standsAlone {
				at++
				continue
			}

			end := at + 2 + int(binary.BigEndian.Uint16(b[at+2:]))
			if end < at+segmentHeadBytes || end > len(b) || !yield(segment{marker, at, b[at+segmentHeadBytes : end]}) {
				return
			}
			at = end
		}
	}
}
