package tiff

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"slices"

	"dengbei/node/internal/render/jpegheader"
)

// Markers of JPEG.
const (
	startOfImage, endOfImage                                             = "\xFF\xD8", "\xFF\xD9"
	baseline, extended, huffman, startOfScan, quantisers, restart, adobe = 0xC0, 0xC1, 0xC4, 0xDA, 0xDB, 0xDD, 0xEE
)

func segment(marker byte, data ...byte) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{0xFF, marker}, uint16(2+len(data))), data...)
}

// readJPEG decodes a stream whose size lies between two others.
func readJPEG(b []byte, least, most image.Point) (image.Image, error) {
	const padding = 32
	b = jpegheader.Complete(append(b, endOfImage...), least.Y)
	c, err := jpeg.DecodeConfig(bytes.NewReader(b))
	if err != nil {
		return nil, err
	}
	if c.Width < least.X || c.Height < least.Y || c.Width > most.X+padding || c.Height > most.Y+padding {
		return nil, fmt.Errorf("TIFF block with a JPEG image of %d by %d pixels: %w", c.Width, c.Height, errors.ErrUnsupported)
	}
	return jpeg.Decode(bytes.NewReader(b))
}

// decodeJPEG decodes a block with the tables that its page shares: TIFF Technical Note 2.
func (d *decoder) decodeJPEG(b []byte, rows int) ([]byte, error) {
	head, _ := d.data(tagJPEGTables, 1<<16)
	head = bytes.TrimSuffix(bytes.TrimRight(bytes.TrimPrefix(head, []byte(startOfImage)), "\x00"), []byte(endOfImage))
	b, whole := bytes.CutPrefix(b, []byte(startOfImage))
	if !whole && d.compression == oldJPEG {
		head = d.oldJPEGHeader(b, rows)
	}
	if d.samples == 4 { // package jpeg wants to be told that the samples are not transformed
		head = append(segment(adobe, []byte("Adobe\x00\x64\x00\x00\x00\x00\x00")...), head...)
	}
	img, err := readJPEG(slices.Concat([]byte(startOfImage), head, b), image.Pt(d.block.X, rows), image.Pt(d.block.X, max(d.block.Y, d.Size().Y)))
	if err != nil {
		return nil, err
	}
	d.levels = nil // JPEG uses the full range
	if m, ok := img.(*image.YCbCr); ok && d.samples == 3 &&
		(m.SubsampleRatio != image.YCbCrSubsampleRatio444 || d.compression == oldJPEG || bytes.HasPrefix(b[min(4, len(b)):], []byte("JFIF"))) {
		d.photometric = yCbCr // some writers call it RGB
	}
	out := make([]byte, 0, d.block.X*rows*d.samples)
	for y := range rows {
		for x := range d.block.X {
			switch m := img.(type) {
			case *image.Gray:
				out = append(out, m.GrayAt(x, y).Y)
			case *image.YCbCr:
				c := m.YCbCrAt(x, y)
				out = append(out, c.Y, c.Cb, c.Cr)
			case *image.RGBA:
				out = append(out, m.Pix[m.PixOffset(x, y):][:3]...)
			case *image.CMYK: // package jpeg inverts them
				c := m.CMYKAt(x, y)
				out = append(out, ^c.C, ^c.M, ^c.Y, ^c.K)
			}
		}
	}
	if len(out) != d.block.X*rows*d.samples {
		return nil, unsupported("JPEG components other than", d.samples)
	}
	return out, nil
}

// decodeOldJPEG tries the strips, and then the whole JPEG file that some scanners store. Writers disagree about TIFF 6.0, section 22, so
// a failure proves no damage.
func (d *decoder) decodeOldJPEG() (image.Image, error) {
	img, err := d.decodeBlocks()
	if size := d.Size(); err != nil {
		img, err = readJPEG(d.file.read(cmp.Or(d.value(tagJPEGStream, 0), d.value(tagStripOffsets, 0)), 4*size.X*size.Y+1<<20), size, size)
	}
	if err != nil {
		return nil, unsupported("this form of compression", oldJPEG)
	}
	return img, nil
}

// oldJPEGHeader returns the segments that belong before a strip: those of the stream that the page names, or else made from its tags.
func (d *decoder) oldJPEGHeader(strip []byte, rows int) []byte {
	tables, frame, scan := d.oldJPEGTags()
	b, ok := bytes.CutPrefix(d.file.read(d.value(tagJPEGStream, 0), 1<<16), []byte(startOfImage))
	for ok && len(b) >= 4 && b[0] == 0xFF {
		end := min(max(2+int(binary.BigEndian.Uint16(b[2:])), 4), len(b))
		switch b[1] {
		case baseline, extended:
			frame = b[min(9, end):end]
		case startOfScan:
			scan, ok = b[4:end], false
		case huffman, quantisers, restart:
			tables = append(tables, b[:end]...)
		}
		b = b[end:]
	}
	head := append(tables, segment(extended, append([]byte{8, byte(rows >> 8), byte(rows), byte(d.block.X >> 8), byte(d.block.X)}, frame...)...)...)
	if bytes.HasPrefix(strip, []byte{0xFF, startOfScan}) {
		return head
	}
	return append(head, segment(startOfScan, scan...)...)
}

// oldJPEGTags returns the segments of the tables, the components of the frame and the header of the scan.
func (d *decoder) oldJPEGTags() (tables, frame, scan []byte) {
	interval := d.value(tagJPEGRestart, 0)
	tables, frame, scan = segment(restart, byte(interval>>8), byte(interval)), []byte{byte(d.samples)}, []byte{byte(d.samples)}
	q, dc, ac := d.values(tagJPEGQTables), d.values(tagJPEGDCTables), d.values(tagJPEGACTables)
	for i := range byte(min(d.samples, len(q), len(dc), len(ac))) {
		tables = append(tables, segment(quantisers, append([]byte{i}, d.file.read(q[i], 64)...)...)...)
		for class, at := range []int{dc[i], ac[i]} {
			size := 16
			for _, codes := range d.file.read(at, 16) {
				size += int(codes)
			}
			tables = append(tables, segment(huffman, append([]byte{byte(class)<<4 | i}, d.file.read(at, size)...)...)...)
		}
		s := image.Pt(1, 1)
		if i == 0 && d.samples == 3 {
			s = d.subsampling()
		}
		frame, scan = append(frame, i+1, byte(s.X<<4|s.Y), i), append(scan, i+1, i<<4|i)
	}
	return tables, frame, append(scan, 0, 63, 0)
}
