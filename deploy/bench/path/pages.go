package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"math/rand/v2"
	"path/filepath"
)

// A page is about A4 at 200 dpi, and is made of strips with one line of text each.
const (
	pageWidth, stripHeight, stripsPerPage = 1656, 120, 19
	pagesPerItem                          = 4
)

// pages is a delivery of a digitising firm: a folder of JPEG pages for each item, and a catalogue.
func pages(items int) workload {
	write := func(dir string) ([]string, error) {
		folder, r := filepath.Join(dir, "pages"), rand.New(rand.NewPCG(1, 1))
		strips, err := encodeStrips(r, min(200, 20*items))
		catalogue := []byte("档号,题名,责任者,文号,日期,页数,保管期限,密级\n")
		for i := 0; i < items && err == nil; i++ {
			year, number := 1990+i%5, i/5+1
			code := fmt.Sprintf("J001-WS·%d-Y-%04d", year, number)
			catalogue = fmt.Appendf(catalogue, "%s,关于%s%s的通知,示例县人民政府,示政发〔%d〕%d号,%[4]d0305,%[6]d,永久,无\n",
				code, words[r.IntN(len(words))], words[r.IntN(len(words))], year, number, pagesPerItem)
			for p := 1; p <= pagesPerItem && err == nil; p++ {
				err = writeFile(filepath.Join(folder, fmt.Sprintf("J001/%d/%s/%03d.jpg", year, code, p)), joinStrips(r, strips))
			}
		}
		if err != nil {
			return nil, err
		}
		return []string{folder}, writeFile(filepath.Join(folder, "目录.csv"), catalogue)
	}
	about := fmt.Sprintf("one submission of %d JPEG pages in %d items, with a catalogue and without OCR", items*pagesPerItem, items)
	return workload{name: "pages", about: about, steps: []step{{"pages", write}}}
}

// encodeStrips returns JPEG images of a line of random strokes.
func encodeStrips(r *rand.Rand, n int) (strips [][]byte, _ error) {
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

// joinStrips makes a page whose restart intervals (ITU-T T.81, B.2.4.4) are random strips. Encoding each page would take longer than the run.
func joinStrips(r *rand.Rand, strips [][]byte) []byte {
	const scanHeaderBytes, endBytes = 10, 2
	frame, scan := bytes.Index(strips[0], []byte{0xff, 0xc0}), bytes.Index(strips[0], []byte{0xff, 0xda})
	page := bytes.Clone(strips[0][:scan])
	binary.BigEndian.PutUint16(page[frame+5:], stripsPerPage*stripHeight)
	page = binary.BigEndian.AppendUint16(append(page, 0xff, 0xdd, 0, 4), pageWidth/8*stripHeight/8)
	page = append(page, strips[0][scan:][:scanHeaderBytes]...)
	for i, choice := range r.Perm(len(strips))[:stripsPerPage] {
		strip := strips[choice]
		page = append(append(page, strip[scan+scanHeaderBytes:len(strip)-endBytes]...), 0xff, 0xd0+byte(i%8))
	}
	page[len(page)-1] = 0xd9 // the last marker ends the image
	return page
}
