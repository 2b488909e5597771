package ppocr

import "math"

const (
	lineHeight   = 48 // pixels that the recogniser takes
	maxLineWidth = 160 * lineHeight
)

// line is a box with what it says.
type line struct {
	box
	text       string
	characters int
	confidence float64  // their mean
	variants   []string // other readings
	level      string   // the likeliest first character of a secrecy level, if the line may have one
	sure       string   // its Chinese characters that are not in doubt
	levelWords []levelWord
	isStamped  bool // it has both black and coloured ink
}

func (l line) isSure() bool { return l.confidence >= sureConfidence }
func (l line) isPoor() bool { return l.confidence < poorConfidence }

// score compares readings of one box. A wrong one has a low confidence, or leaves characters out.
func (l line) score() float64 { return float64(l.characters) * math.Pow(l.confidence, 4) }

// cutLine returns a box as the recogniser takes it.
func (p *page) cutLine(b box) cutting {
	const frameWidth = 8 // pixels, for which it gives one answer
	frames := math.Ceil(b.length / b.height * lineHeight / frameWidth)
	return p.picture.cut(b, min(max(int(frames), 4)*frameWidth, maxLineWidth), lineHeight)
}

// recognise reads a box in its direction.
func (p *page) recognise(b box, ink ink) (line, error) {
	half := [3]float32{0.5, 0.5, 0.5}
	frames, err := ink(p.cutLine(b)).run(p.recogniser, half, half)
	l := p.decode(frames)
	l.box = b
	return l, err
}
