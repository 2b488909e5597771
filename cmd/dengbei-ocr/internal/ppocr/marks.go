package ppocr

import (
	"slices"
	"strings"
)

// A secrecy mark has two characters, which may be traditional, spaced out, written downwards or from right to left. The dictionary lacks
// some of their forms, and the detector may take them apart. So wherever 密 stands alone, the character beside it is chosen only among
// those of the levels.

const (
	levelCharacters = "绝絶机機秘"
	levelLikelihood = 0.0005 // that one of them needs; a character that looks like none has far less
)

func levelClasses(alphabet []string) (classes []int) {
	for class, character := range alphabet {
		if character != "" && strings.Contains(levelCharacters, character) {
			classes = append(classes, class)
		}
	}
	return classes
}

// levelIn returns the likeliest of those characters in any frame of a line, or "".
func (r *Reader) levelIn(frames []float32) string {
	best := guess{blank, levelLikelihood}
	for frame := range slices.Chunk(frames, len(r.alphabet)) {
		for _, class := range r.levels {
			if frame[class] > best.likelihood {
				best = guess{class, frame[class]}
			}
		}
	}
	return r.alphabet[best.class]
}

// mayBeOnlyMark reports a short line that is not known to say anything but a level and its term.
func (l line) mayBeOnlyMark() bool {
	const longest = 8 // characters, as in 绝密★30年
	return l.characters <= longest && strings.Trim(l.sure, levelCharacters+"密年个個月长長期") == ""
}

// marksOf returns the marks that the lines with a lone 密 may be.
func marksOf(lines []line) (marks []string) {
	const reach = 6 // times the size of a character
	for _, l := range lines {
		if !strings.Contains(l.text, "密") || !l.mayBeOnlyMark() {
			continue
		}

		for _, other := range lines {
			offset, size := other.centre.minus(l.centre), min(l.length, l.height)
			along, across := offset.dot(l.direction), offset.dot(l.direction.clockwise())
			along, across = max(along, -along), max(across, -across)

			isInLine := min(along, across) < size/2 && max(along, across) < reach*size
			isPair := other.box == l.box || l.characters == 1 && other.isSquare() && isInLine
			if mark := other.level + "密"; isPair && other.level != "" && other.mayBeOnlyMark() && !strings.Contains(l.text, mark) {
				marks = append(marks, mark)
			}
		}
	}
	return marks
}
