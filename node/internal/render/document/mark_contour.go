package document

import (
	"image"
	"image/draw"
	"math"
	"sync"
)

// contourCells is the side of the grid over a character.
const contourCells = 10

// contour says for each cell how much of a character's outline runs in each of four directions. It has mean 0 and length 1, and
// changes little with the font.
type contour [contourCells * contourCells * 4]float64

// markContours are those of 密, which every secrecy mark has: printed (宋体, 黑体) and brushed (楷体), level and tilted. They are
// drawn from its strokes, so they need no installed font.
var markContours = sync.OnceValue(func() (all []contour) {
	printed := [][]image.Point{
		{{47, 3}, {52, 14}}, {{7, 29}, {7, 15}, {94, 15}, {91, 28}},
		{{17, 33}, {6, 50}}, {{31, 29}, {31, 53}, {37, 58}, {70, 58}, {76, 44}}, {{42, 22}, {54, 33}}, {{75, 24}, {48, 47}, {3, 64}}, {{81, 35}, {95, 52}},
		{{50, 67}, {50, 92}}, {{16, 71}, {16, 92}, {84, 92}}, {{84, 71}, {84, 97}},
	}
	brushed := [][]image.Point{
		{{45, 3}, {56, 9}}, {{15, 21}, {7, 36}}, {{18, 25}, {85, 17}, {94, 22}, {80, 29}},
		{{18, 43}, {10, 55}}, {{30, 41}, {44, 53}, {62, 58}, {82, 57}, {72, 46}}, {{36, 30}, {45, 35}}, {{64, 28}, {42, 52}, {3, 72}}, {{80, 39}, {96, 47}},
		{{51, 65}, {51, 86}}, {{25, 76}, {22, 93}, {78, 84}}, {{79, 71}, {81, 97}},
	}
	for _, tilt := range []float64{0, -0.1, 0.1} {
		all = append(all, drawnContour(printed, tilt), drawnContour(brushed, tilt))
	}
	return all
})

func drawnContour(strokes [][]image.Point, tilt float64) contour {
	const side, pen, steps = 100, 3, 50
	img, box := whiteImage(image.Rect(0, 0, side, side).Inset(-side/3)), image.Rectangle{}
	for _, stroke := range strokes {
		for i, to := range stroke[1:] {
			for step := range steps {
				at := stroke[i].Add(to.Sub(stroke[i]).Mul(step).Div(steps))
				at = at.Add(image.Pt(int(-tilt*float64(at.Y)), int(tilt*float64(at.X))))
				dot := image.Rectangle{at, at}.Inset(-pen)
				draw.Draw(img, dot, image.Black, image.Point{}, draw.Src)
				box = box.Union(dot)
			}
		}
	}
	return contourOf(img, box)
}

func contourOf(img *image.Gray, box image.Rectangle) (s contour) {
	const fine = contourCells + 2 // a cell covers three by three of a finer grid, so that a stroke may shift
	var edges [fine][fine][4]int
	step := max(1, box.Dy()/18)
	box = box.Inset(-step).Intersect(img.Rect.Inset(step))
	scale := fine << 16 / box.Dx()
	for y := box.Min.Y; y < box.Max.Y; y += step {
		row := &edges[(y-box.Min.Y)*fine/box.Dy()]
		for x, at := 0, img.PixOffset(box.Min.X, y); x < box.Dx(); x, at = x+step, at+step {
			dx, dy := int(img.Pix[at+step])-int(img.Pix[at-step]), int(img.Pix[at+step*img.Stride])-int(img.Pix[at-step*img.Stride])
			cell, across, down := &row[x*scale>>16], max(dx, -dx), max(dy, -dy)
			diagonal := min(across, down)
			cell[0], cell[1] = cell[0]+across-diagonal, cell[1]+down-diagonal
			if dx*dy < 0 {
				cell[2] += diagonal * 3 / 2
			} else {
				cell[3] += diagonal * 3 / 2
			}
		}
	}
	for y := range contourCells {
		above, row, below := &edges[y], &edges[y+1], &edges[y+2]
		for direction := range 4 {
			column := func(x int) int { return above[x][direction] + 2*row[x][direction] + below[x][direction] }
			for x := range contourCells {
				s[(y*contourCells+x)*4+direction] = math.Sqrt(float64(column(x) + 2*column(x+1) + column(x+2)))
			}
		}
	}
	var sum, squares float64
	for _, x := range s {
		sum, squares = sum+x, squares+x*x
	}
	mean := sum / float64(len(s))
	factor := 1 / math.Sqrt(squares-sum*mean+1)
	for i := range s {
		s[i] = (s[i] - mean) * factor
	}
	return s
}

// likenessOf returns the best correlation with 密, at most 1.
func likenessOf(s contour) (best float64) {
	marks := markContours()
	for n := range marks {
		var even, odd float64 // two sums take half the time
		for i, mark := 0, &marks[n]; i < len(s); i += 2 {
			even, odd = even+s[i]*mark[i], odd+s[i+1]*mark[i+1]
		}
		best = max(best, even+odd)
	}
	return best
}
