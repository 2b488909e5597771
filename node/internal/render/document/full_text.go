package document

import (
	"cmp"
	"path"
	"slices"
)

// Scan is what OCR has read on one scanned page of a file.
type Scan struct {
	Index    int      // among the scanned pages of the file and of all that it contains, from 0; in a [Part], among all pages
	Member   string   // the file inside it that has the page, if any
	Page     int      // from 1; of the pictures in an Office file, which one it is
	Lines    []string // from the top down
	Variants []string // other readings of lines
	Legible  bool
}

// Scans says where the text of scanned pages comes from.
type Scans struct {
	Known []Scan
	Part  Part // the zero value reads all
	// Keep gets each other page when Tesseract has read it, and reports whether to go on. If it is nil, they wait.
	Keep func(Scan) (more bool)
	// Claim, unless it is nil, gets the place of each such page first. One for which it reports false is left to another worker.
	Claim func(Scan) bool
}

// scan returns the reading of a scanned page, which is empty if the page waits.
func (x *extractor) scan(doc document, page int) (s Scan, err error) {
	s = Scan{Index: x.result.Scanned, Member: path.Join(x.names...), Page: cmp.Or(x.picture, page+1)}
	if x.result.Ranged { // the same in each part that has the page
		s.Index = page
	}
	x.result.Scanned++
	known := slices.IndexFunc(x.scans.Known, func(k Scan) bool { return k.Index == s.Index && k.Page == s.Page })
	x.result.Waiting, x.result.Unread = x.result.Waiting+1, x.result.Unread+1
	switch {
	case known >= 0:
		s = x.scans.Known[known]
	case x.scans.Keep == nil, x.scans.Claim != nil && !x.scans.Claim(s):
		return s, nil
	default:
		var notes Notes
		img, err := doc.draw(page, ocrPixels, &notes)
		if err != nil {
			return s, err
		}
		notes.Incomplete = notes.Incomplete || lacksPicture(doc, page, img.Pix)
		read, err := x.recognise(img)
		if err != nil {
			return s, err
		}
		s.Lines, s.Variants, s.Legible = read.lines, read.variants, read.legible && !notes.Incomplete && !notes.Truncated
		x.stopped = !x.scans.Keep(s)
	}
	if x.result.Waiting--; s.Legible {
		x.result.Unread--
	}
	return s, nil
}
