// Package pagecount counts the pages of PDF and TIFF files without drawing them. It reads little of each file, and gives 0 where it cannot tell.
package pagecount

import (
	"io"

	"dengbei/node/internal/render/tiff"
)

// OfTIFF returns the pages of a TIFF file, or 0 if it is damaged.
func OfTIFF(f *io.SectionReader) int {
	t, _ := tiff.Open(f) // what is wrong with it is for the inspection to say
	if t == nil || t.Truncated {
		return 0
	}
	return len(t.Pages)
}
