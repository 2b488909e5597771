package structure

import (
	"errors"
	"fmt"
)

// A RAW photograph is mostly a TIFF file whose pages are previews. The picture is in a SubIFD (TIFF Technical Note 1), or in a place that only
// the camera's maker documents.

// Tags that lead beyond the pages.
const (
	tiffSubDirectories, tiffExif         = 330, 34665
	tiffPreviewOffset, tiffPreviewLength = 513, 514
	tiffDNGVersion                       = 50706
)

// rawExtensions name the makers' own formats. Unlike DNG, none of them can be shown to be whole.
var rawExtensions = []string{".3fr", ".arw", ".cap", ".cr2", ".crw", ".dcr", ".erf", ".fff", ".iiq", ".k25", ".kdc", ".mef", ".mos", ".mrw", ".nef",
	".nrw", ".orf", ".pef", ".raf", ".raw", ".rw2", ".rwl", ".sr2", ".srf", ".srw", ".x3f"}

const errRawData = noDecoderError("the sensor data of a RAW photograph")

// subDirectories checks what the pages refer to, once all of them were read.
func (t *tiffFile) subDirectories() (left error) {
	if hasExtension(t.Name, rawExtensions) {
		left = errRawData
	}
	seen := map[int64]bool{0: true}
	for i := 0; i < len(t.below); i++ {
		at := t.below[i]
		if seen[at] {
			continue
		}
		if seen[at] = true; len(seen) > maxPages {
			return errTooMany
		}
		page, next, err := t.directory(at)
		if err == nil && (page[tiffStripOffsets] != nil || page[tiffTileOffsets] != nil) {
			t.below = append(t.below, next)
			err = t.page(page)
		}
		switch {
		case err == nil:
		case errors.As(err, new(noDecoderError)):
			left = err
		case t.dng, errors.Is(err, errTIFFCut):
			return fmt.Errorf("TIFF SubIFD: %w", err)
		default: // makers bend the rules of TIFF
			left = errRawData
		}
	}
	// Programs that rewrite a plain TIFF file leave stale offsets in the tags that they do not know.
	if t.overhang && (t.dng || len(t.below) > 0) {
		return errTIFFCut
	}
	return left
}

// noteReferences keeps what a directory says of other places in the file.
func (t *tiffFile) noteReferences(p tiffPage) {
	t.dng = t.dng || p[tiffDNGVersion] != nil
	if t.below = append(t.below, p[tiffSubDirectories]...); t.dng {
		t.below = append(t.below, p[tiffExif]...)
	}
	t.overhang = t.overhang || p.value(tiffPreviewOffset, 0)+p.value(tiffPreviewLength, 0) > t.Size
}

// liesBeyond reports a directory entry whose value does not end within the file.
func (t *tiffFile) liesBeyond(entry []byte) bool {
	sizes := [...]int64{1: 1, 2: 1, 3: 2, 4: 4, 5: 8, 6: 1, 7: 1, 8: 2, 9: 4, 10: 8, 11: 4, 12: 8, 13: 4, 16: 8, 17: 8, 18: 8} // by type
	kind := t.number(entry[2:4])
	if kind >= int64(len(sizes)) {
		return false
	}
	size := sizes[kind] * min(t.number(entry[4:4+t.wide]), 1<<56)
	return size > t.wide && t.number(entry[4+t.wide:])+size > t.Size
}
