// Package ppocr reads a page with two models of PP-OCR: one finds its lines, and the other reads each of them.
package ppocr

import (
	"image"
	"slices"
)

// Model takes the blue, green and red planes of one picture.
type Model func(planes []float32, width, height int) ([]float32, error)

// Reader reads one page at a time.
type Reader struct {
	detector, recogniser Model
	alphabet             []string // by the recogniser's classes
	levels               []int    // the classes that make a secrecy level before 密
}

// NewReader takes the models, and the characters of the recogniser's dictionary.
func NewReader(detector, recogniser Model, characters []string) *Reader {
	alphabet := slices.Concat([]string{""}, characters, []string{" "})
	if i := slices.Index(alphabet, "丨"); i >= 0 { // on a page it is the rule of a table
		alphabet[i] = "|"
	}
	return &Reader{detector, recogniser, alphabet, levelClasses(alphabet)}
}

// Scope says how much of a page is read.
type Scope string

// The scopes.
const (
	WholePage Scope = "page"
	Head      Scope = "head" // the top third and all short lines, where a secrecy mark stands
)

// Text is what a page says.
type Text struct {
	Lines    []string `json:"lines"`              // in the order of reading, with a tab between the cells of a row
	Variants []string `json:"variants,omitempty"` // other readings of lines
	Legible  bool     `json:"legible"`            // it is blank, or most of it was read
}

// The recogniser gives clean print a confidence of nearly 1, and a line that is upside down about 0.6.
const (
	sureConfidence = 0.9
	poorConfidence = 0.6
)

// page is the work on one picture.
type page struct {
	*Reader
	picture   *pyramid
	scope     Scope
	scale     float64 // at which its lines were found
	direction vector  // in which most of them run
}

// Read reads a page, however it is turned.
func (r *Reader) Read(img *image.RGBA, scope Scope) (Text, error) {
	p := &page{Reader: r, picture: newPyramid(img), scope: scope}
	boxes, err := p.findLines()
	if err != nil {
		return Text{}, err
	}
	if p.direction, err = p.findDirection(boxes); err != nil {
		return Text{}, err
	}
	if boxes, err = p.findSlantingLines(boxes); err != nil {
		return Text{}, err
	}

	lines, err := p.readLines(boxes)
	if err != nil || isHopeless(lines) {
		return Text{}, err
	}
	stamps, err := p.readStamps(lines)
	if err != nil {
		return Text{}, err
	}

	ticked := p.readCheckBoxes(lines)
	text := Text{Legible: p.isLegible(lines), Variants: append(ticked, marksOf(slices.Concat(lines, stamps))...)}
	lines, stamps = slices.DeleteFunc(lines, line.isPoor), slices.DeleteFunc(stamps, line.isPoor)
	text.Lines = inReadingOrder(lines, p.direction)
	for _, l := range lines {
		text.Variants = append(text.Variants, l.variants...)
	}
	for _, l := range stamps {
		text.Variants = slices.Concat(text.Variants, []string{l.text}, l.variants)
	}
	return text, nil
}

func (p *page) readLines(boxes []box) (lines []line, _ error) {
	for _, b := range boxes {
		if !p.inScope(b) {
			continue
		}

		l, err := p.readAnyWay(b, inColour)
		if err == nil {
			l, err = p.readBeneathStamp(l)
		}
		if err != nil {
			return nil, err
		}
		if lines = append(lines, l); isHopeless(lines) {
			break
		}
	}
	return lines, nil
}

// isHopeless reports noise or a texture, in which the detector sees thousands of lines.
func isHopeless(lines []line) bool {
	const enough = 80
	if len(lines) != enough {
		return false
	}
	sure := slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return !l.isSure() })
	return len(sure) < enough/10
}

func (p *page) inScope(b box) bool {
	const shortLine = 10 // times its height
	down, whole := p.direction.clockwise(), p.picture.bounds()
	belowMiddle := b.centre.minus(whole.centre).dot(down)
	return p.scope == WholePage || b.length <= shortLine*b.height || belowMiddle < -whole.extent(down)/6
}

// isLegible goes by the length of lines. It leaves out the shortest, since a speck or a hole for binding may pass for a character, and
// what shows through from the other side. A page that is all black has failed to be drawn.
func (p *page) isLegible(lines []line) bool {
	if len(lines) == 0 {
		return !p.isBlack()
	}

	var all, poor float64
	for _, l := range lines {
		if l.length < 3*l.height || l.isPoor() && p.isFaint(l.box) {
			continue
		}
		if all += l.length; l.isPoor() {
			poor += l.length
		}
	}
	return poor <= all/2
}
