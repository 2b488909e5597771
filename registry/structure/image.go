package structure

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"image"
	_ "image/gif" // the formats that are decoded
	"image/jpeg"
	_ "image/png"
	"io"
)

// Limits of an image that is decoded whole; larger ones are followed by their structure only.
const (
	maxPixels     = 16 << 20
	maxImageBytes = 1 << 20
)

// Limits of what is followed. No program writes as many.
const (
	maxChunks  = 1 << 20 // of a PNG, or boxes of a JPEG 2000 file
	maxPages   = 10_000  // of a TIFF file
	maxNumbers = 1 << 22 // strips and tiles of all its pages
)

var errTooMany = errors.New("an image of more parts than any program writes")

const (
	pngMagic  = "\x89PNG\r\n\x1a\n"
	jp2Magic  = "\x00\x00\x00\x0cjP  \r\n\x87\n"
	tiffLE    = "II*\x00"
	tiffBE    = "MM\x00*"
	jpegMagic = "\xff\xd8\xff"
)

func isImage(head []byte) bool {
	for _, magic := range []string{pngMagic, jp2Magic, tiffLE, tiffBE, jpegMagic, "GIF87a", "GIF89a"} {
		if bytes.HasPrefix(head, []byte(magic)) {
			return true
		}
	}
	return false
}

func lookImage(f File, head []byte) []Remark {
	var err error
	switch {
	case bytes.HasPrefix(head, []byte(pngMagic)):
		err = followPNG(f)
	case bytes.HasPrefix(head, []byte(jp2Magic)):
		return remarkOf(followJP2(f))
	case bytes.HasPrefix(head, []byte(jpegMagic)):
		if err = endOfJPEG(f); err == nil && f.Size <= maxImageBytes && isSoundJPEG(f) {
			return nil
		}
	case bytes.HasPrefix(head, []byte(tiffLE)):
		return remarkOf(followTIFF(f, binary.LittleEndian))
	case bytes.HasPrefix(head, []byte(tiffBE)):
		return remarkOf(followTIFF(f, binary.BigEndian))
	default:
		err = followGIF(f)
	}
	if err == nil {
		err = decode(f)
	}
	return remarkOf(err)
}

// endOfJPEG wants the end marker, after which some programs append a little.
func endOfJPEG(f File) error {
	tail := make([]byte, min(f.Size, 4096))
	if n, _ := f.Content.ReadAt(tail, f.Size-int64(len(tail))); !bytes.Contains(tail[:n], []byte("\xff\xd9")) {
		return errors.New("a JPEG without its end marker")
	}
	return nil
}

func remarkOf(err error) []Remark {
	if err == nil {
		return nil
	}
	return []Remark{damaged("image: " + clip(err.Error()))}
}

// decode decodes a small image, and of a larger one what says how large it is.
func decode(f File) error {
	config, _, err := image.DecodeConfig(io.NewSectionReader(f.Content, 0, f.Size))
	if err == nil && f.Size <= maxImageBytes && config.Width > 0 && config.Height > 0 && config.Width <= maxPixels/config.Height {
		_, _, err = image.Decode(io.NewSectionReader(f.Content, 0, f.Size))
	}
	var unsupported jpeg.UnsupportedError
	if errors.As(err, &unsupported) { // valid, and nothing that this decoder knows
		return nil
	}
	return err
}

// followPNG reads every chunk and its check sum (ISO/IEC 15948, 5.3).
func followPNG(f File) error {
	r := io.NewSectionReader(f.Content, int64(len(pngMagic)), f.Size-int64(len(pngMagic)))
	buf := make([]byte, 64<<10)
	for range maxChunks {
		var h [8]byte
		if _, err := io.ReadFull(r, h[:]); err != nil {
			return errors.New("a PNG without its last chunk")
		}
		sum := crc32.NewIEEE()
		sum.Write(h[4:])
		length := int64(binary.BigEndian.Uint32(h[:]))
		if n, err := io.CopyBuffer(onlyWriter{sum}, io.LimitReader(r, length), buf); err != nil || n < length {
			return errors.New("a PNG that ends within a chunk")
		}
		var want [4]byte
		if _, err := io.ReadFull(r, want[:]); err != nil {
			return errors.New("a PNG that ends within a chunk")
		}
		if binary.BigEndian.Uint32(want[:]) != sum.Sum32() {
			return errors.New("a PNG chunk with another check sum")
		}
		if string(h[4:]) == "IEND" {
			return nil
		}
	}
	return errTooMany
}

// onlyWriter keeps io.CopyBuffer to its buffer.
type onlyWriter struct{ io.Writer }

