package document

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"image/png"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
)

// cornerPage returns a white page whose upper left quarter is black.
func cornerPage(width, height int) *image.RGBA {
	img := blank(width, height)
	draw.Draw(img, image.Rect(0, 0, width/2, height/2), image.Black, image.Point{}, draw.Src)
	return img
}

// quarters shows each quarter of a page, row by row, as # if it is black, . if it is white and ? otherwise.
func quarters(img *image.RGBA) (shown string) {
	for _, at := range []image.Point{{1, 1}, {3, 1}, {1, 3}, {3, 3}} {
		switch shade := img.RGBAAt(at.X*img.Rect.Dx()/4, at.Y*img.Rect.Dy()/4).G; {
		case shade < 8:
			shown += "#"
		case shade > 247:
			shown += "."
		default:
			shown += "?"
		}
	}
	return shown
}

func zipOf(parts map[string]string) []byte {
	var file bytes.Buffer
	z := zip.NewWriter(&file)
	for name, content := range parts {
		w, _ := z.Create(name) // a buffer takes everything
		_, _ = io.WriteString(w, content)
	}
	_ = z.Close()
	return file.Bytes()
}

// ofdOf returns a file with one page of a size in millimetres. Resource 2 is the picture.
func ofdOf(width, height int, objects string, picture []byte) []byte {
	return zipOf(map[string]string{
		"OFD.xml": `<OFD><DocBody><DocRoot>d.xml</DocRoot></DocBody></OFD>`,
		"d.xml":   `<Document><CommonData><PublicRes>r.xml</PublicRes></CommonData><Pages><Page ID="1" BaseLoc="p.xml"/></Pages></Document>`,
		"r.xml":   `<Res><MultiMedias><MultiMedia ID="2"><MediaFile>b</MediaFile></MultiMedia></MultiMedias></Res>`,
		"p.xml":   fmt.Sprintf(`<Page><Area><PhysicalBox>0 0 %d %d</PhysicalBox></Area><Content><Layer>%s</Layer></Content></Page>`, width, height, objects),
		"b":       string(picture),
	})
}

func scanInOFD(size image.Point, picture []byte) []byte {
	return ofdOf(size.X, size.Y, fmt.Sprintf(`<ImageObject Boundary="0 0 %d %d" CTM="%[1]d 0 0 %d 0 0" ResourceID="2"/>`, size.X, size.Y), picture)
}

