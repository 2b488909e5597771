package ppocr

import (
	"slices"
	"strings"
	"unicode"
)

// The recogniser gives each frame of a line a likelihood for each class. A class that goes on for several frames is one character, and
// the class blank separates characters (connectionist temporal classification).
const blank = 0

// A class that is not the likeliest gives a second reading from this likelihood on. A name has no context that would help the model.
const rivalLikelihood = 0.03

// guess is a class with its likelihood.
type guess struct {
	class      int
	likelihood float32
}

// run is the frames in a row that have the same likeliest class: the surest of them, and its strongest rival.
type run struct {
	best, rival guess
	frame       int // the first
}

// decode returns a line without its box.
func (r *Reader) decode(frames []float32) (l line) {
	var text, other strings.Builder
	runs := runsOf(frames, len(r.alphabet))
	afterGap := gapsOf(runs)
	for i, this := range runs {
		if afterGap[i] {
			text.WriteByte(' ')
			other.WriteByte(' ')
		}

		text.WriteString(r.alphabet[this.best.class])
		if character := r.alphabet[this.best.class]; this.best.likelihood >= sureConfidence && isHan(character) {
			l.sure += character
		}
		if this.best.class != blank {
			l.characters, l.confidence = l.characters+1, l.confidence+float64(this.best.likelihood)
		}

		// A character is also likely in the frames beside its own.
		isNeighbour := slices.ContainsFunc(runs[max(i-1, 0):min(i+2, len(runs))], func(n run) bool { return n.best.class == this.rival.class })
		if rival := r.alphabet[this.rival.class]; isHan(rival) && !isNeighbour {
			other.WriteString(rival)
		} else {
			other.WriteString(r.alphabet[this.best.class])
		}
	}

	l.level, l.levelWords = r.levelIn(frames), r.levelWordsOf(runs, len(frames)/len(r.alphabet))
	if l.text = strings.TrimSpace(text.String()); l.text == "" {
		return line{level: l.level}
	}
	l.confidence /= float64(l.characters)
	if other.String() != text.String() {
		l.variants = []string{strings.TrimSpace(other.String())}
	}
	return l
}

// gapsOf returns the runs that have room for a further character before them. The recogniser mostly reads no blank between Chinese
// words, and the fields of a form would run together.
func gapsOf(runs []run) map[int]bool {
	const leastPitch, fewest = 4, 4 // frames from one full-width character to the next; characters that show a line's own pitch
	var characters, distances []int
	for i, r := range runs {
		if r.best.class == blank {
			continue
		}
		if len(characters) > 0 {
			distances = append(distances, r.frame-runs[characters[len(characters)-1]].frame)
		}
		characters = append(characters, i)
	}
	if len(characters) < fewest {
		return nil
	}

	pitch, gaps := max(slices.Sorted(slices.Values(distances))[len(distances)*2/3], leastPitch), map[int]bool{}
	for i, distance := range distances {
		gaps[characters[i+1]] = 4*distance > 7*pitch
	}
	return gaps
}

func isHan(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return unicode.Is(unicode.Han, r) })
}

func runsOf(frames []float32, classes int) (runs []run) {
	for i := range len(frames) / classes {
		this := runOf(frames[i*classes:][:classes])
		this.frame = i
		if len(runs) == 0 || runs[len(runs)-1].best.class != this.best.class {
			runs = append(runs, this)
			continue
		}

		last := &runs[len(runs)-1]
		if this.best.likelihood > last.best.likelihood {
			last.best = this.best
		}
		if this.rival.likelihood > last.rival.likelihood {
			last.rival = this.rival
		}
	}
	return runs
}

// runOf returns the run of one frame. Its rival is blank if it has none.
func runOf(frame []float32) (r run) {
	for class, likelihood := range frame {
		if likelihood < rivalLikelihood {
			continue
		}

		lesser := guess{class, likelihood}
		if likelihood > r.best.likelihood {
			r.best, lesser = lesser, r.best
		}
		if lesser.class != blank && lesser.likelihood > r.rival.likelihood {
			r.rival = lesser
		}
		if r.best.likelihood > 1-rivalLikelihood { // they add up to 1
			break
		}
	}
	return r
}
