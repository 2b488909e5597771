package ppocr

import "math"

// vector is a place or a direction in the pixels of a page. y grows downwards.
type vector struct{ x, y float64 }

var rightwards = vector{1, 0}

func (v vector) plus(w vector) vector   { return vector{v.x + w.x, v.y + w.y} }
func (v vector) minus(w vector) vector  { return vector{v.x - w.x, v.y - w.y} }
func (v vector) times(f float64) vector { return vector{v.x * f, v.y * f} }
func (v vector) dot(w vector) float64   { return v.x*w.x + v.y*w.y }
func (v vector) clockwise() vector      { return vector{-v.y, v.x} }

// isAlong reports whether two directions are nearer to parallel than to a right angle.
func (v vector) isAlong(w vector) bool { return math.Abs(v.dot(w)) >= math.Sqrt2/2 }

// box is a rectangle at any angle.
type box struct {
	centre         vector
	direction      vector // of its length, in which it is read
	length, height float64
}

// turned returns the same rectangle, to be read in the next direction clockwise.
func (b box) turned() box { return box{b.centre, b.direction.clockwise(), b.height, b.length} }

func (b box) reversed() box { return b.turned().turned() }

// facing returns the same rectangle, to be read in the direction that is nearest to another.
func (b box) facing(direction vector) box {
	if !b.direction.isAlong(direction) {
		b = b.turned()
	}
	if b.direction.dot(direction) < 0 {
		b = b.reversed()
	}
	return b
}

// isSquare reports a box that may hold one character, and so says nothing of its direction.
func (b box) isSquare() bool { return max(b.length, b.height) < 1.4*min(b.length, b.height) }

// extent is how far a box reaches in a direction, from end to end.
func (b box) extent(direction vector) float64 {
	return b.length*math.Abs(b.direction.dot(direction)) + b.height*math.Abs(b.direction.clockwise().dot(direction))
}

func (b box) contains(v vector) bool {
	offset := v.minus(b.centre)
	return math.Abs(offset.dot(b.direction)) <= b.length/2 && math.Abs(offset.dot(b.direction.clockwise())) <= b.height/2
}
