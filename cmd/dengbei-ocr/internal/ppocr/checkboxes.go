package ppocr

import (
	"image"
	"math"
	"regexp"
	"slices"
	"strings"
)

// A form may offer the secrecy levels with a box for each. The recogniser drops such boxes, or reads any of them as 口, so the picture
// itself is searched for the empty ones, and for a ring around a level.

// tickAsLetter matches a level behind a tick that hides its box.
var tickAsLetter = regexp.MustCompile(`[Vv√] ?([` + levelCharacters + `]密)`)

// levelWord is a level in a line.
type levelWord struct {
	text   string
	middle float64 // as a share of the line's length
}

func (r *Reader) levelWordsOf(runs []run, frames int) (words []levelWord) {
	characters := slices.DeleteFunc(slices.Clone(runs), func(c run) bool { return c.best.class == blank })
	for i := 1; i < len(characters); i++ {
		first, second := characters[i-1], characters[i]
		if slices.Contains(r.levels, first.best.class) && r.alphabet[second.best.class] == "密" {
			words = append(words, levelWord{r.alphabet[first.best.class] + "密", float64(first.frame+second.frame+1) / float64(2*frames)})
		}
	}
	return words
}

// choices is a row with several levels. Places are distances along it from the middle of its first line, in units of that line's height.
type choices struct {
	lines  []*line
	levels []string
	places []float64 // of the levels
	end    float64   // of the row's text
}

// readCheckBoxes gives the levels in each row of choices their empty boxes, and returns those that are chosen, with a tick.
func (p *page) readCheckBoxes(lines []line) (ticked []string) {
	for _, row := range choicesOf(lines, p.direction) {
		for _, l := range row.lines {
			if m := tickAsLetter.FindStringSubmatch(l.text); m != nil {
				ticked = append(ticked, "☑"+m[1])
			}
		}

		boxes, ringed := p.enclosuresOf(row)
		if len(ringed) == 1 { // the cells of a table enclose all of them
			ticked = append(ticked, "☑"+ringed[0])
		}
		boxless := row.withoutBox(boxes)
		if hasBoxes := len(boxless) < len(row.levels); !hasBoxes {
			continue
		}
		for _, level := range boxless {
			ticked = append(ticked, "☑"+level)
		}

		for _, l := range row.lines {
			l.text, l.variants = strings.NewReplacer("口", "", "□", "", "■", "", "○", "", "〇", "").Replace(l.text), nil
			for _, word := range l.levelWords {
				l.text = strings.Replace(l.text, word.text, "☐"+word.text, 1) // the alphabet lacks this box, so the node can trust it
			}
		}
	}
	return ticked
}

// withoutBox returns the levels that have none of some boxes beside them.
func (row choices) withoutBox(boxes []float64) (levels []string) {
	const nearest, furthest = 0.7, 2.2 // from the middle of a word of two characters
	side := -1.0
	if followsItsWord := len(boxes) > 0 && slices.Max(boxes) > row.end-0.8; followsItsWord {
		side = 1
	}

	for i, level := range row.levels {
		isBeside := func(box float64) bool { d := side * (box - row.places[i]); return d > nearest && d < furthest }
		if !slices.ContainsFunc(boxes, isBeside) {
			levels = append(levels, level)
		}
	}
	return levels
}

// choicesOf goes by the direction of the page, since that of a short line is not exact.
func choicesOf(lines []line, direction vector) (rows []choices) {
	for i := range lines {
		l := &lines[i]
		if len(l.levelWords) == 0 {
			continue
		}
		at := slices.IndexFunc(rows, func(row choices) bool {
			first := row.lines[0]
			return math.Abs(l.centre.minus(first.centre).dot(direction.clockwise())) < first.height/2
		})
		if at < 0 {
			at, rows = len(rows), append(rows, choices{})
		}

		row := &rows[at]
		row.lines = append(row.lines, l)
		first := row.lines[0]
		place := func(share float64) float64 {
			return (l.centre.minus(first.centre).dot(direction) + (share-0.5)*l.length) / first.height
		}
		for _, word := range l.levelWords {
			row.levels, row.places = append(row.levels, word.text), append(row.places, place(word.middle))
		}
		row.end = max(row.end, place(1))
	}
	return slices.DeleteFunc(rows, func(row choices) bool { return len(row.levels) < 2 })
}

// enclosuresOf looks at the paper that ink encloses in a row. It returns the places of the empty boxes and buttons, and the levels in a ring.
func (p *page) enclosuresOf(row choices) (boxes []float64, ringed []string) {
	const margin, tall = 3, 3
	first, from, to := row.lines[0], slices.Min(row.places)-margin, slices.Max(row.places)+margin
	area := box{first.centre.plus(p.direction.times((from + to) / 2 * first.height)), p.direction, (to - from) * first.height, tall * first.height}
	c := p.picture.cut(area, min(int((to-from)*lineHeight), maxLineWidth), tall*lineHeight)

	const faintShade = 200 // the frame of a box may be thinner than a pixel
	paper := image.NewGray(image.Rect(0, 0, c.width, c.height))
	for i, shade := range c.toGrey(darkestChannel).plane(0) {
		if shade > faintShade {
			paper.Pix[i] = 255
		}
	}

	for start, shade := range paper.Pix {
		if shade == 0 {
			continue
		}
		pixels, _ := takeKernel(paper, image.Pt(start%c.width, start/c.width))
		b := boxAround(pixels)
		if isInRow := math.Abs(b.centre.y-float64(c.height)/2) < lineHeight/2; !isInRow {
			continue
		}

		place := from + b.centre.x/float64(c.width)*(to-from)
		if isEmptyBox(b, pixels) {
			boxes = append(boxes, place)
		}
		isRing := b.length > 1.4*lineHeight && b.length < 5*lineHeight && b.height > 0.7*lineHeight && b.height < 0.95*float64(c.height)
		for i, level := range row.levels {
			if isRing && math.Abs(row.places[i]-place) < 1 {
				ringed = append(ringed, level)
			}
		}
	}
	return boxes, ringed
}

// isEmptyBox reports paper that fills a square or a circle of about the size of a character.
func isEmptyBox(b box, pixels []image.Point) bool {
	if isSized := b.height > 0.24*lineHeight && b.length < 1.3*lineHeight && b.length < 1.25*b.height; !isSized {
		return false
	}

	filled := float64(len(pixels)) / (b.length * b.height)
	isRound := !slices.ContainsFunc(pixels, func(p image.Point) bool {
		return math.Hypot(float64(p.X)+0.5-b.centre.x, float64(p.Y)+0.5-b.centre.y) > 0.55*b.length
	})
	return filled > 0.92 || isRound && filled > 0.72 && slices.Contains(pixels, image.Pt(int(b.centre.x), int(b.centre.y)))
}
