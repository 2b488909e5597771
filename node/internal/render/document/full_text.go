package document

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// Scan is what OCR has read on one scanned page of a file.
type Scan struct {
	Index    int      // among the scanned pages of the file and of all that it contains, from 0; in a [Part], among all pages
	Member   string   // the file inside it that has the page, if any
	Page     int      // from 1; of the pictures in an Office file, which one it is
	Lines    []string // from the top down
	Variants []string // other readings of lines
	Legible  bool
	Engine   string // that has read it: [PPOCREngine], or none for Tesseract
}

// Scans says where the text of scanned pages comes from.
type Scans struct {
	Known []Scan // in the order of their Index
	Part  Part   // the zero value reads all
	// Keep gets each page that is not known, or only from Tesseract while a better engine is there, when OCR has read it. It reports
	// whether to go on. If it is nil, they wait.
	Keep func(Scan) (more bool)
	// Claim, unless it is nil, gets the place of each such page first. One for which it reports false is left to another worker.
	Claim func(Scan) bool
}

// scan returns the reading of a scanned page, which is empty if the page waits.
func (x *extractor) scan(doc document, page int, shown account) (s Scan, err error) {
	s = Scan{Index: x.result.Scanned, Member: path.Join(x.names...), Page: cmp.Or(x.picture, page+1)}
	if x.result.Ranged { // the same in each part that has the page
		s.Index = page
	}
	x.result.Scanned++

	s, isKnown := x.takeKnown(s)
	isWanted := !isKnown || s.Engine == "" && x.hasPPOCR()
	if isWanted && x.scans.Keep != nil && (x.scans.Claim == nil || x.scans.Claim(s)) {
		if err = x.readInto(&s, doc, page, shown); err == nil {
			isKnown, x.stopped = true, !x.scans.Keep(s)
		}
	}

	if !isKnown {
		x.result.Waiting++
	} else if s.Engine == "" {
		x.result.ByTesseract++
	}
	if !s.Legible || shown.hasOpenChoice(slices.Concat(s.Lines, s.Variants)...) {
		x.result.Unread++
	}
	return s, err
}

// takeKnown returns the known reading of a page, or else its place. A release that took fewer pages for scans has given it a lower
// index. The index still tells apart the pages of members that have the same name.
func (x *extractor) takeKnown(place Scan) (_ Scan, isKnown bool) {
	isTaken := false
	for i, k := range x.scans.Known {
		if k.Page == place.Page && k.Member == place.Member && k.Index <= place.Index && !x.usedKnown[i] {
			x.usedKnown[i] = true
			return k, true
		}
		isTaken = isTaken || k.Page == place.Page && k.Index == place.Index
	}

	if isTaken { // an officer's answer about that page must not count for this one
		place.Index = -2 - place.Index
	}
	return place, false
}

// readInto has OCR read a page. Of one that has its text already it reads only the head.
func (x *extractor) readInto(s *Scan, doc document, page int, shown account) (err error) {
	var notes Notes
	var read reading
	if shown.isTranscribed() {
		var head string
		head, err = x.readHead(doc, page, shown, &notes)
		read = reading{variants: strings.FieldsFunc(head, func(r rune) bool { return r == '\n' }), legible: true}
	} else {
		read, err = x.readPage(doc, page, x.picture > 0, &notes)
	}
	if err != nil {
		return err
	}

	if !read.legible { // what an earlier engine has made of it stays searchable
		read.variants = slices.Concat(read.variants, s.Lines, s.Variants)
	}
	s.Lines, s.Variants, s.Engine = read.lines, read.variants, EngineOf(x.cfg.OCR)
	s.Legible = (read.legible || s.Legible) && !shown.undrawn && !notes.lacksSomething()
	return nil
}
