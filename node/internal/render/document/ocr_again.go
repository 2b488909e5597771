package document

import (
	"image"
	"slices"
	"strings"
)

// redness is by how much red exceeds green in the ink of a stamp.
const redness = 60

// passage is a line or a part of one, cut out to be read again.
type passage struct {
	strip  *image.Gray
	partOf *ocrLine // nil for a whole line
}

// readAgain returns readings of the lines that were not read well, from the top down. A passage that stays in doubt is also read
// condensed, where Tesseract makes other mistakes.
func (e *Engine) readAgain(page *image.RGBA, first []ocrLine) (more []ocrLine, err error) {
	for _, p := range unreadPassages(page, first) {
		for _, eighths := range []int{0, -1} {
			strip := p.strip
			if eighths != 0 {
				strip = widen(strip, eighths)
			}
			read, err := e.ocr(segmentRawLine, strip)
			if err != nil {
				return nil, err
			}
			settled := false
			for _, l := range read {
				if l.box = strip.Rect; p.partOf != nil {
					l.text = p.partOf.with(l.text, p.strip.Rect)
				}
				settled = len(l.doubts) == 0 && !l.mayBeMarked()
				more = append(more, l)
			}
			if settled {
				break
			}
		}
	}
	return more, nil
}

// mayBeMarked reports a line with a character of a secrecy mark. Such a line gets every reading, and whole.
func (l ocrLine) mayBeMarked() bool { return strings.ContainsAny(l.text, "绝秘密★") }

// with returns the line with another reading of the part in a box. By itself, the 秘密 of 保守国家秘密 would pass for a secrecy mark.
func (l ocrLine) with(part string, box image.Rectangle) string {
	line, other := []rune(l.text), []rune(part)
	expected := len(line) * (box.Min.X - l.box.Min.X) / l.box.Dx()
	at, best := 0, -len(line)
	for start := range line {
		score := -max(start-expected, expected-start)
		for i, r := range other {
			if start+i < len(line) && line[start+i] == r {
				score += 3 // a character that agrees outweighs so many of distance
			}
		}
		if score > best {
			at, best = start, score
		}
	}
	return string(line[:at]) + part + string(line[min(at+len(other), len(line)):])
}

// unreadPassages cuts out what was not read well on a page, from the top down.
func unreadPassages(page *image.RGBA, read []ocrLine) (passages []passage) {
	const shortLine, maxLines = 4, 200
	img := grey(page)
	paper := medianOf(img)
	for _, l := range read {
		box := l.box.Inset(-2).Intersect(img.Rect)
		for y := box.Min.Y; y < box.Max.Y && len(l.doubts) == 0 && l.chars > shortLine; y++ {
			for x := box.Min.X; x < box.Max.X; x++ {
				if c := page.RGBAAt(x, y); int(c.R)-int(c.G) < redness { // a stamp may lie across the line
					img.Pix[img.PixOffset(x, y)] = paper
				}
			}
		}
	}

	strokes := strokesOf(img, paper)
	lines := slices.DeleteFunc(groupIntoLines(strokes), func(b image.Rectangle) bool { return b.Dy() < minCharPixels || 2*b.Dx() <= 3*b.Dy() })
	for _, box := range lines[:min(len(lines), maxLines)] {
		i := slices.IndexFunc(read, func(l ocrLine) bool { return l.isProseIn(box) })
		if i < 0 {
			passages = append(passages, passage{strip: cutStrip(img, box, paper)})
			continue
		}
		for _, part := range read[i].doubtfulParts(box, strokes) {
			passages = append(passages, passage{cutStrip(img, part, paper), &read[i]})
		}
	}
	return passages
}

// isProseIn reports whether l is a long line that accounts for all ink in a box, so that only its doubtful words need another reading.
func (l ocrLine) isProseIn(box image.Rectangle) bool {
	slack := -min(box.Dy(), l.box.Dy()) / 2
	return l.chars > shortChars && len(l.doubts) > 0 && l.reaches(goodConfidence) && !l.mayBeMarked() &&
		!strings.Contains(l.text, "\t") && box.In(l.box.Inset(slack)) && l.box.In(box.Inset(slack))
}

// doubtfulParts returns the boxes of the strokes in and around the doubtful words of a line.
func (l ocrLine) doubtfulParts(line image.Rectangle, strokes []image.Rectangle) (parts []image.Rectangle) {
	reach := line.Dx() / l.chars * 3 / 2 // Tesseract needs context, and misplaces words by up to a character
	for _, word := range l.doubts {
		around := image.Rect(word.Min.X-reach, line.Min.Y, word.Max.X+reach, line.Max.Y)
		var part image.Rectangle
		for _, s := range strokes {
			if s.In(line) && s.Overlaps(around) {
				part = part.Union(s)
			}
		}
		if last := len(parts) - 1; last >= 0 && parts[last].Overlaps(part) {
			parts[last] = parts[last].Union(part)
		} else if !part.Empty() {
			parts = append(parts, part)
		}
	}
	return parts
}
