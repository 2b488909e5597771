package document

import (
	"image"
	"image/color"
	"image/draw"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dengbei/node/internal/render/fonts"
)

// The layout of text and tables on A4, in pixels of a page of normal size.
const (
	shortSide  = pagePixels * 210 / 297
	margin     = 80
	fontPixels = 24
	lineHeight = 36
	cellMargin = 8
	maxColumn  = 22 * fontPixels
)

// printed is a document whose pages are laid out on demand.
type printed struct {
	fonts         *fonts.Set
	width, height int
	paint         []func(*canvas) // one for each page
}

// canvas draws in the units of the layout.
type canvas struct {
	img   *image.RGBA
	pen   *pen
	scale int
	notes *Notes
}

func (c *canvas) write(x, top int, text string) {
	c.notes.FontMissing = c.notes.FontMissing || c.pen.fonts.Lacks(text)
	c.pen.write(c.img, color.Black, x*c.scale, (top+lineHeight*3/4)*c.scale, text)
}

func (c *canvas) fill(r image.Rectangle, grey uint8) {
	draw.Draw(c.img, image.Rectangle{r.Min.Mul(c.scale), r.Max.Mul(c.scale)}, image.NewUniform(color.Gray{grey}), image.Point{}, draw.Src)
}

func (p *printed) pages() int               { return len(p.paint) }
func (p *printed) text(int) (string, error) { return "", nil }
func (p *printed) close()                   {}

func (p *printed) draw(page, pixels int, notes *Notes) (*image.RGBA, error) {
	scale := max(1, pixels/pagePixels)
	c := &canvas{img: blank(p.width*scale, p.height*scale), pen: newPen(p.fonts, fontPixels*scale), scale: scale, notes: notes}
	p.paint[page](c)
	return c.img, nil
}

// wrap breaks text into lines of at most so many pixels, after a space if a Latin word would be split. It returns at least one line.
func wrap(p *pen, text string, width int) (lines []string) {
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\t", "    ").Replace(text)
	for line := range strings.SplitSeq(text, "\n") {
		line = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) || unicode.Is(unicode.Cf, r) {
				return -1
			}
			return r
		}, line)
		start, word, used := 0, 0, 0
		for i, r := range line {
			if r > unicode.MaxLatin1 {
				word = i
			}
			if used+p.advance(r) > width && i > start {
				if word <= start {
					word = i
				}
				lines, start = append(lines, line[start:word]), word
				used = p.width(line[start:i])
			}
			if used += p.advance(r); r == ' ' {
				word = i + 1
			}
		}
		lines = append(lines, line[start:])
	}
	return lines
}

func layOutText(set *fonts.Set, text string) *printed {
	doc := &printed{fonts: set, width: shortSide, height: pagePixels}
	for lines := range slices.Chunk(wrap(newPen(set, fontPixels), text, doc.width-2*margin), (doc.height-2*margin)/lineHeight) {
		doc.paint = append(doc.paint, func(c *canvas) {
			for i, line := range lines {
				c.write(margin, margin+i*lineHeight, line)
			}
		})
	}
	return doc
}

// tableRow is a row, or the part of one that fits on a page.
type tableRow struct {
	cells [][]string // the lines of each
	lines int
}

// layOutSheets prints tables in landscape with row numbers. Columns that do not fit continue on later pages.
func layOutSheets(set *fonts.Set, sheets []sheet) *printed {
	doc := &printed{fonts: set, width: pagePixels, height: shortSide}
	p := newPen(set, fontPixels)
	for _, s := range sheets {
		widths := columnWidths(p, s.rows)
		numberWidth := p.width(strconv.Itoa(len(s.rows))) + 3*cellMargin
		for first := 0; first < len(widths); {
			end, used := first, numberWidth
			for ; end < len(widths) && used+widths[end] <= doc.width-2*margin; end++ {
				used += widths[end]
			}
			doc.addColumns(p, s, first, append([]int{numberWidth}, widths[first:end]...))
			first = end
		}
	}
	if len(doc.paint) == 0 {
		return layOutText(set, "")
	}
	return doc
}

func columnWidths(p *pen, rows [][]string) (widths []int) {
	for _, row := range rows {
		for i, cell := range row {
			for cell != "" && len(widths) <= i {
				widths = append(widths, 2*cellMargin)
			}
			if cell != "" && widths[i] < maxColumn {
				widths[i] = min(max(widths[i], p.width(cell)+2*cellMargin), maxColumn)
			}
		}
	}
	return widths
}

// addColumns adds the pages for the columns from first on. The first width is that of the row numbers.
func (p *printed) addColumns(measure *pen, s sheet, first int, widths []int) {
	capacity := (p.height-2*margin)/lineHeight - 1 // below the sheet's name
	var page []tableRow
	used := 0
	flush := func() {
		rows := page
		p.paint = append(p.paint, func(c *canvas) { paintTable(c, s.name, widths, rows) })
		page, used = nil, 0
	}
	for number, row := range s.rows {
		cells, height := [][]string{{strconv.Itoa(number + 1)}}, 0
		for i, cell := range row[min(first, len(row)):min(first+len(widths)-1, len(row))] {
			var lines []string
			if cell != "" {
				lines = wrap(measure, cell, widths[i+1]-2*cellMargin)
			}
			cells, height = append(cells, lines), max(height, len(lines))
		}
		for from := 0; from < height; from += capacity {
			part := tableRow{lines: min(capacity, height-from)}
			for _, lines := range cells {
				part.cells = append(part.cells, lines[min(from, len(lines)):min(from+capacity, len(lines))])
			}
			if used+part.lines > capacity {
				flush()
			}
			page, used = append(page, part), used+part.lines
		}
	}
	if used > 0 {
		flush()
	}
}

func paintTable(c *canvas, name string, widths []int, rows []tableRow) {
	c.write(margin, margin, name)
	y := margin + lineHeight
	for _, row := range rows {
		x := margin
		for i, width := range widths {
			cell := image.Rect(x, y, x+width+1, y+row.lines*lineHeight+1)
			c.fill(cell, 0xA0)
			if i == 0 {
				c.fill(cell.Inset(1), 0xEE)
			} else {
				c.fill(cell.Inset(1), 0xFF)
			}
			if i < len(row.cells) {
				for n, line := range row.cells[i] {
					c.write(x+cellMargin, y+n*lineHeight, line)
				}
			}
			x += width
		}
		y += row.lines * lineHeight
	}
}
