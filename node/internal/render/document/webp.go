package document

import (
	"bytes"
	"encoding/binary"
	"image"
	"io"
	"iter"
	"slices"

	"golang.org/x/image/webp"
)

const webpHeadBytes = 12

func isWebP(head []byte) bool {
	return len(head) >= webpHeadBytes && string(head[:4]) == "RIFF" && string(head[8:12]) == "WEBP"
}

// decodeWebP returns the image as stored, or the first frame of an animation.
func decodeWebP(content *io.SectionReader) (image.Image, error) {
	b, err := readWhole(fromStart(content), content.Size())
	if err != nil {
		return nil, err
	}
	b = stillWebP(b)

	c, err := webp.DecodeConfig(bytes.NewReader(b))
	if err == nil {
		err = checkSize(c)
	}
	if err != nil {
		return nil, err
	}

	img, err := webp.Decode(bytes.NewReader(b))
	switch lossy := img.(type) {
	case *image.YCbCr:
		expandRange(lossy)
	case *image.NYCbCrA:
		expandRange(&lossy.YCbCr)
	}
	return img, err
}

// stillWebP returns the first frame of an animation as a file of its own, since package webp reads no animation (RFC 9649, 2.7.1.1).
func stillWebP(b []byte) []byte {
	const sizeAt, sizeEnd, frameHeadBytes, hasAlpha = 6, 12, 16, 0x10
	for kind, chunk := range webpChunks(inMemory(b)) {
		if kind != "ANMF" || chunk.Size() < frameHeadBytes {
			continue
		}
		_, at, size := chunk.Outer()
		frame := b[at : at+size]

		flags := []byte{0, 0, 0, 0}
		if bytes.HasPrefix(frame[frameHeadBytes:], []byte("ALPH")) {
			flags[0] = hasAlpha
		}
		form := slices.Concat([]byte("WEBPVP8X\x0A\x00\x00\x00"), flags, frame[sizeAt:sizeEnd], frame[frameHeadBytes:])
		return append(binary.LittleEndian.AppendUint32([]byte("RIFF"), uint32(len(form))), form...)
	}
	return b
}

// expandRange converts the levels of video, which lossy WebP uses, to those of JPEG, which package image assumes. White paper is grey without it.
func expandRange(img *image.YCbCr) {
	var luma, chroma [256]uint8
	for level := range 256 {
		luma[level] = uint8(min(max((level-16)*255/219, 0), 255))
		chroma[level] = uint8(min(max((level-128)*255/224+128, 0), 255))
	}

	for i, level := range img.Y {
		img.Y[i] = luma[level]
	}
	for i := range img.Cb {
		img.Cb[i], img.Cr[i] = chroma[img.Cb[i]], chroma[img.Cr[i]]
	}
}

// readWebP goes through the whole file, because Exif follows the pixels.
func (h *imageHeader) readWebP(content *io.SectionReader) {
	frames := 0
	for kind, chunk := range webpChunks(content) {
		switch kind {
		case "ANMF":
			frames++
		case "EXIF":
			exif, _ := readHead(chunk, chunk.Size(), 1<<20)            // an image is of use without it
			h.readExif(bytes.TrimPrefix(exif, []byte("Exif\x00\x00"))) // some writers keep the prefix of JPEG
		}
	}
	h.animated = frames > 1
}

// webpChunks returns the type and the content of each chunk that is whole.
func webpChunks(content *io.SectionReader) iter.Seq2[string, *io.SectionReader] {
	return func(yield func(string, *io.SectionReader) bool) {
		for at := int64(webpHeadBytes); ; {
			var head [8]byte
			n, _ := content.ReadAt(head[:], at)
			start, size := at+int64(len(head)), int64(binary.LittleEndian.Uint32(head[4:]))
			if n < len(head) || start+size > content.Size() || !yield(string(head[:4]), io.NewSectionReader(content, start, size)) {
				return
			}
			at = start + size + size%2
		}
	}
}
