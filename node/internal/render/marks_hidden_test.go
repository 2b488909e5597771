package render

import (
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/font/opentype"

	"dengbei/node/internal/render/document"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure"
	"dengbei/registry/inspection/structure/structuretest"
)

func blankSample(fonts []*opentype.Font, seed uint64, paper color.Color) samplePage {
	const scale = 200.0 / 72
	p := samplePage{Rand: rand.New(rand.NewPCG(seed, 1)), fonts: fonts, scale: scale, img: image.NewRGBA(image.Rect(0, 0, 1652, 2338))}
	draw.Draw(p.img, p.img.Rect, image.NewUniform(paper), image.Point{}, draw.Src)
	return p
}

// stampedSample returns a page with a round red stamp across its first line. Stamping ink lets the print show through.
func stampedSample(fonts []*opentype.Font, seed uint64, line string) *image.RGBA {
	p, stamp := blankSample(fonts, seed, color.Gray{Y: 250}), blankSample(fonts, seed, color.White)
	p.print(line, 75, 90, 0, 16, 0, blackInk, 0)
	p.print(p.words(20), 75, 320, 0, 16, 0, blackInk, 0)

	ink := oneOf(p.Rand, redInk, color.RGBA{235, 70, 80, 255}, color.RGBA{185, 40, 50, 255})
	x, y := p.between(85, 115), p.between(80, 100)
	stamp.print("县档案馆收文", x, y, 0.5, 18, p.between(-0.5, 0.5), ink, 0)
	for at := range len(p.img.Pix) / 4 {
		column, row := at%p.img.Rect.Dx(), at/p.img.Rect.Dx()
		if radius := math.Hypot(float64(column)/p.scale-x, float64(row)/p.scale-y); radius > 57 && radius < 60 {
			stamp.img.SetRGBA(column, row, ink)
		}
		for i := 4 * at; i < 4*at+3; i++ {
			p.img.Pix[i] = uint8(int(p.img.Pix[i]) * int(stamp.img.Pix[i]) / 255)
		}
	}
	return p.img
}

func sampleFonts(t *testing.T) []*opentype.Font {
	fonts := chineseFonts(t, "/usr/share/fonts/opentype/noto/Noto*CJK-Regular.ttc")
	if len(fonts) == 0 {
		t.Skip("needs fonts-noto-cjk")
	}
	return fonts
}

func TestAMarkUnderARedStampIsFound(t *testing.T) {
	r, fonts := openWithOCR(t), sampleFonts(t)
	pages, found := max(*markItems, 3), 0
	for seed := range uint64(pages) {
		line := []string{"机密★10年", "秘密", "绝密★长期"}[seed%3]
		if text := headText(t, r, "a.jpg", []byte(asJPEG(t, stampedSample(fonts, seed, line)))); fournature.RecognisedMark(text) != "" {
			found++
		} else {
			t.Logf("missed on page %d: %s: %q", seed, line, text)
		}
	}
	if t.Logf("%d of %d marks found", found, pages); found < pages-pages/10 {
		t.Error("too few")
	}
	if text := headText(t, r, "a.jpg", []byte(asJPEG(t, stampedSample(fonts, 0, "特急 000124")))); fournature.RecognisedMark(text) != "" {
		t.Errorf("a page without a mark has %q", text)
	}
}