// pdfOf returns a file with one page, on which /R is the resource.
func pdfOf(pageEntries, content, resource string) []byte {
	out, xref := []byte("%PDF-1.7\n"), "xref\n0 6\n0000000000 65535 f \n"
	for i, object := range []string{
		"<</Type/Catalog/Pages 2 0 R>>", "<</Type/Pages/Count 1/Kids[3 0 R]>>",
		"<</Type/Page/Parent 2 0 R/Contents 4 0 R/Resources<</Font<</R 5 0 R>>/XObject<</R 5 0 R>>>>" + pageEntries + ">>",
		fmt.Sprintf("<</Length %d>>\nstream\n%s\nendstream", len(content), content), resource,
	} {
		xref += fmt.Sprintf("%010d 00000 n \n", len(out))
		out = fmt.Appendf(out, "%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return fmt.Appendf(out, "%strailer\n<</Size 6/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", xref, len(out))
}

func scanInPDF(size image.Point, filter string, data []byte) []byte {
	return pdfOf(fmt.Sprintf("/MediaBox[0 0 %d %d]", size.X, size.Y), fmt.Sprintf("%d 0 0 %d 0 0 cm/R Do", size.X, size.Y), fmt.Sprintf(
		"<</Subtype/Image/Width %d/Height %d/ColorSpace/DeviceRGB/BitsPerComponent 8/Filter%s/Length %d>>\nstream\n%s\nendstream",
		size.X, size.Y, filter, len(data), data))
}

func scanInTIFF(size image.Point, compression int, scan []byte) []byte {
	const long, dataAt = 4, 128
	le := binary.LittleEndian
	tags := [][2]int{{256, size.X}, {257, size.Y}, {258, 8}, {259, compression}, {262, 6}, {273, dataAt}, {277, 3}, {279, len(scan)}}

	b := le.AppendUint16([]byte("II*\x00\x08\x00\x00\x00"), uint16(len(tags)))
	for _, tag := range tags {
		b = le.AppendUint32(le.AppendUint32(le.AppendUint16(le.AppendUint16(b, uint16(tag[0])), long), 1), uint32(tag[1]))
	}
	return slices.Concat(b, make([]byte, dataAt-len(b)), scan)
}

func jpegOf(img image.Image) []byte {
	var b bytes.Buffer
	_ = jpeg.Encode(&b, img, nil) // a buffer takes everything
	return b.Bytes()
}

// scannerJPEGs returns a page as sheet feeders and document cameras write it.
func scannerJPEGs(size image.Point) map[string][]byte {
	whole := jpegOf(cornerPage(size.X, size.Y))
	at := bytes.Index(whole, []byte("\xFF\xC0")) + 5
	late := func(stated string) []byte {
		return slices.Concat(whole[:at], []byte(stated), whole[at+2:len(whole)-2], []byte("\xFF\xDC\x00\x04"), whole[at:at+2], []byte("\xFF\xD9"))
	}
	bare := func(b []byte) []byte { return bytes.Replace(b, []byte("\xFF\xC4"), []byte("\xFF\xFE"), 1) }

	return map[string][]byte{
		"height 0": late("\x00\x00"), "provisional height": late("\xFF\xFF"), "low provisional height": late("\x00\x08"),
		"implied tables": bare(whole), "both": bare(late("\x00\x00")),
	}
}

func (c comparison) wantQuarters(name string, file []byte, want string, wantNotes Notes) *image.RGBA {
	c.Helper()
	c.write(name, file)
	img, notes, err := c.lastPage(name)
	if err != nil {
		c.Fatalf("%s: %v", name, err)
	}
	if got := quarters(img); got != want || notes != wantNotes {
		c.Errorf("%s shows %s with %+v; want %s with %+v", name, got, notes, want, wantNotes)
	}
	return img
}

func TestScannerJPEGIsDrawn(t *testing.T) {
	const oldJPEG, newJPEG = 6, 7
	c, size := newComparison(t), image.Pt(150, 203)
	for name, scan := range scannerJPEGs(size) {
		c.wantQuarters(name+".jpg", scan, "#...", Notes{})
		c.wantQuarters(name+".tif", scanInTIFF(size, newJPEG, scan), "#...", Notes{})
		c.wantQuarters(name+", old style.tif", scanInTIFF(size, oldJPEG, scan), "#...", Notes{})

		sides := []int{}
		for picture, err := range pastedPictures(File{Kind: Zipped, Content: inMemory(zipOf(map[string]string{"word/media/image1.jpeg": string(scan)}))}) {
			c.must(err)
			side, _ := shorterSide(picture)
			sides = append(sides, side)
		}
		if !slices.Equal(sides, []int{size.X}) {
			t.Errorf("%s in an Office file: pictures with the shorter sides %v; want one with %d", name, sides, size.X)
		}
	}
}

func TestScannerJPEGIsDrawnOnAPage(t *testing.T) {
	chunktest.Long(t)
	c, size := newComparison(t), image.Pt(150, 203)
	for name, scan := range scannerJPEGs(size) {
		c.wantQuarters(name+".ofd", scanInOFD(size, scan), "#...", Notes{})
		c.wantQuarters(name+".pdf", scanInPDF(size, "/DCTDecode", scan), "#...", Notes{})
		c.wantQuarters(name+", as text.pdf", scanInPDF(size, "[/ASCIIHexDecode/DCTDecode]", hex.AppendEncode(nil, scan)), "#...", Notes{})
	}
}

func TestLongerSide(t *testing.T) {
	for _, tt := range []struct {
		name          string
		width, height float64
		want          int
	}{
		{"A4 is as it was asked for", 210, 297, ocrPixels},
		{"a receipt keeps its width", 80, 320, 2 * ocrPixels},
		{"a long screenshot is bounded by its area", 1080, 24000, 24805},
		{"so is a wide picture", 24000, 1080, 24805},
		{"a thread is short enough for Tesseract", 1, 1e6, 32000},
		{"a page without an area", 0, 0, ocrPixels},
	} {
		if got := longerSide(tt.width, tt.height, ocrPixels, ocrPixels); got != tt.want {
			t.Errorf("%s: longerSide(%v, %v) = %d; want %d", tt.name, tt.width, tt.height, got, tt.want)
		}
	}
}

func TestLongPageKeepsItsWidth(t *testing.T) {
	chunktest.Long(t)
	const newJPEG = 7
	c, size := newComparison(t), image.Pt(180, 4000)
	scan := jpegOf(cornerPage(size.X, size.Y))
	var lossless bytes.Buffer
	c.must(png.Encode(&lossless, cornerPage(size.X, size.Y)))

	for name, file := range map[string][]byte{
		"a.png": lossless.Bytes(), "a.tif": scanInTIFF(size, newJPEG, scan), "a.pdf": scanInPDF(size, "/DCTDecode", scan), "a.ofd": scanInOFD(size, scan),
	} {
		img := c.wantQuarters(name, file, "#...", Notes{})
		if img.Rect.Dx() < size.X {
			t.Errorf("%s is %d pixels wide; want %d", name, img.Rect.Dx(), size.X)
		}
		if marked := c.engine.watermark(img, strings.Repeat("x", 12)); marked.Rect.Dx() != img.Rect.Dx() {
			t.Errorf("the watermark widens %s from %d to %d pixels", name, img.Rect.Dx(), marked.Rect.Dx())
		}
	}

	x, err := c.engine.Facsimile(File{Kind: PDF, Content: inMemory(scanInPDF(size, "/DCTDecode", scan))}, 1)
	if err != nil || x.Size.Y != size.Y {
		t.Errorf("the facsimile has %v pixels, %v; want those of the scan", x.Size, err)
	}
}
