package ppocr

import (
	"cmp"
	"slices"
	"strings"
)

// cell is a line by its place on the upright page.
type cell struct {
	text                        string
	characters                  int
	left, right, middle, height float64
	written                     bool
}

// inReadingOrder returns the rows of a page from the top down. Running text in columns is read one column after the other.
func inReadingOrder(lines []line, direction vector) (texts []string) {
	rows := rowsOf(lines, direction)
	for i, row := range rows {
		if inColumns := len(slices.DeleteFunc(slices.Clone(row), (*cell).isShort)) > 1; !inColumns {
			texts = appendRow(texts, row)
			continue
		}

		for _, c := range row {
			for below := rows[i+1:]; c != nil && !c.written; c, below = c.continuation(below) {
				texts = appendRow(texts, []*cell{c})
			}
		}
	}
	return texts
}

func rowsOf(lines []line, direction vector) (rows [][]*cell) {
	var cells []*cell
	for _, l := range lines {
		along, half := l.centre.dot(direction), l.extent(direction)/2
		cells = append(cells, &cell{
			text: l.text, characters: l.characters, left: along - half, right: along + half,
			middle: l.centre.dot(direction.clockwise()), height: min(l.length, l.height),
		})
	}
	slices.SortStableFunc(cells, func(a, b *cell) int { return cmp.Compare(a.middle, b.middle) })

	for _, c := range cells {
		if last := len(rows) - 1; last >= 0 && c.middle-rows[last][0].middle < max(c.height, rows[last][0].height)/2 {
			rows[last] = append(rows[last], c)
		} else {
			rows = append(rows, []*cell{c})
		}
	}
	for _, row := range rows {
		slices.SortStableFunc(row, func(a, b *cell) int { return cmp.Compare(a.left, b.left) })
	}
	return rows
}

// isShort tells the cell of a table, or the end of a paragraph, from a full line of a column.
func (c *cell) isShort() bool { return c.characters < 10 }

// continuation returns the line in which a full one goes on, if there is one, and the rows below that.
func (c *cell) continuation(below [][]*cell) (*cell, [][]*cell) {
	for i, row := range below {
		if c.isShort() || row[0].middle-c.middle > 2.5*c.height {
			break
		}
		slack := 3 * c.height // a paragraph is indented by two characters
		for _, next := range row {
			if max(next.left-c.left, c.left-next.left) < slack && next.right < c.right+slack {
				return next, below[i+1:]
			}
		}
	}
	return nil, nil
}

// appendRow adds the cells of a row that are not written yet, as one line.
func appendRow(texts []string, row []*cell) []string {
	var text strings.Builder
	var before *cell
	for _, c := range row {
		if c.written {
			continue
		}

		switch {
		case before == nil:
		case before.characters == 1 && c.characters == 1, c.left-before.right < c.height/2: // a name or a mark may be spaced out
			text.WriteByte(' ')
		default:
			text.WriteByte('\t')
		}
		text.WriteString(c.text)
		before, c.written = c, true
	}

	if before == nil {
		return texts
	}
	return append(texts, text.String())
}
