package document

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"image/png"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
)

// comparison draws files beside an independent renderer. With -artifacts, the files are kept.
type comparison struct {
	*testing.T
	engine *Engine
	dir    string
}

func newComparison(t *testing.T, programs ...string) comparison {
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	cfg := Config{MemoryBytes: 1 << 30, FontDirs: [2]string{"/usr/share/fonts", t.TempDir()}, Step: func(time.Duration) {}}
	if cache, err := os.UserCacheDir(); err == nil {
		cfg.CacheDir = filepath.Join(cache, "dengbei")
	}
	return comparison{t, NewEngine(cfg), t.ArtifactDir()}
}

func imageMagick() string {
	if _, err := exec.LookPath("magick"); err == nil {
		return "magick"
	}
	return "convert-im6"
}

func (c comparison) must(err error) {
	if c.Helper(); err != nil {
		c.Fatal(err)
	}
}

// run runs commands separated by semicolons, in which @ stands for a file, and returns the output of the last.
func (c comparison) run(commands, name string) (out []byte) {
	for line := range strings.SplitSeq(strings.NewReplacer("@", name, "magick", imageMagick()).Replace(commands), ";") {
		args := strings.Fields(line)
		var stderr bytes.Buffer
		var err error
		cmd := exec.CommandContext(c.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Stderr, cmd.Env = c.dir, &stderr, append(os.Environ(), "OMP_THREAD_LIMIT=1")
		if out, err = cmd.Output(); err != nil {
			c.Fatalf("%s: %v: %s", line, err, &stderr)
		}
	}
	return out
}

func (c comparison) write(name string, b []byte) {
	c.must(os.WriteFile(filepath.Join(c.dir, name), b, 0o600))
}

func (c comparison) lastPage(name string) (_ *image.RGBA, notes Notes, err error) {
	defer blame(&err)
	b, err := os.ReadFile(filepath.Join(c.dir, name))
	c.must(err)
	f := File{Name: name, Content: inMemory(b)}
	f.Kind, err = Detect(name, f.Content, f.Content.Size())
	c.must(err)
	doc, err := c.engine.paginate(f, &notes)
	if err != nil {
		return nil, notes, err
	}
	defer doc.close()
	img, err := doc.draw(doc.pages()-1, 600, &notes)
	return img, notes, err
}

// agree compares the mean colours of squares with those in the PNG that a command writes.
func (c comparison) agree(name, command string, square, tolerance int) {
	want, err := png.Decode(bytes.NewReader(c.run(command, name)))
	c.must(err)
	got, notes, err := c.lastPage(name)
	if err != nil || notes.Incomplete || notes.Truncated {
		c.Errorf("%s: %+v, %v", name, notes, err)
		return
	}
	if got.Rect != want.Bounds() {
		c.Errorf("%s is %v; want %v", name, got.Rect, want.Bounds())
		return
	}
	other, sums := shrink(want, 1<<20), make([]int, len(got.Pix))
	for i, v := range got.Pix {
		sums[got.PixOffset(i%got.Stride/4/square, i/got.Stride/square)+i%4] += int(v) - int(other.Pix[i])
	}
	for i, sum := range sums {
		if difference := max(sum, -sum) / square / square; difference > tolerance {
			c.Errorf("%s differs by %d at %d,%d", name, difference, i%got.Stride/4*square, i/got.Stride*square)
			return
		}
	}
}

// writeScans writes one page as rgb.tif, grey.tif, bilevel.tif and alpha.png. Its sides fit neither bytes nor tiles.
func (c comparison) writeScans() {
	img := blank(403, 301)
	newPen(c.engine.fonts(), 34).write(img, color.RGBA{200, 0, 0, 255}, 20, 50, "示例局文件 No. 17")
	newPen(c.engine.fonts(), 20).write(img, color.Black, 0, 100, "关于档案工作的通知 2009-03-05 0123456789")
	for x := range 256 {
		draw.Draw(img, image.Rect(147+x, 301-x/2, 148+x, 301), image.NewUniform(color.RGBA{uint8(x), 120, uint8(255 - x), 255}), image.Point{}, draw.Src)
	}
	var b bytes.Buffer
	c.must(png.Encode(&b, img))
	c.write("page.png", b.Bytes())
	c.run("magick page.png -compress none -type truecolor rgb.tif; magick rgb.tif -colorspace gray -type grayscale -depth 8 grey.tif;"+
		"magick grey.tif -ordered-dither o4x4 -depth 1 bilevel.tif; magick page.png -transparent white -channel A -evaluate multiply 0.6 PNG32:alpha.png", "")
}

func TestImagesAgreeWithImageMagick(t *testing.T) {
	chunktest.Long(t)
	c := newComparison(t, imageMagick(), "tiffcp", "tiffset")
	c.writeScans()
	kinds := map[string]string{
		"g4-tiles.tif":         "tiffcp -c g4 -t -w 64 -l 48 bilevel.tif @",
		"packbits.tif":         "tiffcp -c packbits -f lsb2msb bilevel.tif @",
		"big.tif":              "tiffcp -8 -B -c lzw:2 rgb.tif @",
		"planes.tif":           "tiffcp -p separate -c zip:2 -t rgb.tif @",
		"pages.tif":            "tiffcp -c lzw rgb.tif" + strings.Repeat(" bilevel.tif", 20) + " grey.tif @",
		"jpeg-ycbcr.tif":       "tiffcp -c jpeg -r 16 rgb.tif @",
		"jpeg-tiles.tif":       "tiffcp -c jpeg -t rgb.tif @",
		"jpeg-rgb.tif":         "tiffcp -c jpeg:r -r 64 rgb.tif @",
		"jpeg-planes.tif":      "tiffcp -c jpeg:r -p separate -r 64 rgb.tif @",
		"jpeg-grey.tif":        "tiffcp -c jpeg -r 512 grey.tif @",
		"jpeg-cmyk.tif":        "magick rgb.tif -colorspace cmyk -compress jpeg @",
		"cmyk.tif":             "magick rgb.tif -colorspace cmyk -compress lzw @",
		"ycbcr.tif":            "magick rgb.tif -colorspace ycbcr @",
		"16-bits.tif":          "magick rgb.tif -depth 16 -compress zip -define tiff:endian=msb @",
		"4-bits.tif":           "magick grey.tif -depth 4 @",
		"white-is-zero.tif":    "magick grey.tif -negate @; tiffset -s 262 0 @",
		"palette.tif":          "magick rgb.tif -colors 16 -type palette @",
		"alpha.tif":            "magick alpha.png @",
		"grey-alpha.tif":       "magick alpha.png -colorspace gray @",
		"premultiplied.tif":    "magick alpha.png -define tiff:alpha=associated @",
		"jpeg-cmyk.jpg":        "magick rgb.tif -colorspace cmyk @",
		"jpeg-progressive.jpg": "magick rgb.tif -interlace plane -sampling-factor 2x1 @",
		"interlaced-alpha.png": "magick alpha.png -interlace plane PNG64:@",
		"transparent.gif":      "magick alpha.png @",
		"bilevel.bmp":          "magick bilevel.tif BMP3:@",
		"alpha.bmp":            "magick alpha.png @",
	}
	for _, code := range []string{"g3:1d", "g3:1d:fill", "g3:2d", "g3:2d:fill", "g4"} {
		name := strings.ReplaceAll(code, ":", "-")
		kinds[name+"-black-is-zero.tif"] = "tiffcp -r 37 -c " + code + " bilevel.tif @; tiffset -s 262 1 @"
		kinds[name+"-reversed.tif"] = "magick bilevel.tif -compress group4 fax.tif; tiffcp -f lsb2msb -c " + code + " fax.tif @"
	}
	for orientation := 2; orientation <= 8; orientation++ {
		kinds[fmt.Sprintf("orientation-%d.tif", orientation)] = fmt.Sprintf("tiffcp rgb.tif @; tiffset -s 274 %d @", orientation)
	}
	const flat = " -auto-orient -colorspace sRGB -background white -alpha remove -quality 10 PNG24:-"
	for name, commands := range kinds {
		square, tolerance := 1, 2
		if strings.HasPrefix(name, "jpeg") { // decoders interpolate colours differently
			square, tolerance = 8, 8
		}
		c.agree(name, commands+"; magick @ -reverse -delete 1-99"+flat, square, tolerance)
	}
	for _, name := range []string{"204x98.tif", "204x98.png", "204x98.jpg", "204x98.bmp"} {
		c.agree(name, "magick grey.tif -resize 403x147! -type truecolor -units PixelsPerInch -density 204x98 @; magick @ -resize 403x306!"+flat, 8, 12)
	}
	photo := c.run("magick rgb.tif JPEG:-", "")
	const turnLeft = "\xFF\xE1\x00\x22Exif\x00\x00II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00"
	c.write("exif.jpg", []byte(string(photo[:20])+turnLeft+string(photo[20:])))
	c.agree("exif.jpg", "magick @"+flat, 8, 8)

	c.run("magick rgb.tif grey.tif @", "frames.gif")
	if _, notes, err := c.lastPage("frames.gif"); err != nil || !notes.Truncated {
		t.Errorf("the first of two frames has %+v, %v", notes, err)
	}
	for name, commands := range map[string]string{
		"lab.tif": "magick rgb.tif -colorspace lab @", "float.tif": "magick grey.tif -depth 32 -define quantum:format=floating-point -compress zip @",
		"12-bits.tif": "magick grey.tif -depth 12 @", "lzma.tif": "tiffcp -c lzma grey.tif @", "sampling.jpg": "magick rgb.tif -sampling-factor 3x1 @",
		"rle.bmp": "magick page.png -colors 200 -compress rle BMP3:@", "os2.bmp": "magick rgb.tif BMP2:@",
	} {
		c.run(commands, name)
		if _, _, err := c.lastPage(name); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%s: %v; want unsupported", name, err)
		}
	}
}

