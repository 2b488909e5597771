package ppocr

import (
	"image"
	"math"
	"slices"
	"strings"
)

// A form may offer the secrecy levels with a box for each. The recogniser drops such boxes, or reads any of them as 口, so the picture
// itself is searched for the empty ones.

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

// readCheckBoxes gives the levels in each row of choices their empty boxes, and returns those that have none, with a tick.
func (p *page) readCheckBoxes(lines []line) (ticked []string) {
	for _, row := range choicesOf(lines) {
		boxes := p.emptyBoxes(row)
		if len(boxes) == 0 {
			continue
		}

		side := -1.0
		if followsItsWord := slices.Max(boxes) > row.end-0.8; followsItsWord {
			side = 1
		}
		for i, level := range row.levels {
			const nearest, furthest = 0.7, 2.2 // from the middle of a word of two characters
			isBeside := func(box float64) bool { d := side * (box - row.places[i]); return d > nearest && d < furthest }
			if !slices.ContainsFunc(boxes, isBeside) {
				ticked = append(ticked, "☑"+level)
			}
		}

		for _, l := range row.lines {
			l.text, l.variants = strings.NewReplacer("口", "", "□", "", "■", "").Replace(l.text), nil
			for _, word := range l.levelWords {
				l.text = strings.Replace(l.text, word.text, "□"+word.text, 1)
			}
		}
	}
	return ticked
}

func choicesOf(lines []line) (rows []choices) {
	for i := range lines {
		l := &lines[i]
		if len(l.levelWords) == 0 {
			continue
		}
		at := slices.IndexFunc(rows, func(row choices) bool {
			first := row.lines[0]
			return math.Abs(l.centre.minus(first.centre).dot(first.direction.clockwise())) < first.height/2
		})
		if at < 0 {
			at, rows = len(rows), append(rows, choices{})
		}

		row := &rows[at]
		row.lines = append(row.lines, l)
		first := row.lines[0]
		place := func(share float64) float64 {
			return (l.centre.minus(first.centre).dot(first.direction) + (share-0.5)*l.length) / first.height
		}
		for _, word := range l.levelWords {
			row.levels, row.places = append(row.levels, word.text), append(row.places, place(word.middle))
		}
		row.end = max(row.end, place(1))
	}
	return slices.DeleteFunc(rows, func(row choices) bool { return len(row.levels) < 2 })
}

// emptyBoxes returns the places of the squares of paper that ink encloses, about as large as a character, around the levels of a row.
func (p *page) emptyBoxes(row choices) (places []float64) {
	const margin, tall = 3, 1.3
	first, from, to := row.lines[0], slices.Min(row.places)-margin, slices.Max(row.places)+margin
	area := box{first.centre.plus(first.direction.times((from + to) / 2 * first.height)), first.direction, (to - from) * first.height, tall * first.height}
	c := p.picture.cut(area, min(int((to-from)*lineHeight), maxLineWidth), int(math.Round(tall*lineHeight)))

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
		isSized := b.height > 0.3*lineHeight && b.length < lineHeight && b.length < 1.25*b.height
		if isEmpty := float64(len(pixels)) > 0.92*b.length*b.height; isSized && isEmpty {
			places = append(places, from+b.centre.x/float64(c.width)*(to-from))
		}
	}
	return places
}
