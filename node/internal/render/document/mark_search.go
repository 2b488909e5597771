package document

import (
	"cmp"
	"image"
	"regexp"
	"slices"
	"strings"
)

// Tesseract takes some milliseconds for each character, so a page is searched for contours like 密 first, and only the best are read.
// Likenesses are those of [likenessOf].
const (
	sureLikeness   = 0.70 // hardly another character has it
	goodLikeness   = 0.62 // few have it
	leastLikeness  = 0.58 // with the bonus; hardly a 密 has less
	maxDoubtful    = 3    // contours below goodLikeness that are read on a page
	maxRead        = 24
	maxContours    = 20_000 // that are compared in one view: a photograph has any number
	maxMarkStrokes = 6000   // the largest; a page of print has half as many
	shortChars     = 10
)

// view is the ink of a page, turned by quarters about its origin. All boxes are in the turned coordinates.
type view struct {
	ink      *image.Gray
	quarters int
	strokes  []image.Rectangle
}

// candidate is a character that may be 密.
type candidate struct {
	*view
	box      image.Rectangle
	likeness float64
	bonus    float64 // for a short line, which a mark mostly is
}

// markLines returns the lines with 密 that are short or in the top third of a page, whichever side is its top.
func (e *Engine) markLines(inks []*image.Gray) (string, error) {
	var found []candidate
	for _, ink := range inks {
		strokes := strokesOf(ink, white)
		for quarters := range 4 {
			v := &view{ink: ink, quarters: quarters}
			for _, box := range strokes[:min(len(strokes), maxMarkStrokes)] {
				v.strokes = append(v.strokes, turn(box, quarters))
			}
			found = append(found, v.candidates()...)
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return cmp.Compare(b.likeness+b.bonus, a.likeness+a.bonus) })
	var read []candidate
	var lines []string
	doubtful := 0
	for _, c := range found {
		if slices.ContainsFunc(read, func(old candidate) bool { return old.view == c.view && old.box.Overlaps(c.box.Inset(c.box.Dy()/3)) }) {
			continue
		}
		if c.likeness < goodLikeness {
			doubtful++
		}
		if c.likeness < goodLikeness && doubtful > maxDoubtful || len(read) == maxRead {
			continue
		}
		more, err := e.readCandidate(&c)
		if err != nil {
			return "", err
		}
		read, lines = append(read, c), append(lines, more...)
	}
	return strings.Join(lines, "\n"), nil
}

var (
	levelWord = regexp.MustCompile(`[绝机秘涉]密`)
	lookalike = regexp.MustCompile(`([绝机秘涉])[蜜窗宓窜]`)
)

// readCandidate reads a candidate with the character before it. If that may be a level, its box becomes its line, which is read in
// three widths: Tesseract makes other mistakes in each.
func (e *Engine) readCandidate(c *candidate) (texts []string, err error) {
	read := func(strip *image.Gray) (l ocrLine) {
		var lines []ocrLine
		if err == nil {
			lines, err = e.ocr(segmentRawLine, strip)
		}
		if len(lines) > 0 {
			l = lines[0]
		}
		l.text = lookalike.ReplaceAllString(l.text, "${1}密")
		return l
	}
	size, line := c.box.Dy(), c.box
	foreign := func(b image.Rectangle) bool { // a larger letterhead or title may have joined its line
		return b.Dy() > size*3/2 || b.Min.Y > c.box.Max.Y+size || b.Max.Y < c.box.Min.Y-size
	}
	for _, l := range groupIntoLines(slices.DeleteFunc(slices.Clone(c.strokes), foreign)) {
		if l.Overlaps(c.box.Inset(size / 3)) {
			line = line.Union(l)
		}
	}
	short, sure := line.Dx() <= shortChars*size, c.likeness >= sureLikeness
	if !short || !sure {
		around := c.box.Union(c.box.Sub(image.Pt(size*5/4, 0)))
		if line.Dx() < 4*size {
			around = around.Union(line)
		}
		first := read(c.strip(around))
		confirmed := strings.Contains(first.text, "密") || short && strings.ContainsAny(first.text, "绝机秘")
		if otherWord := confirmed && !short && first.reaches(goodConfidence) && !levelWord.MatchString(first.text); otherWord || !sure && !confirmed {
			return nil, err
		}
	}
	if line.Dx() < size*3/2 { // it may be written downwards
		texts = append(texts, read(c.strip(image.Rect(line.Min.X, line.Min.Y-2*size, line.Max.X, line.Min.Y-2))).text)
	}
	if line.Min.X > c.box.Min.X-size/2 { // the level's first character may stand apart
		line.Min.X -= 5 * size
	}
	strip := c.strip(line)
	if texts = append(texts, read(strip).text); short || !levelWord.MatchString(texts[0]) && strings.Contains(texts[0], "密级") {
		texts = append(texts, read(widen(strip, -1)).text, read(widen(strip, 1)).text)
	}
	c.box = line
	return slices.Compact(slices.DeleteFunc(texts, func(s string) bool { return s == "" })), err
}

// turn turns a box clockwise about the origin.
func turn(box image.Rectangle, quarters int) image.Rectangle {
	for range quarters % 4 {
		box = image.Rect(-box.Max.Y, box.Min.X, -box.Min.Y, box.Max.X)
	}
	return box
}

