package structuretest

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"html"
	"image"
	"image/draw"
	"strings"
	"unicode/utf16"
)

// TextPDF returns a PDF with one line of text on each page. Its Chinese font is not embedded.
func TextPDF(pages ...string) []byte {
	var contents []string
	for _, text := range pages {
		content := "BT /F 24 Tf 72 740 Td <"
		for _, unit := range utf16.Encode([]rune(text)) {
			content += fmt.Sprintf("%04X", unit)
		}
		contents = append(contents, content+"> Tj ET")
	}
	return DrawnPDF(contents...)
}

// DrawnPDF returns a PDF with a content stream for each page. Its font /F takes UTF-16.
func DrawnPDF(pages ...string) []byte {
	objects := []string{
		"<</Type/Catalog/Pages 2 0 R>>", "",
		"<</Type/Font/Subtype/Type0/BaseFont/STSong-Light/Encoding/UniGB-UCS2-H/DescendantFonts[4 0 R]>>",
		"<</Type/Font/Subtype/CIDFontType0/BaseFont/STSong-Light/CIDSystemInfo<</Registry(Adobe)/Ordering(GB1)/Supplement 4>>/FontDescriptor 5 0 R>>",
		"<</Type/FontDescriptor/FontName/STSong-Light/Flags 6/FontBBox[-25 -254 1000 880]/ItalicAngle 0/Ascent 880/Descent -120/CapHeight 880/StemV 93>>",
	}
	kids := ""
	for _, content := range pages {
		objects = append(objects, fmt.Sprintf("<</Length %d>>\nstream\n%s\nendstream", len(content), content),
			fmt.Sprintf("<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Resources<</Font<</F 3 0 R>>>>/Contents %d 0 R>>", len(objects)+1))
		kids += fmt.Sprintf("%d 0 R ", len(objects))
	}
	objects[1] = fmt.Sprintf("<</Type/Pages/Count %d/Kids[%s]>>", len(pages), kids)
	out, xref := []byte("%PDF-1.7\n"), fmt.Sprintf("xref\n0 %d\n0000000000 65535 f \n", len(objects)+1)
	for i, object := range objects {
		xref += fmt.Sprintf("%010d 00000 n \n", len(out))
		out = fmt.Appendf(out, "%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return fmt.Appendf(out, "%strailer\n<</Size %d/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", xref, len(objects)+1, len(out))
}

// TextOFD returns an OFD document with one line of text on each page.
func TextOFD(pages ...string) []byte { return DrawnOFD("", pages...) }

// DrawnOFD is [TextOFD] with further objects on its last page.
func DrawnOFD(objects string, pages ...string) []byte {
	var out bytes.Buffer
	z := zip.NewWriter(&out)
	add := func(name, root, attributes, content string) {
		w, _ := z.Create(name) // a buffer takes everything
		fmt.Fprintf(w, `<?xml version="1.0" encoding="UTF-8"?><ofd:%s xmlns:ofd="http://www.ofdspec.org/2016"%s>%s</ofd:%[1]s>`, root, attributes, content)
	}
	add("OFD.xml", "OFD", ` Version="1.0" DocType="OFD"`, `<ofd:DocBody><ofd:DocInfo/><ofd:DocRoot>Doc_0/Document.xml</ofd:DocRoot></ofd:DocBody>`)
	add("Doc_0/PublicRes.xml", "Res", ` BaseLoc="Res"`, `<ofd:Fonts><ofd:Font ID="1" FontName="宋体"/></ofd:Fonts>`)
	var list strings.Builder
	for i, text := range pages {
		id, further := 2+3*i, ""
		if i == len(pages)-1 {
			further = objects
		}
		fmt.Fprintf(&list, `<ofd:Page ID="%d" BaseLoc="Pages/Page_%d/Content.xml"/>`, id, i)
		add(fmt.Sprintf("Doc_0/Pages/Page_%d/Content.xml", i), "Page", "", fmt.Sprintf(`<ofd:Content><ofd:Layer ID="%d">`+
			`<ofd:TextObject ID="%d" Boundary="25 25 160 12" Font="1" Size="8"><ofd:TextCode X="0" Y="8" DeltaX="g %d 8">%s</ofd:TextCode></ofd:TextObject>`+
			`%s</ofd:Layer></ofd:Content>`, id+1, id+2, len([]rune(text)), html.EscapeString(text), further))
	}
	add("Doc_0/Document.xml", "Document", "", fmt.Sprintf(`<ofd:CommonData><ofd:MaxUnitID>%d</ofd:MaxUnitID><ofd:PageArea><ofd:PhysicalBox>0 0 210 297`+
		`</ofd:PhysicalBox></ofd:PageArea><ofd:PublicRes>PublicRes.xml</ofd:PublicRes></ofd:CommonData><ofd:Pages>%s</ofd:Pages>`, 1+3*len(pages), &list))
	_ = z.Close()
	return out.Bytes()
}

// ScannedTIFF returns a grey TIFF of two pages of 420 by 300 pixels, which read 十一日 and 十二日. The characters are drawn without a font.
func ScannedTIFF() []byte {
	const width, height = 420, 300
	strokes := map[rune][]image.Rectangle{
		'十': {image.Rect(0, 40, 100, 48), image.Rect(46, 0, 54, 100)},
		'一': {image.Rect(0, 46, 100, 54)},
		'二': {image.Rect(14, 16, 86, 24), image.Rect(0, 78, 100, 86)},
		'日': {image.Rect(16, 2, 24, 100), image.Rect(76, 2, 84, 100), image.Rect(16, 2, 84, 10), image.Rect(16, 44, 84, 52), image.Rect(16, 86, 84, 94)},
	}
	le := binary.LittleEndian
	out := []byte("II*\x00")
	for _, text := range []string{"十一日", "十二日"} {
		img := image.NewGray(image.Rect(0, 0, width, height))
		draw.Draw(img, img.Rect, image.White, image.Point{}, draw.Src)
		for i, char := range []rune(text) {
			for _, stroke := range strokes[char] {
				draw.Draw(img, stroke.Add(image.Pt(40+120*i, 100)), image.Black, image.Point{}, draw.Src)
			}
		}
		// The offset of the directory, then the pixels, the resolution of 300 dpi and the directory.
		pixelsAt := uint32(len(out) + 4)
		resolutionAt := pixelsAt + width*height
		out = le.AppendUint32(le.AppendUint32(append(le.AppendUint32(out, resolutionAt+8), img.Pix...), 300), 1)
		const short, long, rational = 3, 4, 5
		tags := [][3]uint32{
			{256, long, width}, {257, long, height}, {258, short, 8}, {259, short, 1}, {262, short, 1}, {273, long, pixelsAt}, {277, short, 1},
			{278, long, height}, {279, long, width * height}, {282, rational, resolutionAt}, {283, rational, resolutionAt}, {296, short, 2},
		}
		out = le.AppendUint16(out, uint16(len(tags)))
		for _, tag := range tags {
			out = le.AppendUint32(le.AppendUint32(le.AppendUint16(le.AppendUint16(out, uint16(tag[0])), uint16(tag[1])), 1), tag[2])
		}
	}
	return le.AppendUint32(out, 0)
}
