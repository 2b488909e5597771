package demo

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"html"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"io"
	"os"
	"slices"
	"strings"

	"codeberg.org/go-pdf/fpdf"
	"golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/fixed"

	"dengbei/registry/certificatepdf"
)

// paragraph is one of a sample document. Measures are in points.
type paragraph struct {
	text        string
	size, after float64
	align       string // as in Word: left, center or right
	red         bool
}

const pageWidth, pageHeight, pageMargin = 595, 842, 72

// typeset breaks paragraphs into the lines of an A4 page. width measures a text, and put draws it on a baseline.
func typeset(page []paragraph, width func(paragraph) float64, put func(line paragraph, x, y float64)) {
	y := float64(pageMargin)
	for _, p := range page {
		for runes := range slices.Chunk([]rune(p.text), int((pageWidth-2*pageMargin)/p.size)) {
			p.text, y = string(runes), y+1.7*p.size
			put(p, pageMargin+(pageWidth-2*pageMargin-width(p))*map[string]float64{"center": 0.5, "right": 1}[p.align], y)
		}
		y += p.after
	}
}

func (p paragraph) ink() color.RGBA {
	if p.red {
		return color.RGBA{200, 30, 30, 255}
	}
	return color.RGBA{30, 30, 30, 255}
}

// chineseFont returns the TrueType font that certificates are printed in, or an error matching [certificatepdf.ErrNoFont].
func chineseFont() ([]byte, error) {
	path, err := certificatepdf.FontPath(certificatepdf.FontDirs())
	if err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(certificatepdf.FontFaces(file)[0]) // FontPath has read it
}

func writePDF(w io.Writer, page []paragraph, ttf []byte) error {
	d := fpdf.New("P", "pt", "A4", "")
	d.AddUTF8FontFromBytes("text", "", bytes.Clone(ttf)) // the library writes into it
	d.AddPage()
	typeset(page, func(p paragraph) float64 {
		d.SetFont("text", "", p.size)
		return d.GetStringWidth(p.text)
	}, func(p paragraph, x, y float64) {
		d.SetTextColor(int(p.ink().R), int(p.ink().G), int(p.ink().B))
		d.Text(x, y, p.text)
	})
	return d.Output(w)
}

// writeScan draws the page on yellowed paper, as a JPEG of 144 dpi.
func writeScan(w io.Writer, page []paragraph, ttf []byte) error {
	const scale = 2
	f, err := opentype.Parse(ttf)
	if err != nil {
		return err
	}
	sheet := image.NewRGBA(image.Rect(0, 0, scale*pageWidth, scale*pageHeight))
	draw.Draw(sheet, sheet.Rect, image.NewUniform(color.RGBA{244, 238, 220, 255}), image.Point{}, draw.Src)
	pen := font.Drawer{Dst: sheet}
	typeset(page, func(p paragraph) float64 {
		pen.Face, _ = opentype.NewFace(f, &opentype.FaceOptions{Size: p.size, DPI: scale * 72}) // it never fails
		return float64(pen.MeasureString(p.text).Round()) / scale
	}, func(p paragraph, x, y float64) {
		pen.Src, pen.Dot = image.NewUniform(p.ink()), fixed.P(int(scale*x), int(scale*y))
		pen.DrawString(p.text)
	})
	return jpeg.Encode(w, sheet, nil)
}

func writeDOCX(w io.Writer, page []paragraph, _ []byte) error {
	const schemas = "http://schemas.openxmlformats.org/"
	var body strings.Builder
	for _, p := range page {
		fmt.Fprintf(&body, `<w:p><w:pPr><w:spacing w:after="%.0f"/><w:jc w:val="%s"/></w:pPr><w:r><w:rPr><w:color w:val="%02X%02X%02X"/>`+
			`<w:sz w:val="%.0f"/></w:rPr><w:t>%s</w:t></w:r></w:p>`,
			20*max(p.after, 0), p.align, p.ink().R, p.ink().G, p.ink().B, 2*p.size, html.EscapeString(p.text))
	}
	z := zip.NewWriter(w)
	for _, part := range [][2]string{
		{"[Content_Types].xml", `<Types xmlns="` + schemas + `package/2006/content-types">` +
			`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/><Override ` +
			`PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/></Types>`},
		{"_rels/.rels", `<Relationships xmlns="` + schemas + `package/2006/relationships"><Relationship Id="rId1" Type="` + schemas +
			`officeDocument/2006/relationships/officeDocument" Target="word/document.xml"/></Relationships>`},
		{"word/document.xml", `<w:document xmlns:w="` + schemas + `wordprocessingml/2006/main"><w:body>` + body.String() + `</w:body></w:document>`},
	} {
		file, err := z.Create(part[0])
		if err == nil {
			_, err = io.WriteString(file, `<?xml version="1.0" encoding="UTF-8"?>`+part[1])
		}
		if err != nil {
			return errors.Join(err, z.Close())
		}
	}
	return z.Close()
}