// column is from where to where a column of pixels has ink. It has none if top is not above bottom.
type column struct{ top, bottom int }

// cut copies a box with a white margin, and measures its columns.
func (v *view) cut(box image.Rectangle) (*image.Gray, []column) {
	img := whiteImage(box.Inset(-box.Dy() / 8))
	columns := slices.Repeat([]column{{box.Max.Y, box.Min.Y}}, box.Dx())
	offset := func(x, y int) int {
		p := turn(image.Rect(x, y, x+1, y+1), 4-v.quarters).Min
		return v.ink.PixOffset(p.X, p.Y)
	}
	inside, right := box.Intersect(turn(v.ink.Rect, v.quarters)), offset(1, 0)-offset(0, 0)
	for y := inside.Min.Y; y < inside.Max.Y; y++ {
		for x, from, to := inside.Min.X, offset(inside.Min.X, y), img.PixOffset(inside.Min.X, y); x < inside.Max.X; x, from, to = x+1, from+right, to+1 {
			if img.Pix[to] = v.ink.Pix[from]; img.Pix[to] < inkShade {
				c := &columns[x-box.Min.X]
				c.top, c.bottom = min(c.top, y), y+1
			}
		}
	}
	return img, columns
}

// candidates compares with 密 whatever is about square and lies between two gaps of a line. Where characters touch, any column may be a gap.
func (v *view) candidates() (found []candidate) {
	page, contours := turn(v.ink.Rect, v.quarters), 0
	for _, line := range groupIntoLines(v.strokes) {
		size := line.Dy()
		lone := 2*line.Dx() < 3*size // from the side, each character of a page is a line
		inHead := line.Min.Y <= page.Min.Y+max(page.Dy(), pagePixels)/3
		if !inHead && (lone || line.Dx() > shortChars*size) || size < minCharPixels || size > max(page.Dx(), page.Dy(), pagePixels)/8 {
			continue
		}
		bonus := 0.05
		if !lone {
			bonus = min(0.5*float64(size)/float64(line.Dx()), 0.2)
		}
		img, columns := v.cut(line)
		parts := splitAtGaps(columns, line)
		for i, box := range parts {
			for _, part := range parts[i:] {
				if box = box.Union(part); 3*box.Dx() > 4*size || contours == maxContours {
					break
				}
				if box.Dy() < max(minCharPixels, size/4) || 3*box.Dx() > 4*box.Dy() || 3*box.Dx() < 2*box.Dy() {
					continue
				}
				contours++
				if likeness := likenessOf(contourOf(img, box)); likeness+bonus >= leastLikeness {
					found = append(found, candidate{v, box, likeness, bonus})
				}
			}
		}
	}
	return found
}

// splitAtGaps returns the boxes of the runs of inked columns, and cuts a run that is wider than a character into slices.
func splitAtGaps(columns []column, line image.Rectangle) (parts []image.Rectangle) {
	for x := 0; x < len(columns); x++ {
		run := slices.IndexFunc(columns[x:], func(c column) bool { return c.top >= c.bottom })
		if run < 0 {
			run = len(columns) - x
		}
		slice := run
		if 10*run > 11*line.Dy() {
			slice = line.Dy() / 6
		}
		for i, c := range columns[x : x+run] {
			if i%slice == 0 {
				parts = append(parts, image.Rectangle{})
			}
			parts[len(parts)-1] = parts[len(parts)-1].Union(image.Rect(line.Min.X+x+i, c.top, line.Min.X+x+i+1, c.bottom))
		}
		x += run
	}
	return parts
}

// strip cuts out a line for Tesseract: level, with its gaps narrowed, and with the margin that reads best.
func (c candidate) strip(line image.Rectangle) *image.Gray {
	img, columns := c.cut(line.Inset(-1))
	var n, sx, sy, sxx, sxy float64 // the least-squares line through the middles of the taller columns
	for i, col := range columns {
		if x, y := float64(i), float64(col.top+col.bottom)/2; 2*(col.bottom-col.top) > c.box.Dy() {
			n, sx, sy, sxx, sxy = n+1, sx+x, sy+y, sxx+x*x, sxy+x*y
		}
	}
	slope := (n*sxy - sx*sy) / (n*sxx - sx*sx + 1)
	var kept []int // columns
	var box image.Rectangle
	rise := func(i int) int { return int(slope * float64(i)) }
	for i, gap := 0, len(columns); i < len(columns); i++ {
		if gap++; columns[i].top < columns[i].bottom {
			gap, box = 0, box.Union(image.Rect(len(kept), columns[i].top-rise(i), len(kept)+1, columns[i].bottom-rise(i)))
		}
		if gap <= c.box.Dy()/4 {
			kept = append(kept, i)
		}
	}
	strip := whiteImage(box.Inset(-max(box.Dy(), c.box.Dy()) / 5))
	for x, i := range kept {
		for y := box.Min.Y - 1; y <= box.Max.Y; y++ {
			if at := image.Pt(line.Min.X-1+i, y+rise(i)); at.In(img.Rect) {
				strip.SetGray(x, y, img.GrayAt(at.X, at.Y))
			}
		}
	}
	return strip
}