func TestAMarkThatIsDrawnOnAPageOfTextIsFound(t *testing.T) {
	r := openWithOCR(t)
	p := blankSample(sampleFonts(t), 1, color.White)
	p.print("机密", 10, 20, 0, 16, 0, blackInk, 0)
	mark := p.img.SubImage(image.Rect(0, 0, 200, 120))

	var ofdPath, pdfPath string
	for y := range 120 {
		for x := range 200 {
			if p.img.RGBAAt(x, y).R < 128 {
				left, top := float64(x)/8, float64(y)/8
				ofdPath += fmt.Sprintf("M %[1]v %[2]v L %[3]v %[2]v L %[3]v %[4]v L %[1]v %[4]v C ", left, top, left+0.125, top+0.125)
				pdfPath += fmt.Sprintf("%.1f %.1f .4 .4 re ", 30+0.4*float64(x), 580-0.4*float64(y))
			}
		}
	}
	prose := slices.Repeat([]string{"请按照有关规定认真组织实施，确保工程质量。"}, 6)
	body, ofdBody := pdfLines(60, 400, prose...), ""
	for i, line := range prose {
		ofdBody += fmt.Sprintf(`<TextObject Boundary="5 %d 90 6" Size="4"><TextCode X="0" Y="4">%s</TextCode></TextObject>`, 50+6*i, line)
	}
	outlines := `<PathObject Boundary="5 5 30 20" Fill="true" Stroke="false"><FillColor Value="0 0 0"/><AbbreviatedData>` + ofdPath + `</AbbreviatedData></PathObject>`

	for name, content := range map[string]string{
		"outlines.ofd": string(ofdOf(t, outlines+ofdBody, nil)),
		"outlines.pdf": squarePDF("", "", body+pdfPath+"f"),
		"picture.pdf":  squarePDF(asJPEG(t, mark), "", body+".133 0 0 .08 30 530 cm /S Do"),
		"stamp.pdf":    squarePDF(asJPEG(t, mark), "/Annots[<</Subtype/Stamp/F 4/Rect[30 530 110 578]/AP<</N 5 0 R>>>>]", body),
	} {
		got, err := r.ReadHeads(t.Context(), name, strings.NewReader(content), int64(len(content)), HeadQuery{Every: true})
		if err != nil || len(got.Heads) != 1 || fournature.RecognisedMark(got.Heads[0].Text) != "机密" {
			t.Errorf("%s: %+v, %v; want the mark", name, got, err)
		}
	}
}

// Each dot is a path of its own here, so that no single object of the page looks like a character.
func TestOCRReadsThePagesInWhichTheInspectionSeesLettering(t *testing.T) {
	r := openWithOCR(t)
	p := blankSample(sampleFonts(t), 1, color.White)
	p.print("机密", 10, 20, 0, 16, 0, blackInk, 0)

	var ofdDots, pdfDots strings.Builder
	for y := range 120 {
		for x := range 200 {
			if p.img.RGBAAt(x, y).R < 128 {
				fmt.Fprintf(&pdfDots, "%.1f %.1f .4 .4 re f ", 30+0.4*float64(x), 820-0.4*float64(y))
				fmt.Fprintf(&ofdDots, `<ofd:PathObject Boundary="%v %v 1 1" Fill="true" Stroke="false"><ofd:FillColor Value="0 0 0"/>`+
					`<ofd:AbbreviatedData>M 0 0 L .125 0 L .125 .125 L 0 .125 C</ofd:AbbreviatedData></ofd:PathObject>`, 10+float64(x)/8, 5+float64(y)/8)
			}
		}
	}
	const ruled = "BT /F 16 Tf 72 400 Td <901A77E5> Tj ET 72 600 450 2 re f "

	for name, content := range map[string]string{
		"a.pdf": string(structuretest.DrawnPDF(ruled, ruled+pdfDots.String())),
		"a.ofd": string(structuretest.DrawnOFD(ofdDots.String(), "通知", "通知")),
	} {
		file := structure.File{Name: name, Content: strings.NewReader(content), Size: int64(len(content))}
		if !structure.Examine(t.Context(), file, func(string) {}).MayHaveScans {
			t.Errorf("%s: the inspection does not ask for OCR", name)
		}
		got := headsOf(t, r, name, []byte(content), HeadQuery{Every: true})
		if got.TextPages != 1 || len(got.Heads) != 1 || got.Heads[0].Page != 2 || fournature.RecognisedMark(got.Heads[0].Text) != "机密" {
			t.Errorf("%s: %+v; want the mark on page 2, and page 1 taken for text", name, got)
		}
	}
}

