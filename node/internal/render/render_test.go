package render

import (
	"archive/zip"
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"go.uber.org/goleak"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/inspection/structure/structuretest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t *testing.T, c Config) *Renderer {
	r := New(c)
	for _, w := range r.fullText.all {
		w.background = false // beside other tests it would get no time
	}
	t.Cleanup(func() { r.Close() })
	return r
}

func zipOf(t *testing.T, members map[string]string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		w, err := z.Create(name)
		if err == nil {
			_, err = w.Write([]byte(members[name]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func textOf(t *testing.T, r *Renderer, name string, b []byte) (string, error) {
	got, err := fullTextOf(t, r, name, b)
	return got.Text, err
}

// everyPage claims all pages for a function that keeps them.
func everyPage(keep func(Scan) bool) PageSink {
	return PageSink{Claim: func(Scan) bool { return true }, Keep: keep}
}

// fullTextOf includes what OCR reads, if it is configured.
func fullTextOf(t *testing.T, r *Renderer, name string, b []byte) (Extract, error) {
	var known []Scan
	if r.cfg.OCR != "" {
		keep := func(s Scan) bool { known = append(known, s); return true }
		if err := r.Recognise(t.Context(), name, bytes.NewReader(b), int64(len(b)), nil, Part{}, everyPage(keep)); err != nil {
			return Extract{}, err
		}
	}
	return r.Extract(t.Context(), name, bytes.NewReader(b), int64(len(b)), known, Part{})
}

func pageOf(t *testing.T, r *Renderer, name string, b []byte, v View) (Page, image.Image) {
	t.Helper()
	page, err := r.Page(t.Context(), name, bytes.NewReader(b), int64(len(b)), v)
	if err != nil {
		t.Fatalf("Page(%s, %d): %v", name, v.Page, err)
	}
	img, err := jpeg.Decode(bytes.NewReader(page.JPEG))
	if err != nil {
		t.Fatal(err)
	}
	return page, img
}

// darker counts the pixels of an area whose green is below a level.
func darker(img image.Image, area image.Rectangle, level uint32) (n int) {
	for y := area.Min.Y; y < area.Max.Y; y++ {
		for x := area.Min.X; x < area.Max.X; x++ {
			if _, g, _, _ := img.At(x, y).RGBA(); g>>8 < level {
				n++
			}
		}
	}
	return n
}

func TestPlainTextNeedsNoProcess(t *testing.T) {
	r := open(t, Config{})
	const want = "关于张三同志任职的通知\r\n第二行"
	for _, e := range []encoding.Encoding{
		unicode.UTF8, unicode.UTF8BOM, simplifiedchinese.GBK, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		b, _ := e.NewEncoder().Bytes([]byte(want))
		if got, err := textOf(t, r, "a.txt", b); got != want || err != nil {
			t.Errorf("Text(%v) = %q, %v", e, got, err)
		}
	}
	if got, err := textOf(t, r, "long.txt", bytes.Repeat([]byte("档"), MaxTextBytes)); err != nil || len(got) != MaxTextBytes/3*3 || !utf8.ValidString(got) {
		t.Errorf("Text of a long file = %d bytes, %v", len(got), err)
	}
	for name, b := range map[string][]byte{
		"empty.txt": nil, "a.bin": {1, 2, 0, 0, 3, 4, 0, 0}, "scan.jpg": {0xff, 0xd8, 0xff, 0xe0, 0, 16, 'J', 'F', 'I', 'F', 0},
	} {
		if got, err := textOf(t, r, name, b); got != "" || err != nil {
			t.Errorf("Text(%s) = %q, %v; want none", name, got, err)
		}
	}
	if r.texts.proc != nil {
		t.Error("a worker was started")
	}
	// A TIFF file may have several pages, which a worker counts.
	if got, err := fullTextOf(t, r, "scan.tif", structuretest.ScannedTIFF()); got.Text != "" || got.Unread == 0 || err != nil {
		t.Errorf("a TIFF file without OCR = %+v, %v; want unread pages and no text", got, err)
	}
}

func TestTextOfDocuments(t *testing.T) {
	r := open(t, Config{})
	for _, tt := range []struct {
		name    string
		give    []byte
		want    string
		wantErr error
	}{
		{"two.ofd", structuretest.TextOFD("任职通知", "张三 & 李四"), "任职通知\n张三 & 李四", nil},
		{"wrapped.ofd", ofdOf(t, `<TextObject Size="4" Boundary="10 10 90 4"><TextCode X="0" Y="4">经局党组会议研究决定任命欧阳</TextCode></TextObject>`+
			`<TextObject Size="4" Boundary="66 10 8 4"><TextCode X="0" Y="4">修和</TextCode></TextObject>`+
			`<TextObject Size="4" Boundary="10 18 90 4"><TextCode X="0" Y="4">平同志\0020D:\2024</TextCode></TextObject>`, nil),
			`经局党组会议研究决定任命欧阳修和平同志 D:\2024`, nil},
		{"a.docx", zipOf(t, map[string]string{"word/document.xml": `<document><p><r><t>任</t></r><r><t>职</t></r><del><delText>旧</delText></del></p>` +
			`<tbl><tr><tc><p><t>姓名</t></p></tc><tc><p><t>张三</t></p></tc></tr></tbl></document>`}), "任职\n姓名\t张三", nil},
		{"a.pptx", zipOf(t, map[string]string{
			"ppt/presentation.xml": "<p/>", "ppt/slides/slide10.xml": "<p><t>十</t></p>", "ppt/slides/slide2.xml": "<p><t>二</t></p>",
		}), "二\n十", nil},
		{"a.odt", zipOf(t, map[string]string{"content.xml": "<body><h>通知</h><p>张<span>三</span></p></body>"}), "通知\n张三", nil},
		{"rtf.doc", []byte(`{\rtf1\ansicpg936{\fonttbl{\f0 SimSun;}}{\*\generator x}\'d5\'c5\u19977?\par b}`), "张三\nb", nil},
		{"a.epub", zipOf(t, map[string]string{"mimetype": "application/epub+zip"}), "mimetype\napplication/epub+zip", nil},
		{"cut.ofd", structuretest.TextOFD("一")[:200], "", ErrDamaged},
		{"cut.doc", []byte("\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1"), "", ErrDamaged},
		{"locked.odt", zipOf(t, map[string]string{"content.xml": "x", "META-INF/manifest.xml": "<encryption-data/>"}), "", ErrEncrypted},
	} {
		if got, err := textOf(t, r, tt.name, tt.give); got != tt.want || !errors.Is(err, tt.wantErr) {
			t.Errorf("Text(%s) = %q, %v; want %q, %v", tt.name, got, err, tt.want, tt.wantErr)
		}
	}
}

func TestPagesOfATIFFCarryTheWatermark(t *testing.T) {
	r, tiff := open(t, Config{}), structuretest.ScannedTIFF()
	upperStroke, top := image.Rect(180, 117, 240, 123), image.Rect(0, 0, 420, 95) // of 二; above the text
	for number, want := range map[int]int{1: 0, 2: 360} {
		page, img := pageOf(t, r, "a.tif", tiff, View{Page: number, Watermark: "330102/registrar 2026-01-02 03:04:05"})
		if got := darker(img, upperStroke, 100); page.Pages != 2 || got != want {
			t.Errorf("page %d of %d has %d black pixels; want %d", number, page.Pages, got, want)
		}
		if darker(img, top, 240) < 100 {
			t.Errorf("page %d has no watermark", number)
		}
	}
	if _, img := pageOf(t, r, "a.tif", tiff, View{Page: 1}); darker(img, top, 240) != 0 {
		t.Error("the top of the page is not blank without a watermark")
	}
	if page, err := r.Page(t.Context(), "a.tif", bytes.NewReader(tiff), int64(len(tiff)), View{Page: 3}); !errors.Is(err, ErrNoPage) || page.Pages != 2 {
		t.Errorf("page 3 = %d pages, %v", page.Pages, err)
	}
	if page, _ := pageOf(t, r, "cut.tif", tiff[:len(tiff)-50], View{Page: 1}); page.Pages != 1 || !page.Notes.Truncated {
		t.Errorf("a TIFF without its second page = %d pages, %+v", page.Pages, page.Notes)
	}
}

func TestAPhotographIsTurnedUpright(t *testing.T) {
	src := image.NewGray(image.Rect(0, 0, 200, 100))
	copy(src.Pix[len(src.Pix)/2:], bytes.Repeat([]byte{0xFF}, len(src.Pix))) // black above, white below
	var b bytes.Buffer
	if err := jpeg.Encode(&b, src, nil); err != nil {
		t.Fatal(err)
	}
	const turnRight = "\xFF\xD8\xFF\xE1\x00\x22Exif\x00\x00MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	_, img := pageOf(t, open(t, Config{}), "a.jpg", append([]byte(turnRight), b.Bytes()[2:]...), View{Page: 1})
	if left, right := darker(img, image.Rect(0, 0, 40, 200), 100), darker(img, image.Rect(60, 0, 100, 200), 100); left != 0 || right != 8000 {
		t.Errorf("%d black pixels on the left and %d on the right; want 0 and 8000", left, right)
	}
}

func TestTextAndTablesArePaged(t *testing.T) {
	r := open(t, Config{})
	for name, tt := range map[string]struct {
		give  string
		pages int
	}{
		"lines.txt": {strings.Repeat("line\n", 100), 3},
		"empty.txt": {"", 1},
		"rows.csv":  {strings.Repeat("a,b\n", 60), 3},
		"wide.csv":  {strings.Repeat(strings.Repeat("w", 60)+",", 5), 3},
	} {
		page, img := pageOf(t, r, name, []byte(tt.give), View{Page: tt.pages})
		if blank := darker(img, image.Rect(80, 80, 400, 200), 100) == 0; page.Pages != tt.pages || blank != (tt.give == "") {
			t.Errorf("%s has %d pages, the last blank: %t; want %d", name, page.Pages, blank, tt.pages)
		}
	}
}
