package render

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"dengbei/chunkstore/chunktest"
)

func encoded(e encoding.Encoding, text string) string {
	s, err := e.NewEncoder().String(text)
	if err != nil {
		panic(err)
	}
	return s
}

func gbk(text string) string { return encoded(simplifiedchinese.GBK, text) }

// namedFonts returns a page with a line of some codes in each of some simple TrueType fonts, which it does not embed. The first font is written
// into the page's resources, and the others are objects of their own.
func namedFonts(codes string, names ...string) (a awkwardPDF) {
	for i, name := range names {
		name = types.Name(name).PDFString()
		a.more = append(a.more, "<</Type/FontDescriptor/FontName"+name+
			"/Flags 32/FontBBox[0 -200 1000 900]/ItalicAngle 0/Ascent 880/Descent -120/CapHeight 700/StemV 80>>")
		font := fmt.Sprintf("<</Type/Font/Subtype/TrueType/BaseFont%s/Encoding/WinAnsiEncoding/FirstChar 32/LastChar 255/Widths[%s]/FontDescriptor %d 0 R>>",
			name, strings.Repeat("500 ", 224), 5+len(a.more))
		if i > 0 {
			a.more = append(a.more, font)
			font = fmt.Sprintf("%d 0 R", 5+len(a.more))
		}
		a.resources += fmt.Sprintf("/F%d %s", i, font)
		a.content += fmt.Sprintf("BT/F%d 20 Tf 60 %d Td<%x>Tj ET ", i, 780-30*i, codes)
	}
	a.resources = "/Font<<" + a.resources + ">>"
	return a
}

func TestGBKInASimpleFontIsReadOrCalledIncomplete(t *testing.T) {
	chunktest.Long(t)
	r := open(t, Config{})
	const title = "关于协助表彰先进集体的决定2005"
	proportional := namedFonts(gbk(title), "Unknown")
	proportional.resources = strings.Replace(proportional.resources, "500 500 ]", "250 500 ]", 1)
	spaced := namedFonts("", "FZXBSJW")
	spaced.content = fmt.Sprintf("BT/F0 20 Tf 60 700 Td<%x>Tj 20 0 Td<%x>Tj 60 0 Td<%x>Tj ET", gbk("通"), gbk("知"), gbk("书"))
	withoutEncoding := namedFonts(gbk(title), gbk("隶书"))
	withoutEncoding.resources = strings.Replace(withoutEncoding.resources, "/Encoding/WinAnsiEncoding", "", 1)
	withoutEncoding.more[0] = strings.Replace(withoutEncoding.more[0], "/Flags 32", "/Flags 6", 1)
	const european = "Größe, ação, päivää, là à ······ «été»"
	for name, tt := range map[string]struct {
		pdf  []byte
		want string // empty: incomplete
	}{
		"a name in GBK":          {namedFonts(gbk(title), gbk("小标宋")).bytes(), title},
		"a name in UTF-8":        {namedFonts(gbk(title), "方正小标宋简体").bytes(), title},
		"several Latin names":    {namedFonts(gbk("通知"), "FZXBSJW--GB1-0", "SimHei", gbk("仿宋")).bytes(), "通知通知通知"},
		"one character":          {namedFonts(gbk("令"), gbk("小标宋")).bytes(), "令"},
		"characters set apart":   {spaced.bytes(), "通知书"},
		"no encoding":            {withoutEncoding.bytes(), title},
		"bytes before the file":  {append([]byte("HTTP/1.1 200 OK\r\n\r\n"), namedFonts(gbk(title), "A", "B").bytes()...), title + title},
		"accented letters":       {namedFonts(encoded(charmap.Windows1252, european), "Unknown").bytes(), strings.ReplaceAll(european, " ", "")},
		"widths of another font": {proportional.bytes(), ""},
		"Big5":                   {namedFonts(encoded(traditionalchinese.Big5, "關於表彰先進集體的決定與檔案管理辦法"), "MingLiU").bytes(), ""},
	} {
		got, err := r.Extract(t.Context(), "a.pdf", bytes.NewReader(tt.pdf), int64(len(tt.pdf)), nil, Part{})
		needsOCR := tt.want == "" || name == "no encoding" // the inspection cannot search that one for a mark
		if text := strings.Join(strings.Fields(got.Text), ""); err != nil || got.Partial != needsOCR || tt.want != "" && text != tt.want {
			t.Errorf("%s: Extract = %+v, %v; want %q", name, got, err, tt.want)
		}
		if page, _ := pageOf(t, r, "a.pdf", tt.pdf, View{Page: 1}); page.Notes.Incomplete != (tt.want == "") {
			t.Errorf("%s: the page is incomplete: %t", name, page.Notes.Incomplete)
		}
	}
}

func TestTheFontsOfAFileOf200MBAreRestated(t *testing.T) {
	chunktest.Long(t)
	large := namedFonts("Notice 2005", "Times New Roman")
	large.more = append(large.more, slices.Repeat([]string{pdfaStream("", strings.Repeat("x", 1e6))}, 200)...)
	pdf := large.bytes()

	frozen, err := open(t, Config{Timeout: 5 * time.Minute}).Freeze(t.Context(), Ghostscript, bytes.NewReader(pdf), int64(len(pdf)))
	if err != nil {
		t.Fatal(err)
	}
	if n, err := io.Copy(io.Discard, frozen); err != nil || n <= int64(len(pdf)) {
		t.Errorf("the converter gets %d bytes, %v; want an update behind the file's %d", n, err, len(pdf))
	}
}
