package render

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"image"
	"math/rand/v2"
	"regexp"
	"testing"

	"dengbei/node/internal/render/document"
	"dengbei/registry/inspection/structure/structuretest"
)

// scanOf returns the content of a page with a grey picture, which fills it at the scale 1.
func scanOf(width, height int, scale float64, pixels []byte) string {
	return fmt.Sprintf("%g 0 0 %g 0 0 cm BI /W %d/H %d/BPC 8/CS/G ID %s EI", 595*scale, 842*scale, width, height, pixels)
}

func TestRedrawnPagesKeepTheirResolution(t *testing.T) {
	r := open(t, Config{})
	grain, random := make([]byte, 420*594), rand.NewChaCha8([32]byte{})
	_, _ = random.Read(grain)
	pdf := structuretest.DrawnPDF("1 0 0 rg 0 0 100 100 re f", scanOf(420, 594, 1, grain), scanOf(420, 594, 0.125, grain))

	for name, tt := range map[string]struct {
		file        []byte
		page, total int
		want        string
	}{
		"a drawing has 300 dpi, and every pixel": {pdf, 1, 3, `MediaBox\[0 0 595\.\d+ 842\.00\].*Height 3508/.*DeviceRGB/Filter/FlateDecode`},
		"a coarse scan has 300 dpi":              {pdf, 2, 3, `Height 3508/.*DeviceGray`},
		"a fine scan has its own":                {pdf, 3, 3, `MediaBox\[0 0 595\.\d+ 842\.00\].*Height 475\d/`},
		"a TIFF has its own pixels":              {structuretest.ScannedTIFF(), 2, 2, `MediaBox\[0 0 100\.80 72\.00\].*Width 420/Height 300/.*DeviceGray/Filter/FlateDecode`},
	} {
		var out bytes.Buffer
		if err := r.Redraw(t.Context(), &out, "卷", bytes.NewReader(tt.file), int64(len(tt.file)), Range{First: tt.page, Last: tt.page}, tt.total); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if head := out.Bytes()[:500]; !regexp.MustCompile("(?s)" + tt.want).Match(head) {
			t.Errorf("%s: the file begins with %q; want %s", name, head, tt.want)
		}
		page, img := pageOf(t, r, "new.pdf", out.Bytes(), View{Page: 1, Bare: true})
		if page.Pages != 1 || darker(img, image.Rect(0, 0, img.Bounds().Dx(), img.Bounds().Dy()), 200) == 0 {
			t.Errorf("%s: the file has %d pages, or a blank one", name, page.Pages)
		}
	}
}

func TestAGrainyScanIsRedrawnAsTheSameJPEGEachTime(t *testing.T) {
	const side = 300
	r, random := open(t, Config{}), rand.New(rand.NewChaCha8([32]byte{}))
	var paper, scan bytes.Buffer
	z := zlib.NewWriter(&paper)
	for range 3 * side * side {
		_, _ = z.Write([]byte{byte(100 + random.IntN(8))})
	}
	err := z.Close()
	pdf := newPicturePDF(&scan, 1)
	pdf.addPage(document.Facsimile{Size: image.Pt(side, side), Width: 72, Height: 72, Data: paper.Bytes()})
	if err := errors.Join(err, pdf.finish()); err != nil {
		t.Fatal(err)
	}

	var out [2]bytes.Buffer
	for i := range out {
		if err := r.Redraw(t.Context(), &out[i], "卷.pdf", bytes.NewReader(scan.Bytes()), int64(scan.Len()), Range{First: 1, Last: 1}, 1); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(out[0].Bytes(), out[1].Bytes()) || !bytes.Contains(out[0].Bytes(), []byte("/DeviceRGB/Filter/DCTDecode")) {
		t.Errorf("the files have %d and %d bytes; want the same twice, with a JPEG", out[0].Len(), out[1].Len())
	}
	if _, img := pageOf(t, r, "new.pdf", out[0].Bytes(), View{Page: 1, Bare: true}); darker(img, img.Bounds(), 200) == 0 {
		t.Error("the page is blank")
	}
}

func TestRedrawRefusesWhatItCannotDrawInFull(t *testing.T) {
	r := open(t, Config{})
	var broken bytes.Buffer
	pdf := newPicturePDF(&broken, 1)
	pdf.addPage(document.Facsimile{Size: image.Pt(64, 64), Width: 595, Height: 842, JPEG: true, Data: []byte("no picture")})
	if err := pdf.finish(); err != nil {
		t.Fatal(err)
	}

	for name, tt := range map[string]struct {
		file  []byte
		total int
		want  error
	}{
		"a file with more pages than its ranges": {structuretest.ScannedTIFF(), 1, ErrNoPage},
		"a scan that cannot be decoded":          {broken.Bytes(), 1, ErrDamaged},
		"a text":                                 {[]byte("周一开会"), 1, ErrUnsupported},
	} {
		err := r.Redraw(t.Context(), &bytes.Buffer{}, "卷", bytes.NewReader(tt.file), int64(len(tt.file)), Range{First: 1, Last: 1}, tt.total)
		if !errors.Is(err, tt.want) || !DescribesFile(err) {
			t.Errorf("%s: %v; want %v", name, err, tt.want)
		}
	}
}
