package document

import (
	"bytes"
	"encoding/binary"
	"io"

	"dengbei/node/internal/render/tiff"
)

// imageHeader is what the decoders of images ignore.
type imageHeader struct {
	orientation uint32
	aspect      float64 // a pixel's height divided by its width
	animated    bool    // or the file has several images
}

func readImageHeader(content *io.SectionReader) (h imageHeader) {
	const app0, app1, startOfScan = 0xE0, 0xE1, 0xDA
	be, le := binary.BigEndian, binary.LittleEndian
	b, _ := readHead(content, content.Size(), 1<<20) // the decoder has read it
	switch {
	case bytes.HasPrefix(b, []byte("\xFF\xD8")):
		for b = b[2:]; len(b) >= 16 && b[0] == 0xFF && b[1] != startOfScan; b = b[min(2+int(be.Uint16(b[2:])), len(b)):] {
			if b[1] == app0 && string(b[4:8]) == "JFIF" {
				h.aspect = float64(be.Uint16(b[12:])) / float64(be.Uint16(b[14:]))
			} else if b[1] == app1 && string(b[4:8]) == "Exif" {
				h.readExif(b[10:])
			}
		}
	case bytes.HasPrefix(b, []byte("\x89PNG\r\n\x1A\n")):
		for b = b[8:]; len(b) >= 16; b = b[min(12+int64(be.Uint32(b)), int64(len(b))):] {
			switch string(b[4:8]) {
			case "pHYs":
				h.aspect = float64(be.Uint32(b[8:])) / float64(be.Uint32(b[12:]))
			case "eXIf":
				h.readExif(b[8:])
			case "acTL":
				h.animated = be.Uint32(b[8:]) > 1
			}
		}
	case bytes.HasPrefix(b, []byte("GIF")): // by its loop count, or a second graphic control extension
		h.animated = bytes.Contains(b, []byte("NETSCAPE2.0")) || bytes.Count(b, []byte("\x21\xF9\x04")) > 1 && bytes.Contains(b, []byte("\x00\x21\xF9\x04"))
	case isWebP(b):
		h.readWebP(content)
	case isHEIC(b):
		h.animated = hasSeveralImages(content)
	case bytes.HasPrefix(b, []byte("BM")) && len(b) >= 46:
		h.aspect = float64(le.Uint32(b[38:])) / float64(le.Uint32(b[42:]))
	}
	return h
}

func (h *imageHeader) readExif(b []byte) {
	if exif, err := tiff.Open(inMemory(b)); err == nil && h.orientation == 0 {
		h.orientation = uint32(exif.Pages[0].Orientation())
	}
}
