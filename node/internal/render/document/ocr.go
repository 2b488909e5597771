package document

import (
	"image"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Tesseract gives upright print a confidence of about 90, and the same page upside down about 20.
const (
	sureConfidence = 85
	goodConfidence = 70
	poorConfidence = 40
)

// ocrLine is a line that Tesseract has read.
type ocrLine struct {
	text       string
	box        image.Rectangle
	chars, sum int               // sum is of the characters' confidences
	doubts     []image.Rectangle // the words with a low confidence
}

func (l ocrLine) reaches(confidence int) bool { return l.sum >= confidence*l.chars }

// recognise reads a page with Tesseract. Its layout analysis drops or garbles short lines, stamps and table cells, so what it has not read well is
// cut out and read again line by line.
func (e *Engine) recognise(page *image.RGBA) (r reading, err error) {
	page, lines, err := e.readUpright(deskew(page))
	blank := err == nil && len(lines) == 0 && !removeGrain(page)
	if err == nil && len(lines) == 0 && !blank { // Tesseract may have taken the grain of the paper for ink
		page, lines, err = e.readUpright(page)
	}
	if err != nil {
		return r, err
	}
	more, err := e.readAgain(page, lines)
	if err != nil {
		return r, err
	}
	for _, l := range more {
		overlaps := func(old ocrLine) bool { return old.box.Overlaps(l.box) }
		switch {
		case !l.reaches(poorConfidence), slices.ContainsFunc(lines, func(old ocrLine) bool { return overlaps(old) && old.text == l.text }):
		case slices.ContainsFunc(lines, overlaps):
			r.variants = slices.Compact(append(r.variants, l.text))
		default:
			at := slices.IndexFunc(lines, func(old ocrLine) bool {
				middle := l.box.Min.Y + l.box.Dy()/2
				return old.box.Min.Y > middle || old.box.Max.Y > middle && old.box.Min.X > l.box.Max.X
			})
			if at < 0 {
				at = len(lines)
			}
			lines = slices.Insert(lines, at, l)
		}
	}
	var all ocrLine
	for _, l := range lines {
		r.lines, all.chars, all.sum = append(r.lines, l.text), all.chars+l.chars, all.sum+l.sum
	}
	r.legible = blank || all.chars > 0 && all.reaches(poorConfidence)
	return r, nil
}

// readUpright turns a page until it reads well. Tesseract's own orientation detection fails on pages with few lines.
func (e *Engine) readUpright(page *image.RGBA) (upright *image.RGBA, lines []ocrLine, err error) {
	orientations, err := e.likelyOrientations(page)
	if err != nil {
		return nil, nil, err
	}
	best := -1
	for _, orientation := range orientations {
		turned := orient(page, orientation)
		read, err := e.ocr(segmentPage, grey(turned))
		if err != nil {
			return nil, nil, err
		}
		var all ocrLine
		score := 0
		for _, l := range read {
			if l.box.Dy() > l.box.Dx() { // Tesseract reads lines that run downwards, but not in their order
				l.sum = l.sum * 2 / 3
			}
			all.chars, all.sum = all.chars+l.chars, all.sum+l.sum
			score += max(0, l.sum-poorConfidence*l.chars)
		}
		if score > best {
			best, upright, lines = score, turned, read
		}
		if score == best && all.reaches(goodConfidence) && (all.chars > 0 || orientations[0] == 1 && orientation == 1) {
			break
		}
	}
	return upright, lines, nil
}

// likelyOrientations returns the four orientations of a page. The first is that in which a few characters from its middle are legible, or else
// the present one.
func (e *Engine) likelyOrientations(page *image.RGBA) ([]uint32, error) {
	all, middle := []uint32{1, 6, 8, 3}, middleOf(page)
	for i, orientation := range all {
		strip := sampleLine(grey(orient(middle, orientation)))
		if strip == nil {
			continue
		}
		read, err := e.ocr(segmentRawLine, strip)
		if err != nil {
			return nil, err
		}
		if len(read) > 0 && read[0].chars >= sampleChars-1 && read[0].reaches(poorConfidence) {
			return slices.Concat(all[i:i+1], all[:i], all[i+1:]), nil
		}
	}
	return all, nil
}

// parseTSV reads Tesseract's table of lines and words. A wide gap in a line becomes a tab.
func parseTSV(tsv string) (lines []ocrLine) {
	const level, left, top, width, height, confidence, text = 0, 6, 7, 8, 9, 10, 11
	const lineLevel, wordLevel = "4", "5"
	end := 0 // of the word before
	for row := range strings.Lines(tsv) {
		cells := strings.Split(row, "\t")
		if len(cells) <= text {
			continue
		}
		number := func(column int) int { n, _ := strconv.ParseFloat(cells[column], 64); return int(n) }
		box := image.Rect(0, 0, number(width), number(height)).Add(image.Pt(number(left), number(top)))
		if cells[level] == lineLevel {
			lines, end = append(lines, ocrLine{box: box}), 0
		}
		word := strings.TrimSpace(cells[text])
		if cells[level] != wordLevel || word == "" || len(lines) == 0 {
			continue
		}
		l, chars := &lines[len(lines)-1], utf8.RuneCountInString(word)
		last, _ := utf8.DecodeLastRuneInString(l.text)
		first, _ := utf8.DecodeRuneInString(word)
		switch gap := box.Min.X - end; {
		case l.text != "" && gap > 3*l.box.Dy():
			l.text += "\t"
		case unicode.IsDigit(last) && unicode.IsDigit(first) && gap < l.box.Dy()/2: // Tesseract splits long numbers
		case last < utf8.RuneSelf && first < utf8.RuneSelf:
			l.text += " "
		}
		if number(confidence) < sureConfidence {
			l.doubts = append(l.doubts, box)
		}
		l.text, l.chars, l.sum, end = l.text+word, l.chars+chars, l.sum+chars*number(confidence), max(end, box.Max.X)
	}
	return slices.DeleteFunc(lines, func(l ocrLine) bool { return l.chars == 0 })
}
