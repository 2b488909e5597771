package ppocr

import (
	"cmp"
	"slices"
)

// findDirection returns the direction in which most lines of a page are read. Vertical print runs downwards, like a page that is turned
// clockwise; the recogniser reads both, and the lines of both follow from right to left.
func (p *page) findDirection(boxes []box) (vector, error) {
	const samples, sampleLength, sureCharacters = 4, 8, 4
	main := mainLines(boxes)
	if len(main) == 0 {
		return rightwards, nil
	}

	direction, lead := main[0].direction, 0.0
	for _, b := range main[:min(len(main), samples)] {
		b = b.facing(direction)
		b.length = min(b.length, sampleLength*b.height)

		forwards, err := p.recognise(b, inColour)
		if err != nil {
			return direction, err
		}
		backwards, err := p.recognise(b.reversed(), inColour)
		if err != nil {
			return direction, err
		}
		if lead += forwards.score() - backwards.score(); max(lead, -lead) > sureCharacters {
			break
		}
	}

	if lead < 0 {
		direction = direction.times(-1)
	}
	return direction, nil
}

// mainLines returns the level lines or the upright ones, whichever are longer together, the longest first.
func mainLines(boxes []box) []box {
	var level, upright []box
	lead := 0.0
	for _, b := range boxes {
		switch {
		case b.isSquare():
		case b.direction.isAlong(rightwards):
			level, lead = append(level, b.facing(rightwards)), lead+b.length
		default:
			upright, lead = append(upright, b.facing(rightwards.clockwise())), lead-b.length
		}
	}

	main := level
	if lead < 0 {
		main = upright
	}
	slices.SortStableFunc(main, func(a, b box) int { return cmp.Compare(b.length, a.length) })
	return main
}

// readAnyWay reads a box in the page's direction, or downwards if it stands across that. If it reads badly, it may be a stamp or a
// note that is turned, so the other directions are tried.
func (p *page) readAnyWay(b box, ink ink) (line, error) {
	preference := 1.3 // of the expected direction
	ways := []box{b.facing(p.direction), b.facing(p.direction).reversed()}
	isAcross := !b.direction.isAlong(p.direction)
	if across := ways[0].turned(); b.isSquare() {
		ways = append(ways, across, across.reversed())
	} else if isAcross {
		ways, preference = []box{across, across.reversed(), ways[0]}, 1 // the last is for a narrow character, such as 1
	}

	best, err := p.recognise(ways[0], ink)
	bar := preference * best.score()
	for _, way := range ways[1:] {
		mayBeDigit := isAcross && b.length < 3*b.height
		if err != nil || best.isSure() && !mayBeDigit {
			break
		}

		var other line
		if other, err = p.recognise(way, ink); other.score() > bar {
			best, bar = other, other.score()
		}
	}
	return best, err
}
