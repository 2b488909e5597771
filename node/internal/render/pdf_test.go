package render

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"image/png"
	"maps"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"
	"golang.org/x/image/font/gofont/goregular"

	"dengbei/chunkstore/chunktest"
	"dengbei/registry/inspection/structure/structuretest"
)

// The tests in this file are long because the first of them may have to compile the PDF engine.

// ofdOf returns a document of one page, 100 mm square, with these objects and further parts.
func ofdOf(t *testing.T, objects string, parts map[string]string) []byte {
	all := map[string]string{
		"OFD.xml": `<OFD><DocBody><DocRoot>Document.xml</DocRoot><Signatures>Signatures.xml</Signatures></DocBody></OFD>`,
		"Document.xml": `<Document><CommonData><PageArea><PhysicalBox>0 0 100 100</PhysicalBox></PageArea><PublicRes>Res.xml</PublicRes>` +
			`<TemplatePage ID="2" BaseLoc="Template.xml"/></CommonData><Pages><Page ID="1" BaseLoc="Page.xml"/></Pages></Document>`,
		"Page.xml":     `<Page><Template TemplateID="2"/><Content><Layer>` + objects + `</Layer></Content></Page>`,
		"Template.xml": `<Page/>`, "Signatures.xml": `<Signatures/>`,
	}
	maps.Copy(all, parts)
	return zipOf(t, all)
}

func dot(t *testing.T, c color.Color) string {
	img := image.NewNRGBA(image.Rect(0, 0, 1, 1))
	img.Set(0, 0, c)
	var b bytes.Buffer
	if err := png.Encode(&b, img); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestOFDIsDrawn(t *testing.T) {
	chunktest.Long(t)
	var seal cryptobyte.Builder
	seal.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
			b.AddASN1(asn1.IA5String, func(b *cryptobyte.Builder) { b.AddBytes([]byte("PNG")) })
			b.AddASN1OctetString([]byte(dot(t, color.RGBA{255, 0, 0, 255})))
			b.AddASN1Int64(20)
			b.AddASN1Int64(20)
		})
	})
	// A JBIG2 file with one page of 8 by 8 pixels whose default is black.
	const jbig2 = "\x97JB2\r\n\x1A\n\x01\x00\x00\x00\x01" + "\x00\x00\x00\x00\x30\x00\x01\x00\x00\x00\x13" +
		"\x00\x00\x00\x08\x00\x00\x00\x08\x00\x00\x00\x00\x00\x00\x00\x00\x04\x00\x00" + "\x00\x00\x00\x01\x31\x00\x01\x00\x00\x00\x00"
	const square = `<AbbreviatedData>M 0 0 L 20 0 L 20 20 L 0 20 C</AbbreviatedData>`
	doc := ofdOf(t, `<ImageObject Boundary="20 0 20 20" CTM="20 0 0 20 0 0" ResourceID="3"/><ImageObject Boundary="80 20 20 20" ResourceID="7"/>`+
		`<PathObject Boundary="40 0 20 20" Fill="true" Stroke="false" DrawParam="5"><AbbreviatedData>M 0 10 A 10 10 0 0 1 20 10 C</AbbreviatedData></PathObject>`+
		`<PathObject Boundary="60 0 20 20" Fill="true" DrawParam="5"><Clips><Clip><Area><Path CTM="0.5 0 0 1 0 0">`+square+`</Path></Area></Clip></Clips>`+square+`</PathObject>`+
		`<TextObject Boundary="0 50 50 50" Font="6" Size="60"><TextCode X="0" Y="48">I</TextCode></TextObject>`,
		map[string]string{
			"Template.xml": `<Page><Content><Layer><PathObject Boundary="0 0 20 20" Fill="true"><FillColor Value="#0 #ff #0"/>` + square + `</PathObject></Layer></Content></Page>`,
			"Res.xml": `<Res BaseLoc="Res"><MultiMedias><MultiMedia ID="3"><MediaFile>a.png</MediaFile></MultiMedia><MultiMedia ID="7"><MediaFile>b.jb2</MediaFile></MultiMedia></MultiMedias>` +
				`<DrawParams><DrawParam ID="4"><FillColor Value="255 0 0 0"/></DrawParam><DrawParam ID="5" Relative="4"/></DrawParams>` +
				`<Fonts><Font ID="6"><FontFile>go.ttf</FontFile></Font></Fonts></Res>`,
			"Res/a.png": dot(t, color.RGBA{0, 0, 255, 255}), "Res/b.jb2": jbig2, "Res/go.ttf": string(goregular.TTF),
			"Signatures.xml": `<Signatures><Signature BaseLoc="Sign/Signature.xml"/></Signatures>`,
			"Sign/Signature.xml": `<Signature><SignedInfo><StampAnnot PageRef="1" Boundary="0 25 20 20" Clip="0 0 10 20"/></SignedInfo>` +
				`<SignedValue>value.dat</SignedValue></Signature>`,
			"Sign/value.dat": string(seal.BytesOrPanic()),
		})
	r := open(t, Config{})
	page, img := pageOf(t, r, "a.ofd", doc, View{Page: 1})
	if page.Notes.Incomplete {
		t.Error("the page is incomplete")
	}
	for _, tt := range []struct {
		what string
		x, y int // mm
		want [3]uint32
	}{
		{"template", 10, 10, [3]uint32{0, 1, 0}}, {"image", 30, 10, [3]uint32{0, 0, 1}}, {"JBIG2 image", 90, 30, [3]uint32{}},
		{"arc in CMYK", 50, 5, [3]uint32{0, 1, 1}}, {"below the arc", 50, 15, [3]uint32{1, 1, 1}},
		{"inside the clip", 65, 10, [3]uint32{0, 1, 1}}, {"outside the clip", 75, 10, [3]uint32{1, 1, 1}},
		{"seal", 5, 35, [3]uint32{1, 0, 0}}, {"the seal's other half", 15, 35, [3]uint32{1, 1, 1}},
		{"letter in the embedded font", 12, 75, [3]uint32{}},
	} {
		r, g, b, _ := img.At(tt.x*1754/100, tt.y*1754/100).RGBA()
		if got := [3]uint32{r >> 15, g >> 15, b >> 15}; got != tt.want {
			t.Errorf("%s is %v; want %v", tt.what, got, tt.want)
		}
	}
	if page, _ := pageOf(t, r, "b.ofd", ofdOf(t, `<ImageObject ResourceID="8"/>`, nil), View{Page: 1}); !page.Notes.Incomplete {
		t.Error("a page whose image is missing does not say so")
	}
}

