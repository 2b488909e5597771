package ofd

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"

	"dengbei/node/internal/render/jpegheader"
)

func (p *painter) image(e *element, s style) {
	resource := p.resource("MultiMedia", e.attr("ResourceID"))
	if p.images[resource] == 0 {
		b, err := p.doc.read(resource.child("MediaFile").target())
		if err == nil {
			p.images[resource], err = p.addImage(b)
		}
		if err != nil {
			p.images[resource], p.result.Incomplete = 0, true
			return
		}
	}
	p.alpha(s.opacity, s.opacity)
	p.paintImage(p.images[resource])
}

// paintImage fills the unit square.
func (w *writer) paintImage(number int) {
	w.op("cm", 1, 0, 0, -1, 0, 1)
	w.use(number, "Do")
}

// addImage leaves JPEG, JPEG 2000 and JBIG2 to the PDF engine, and decodes the other formats.
func (w *writer) addImage(b []byte) (int, error) {
	add := func(width, height int, entries string, data []byte) int {
		return w.declare("XObject", w.stream(fmt.Sprintf("/Subtype/Image/Width %d/Height %d%s", width, height, entries), data))
	}
	const grey, rgb = "/BitsPerComponent 8/ColorSpace/DeviceGray", "/BitsPerComponent 8/ColorSpace/DeviceRGB"
	const startOfScan, endOfImage = "\xFF\xDA", "\xFF\xD9"
	b = jpegheader.Complete(b, 0)
	c, err := jpeg.DecodeConfig(bytes.NewReader(b))
	if err == nil && (c.Height == 0 || bytes.LastIndex(b, []byte(endOfImage)) <= bytes.LastIndex(b, []byte(startOfScan))) {
		w.result.Incomplete = true // the PDF engine does not report a file that is cut off
	}
	switch {
	case err == nil && c.ColorModel == color.GrayModel:
		return add(c.Width, c.Height, grey+"/Filter/DCTDecode", b), nil
	case err == nil && c.ColorModel == color.YCbCrModel:
		return add(c.Width, c.Height, rgb+"/Filter/DCTDecode", b), nil
	case bytes.HasPrefix(b, []byte("\x97JB2\r\n\x1A\n")):
		width, height, segments, err := embeddableJBIG2(b)
		return add(width, height, "/BitsPerComponent 1/ColorSpace/DeviceGray/Filter/JBIG2Decode", segments), err
	case bytes.HasPrefix(b, []byte(jpeg2000Magic)):
		width, height, err := jpeg2000Size(b)
		return add(width, height, "/Filter/JPXDecode", b), err
	}
	src, err := w.decode(b)
	if err != nil {
		return 0, err
	}
	width, height := src.Bounds().Dx(), src.Bounds().Dy()
	if g, ok := src.(*image.Gray); ok && g.Stride == width {
		return add(width, height, grey, g.Pix), nil
	}
	row := image.NewNRGBA(image.Rect(0, 0, width, 1))
	colours, alphas := make([]byte, 0, 3*width*height), make([]byte, 0, width*height)
	for y := range height {
		draw.Draw(row, row.Rect, src, src.Bounds().Min.Add(image.Pt(0, y)), draw.Src)
		for x := range width {
			colours, alphas = append(colours, row.Pix[4*x:4*x+3]...), append(alphas, row.Pix[4*x+3])
		}
	}
	if bytes.Count(alphas, []byte{0xFF}) == len(alphas) {
		return add(width, height, rgb, colours), nil
	}
	return add(width, height, fmt.Sprintf("%s/SMask %d 0 R", rgb, add(width, height, grey, alphas)), colours), nil
}

const jpeg2000Magic = "\x00\x00\x00\x0CjP  "

// jpeg2000Size also refuses a file that is cut off, which the PDF engine would draw as a blank.
func jpeg2000Size(b []byte) (width, height int, err error) {
	const endOfCodestream = "\xFF\xD9"
	_, header, _ := bytes.Cut(b, []byte("ihdr"))
	if !bytes.HasPrefix(b, []byte(jpeg2000Magic)) || len(header) < 8 || !bytes.Contains(header, []byte(endOfCodestream)) {
		return 0, 0, errors.New("the JPEG 2000 image is cut off")
	}
	return int(binary.BigEndian.Uint32(header[4:])), int(binary.BigEndian.Uint32(header)), nil
}

// JPEG2000AsPDF returns a PDF whose only page is the image.
func JPEG2000AsPDF(b []byte) ([]byte, error) {
	width, height, err := jpeg2000Size(b)
	if err != nil {
		return nil, err
	}
	w := &writer{resources: map[string]*bytes.Buffer{}}
	number, err := w.addImage(b)
	w.op("cm", float64(width), 0, 0, float64(height), 0, 0)
	w.use(number, "Do")
	return w.finish(float64(width), float64(height)), err
}

// embeddableJBIG2 turns a JBIG2 file (ITU-T T.88, annex D) into the segments of its first page, in the order that PDF wants.
func embeddableJBIG2(b []byte) (width, height int, out []byte, err error) {
	const pageInformation, endOfPage, endOfFile = 48, 49, 51
	take := func(n int) []byte {
		if n > len(b) {
			err, b = errors.New("the JBIG2 image is cut off"), nil
			return make([]byte, 4)
		}
		head := b[:n]
		b = b[n:]
		return head
	}
	take(8)
	flags := take(1)[0]
	if flags&2 == 0 { // the number of pages
		take(4)
	}
	type segment struct {
		kind         byte
		size         int
		header, data []byte
	}
	var segments []segment
	for len(b) > 0 && (len(segments) == 0 || segments[len(segments)-1].kind != endOfFile) {
		start := b
		number, kind, referred := binary.BigEndian.Uint32(take(4)), take(1)[0], int(take(1)[0]>>5)
		if referred == 7 {
			rest := take(3)
			referred = int(rest[0])<<16 | int(rest[1])<<8 | int(rest[2])
			take((referred + 8) / 8)
		}
		switch {
		case number > 1<<16:
			referred *= 4
		case number > 1<<8:
			referred *= 2
		}
		take(referred + 1 + 3*int(kind>>6&1)) // and the page's number
		s := segment{kind: kind & 0x3F, size: int(binary.BigEndian.Uint32(take(4)))}
		s.header = start[:len(start)-len(b)]
		if flags&1 != 0 { // sequential; otherwise all headers come first
			s.data = take(s.size)
		}
		segments = append(segments, s)
	}
	for _, s := range segments {
		if s.kind == endOfPage || s.kind == endOfFile {
			break
		}
		if flags&1 == 0 {
			s.data = take(s.size)
		}
		if s.kind == pageInformation && len(s.data) >= 8 {
			width, height = int(binary.BigEndian.Uint32(s.data)), int(binary.BigEndian.Uint32(s.data[4:]))
		}
		out = append(append(out, s.header...), s.data...)
	}
	if err == nil && (width <= 0 || height <= 0 || height > 1<<20) {
		err = errors.New("the JBIG2 image has no size")
	}
	return width, height, out, err
}