func TestAChoiceOfLevelsThatOCRCannotTellIsLeftToAnOfficer(t *testing.T) {
	withEachEngine(t, openChoices)
}

func openChoices(t *testing.T, r *Renderer) {
	scanOf := func(text string) string {
		p := blankSample(sampleFonts(t), 1, color.White)
		p.print(text, 72, 60, 0, 16, 0, blackInk, 0)
		return asJPEG(t, p.img)
	}

	for name, tt := range map[string]struct {
		content string
		isRead  bool
	}{
		"levels.jpg":   {scanOf("密级：秘密　机密　绝密"), false},
		"or open.jpg":  {scanOf("密级：□公开　■秘密"), false},
		"ring.pdf":     {string(structuretest.DrawnPDF(pdfLines(72, 200, "密级：秘密 机密") + "120 190 m 190 190 l S")), false},
		"sentence.jpg": {scanOf("不得泄露内部秘密，分为机密和秘密。"), true},
	} {
		heads, err := r.ReadHeads(t.Context(), name, strings.NewReader(tt.content), int64(len(tt.content)), HeadQuery{})
		if err != nil || len(heads.Heads) != 1 || (heads.Heads[0].Failure == "") != tt.isRead {
			t.Errorf("the head of %s: %+v, %v; want read: %t", name, heads, err, tt.isRead)
		}

		scans := recognised(t, r, name, []byte(tt.content))
		text, err := r.Extract(t.Context(), name, strings.NewReader(tt.content), int64(len(tt.content)), scans, Part{})
		if err != nil || (text.Unread == 0) != tt.isRead {
			t.Errorf("the text of %s: %+v, %v; want read: %t", name, text, err, tt.isRead)
		}
	}
}

func TestWhatOCRCannotSeeDoesNotCountAsRead(t *testing.T) {
	r := openWithOCR(t)
	const heic = "\x00\x00\x00\x18ftypheic\x00\x00\x00\x00mif1heic"
	if got, err := r.ReadHeads(t.Context(), "a.jpg", strings.NewReader(heic), int64(len(heic)), HeadQuery{}); !errors.Is(err, document.ErrUnsupported) {
		t.Errorf("a photograph in HEIC: %+v, %v; want an error", got, err)
	}

	paper := asJPEG(t, blankSample(nil, 1, color.White).img.SubImage(image.Rect(0, 0, 200, 200)))
	mixed := zipOf(t, map[string]string{
		"[Content_Types].xml": "<Types/>", "word/document.xml": "<document><body/></document>",
		"word/media/image1.jpeg": paper, "word/media/image2.emf": "\x01\x00\x00\x00\x6C\x00\x00\x00",
	})
	if got := headsOf(t, r, "a.docx", mixed, HeadQuery{Every: true}); got.Pages != 2 || len(got.Heads) != 1 {
		t.Errorf("a picture beside a metafile: %+v; want one of two read", got)
	}

	// In Group 4 a bit 1 repeats the row above, so that these data give a white page, and the zeros are no code.
	for data, read := range map[string]bool{strings.Repeat("\xff", 8): true, "\xff" + strings.Repeat("\x00", 20000): false} {
		pdf := strings.Replace(squarePDF(data, "", "/S Do"), "Width 0/Height 0/ColorSpace/DeviceRGB/BitsPerComponent 8/Filter/DCT",
			"Width 64/Height 64/ColorSpace/DeviceGray/BitsPerComponent 1/DecodeParms<</K -1/Columns 64>>/Filter/CCITTFax", 1)
		got, err := r.ReadHeads(t.Context(), "a.pdf", strings.NewReader(pdf), int64(len(pdf)), HeadQuery{})
		if err != nil || len(got.Heads) != 1 || (got.Heads[0].Failure == "") != read {
			t.Errorf("a fax of %d bytes: %+v, %v; want read: %t", len(data), got, err, read)
		}
	}
}