func TestPDFAndScansOfIt(t *testing.T) {
	chunktest.Long(t)
	r, pdf := open(t, Config{}), structuretest.TextPDF("第一页", "关于档案工作的通知")
	if _, err := textOf(t, r, "cut.pdf", pdf[:40]); !errors.Is(err, ErrDamaged) {
		t.Errorf("Text of a cut PDF = %v", err)
	}
	if got, err := textOf(t, r, "a.pdf", pdf); got != "第一页\n关于档案工作的通知" || err != nil {
		t.Errorf("Text = %q, %v", got, err)
	}
	page, _ := pageOf(t, r, "a.pdf", pdf, View{Page: 2})
	if page.Pages != 2 {
		t.Errorf("%d pages; want 2", page.Pages)
	}
	if _, err := textOf(t, open(t, Config{OCR: "/nowhere/tesseract"}), "scan.jpg", page.JPEG); err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("Text with a wrong path to Tesseract = %v; want an error that does not blame the file", err)
	}
	if languages, _ := exec.Command("tesseract", "--list-langs").Output(); page.Notes.FontMissing || !bytes.Contains(languages, []byte("chi_sim")) {
		t.Skip("reading the page back needs a Chinese font and tesseract with chi_sim")
	}
	ofdPage, _ := pageOf(t, r, "a.ofd", structuretest.TextOFD("关于档案工作的通知"), View{Page: 1})
	ocr := open(t, Config{OCR: "tesseract"})
	for name, scan := range map[string][]byte{"pdf.jpg": page.JPEG, "ofd.jpg": ofdPage.JPEG} {
		if got, err := textOf(t, ocr, name, scan); !strings.Contains(got, "档案工作") || err != nil {
			t.Errorf("Text(%s) = %q, %v", name, got, err)
		}
	}
}
