package render

import (
	"bytes"
	"compress/zlib"
	"flag"
	"image"
	"image/draw"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure/structuretest"
)

var (
	markItems = flag.Int("marks.items", 0, "generate so many marked items, and not the usual few")
	markSeed  = flag.Uint64("marks.seed", 1, "of the items")
	markFonts = flag.String("marks.fonts", "", "pattern of font files beside Noto CJK")
)

func openWithOCR(t *testing.T) *Renderer {
	chunktest.Long(t)
	r := open(t, Config{OCR: "tesseract", Timeout: 5 * time.Minute})
	if languages, _ := exec.Command("tesseract", "--list-langs").Output(); r.FallbackFont() == "" || !bytes.Contains(languages, []byte("chi_sim")) {
		t.Skip("needs a Chinese font and tesseract with chi_sim")
	}
	return r
}

func openWithPPOCR(t *testing.T) *Renderer {
	chunktest.Long(t)
	r := open(t, Config{OCR: os.Getenv("DENGBEI_OCR"), Timeout: 5 * time.Minute})
	if _, err := os.Stat(r.cfg.OCR); err != nil || r.FallbackFont() == "" {
		t.Skip("needs a Chinese font, and in DENGBEI_OCR the program that deploy/packages/ocr makes")
	}
	return r
}

func withEachEngine(t *testing.T, test func(*testing.T, *Renderer)) {
	t.Run("Tesseract", func(t *testing.T) { test(t, openWithOCR(t)) })
	t.Run("PP-OCR", func(t *testing.T) { test(t, openWithPPOCR(t)) })
}

func headsOf(t *testing.T, r *Renderer, name string, b []byte, q HeadQuery) Heads {
	t.Helper()
	heads, err := r.ReadHeads(t.Context(), name, bytes.NewReader(b), int64(len(b)), q)
	if err != nil || slices.ContainsFunc(heads.Heads, func(h Head) bool { return h.Failure != "" }) {
		t.Fatalf("ReadHeads(%s) = %+v, %v", name, heads, err)
	}
	return heads
}

func headText(t *testing.T, r *Renderer, name string, b []byte) (text string) {
	t.Helper()
	for _, h := range headsOf(t, r, name, b, HeadQuery{}).Heads {
		text += h.Text + "\n"
	}
	return text
}

func TestMarksOnGeneratedPages(t *testing.T) { withEachEngine(t, marksOnGeneratedPages) }

func marksOnGeneratedPages(t *testing.T, r *Renderer) {
	fonts := chineseFonts(t, "/usr/share/fonts/opentype/noto/Noto*CJK-*.ttc", *markFonts)
	if len(fonts) == 0 {
		t.Skip("needs fonts-noto-cjk")
	}
	items := []int{7, 8, 11, 16, 19} // of low resolution
	if *markItems > 0 {
		items = nil
		for i := range *markItems {
			items = append(items, i)
		}
	}
	found, alarms := 0, 0
	for n, item := range items {
		page := 1 + item/len(markStyles)%2
		marked := newSample(fonts, *markSeed, item, page, markStyles[item%len(markStyles)])
		if text := headText(t, r, "a.jpg", marked.jpeg); fournature.RecognisedMark(text) != "" {
			found++
		} else {
			t.Logf("missed: %s: %q", marked.about, text)
		}
		if n > 0 && *markItems == 0 {
			continue
		}
		plain := newSample(fonts, *markSeed, item, 3-page, "")
		if text := headText(t, r, "a.jpg", plain.jpeg); fournature.RecognisedMark(text) != "" {
			alarms++
			t.Logf("false alarm: %s: %q", plain.about, text)
		}
	}
	t.Logf("%d items in %d fonts: %d marks found, %d false alarms", len(items), len(fonts), found, alarms)
	if found < len(items)-len(items)/10 || alarms > len(items)/50 {
		t.Error("too few marks, or too many false alarms")
	}
}

