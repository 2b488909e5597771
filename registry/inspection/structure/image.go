package structure

import (
	"bufio"
	"bytes"
	"compress/lzw"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"sync"

	"github.com/klauspost/compress/zlib"

	"dengbei/registry/internal/clip"
)

// Images are decoded as streams and never held in memory, whatever their size.

// Limits of an image. No program writes as much.
const (
	maxChunks       = 1 << 20 // of a PNG, or boxes of a JPEG 2000 file
	maxDecodedBytes = 16 << 30
)

var (
	errTooMany   = errors.New("an image of more parts than any program writes")
	errImageSize = errors.New("its data do not fit its width and height")
)

// noDecoderError names content that may be sound and has no decoder here.
type noDecoderError string

func (e noDecoderError) Error() string { return string(e) }

const errImageLarge = noDecoderError("an image this large")

const (
	pngMagic  = "\x89PNG\r\n\x1a\n"
	jp2Magic  = "\x00\x00\x00\x0cjP  \r\n\x87\n"
	jpegMagic = "\xff\xd8\xff"
)

func hasPrefix(head []byte, magics ...string) bool {
	for _, magic := range magics {
		if bytes.HasPrefix(head, []byte(magic)) {
			return true
		}
	}
	return false
}

func isImage(head []byte) bool {
	return hasPrefix(head, pngMagic, jp2Magic, jpegMagic, "GIF87a", "GIF89a") || isTIFF(head) || isBMP(head)
}

func checkImage(ctx context.Context, f File, head []byte) error {
	switch {
	case hasPrefix(head, pngMagic):
		return checkPNG(ctx, f)
	case hasPrefix(head, jp2Magic):
		if err := followJP2(f); err != nil {
			return err
		}
		return noDecoderError("JPEG 2000")
	case hasPrefix(head, jpegMagic):
		return checkJPEG(f, 0)
	case isTIFF(head):
		return checkTIFF(ctx, f, head)
	case isBMP(head):
		return checkBMP(f, head)
	default:
		return checkGIF(ctx, f)
	}
}

func remarkOf(err error) []Remark {
	var part noDecoderError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &part):
		return []Remark{undecoded(string(part))}
	}
	return []Remark{damaged("image: " + clip.Remark(err.Error()))}
}

var copyBuffers = sync.Pool{New: func() any { return new([32 << 10]byte) }}

// copyUntilDone is [io.Copy] that ends with ctx, also while a decoder makes much out of little input.
func copyUntilDone(ctx context.Context, to io.Writer, from io.Reader) (int64, error) {
	buffer := copyBuffers.Get().(*[32 << 10]byte)
	defer copyBuffers.Put(buffer)
	return io.CopyBuffer(untilDone{ctx, to}, struct{ io.Reader }{from}, buffer[:])
}

type untilDone struct {
	ctx context.Context
	to  io.Writer
}

func (w untilDone) Write(b []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}

// decodesTo reads a decoder to its end, which must come after at least least and at most most bytes.
func decodesTo(ctx context.Context, decoder io.Reader, least, most int64) error {
	n, err := copyUntilDone(ctx, io.Discard, io.LimitReader(decoder, most+1))
	switch {
	case n < least && (err == nil || errors.Is(err, io.ErrUnexpectedEOF)), n > most:
		return errImageSize
	case errors.Is(err, io.ErrUnexpectedEOF): // some programs leave out the end code
		return nil
	}
	return err
}

// inflater is a zlib reader that is reused: a file can have thousands of streams.
type inflater struct{ io.ReadCloser }

func (z *inflater) reset(in io.Reader) (err error) {
	if z.ReadCloser != nil {
		return z.ReadCloser.(zlib.Resetter).Reset(in, nil)
	}
	r, err := zlib.NewReader(in)
	if err == nil {
		z.ReadCloser = r
	}
	return err
}

// checkPNG reads every chunk and its checksum, and unpacks the image data (ISO/IEC 15948, 5.3 and 10).
func checkPNG(ctx context.Context, f File) error {
	var data []io.Reader
	var header [13]byte
	at := int64(len(pngMagic))
	for range maxChunks {
		var h [8]byte
		if n, _ := f.Content.ReadAt(h[:], at); n < len(h) {
			return errors.New("a PNG without its last chunk")
		}
		length, sum := int64(binary.BigEndian.Uint32(h[:])), crc32.NewIEEE()
		var want [4]byte
		if n, _ := f.Content.ReadAt(want[:], at+8+length); n < len(want) {
			return errors.New("a PNG that ends within a chunk")
		}
		if _, err := copyUntilDone(ctx, sum, io.NewSectionReader(f.Content, at+4, 4+length)); err != nil {
			return err
		}
		if binary.BigEndian.Uint32(want[:]) != sum.Sum32() {
			return errors.New("a PNG chunk with another check sum")
		}
		content := io.NewSectionReader(f.Content, at+8, length)
		switch at += 12 + length; string(h[4:]) {
		case "IHDR":
			if _, err := io.ReadFull(content, header[:]); err != nil {
				return err
			}
		case "IDAT":
			data = append(data, content)
		case "IEND":
			return checkPNGData(ctx, header, io.MultiReader(data...))
		}
	}
	return errTooMany
}