func TestFaxRunsOfEveryLength(t *testing.T) {
	chunktest.Long(t)
	c := newComparison(t, imageMagick(), "tiffcp")
	want := image.NewGray(image.Rect(0, 0, 2700, 208))
	for y := range want.Rect.Dy() {
		draw.Draw(want, image.Rect(0, y, 13*y, y+1), image.White, image.Point{}, draw.Src)
	}
	c.write("runs.pgm", append([]byte("P5 2700 208 255\n"), want.Pix...))
	f, err := openTIFF(inMemory(c.run("magick runs.pgm -compress fax TIFF:-", "")))
	c.must(err)
	if got, err := f.decode(0, &Notes{}); err != nil || !bytes.Equal(got.(*image.Gray).Pix, want.Pix) {
		t.Errorf("the image differs: %v", err)
	}
}

func TestOtherKindsOfJPEGAreUnsupported(t *testing.T) {
	var b bytes.Buffer
	if err := jpeg.Encode(&b, blank(8, 8), nil); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string][2]string{
		"arithmetic coding": {"\xFF\xC0", "\xFF\xC9"}, "12 bits": {"\xC0\x00\x11\x08", "\xC1\x00\x11\x0C"},
		"no height at all": {"\x11\x08\x00\x08", "\x11\x08\x00\x00"},
	} {
		if _, err := decodeImage(inMemory([]byte(strings.Replace(b.String(), change[0], change[1], 1)))); !errors.Is(err, ErrUnsupported) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// annotatedPDF returns a page with a line of text. Object 5 is an annotation, and object 6 a red frame for its appearance.
func annotatedPDF(catalog, page, content, annotation string) []byte {
	const resources = "<</Font<</F 7 0 R>>/ExtGState<</Half<</ca 0.5>>/Multiply<</BM/Multiply>>>>>>"
	stream := func(entries, data string) string {
		return fmt.Sprintf("<<%s/Length %d>>\nstream\n%s\nendstream", entries, len(data), data)
	}
	if annotation != "" {
		page += "/Annots[5 0 R]"
	}
	out, xref := []byte("%PDF-1.7\n"), "xref\n0 8\n0000000000 65535 f \n"
	for i, object := range []string{
		"<</Type/Catalog/Pages 2 0 R" + catalog + ">>", "<</Type/Pages/Count 1/Kids[3 0 R]>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 300 200]/Contents 4 0 R/Resources" + resources + page + ">>",
		stream("", "BT/F 18 Tf 20 120 Td(Notice 17 of 2009-03-05)Tj ET "+content), "<</Type/Annot/P 3 0 R/F 4/Rect[50 50 250 150]" + annotation + ">>",
		stream("/Subtype/Form/BBox[0 0 200 100]", "1 0 0 RG 20 w 0 0 200 100 re S"), "<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>",
	} {
		xref += fmt.Sprintf("%010d 00000 n \n", len(out))
		out = fmt.Appendf(out, "%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return fmt.Appendf(out, "%strailer\n<</Size 8/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", xref, len(out))
}

func TestPDFAgreesWithPoppler(t *testing.T) {
	chunktest.Long(t)
	c := newComparison(t, "pdftoppm")
	const form, frame = "/AcroForm<</Fields[5 0 R]/DR<</Font<</F 7 0 R>>>>", "/AP<</N 6 0 R>>"
	const field = "/Subtype/Widget/FT/Tx/T(a)/DA(/F 48 Tf 0 g)/V(88888)"
	for name, pdf := range map[string][]byte{
		"turned":          annotatedPDF("", "/Rotate 90/CropBox[0 50 300 200]", "", ""),
		"transparent":     annotatedPDF("", "", "/Half gs 1 0.5 0 rg 30 30 120 120 re f", ""),
		"blended":         annotatedPDF("", "/Group<</S/Transparency>>", "/Half gs/Multiply gs 1 0.5 0 rg 30 30 120 120 re f", ""),
		"darkened":        bytes.Replace(annotatedPDF("", "", "/Half gs/Multiply gs 1 0.5 0 rg 30 30 120 120 re f", ""), []byte("/BM/Multiply"), []byte("/BM/Darken  "), 1),
		"stamp":           annotatedPDF("", "", "", "/Subtype/Stamp"+frame),
		"signature":       annotatedPDF(form+">>", "", "", "/Subtype/Widget/FT/Sig/T(a)"+frame),
		"stray-signature": annotatedPDF("", "", "", "/Subtype/Widget/FT/Sig/T(a)"+frame),
		"field":           annotatedPDF(form+"/NeedAppearances true>>", "", "", field),
		"bare-field":      annotatedPDF(form+">>", "", "", field),
		"check-box":       annotatedPDF(form+">>", "", "", "/Subtype/Widget/FT/Btn/T(a)/V/Yes/AS/Yes/AP<</N<</Yes 6 0 R>>>>"),
		"highlight":       annotatedPDF("", "", "", "/Subtype/Highlight/C[1 1 0]/QuadPoints[50 136 250 136 50 116 250 116]"),
		"ink":             annotatedPDF("", "", "", "/Subtype/Ink/C[0 0 1]/BS<</W 8>>/InkList[[60 60 150 140 240 60]]"),
	} {
		c.write(name+".pdf", pdf)
		c.agree(name+".pdf", "pdftoppm -png -cropbox -scale-to 600 @", 100, 12) // the fonts differ
	}
	for name, pdf := range map[string][]byte{
		"bare-text":    annotatedPDF("", "", "", "/Subtype/FreeText/DA(/F 18 Tf)/Contents(Void)"),
		"bare-stamp":   annotatedPDF("", "", "", "/Subtype/Stamp/Name/Approved"),
		"bare-line":    annotatedPDF("", "", "", "/Subtype/Line/C[1 0 0]/L[50 125 250 125]"),
		"bare-chinese": annotatedPDF(form+">>", "", "", strings.Replace(field, "(88888)", "<FEFF68636848>", 1)),
		"note":         annotatedPDF("", "", "", "/Subtype/Text/Contents(Void)"),
		"xfa":          annotatedPDF("/NeedsRendering true/AcroForm<</Fields[]/XFA 6 0 R>>", "", "", ""),
	} {
		c.write(name+".pdf", pdf)
		if _, notes, err := c.lastPage(name + ".pdf"); err != nil || !notes.Incomplete {
			t.Errorf("%s: %+v, %v; want an incomplete page", name, notes, err)
		}
	}
}
