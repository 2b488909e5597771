package document

import (
	"bytes"
	"encoding/binary"
	"image"
	"io"
	"iter"
	"slices"

	"github.com/gen2brain/h265/heic"
)

// isHEIC reports a HEIF file (ISO/IEC 23008-12) that may hold HEVC. AVIF has the same container, and no decoder here.
func isHEIC(head []byte) bool {
	const brandBytes = 4
	if len(head) < 8 || string(head[4:8]) != "ftyp" {
		return false
	}
	end := int64(binary.BigEndian.Uint32(head))
	if hasContent := end >= 8 && end < int64(len(head)); !hasContent {
		return false
	}

	hasBrand := func(brands ...string) bool {
		for brand := range slices.Chunk(head[8:end], brandBytes) {
			if slices.Contains(brands, string(brand)) {
				return true
			}
		}
		return false
	}
	return hasBrand("heic", "heix", "heim", "heis", "hevc", "hevx") || (hasBrand("mif1", "msf1") && !hasBrand("avif", "avis"))
}

// decodeHEIC returns the primary image, upright. The container says how it is turned; its Exif tag only repeats that.
func decodeHEIC(content *io.SectionReader) (image.Image, error) {
	c, err := heic.DecodeConfig(fromStart(content))
	if err == nil {
		err = checkSize(c)
	}
	if err != nil {
		return nil, err
	}

	// The coded frames may be larger than the container says.
	return heic.Decode(fromStart(content), heic.Options{AutoRotate: true, FrameSizeLimit: maxImagePixels})
}

// hasSeveralImages reports a HEIF file with a sequence, or with another image beside the primary one. Tiles, thumbnails, and maps of depth
// or brightness do not count.
func hasSeveralImages(content *io.SectionReader) bool {
	const versionBytes = 4
	var items heifItems
	for kind, box := range boxes(content) {
		switch kind {
		case "moov":
			return true
		case "meta":
			items.read(io.NewSectionReader(box, versionBytes, box.Size()-versionBytes))
		}
	}
	return slices.ContainsFunc(items.images, func(id uint32) bool { return id != items.primary && !items.parts[id] })
}

// heifItems is what a meta box says of the images in a file, by their IDs.
type heifItems struct {
	primary uint32
	images  []uint32        // except hidden ones
	parts   map[uint32]bool // images that only serve another
}

func (h *heifItems) read(meta *io.SectionReader) {
	h.parts = map[uint32]bool{}
	for kind, box := range boxes(meta) {
		if kind != "pitm" && kind != "iinf" && kind != "iref" {
			continue
		}
		b := boxBytes(box)
		version, _ := b.takeVersion()
		isWide := version > 0

		switch kind {
		case "pitm":
			h.primary = b.takeNumber(isWide)
		case "iinf":
			b.takeNumber(isWide) // the count
			for _, entry := range boxes(inMemory(b)) {
				h.readEntry(boxBytes(entry))
			}
		case "iref":
			for relation, reference := range boxes(inMemory(b)) {
				h.readReference(relation, boxBytes(reference), isWide)
			}
		}
	}
}

func (h *heifItems) readEntry(b boxData) {
	const hidden = 1
	version, flags := b.takeVersion()
	id := b.takeNumber(version > 2)
	b.takeNumber(false) // its protection

	isImage := slices.ContainsFunc([]string{"hvc1", "hvc2", "av01", "avc1", "jpeg", "unci", "grid", "iden", "iovl"}, func(kind string) bool {
		return bytes.HasPrefix(b, []byte(kind))
	})
	if isImage && flags&hidden == 0 {
		h.images = append(h.images, id)
	}
}

func (h *heifItems) readReference(relation string, b boxData, isWide bool) {
	from := b.takeNumber(isWide)
	switch relation {
	case "thmb", "auxl":
		h.parts[from] = true
	case "dimg", "base":
		for b.takeNumber(false); len(b) > 0; { // after the count
			h.parts[b.takeNumber(isWide)] = true
		}
	}
}

// boxes returns the type and the content of each box (ISO/IEC 14496-12, 4.2), as far as they can be read.
func boxes(r *io.SectionReader) iter.Seq2[string, *io.SectionReader] {
	return func(yield func(string, *io.SectionReader) bool) {
		const toTheEnd, extended = 0, 1
		for at := int64(0); ; {
			var head [16]byte
			n, _ := r.ReadAt(head[:], at) // the last box may be shorter
			size, headBytes := int64(binary.BigEndian.Uint32(head[:])), int64(8)
			switch size {
			case toTheEnd:
				size = r.Size() - at
			case extended:
				size, headBytes = int64(binary.BigEndian.Uint64(head[8:])), 16
			}

			isWhole := int64(n) >= headBytes && size >= headBytes && size <= r.Size()-at
			if !isWhole || !yield(string(head[4:8]), io.NewSectionReader(r, at+headBytes, size-headBytes)) {
				return
			}
			at += size
		}
	}
}

// boxData is the unread part of a box. Beyond its end, all numbers are 0.
type boxData []byte

func boxBytes(box *io.SectionReader) boxData {
	b, _ := readHead(box, box.Size(), 1<<20) // the decoder reports damage
	return b
}

// takeNumber reads 16 bits, or 32 if isWide.
func (b *boxData) takeNumber(isWide bool) uint32 {
	size := 2
	if isWide {
		size = 4
	}

	var number [4]byte
	*b = (*b)[copy(number[len(number)-size:], *b):]
	return binary.BigEndian.Uint32(number[:])
}

func (b *boxData) takeVersion() (version, flags uint32) {
	both := b.takeNumber(true)
	return both >> 24, both & 0xFFFFFF
}
