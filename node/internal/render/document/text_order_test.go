package document

import (
	"fmt"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
)

// drawnText is text in characters of size 16, at a distance from the upper left corner of a page of 600 by 800.
type drawnText struct {
	x, y float64
	text string
}

func textInPDF(pageEntries, turn string, texts []drawnText) []byte {
	const font = "<</Type/Font/Subtype/Type0/BaseFont/STSong-Light/Encoding/UniGB-UCS2-H/DescendantFonts[<</Type/Font/Subtype/CIDFontType0" +
		"/BaseFont/STSong-Light/CIDSystemInfo<</Registry(Adobe)/Ordering(GB1)/Supplement 4>>/W[1 95 500]/FontDescriptor<</Type/FontDescriptor" +
		"/FontName/STSong-Light/Flags 6/FontBBox[0 -200 1000 900]/Ascent 880/Descent -120>>>>]>>"

	var content strings.Builder
	for _, t := range texts {
		fmt.Fprintf(&content, "BT/R 16 Tf %v %v Td<", t.x, 800-t.y)
		for _, r := range t.text {
			fmt.Fprintf(&content, "%04X", r)
		}
		content.WriteString(">Tj ET\n")
	}
	return pdfOf(pageEntries, turn+content.String(), font)
}

func textInOFD(turn string, texts []drawnText) []byte {
	var objects strings.Builder
	for _, t := range texts {
		fmt.Fprintf(&objects, `<TextObject Size="16" %s><TextCode X="%v" Y="%v">%s</TextCode></TextObject>`, turn, t.x, t.y, t.text)
	}
	return ofdOf(600, 800, objects.String(), nil)
}

func (c comparison) firstText(kind Kind, file []byte) string {
	doc, _, err := c.engine.open(File{Kind: kind, Content: inMemory(file)})
	c.must(err)
	defer doc.close()
	text, err := doc.text(0)
	c.must(err)
	return text
}

func TestTextIsInItsOrderOnThePage(t *testing.T) {
	chunktest.Long(t)
	c := newComparison(t)
	var bold, vertical []drawnText
	for i, r := range []rune("关于森林防火的通知") {
		x := 100 + 16*float64(i)
		bold = append(bold, drawnText{x, 50, string(r)}, drawnText{x + 0.3, 50, string(r)})
		vertical = append(vertical, drawnText{300 - 18*float64(i/5), 100 + 16*float64(i%5), string(r)})
	}

	for _, tt := range []struct {
		name string
		give []drawnText
		want string // without white space
	}{
		{"digits drawn later", []drawnText{{200, 40, "示政发〔"}, {296, 40, "〕"}, {328, 40, "号"}, {60, 100, "批复"}, {264, 40, "2021"}, {312, 40, "37"}},
			"示政发〔2021〕37号批复"},
		{"a form", []drawnText{{60, 40, "姓名："}, {260, 40, "性别："}, {60, 70, "住址："}, {60, 200, "备注"}, {120, 41, "张三"}, {320, 41, "男"}, {120, 71, "东街1号"}},
			"姓名：张三性别：男住址：东街1号备注"},
		{"overprint", bold, "关于森林防火的通知"},
		{"vertical", vertical, "关于森林防火的通知"},
		{"two columns", []drawnText{{60, 40, "同意由张"}, {60, 64, "建国负责"}, {140, 40, "另请李秀"}, {140, 64, "英协助"}}, "同意由张建国负责另请李秀英协助"},
	} {
		for format, text := range map[string]string{
			"PDF":        c.firstText(PDF, textInPDF("/MediaBox[0 0 600 800]", "", tt.give)),
			"turned PDF": c.firstText(PDF, textInPDF("/MediaBox[0 0 800 600]/Rotate 90", "0 1 -1 0 800 0 cm ", tt.give)),
			"OFD":        c.firstText(Zipped, textInOFD("", tt.give)),
			"turned OFD": c.firstText(Zipped, textInOFD(`CTM="0 1 -1 0 800 0"`, tt.give)),
		} {
			if got := strings.Join(strings.Fields(text), ""); got != tt.want {
				t.Errorf("%s in %s: %q; want %s", tt.name, format, text, tt.want)
			}
		}
	}
}
