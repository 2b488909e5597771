package synthetic

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"math/rand/v2"
)

// LinesPerPage make a page of about A4 at 200 dpi.
const LinesPerPage = 19

const pageWidth, stripHeight = 1656, 120

// Lines are JPEG images of one line of random strokes each.
type Lines [][]byte

// NewLines encodes n lines.
func NewLines(r *rand.Rand, n int) (strips Lines, _ error) {
	const margin, glyph, strokes = 160, 44, 6
	paper, ink := image.NewUniform(color.Gray{245}), image.NewUniform(color.Gray{30})
	for range n {
		strip := image.NewGray(image.Rect(0, 0, pageWidth, stripHeight))
		draw.Draw(strip, strip.Rect, paper, image.Point{}, draw.Src)
		for x := margin; x < pageWidth-margin; x += glyph {
			for i := range strokes {
				size := []image.Point{{3, 10 + r.IntN(20)}, {10 + r.IntN(20), 3}}[i%2]
				at := image.Pt(x+r.IntN(glyph-size.X), r.IntN(glyph-size.Y))
				draw.Draw(strip, image.Rectangle{at, at.Add(size)}, ink, image.Point{}, draw.Src)
			}
		}
		var encoded bytes.Buffer
		if err := jpeg.Encode(&encoded, strip, nil); err != nil {
			return nil, err
		}
		strips = append(strips, encoded.Bytes())
	}
	return strips, nil
}

// Page makes a JPEG image whose restart intervals (ITU-T T.81, B.2.4.4) are n of the lines. Encoding each page would take longer than the run.
func (l Lines) Page(r *rand.Rand, n int) []byte {
	const scanHeaderBytes, endBytes = 10, 2
	frame, scan := bytes.Index(l[0], []byte{0xff, 0xc0}), bytes.Index(l[0], []byte{0xff, 0xda})
	page := bytes.Clone(l[0][:scan])
	binary.BigEndian.PutUint16(page[frame+5:], uint16(n*stripHeight))
	page = binary.BigEndian.AppendUint16(append(page, 0xff, 0xdd, 0, 4), pageWidth/8*stripHeight/8)
	page = append(page, l[0][scan:][:scanHeaderBytes]...)
	for i, choice := range r.Perm(len(l))[:n] {
		strip := l[choice]
		page = append(append(page, strip[scan+scanHeaderBytes:len(strip)-endBytes]...), 0xff, 0xd0+byte(i%8))
	}
	page[len(page)-1] = 0xd9 // the last marker ends the image
	return page
}