func TestWhichHeadsAreRead(t *testing.T) {
	r := openWithOCR(t)
	page, _ := pageOf(t, r, "a.pdf", []byte(squarePDF("", "", pdfLines(40, 560, "机")+pdfLines(40, 540, "密"))), View{Page: 1})
	scan, text := string(page.JPEG), pdfLines(20, 500, "通知")
	for _, tt := range []struct {
		name, content string
		query         HeadQuery
		pages, next   int
		read          []int
	}{
		{"downwards.jpg", scan, HeadQuery{}, 1, 0, []int{1}},
		{"third.jpg", scan, HeadQuery{Later: true}, 1, 0, nil},
		{"third.tif", string(structuretest.ScannedTIFF()), HeadQuery{Later: true}, 2, 0, []int{1, 2}},
		{"cover.pdf", squarePDF(scan, "", text, "/S Do", "/S Do"), HeadQuery{}, 2, 0, []int{2}},
		{"text.pdf", squarePDF("", "", text, text, text), HeadQuery{}, 0, 0, nil},
		{"long.pdf", squarePDF(scan, "", append(slices.Repeat([]string{text}, 16), "/S Do")...), HeadQuery{Every: true}, 1, 16, nil},
		{"long.pdf", squarePDF(scan, "", append(slices.Repeat([]string{text}, 16), "/S Do")...), HeadQuery{Every: true, From: 16}, 17, 0, []int{17}},
	} {
		got := headsOf(t, r, tt.name, []byte(tt.content), tt.query)
		var read []int
		for _, h := range got.Heads {
			if read = append(read, h.Page); fournature.RecognisedMark(h.Text) != "机密" && !strings.HasSuffix(tt.name, ".tif") {
				t.Errorf("%s: %+v; want the mark", tt.name, h)
			}
		}
		if got.Pages-got.TextPages != tt.pages || got.Next != tt.next || !slices.Equal(read, tt.read) {
			t.Errorf("%s: %+v; want %+v", tt.name, got, []any{tt.pages, tt.next, tt.read})
		}
	}
}

func TestAPictureThatCannotBeDecodedIsNotRead(t *testing.T) {
	r := openWithOCR(t)
	paper := image.NewRGBA(image.Rect(0, 0, 64, 64))
	draw.Draw(paper, paper.Rect, image.White, image.Point{}, draw.Src)
	scan := asJPEG(t, paper)
	blank, stamped := squarePDF(scan, "", "/S Do"), squarePDF(scan, "", "/S Do "+pdfLines(20, 500, "通知"))
	var packed strings.Builder
	z := zlib.NewWriter(&packed)
	_, _ = z.Write(bytes.Repeat([]byte{255}, 3*64*64)) // into memory
	_ = z.Close()
	spoil := func(pdf string) string { return strings.Replace(pdf, scan, strings.Repeat("x", len(scan)), 1) }

	for name, tt := range map[string]struct {
		pdf  string
		read bool
	}{
		"a blank page": {blank, true},
		"a blank page in Flate": {strings.Replace(squarePDF(packed.String(), "", "/S Do"), "Width 0/Height 0/ColorSpace/DeviceRGB/BitsPerComponent 8/Filter/DCT",
			"Width 64/Height 64/ColorSpace/DeviceRGB/BitsPerComponent 8/Filter/Flate", 1), true},
		"a page with a stamp":   {stamped, true},
		"no JPEG":               {spoil(blank), false},
		"no JPEG under a stamp": {spoil(stamped), false},
		"no JPEG 2000":          {strings.Replace(blank, "DCTDecode", "JPXDecode", 1), false},
		"no JBIG2":              {strings.Replace(blank, "DCTDecode", "JBIG2Decode", 1), false},
		"no Flate stream":       {strings.Replace(blank, "DCTDecode", "FlateDecode", 1), false},
		"an unknown filter":     {strings.Replace(blank, "DCTDecode", "XYZDecode", 1), false},
	} {
		got, err := r.ReadHeads(t.Context(), "a.pdf", strings.NewReader(tt.pdf), int64(len(tt.pdf)), HeadQuery{})
		if err != nil || len(got.Heads) != 1 || (got.Heads[0].Failure == "") != tt.read {
			t.Errorf("%s: %+v, %v; want read: %t", name, got, err, tt.read)
		}
	}
}
