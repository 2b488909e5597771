package render

import (
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"dengbei/chunkstore/chunktest"
	"dengbei/registry/item"
)

// pdfLines returns the operators that print lines from a point down.
func pdfLines(x, y int, lines ...string) (operators string) {
	for i, line := range lines {
		operators += fmt.Sprintf("BT /F 16 Tf %d %d Td <%s> Tj ET\n", x, y-28*i, strings.Trim(fmt.Sprintf("%04X", utf16.Encode([]rune(line))), "[]"))
	}
	return operators
}

// squarePDF returns pages of 600 points with further entries. "/S Do" fills one with the JPEG image. PDFium needs no cross-reference table.
func squarePDF(scan, entries string, pages ...string) string {
	c, _ := jpeg.DecodeConfig(strings.NewReader(scan))
	stream := func(number int, entries, data string) string {
		return fmt.Sprintf("%d 0 obj<<%s/Length %d>>stream\n%s\nendstream endobj\n", number, entries, len(data), data)
	}
	out, kids := "%PDF-1.7\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n"+
		"3 0 obj<</Type/Font/Subtype/Type0/BaseFont/STSong-Light/Encoding/UniGB-UCS2-H/DescendantFonts[<</Type/Font/Subtype/CIDFontType0"+
		"/BaseFont/STSong-Light/CIDSystemInfo<</Registry(Adobe)/Ordering(GB1)/Supplement 4>>>>]>>endobj\n"+
		stream(4, fmt.Sprintf("/Subtype/Image/Width %d/Height %d/ColorSpace/DeviceRGB/BitsPerComponent 8/Filter/DCTDecode", c.Width, c.Height), scan)+
		stream(5, "/Subtype/Form/BBox[0 0 1 1]/Matrix[600 0 0 600 0 0]/Resources<</XObject<</I 4 0 R>>>>", "/I Do"), ""
	for i, content := range pages {
		out += stream(6+2*i, "", content) + fmt.Sprintf("%d 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 600]"+
			"/Resources<</Font<</F 3 0 R>>/XObject<</S 5 0 R>>>>/Contents %d 0 R%s>>endobj\n", 7+2*i, 6+2*i, entries)
		kids += fmt.Sprintf("%d 0 R ", 7+2*i)
	}
	return out + fmt.Sprintf("2 0 obj<</Type/Pages/Count %d/Kids[%s]>>endobj\ntrailer<</Root 1 0 R>>\n%%%%EOF", len(pages), kids)
}

func asJPEG(t *testing.T, img image.Image) string {
	var b strings.Builder
	if err := jpeg.Encode(&b, img, nil); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

const digitiserStamp = "示例县档案馆数字化副本 档号 Z109-2024-0001"

func TestExtractOfPDFWithoutOCR(t *testing.T) {
	chunktest.Long(t)
	scan := asJPEG(t, image.NewRGBA(image.Rect(0, 0, 8, 8)))
	text := pdfLines(20, 500, digitiserStamp)
	const boundary = "\t" + item.TextBoundary + "\n" + item.TextBoundary + "\t" // between the joined lines of two page breaks
	checkExtracts(t, open(t, Config{Timeout: 5 * time.Minute}), []extractCase{
		{"blank page.pdf", squarePDF("", "", text, ""), "副本", false},
		{"scanned page.pdf", squarePDF(scan, "", text, "/S Do "+text), "副本", true},
		{"double layer.pdf", squarePDF(scan, "", "/S Do 3 Tr "+text), "副本", true},
		{"logo.pdf", squarePDF(scan, "", text+".1 0 0 .1 0 0 cm /S Do"), "副本", true},
		{"lost page.pdf", strings.Replace(squarePDF("", "", text, text), "9 0 R", "99 0 R", 1), "副本", true},
		{"attached.pdf", strings.Replace(squarePDF("附表", "", text), "/Catalog", "/Catalog/Names<</EmbeddedFiles<</Names[(a)<</F(a.txt)/EF<</F 4 0 R>>>>]>>>>", 1),
			"a.txt\n附表", false},
		{"note.pdf", squarePDF("", "/Annots[<</Subtype/FreeText/Rect[0 0 99 99]/Contents<FEFF540C610F>>>]", text), "同意", false},
		{"page numbers.pdf", squarePDF("", "", pdfLines(20, 500, "任命诸葛", "第十二页"), pdfLines(20, 500, "000124", "长风为科长")), "诸葛\n长风", false},
		{"page break.pdf", squarePDF("", "", pdfLines(20, 500, "示例县公报", "身份证号33010219", "— 1 —"),
			pdfLines(20, 500, "示例县公报", "6501010017，任命欧阳", "第 2 页 共 3 页"), pdfLines(20, 500, "3", "明为科长")),
			"身份证号33010219\n6501010017，任命欧阳" + boundary + "6501010017，任命欧阳\n明为科长", false},
	})
}

func TestScansAreRecognised(t *testing.T) {
	r := openWithOCR(t)
	body := pdfLines(60, 400, "关于档案工作的通知", "请按照有关规定认真组织实施，确保工程质量。")
	scan := func(degrees int, more string) string {
		page, _ := pageOf(t, r, "a.pdf", []byte(squarePDF("", fmt.Sprint("/Rotate ", degrees), body+more)), View{Page: 1})
		return string(page.JPEG)
	}
	_, clean := pageOf(t, r, "a.pdf", []byte(squarePDF("", "", body)), View{Page: 1})
	grainy, random := image.NewGray(image.Rect(0, 0, 1400, 1000)), rand.New(rand.NewPCG(1, 2))
	for i := range grainy.Pix {
		_, green, _, _ := clean.At(i%grainy.Stride, i/grainy.Stride).RGBA()
		grainy.Pix[i] = uint8(green * (175 + random.Uint32N(70)) >> 16)
	}
	checkExtracts(t, r, []extractCase{
		{"grainy.jpg", asJPEG(t, grainy), "档案工作", false},
		{"black.jpg", asJPEG(t, image.NewGray(image.Rect(0, 0, 200, 200))), "", true},
		{"sideways.jpg", scan(270, ""), "档案工作", false},
		{"upside down.docx", docxShowing(t, scan(180, "")), "档案工作", false},
		{"stamped.pdf", squarePDF(scan(90, ""), "", "/S Do "+pdfLines(20, 20, digitiserStamp)), "档案工作", false},
		{"metafile.docx", docxShowing(t, "\x01\x00\x00\x00\x6C\x00\x00\x00"), "见附图", true},
	})

	r.texts.turn <- struct{}{} // as while a long file is indexed
	defer func() { <-r.texts.turn }()
	sin, cos := math.Sincos(0.2)
	stamp := fmt.Sprintf("1 .2 .2 rg 1 .2 .2 RG %f %f %f %f 480 540 cm -8 -7 48 26 re S ", cos, sin, -sin, cos) + pdfLines(0, 0, "秘密")
	for name, tt := range map[string]struct{ content, line string }{
		"corner.jpg": {scan(90, pdfLines(40, 560, "机密")), "机密"},
		"stamp.docx": {docxShowing(t, scan(0, stamp)), "秘密"},
		"text.pdf":   {squarePDF("", "", body), ""},
	} {
		got := headText(t, r, name, []byte(tt.content))
		if at := slices.Index(strings.Split(got, "\n"), tt.line); at < 0 || at > 1 {
			t.Errorf("ReadHeads(%s) = %q; want %q at its head", name, got, tt.line)
		}
	}
}