func checkPNGData(ctx context.Context, header [13]byte, data io.Reader) error {
	width, height := int64(binary.BigEndian.Uint32(header[:])), int64(binary.BigEndian.Uint32(header[4:]))
	bits := int64(header[8]) * map[byte]int64{0: 1, 2: 3, 3: 1, 4: 2, 6: 4}[header[9]]
	if width == 0 || height == 0 || bits == 0 {
		return errImageSize
	}
	if (width*bits+7)/8 > maxDecodedBytes/height {
		return errImageLarge
	}
	passes := [][4]int64{{0, 0, 1, 1}} // first column and row, and the steps between them
	if header[12] == 1 {
		passes = [][4]int64{{0, 0, 8, 8}, {4, 0, 8, 8}, {0, 4, 4, 8}, {2, 0, 4, 4}, {0, 2, 2, 4}, {1, 0, 2, 2}, {0, 1, 1, 2}}
	}
	var size int64
	for _, p := range passes {
		if columns := ceilDiv(width-p[0], p[2]); columns > 0 {
			size += (1 + ceilDiv(columns*bits, 8)) * ceilDiv(height-p[1], p[3])
		}
	}
	z, err := zlib.NewReader(data)
	if err != nil {
		return err
	}
	return decodesTo(ctx, z, size, size)
}

func ceilDiv(a, b int64) int64 { return (a + b - 1) / b }

// checkGIF decodes every frame of a GIF up to its trailer (GIF89a, 12-27).
func checkGIF(ctx context.Context, f File) error {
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
		block := &gifBlock{in: r}
		switch kind, err := r.ReadByte(); {
		case err == nil && kind == trailer:
			return nil
		case err == nil && kind == extension && skip(1):
		case err == nil && kind == descriptor:
			if _, err := io.ReadFull(r, head[:frame]); err != nil || !colours(head[frame-1]) {
				return cut
			}
			width, _ := r.ReadByte() // the decoder refuses 0
			pixels := int64(binary.LittleEndian.Uint16(head[4:])) * int64(binary.LittleEndian.Uint16(head[6:]))
			if err := decodesTo(ctx, lzw.NewReader(block, lzw.LSB, int(width)), pixels, pixels); err != nil {
				return err
			}
		default:
			return cut
		}
		if _, err := io.Copy(io.Discard, block); err != nil {
			return cut
		}
	}
}

// gifBlock reads the pieces of a block, each of which begins with its length, up to the empty one.
type gifBlock struct {
	in    *bufio.Reader
	left  byte
	ended bool
}

func (g *gifBlock) Read(b []byte) (n int, err error) {
	if g.left == 0 && !g.ended {
		if g.left, err = g.in.ReadByte(); err != nil {
			return 0, io.ErrUnexpectedEOF
		}
		g.ended = g.left == 0
	}
	if g.ended {
		return 0, io.EOF
	}
	if n, err = g.in.Read(b[:min(len(b), int(g.left))]); err != nil {
		return 0, io.ErrUnexpectedEOF
	}
	g.left -= byte(n)
	return n, nil
}

// isBMP knows a Windows bitmap by the length of its header, as two letters say little.
func isBMP(head []byte) bool {
	return len(head) >= 54 && hasPrefix(head, "BM") && hasPrefix(head[14:], "\x28\x00\x00\x00", "\x6c\x00\x00\x00", "\x7c\x00\x00\x00")
}

// checkBMP wants all rows of an uncompressed bitmap, in which any bytes are valid.
func checkBMP(f File, head []byte) error {
	const plain, bitFields = 0, 3
	number := func(at int) int64 { return int64(int32(binary.LittleEndian.Uint32(head[at:]))) }
	if method := number(30); method != plain && method != bitFields {
		return noDecoderError("BMP RLE")
	}
	row, rows := 4*ceilDiv(number(18)*int64(head[28]), 32), max(number(22), -number(22))
	if row <= 0 || rows == 0 || rows > (f.Size-number(10))/row {
		return errImageSize
	}
	return nil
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