// followGIF goes from block to block of a GIF up to its trailer (GIF89a, 12-27).
func followGIF(f File) error {
	const (
		header, frame                  = 13, 9 // bytes
		hasColours                     = 0x80
		extension, descriptor, trailer = 0x21, 0x2c, 0x3b
	)
	cut := errors.New("a GIF that ends within its blocks")
	r := bufio.NewReader(io.NewSectionReader(f.Content, 0, f.Size))
	skip := func(n int) bool { d, _ := r.Discard(n); return d == n }
	colours := func(flags byte) bool { return flags&hasColours == 0 || skip(3<<(flags&7+1)) }
	head := make([]byte, header)
	if _, err := io.ReadFull(r, head); err != nil || !colours(head[10]) {
		return cut
	}
	for {
		kind, err := r.ReadByte()
		ok := err == nil
		switch {
		case ok && kind == trailer:
			return nil
		case ok && kind == extension:
			ok = skip(1)
		case ok && kind == descriptor:
			_, err = io.ReadFull(r, head[:frame])
			ok = err == nil && colours(head[frame-1]) && skip(1)
		default:
			ok = false
		}
		for n := byte(1); ok && n > 0; { // a block is pieces of so many bytes, and ends with an empty one
			n, err = r.ReadByte()
			ok = err == nil && skip(int(n))
		}
		if !ok {
			return cut
		}
	}
}

// followJP2 walks the boxes of a JPEG 2000 file (ISO/IEC 15444-1, I.4); the code stream ends with its marker.
func followJP2(f File) error {
	at, stream := int64(0), false
	for range maxChunks {
		if at == f.Size && stream {
			return nil
		}
		var h [16]byte
		n, _ := f.Content.ReadAt(h[:], at) // what is missing is found by the length
		if n < 8 {
			return errors.New("a JPEG 2000 file that ends within its boxes")
		}
		length := int64(binary.BigEndian.Uint32(h[:]))
		switch {
		case length == 0:
			length = f.Size - at
		case length == 1 && n == len(h):
			length = int64(binary.BigEndian.Uint64(h[8:]))
		}
		if length < 8 || length > f.Size-at {
			return errors.New("a JPEG 2000 file shorter than its boxes")
		}
		if string(h[4:8]) == "jp2c" {
			var end [2]byte
			if _, err := f.Content.ReadAt(end[:], at+length-2); err != nil && !errors.Is(err, io.EOF) || end != [2]byte{0xff, 0xd9} {
				return errors.New("a JPEG 2000 code stream without its end marker")
			}
			stream = true
		}
		at += length
	}
	return errTooMany
}

// Tags of TIFF 6.0.
const (
	tiffStripOffsets = 273
	tiffStripCounts  = 279
	tiffTileOffsets  = 324
	tiffTileCounts   = 325
)

// followTIFF walks the directories of a TIFF file: every strip and tile lies within the file.
func followTIFF(f File, order binary.ByteOrder) error {
	cut := errors.New("a TIFF file that ends within its pages")
	read := func(at int64, n int) ([]byte, error) {
		if at < 0 || at+int64(n) > f.Size {
			return nil, cut
		}
		b := make([]byte, n)
		if got, err := f.Content.ReadAt(b, at); got < n {
			return nil, errors.Join(cut, err)
		}
		return b, nil
	}
	b, err := read(4, 4)
	if err != nil {
		return err
	}
	left, first := maxNumbers, int64(order.Uint32(b))
	if first == 0 {
		return errors.New("a TIFF file without a page")
	}
	for at, page := first, 0; at != 0; page++ {
		if page == maxPages {
			return errTooMany
		}
		if b, err = read(at, 2); err != nil {
			return err
		}
		n := int(order.Uint16(b))
		if b, err = read(at+2, 12*n+4); err != nil {
			return err
		}
		numbers := map[uint16][]int64{}
		for ; n > 0; n-- {
			tag := order.Uint16(b)
			switch tag {
			case tiffStripOffsets, tiffStripCounts, tiffTileOffsets, tiffTileCounts:
				if numbers[tag], err = tiffNumbers(b[:12], order, read); err != nil {
					return err
				}
				if left -= len(numbers[tag]); left < 0 { // a directory can name the same numbers again and again
					return errTooMany
				}
			}
			b = b[12:]
		}
		for _, pair := range [][2]uint16{{tiffStripOffsets, tiffStripCounts}, {tiffTileOffsets, tiffTileCounts}} {
			offsets, counts := numbers[pair[0]], numbers[pair[1]]
			for i := range min(len(offsets), len(counts)) {
				if offsets[i]+counts[i] > f.Size {
					return cut
				}
			}
		}
		at = int64(order.Uint32(b))
	}
	return nil
}

// tiffNumbers returns the values of a directory entry of type SHORT or LONG.
func tiffNumbers(b []byte, order binary.ByteOrder, read func(int64, int) ([]byte, error)) ([]int64, error) {
	const short, long, most = 3, 4, 1 << 20
	kind, count, size := order.Uint16(b[2:]), order.Uint32(b[4:]), 4
	if kind == short {
		size = 2
	}
	if kind != short && kind != long || count > most {
		return nil, errors.New("a TIFF directory that no reader follows")
	}
	values := b[8:12]
	if int(count)*size > 4 {
		var err error
		if values, err = read(int64(order.Uint32(b[8:])), int(count)*size); err != nil {
			return nil, err
		}
	}
	out := make([]int64, count)
	for i := range out {
		if kind == short {
			out[i] = int64(order.Uint16(values[2*i:]))
		} else {
			out[i] = int64(order.Uint32(values[4*i:]))
		}
	}
	return out, nil
}
