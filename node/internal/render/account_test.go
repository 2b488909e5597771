package render

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"image"
	"strings"
	"testing"
	"time"

	"dengbei/registry/inspection/structure/structuretest"
)

// An outline has as many curves as a character.
var outline = "0 0 m " + strings.Repeat("3 5 8 10 13 1 c 8 -5 3 -10 0 -6 c ", 12) + "f"

// garbled is a PDF whose page cannot be inflated. Its offsets are those of the sound one.
var garbled = strings.Replace(withResources("", strings.Repeat(" ", 19)+"no Flate", ""),
	"<</Length 27>>\nstream\n"+strings.Repeat(" ", 19), "<</Length 8/Filter/FlateDecode >>\nstream\n", 1)

// largePadding makes a PDF larger than the inspection parses.
var largePadding = strings.Repeat(" ", 32<<20)

// cutContent returns a PDF whose page has a form of which the compressed data end too early.
func cutContent(content string) string {
	var packed bytes.Buffer
	w, _ := zlib.NewWriterLevel(&packed, zlib.NoCompression) // the level is valid
	_, _ = w.Write([]byte(outline))                          // a buffer takes all
	_ = w.Close()
	return strings.Replace(withResources("/XObject<</F 5 0 R>>", content+"/F Do", "/Subtype/Form/Filter/FlateDecode"), outline, packed.String()[:len(outline)], 1)
}

var printOnlyLayer = withCatalogue("/OCProperties<</OCGs[<</Type/OCG/Usage<</View<</ViewState/OFF>>/Print<</PrintState/ON>>>>>>]/D<<>>>>", "", "0 0 9 9 re f", "")

func TestAPageThatCannotBeDrawnIsNotConverted(t *testing.T) {
	r := open(t, Config{Timeout: 5 * time.Minute})
	const text = "BT /F 16 Tf 72 400 Td <901A77E5> Tj ET "
	for name, content := range map[string]string{"small": garbled, "large": string(structuretest.DrawnPDF(text+"/I Do", largePadding))} {
		if _, err := r.Measure(t.Context(), "a.pdf", strings.NewReader(content), int64(len(content))); !errors.Is(err, ErrDamaged) {
			t.Errorf("Measure of the %s file = %v; want it called damaged", name, err)
		}
	}
}

func TestWhatShowsOnlyInPrintIsNotConvertedAway(t *testing.T) {
	r := open(t, Config{Timeout: 5 * time.Minute})
	stamp := squarePDF("", "/Annots[<</Subtype/Watermark/F 36/Rect[0 0 99 99]/AP<</N 5 0 R>>>>]", pdfLines(20, 500, "通知"))
	for name, content := range map[string]string{"layer": printOnlyLayer, "stamp": stamp} {
		if _, err := r.Measure(t.Context(), "a.pdf", strings.NewReader(content), int64(len(content))); !errors.Is(err, ErrUnsupported) {
			t.Errorf("Measure with such a %s = %v; want it refused", name, err)
		}
	}
}

func TestAPDFThatIsTooLargeToParseIsUnread(t *testing.T) {
	r := open(t, Config{Timeout: 5 * time.Minute, MemoryBytes: 512 << 20})
	content := strings.Replace(squarePDF("", "", pdfLines(20, 500, "通知")), "\n1 0 obj", "\n"+strings.Repeat(largePadding, 4)+"\n1 0 obj", 1)
	if page, _ := pageOf(t, r, "a.pdf", []byte(content), View{Page: 1}); !page.Notes.Incomplete {
		t.Errorf("it is shown with %+v; want a note", page.Notes)
	}
	if _, err := r.Measure(t.Context(), "a.pdf", strings.NewReader(content), int64(len(content))); !errors.Is(err, ErrLimit) {
		t.Errorf("Measure = %v; want the limit named", err)
	}
}

// withResources returns a sound PDF of one page. Its object 5 is a stream with these entries, which draws an outline.
func withResources(resources, content, entries string) string {
	return withCatalogue("", resources, content, entries)
}

func withCatalogue(catalogue, resources, content, entries string) string {
	objects := []string{
		"<</Type/Catalog/Pages 2 0 R" + catalogue + ">>", "<</Type/Pages/Count 1/Kids[3 0 R]>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R/Resources<<" + resources + ">>>>",
		fmt.Sprintf("<</Length %d>>\nstream\n%s\nendstream", len(content), content),
		fmt.Sprintf("<<%s/BBox[0 0 99 99]/Resources<<>>/Length %d>>\nstream\n%s\nendstream", entries, len(outline), outline),
	}
	out, xref := "%PDF-1.7\n", "xref\n0 6\n0000000000 65535 f \n"
	for i, object := range objects {
		xref += fmt.Sprintf("%010d 00000 n \n", len(out))
		out += fmt.Sprintf("%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	return out + xref + fmt.Sprintf("trailer\n<</Size 6/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", len(out))
}

func TestViewerAndIndexShareTheAccountOfAPage(t *testing.T) {
	r := open(t, Config{Timeout: 5 * time.Minute})
	const text = "BT /F 16 Tf 72 400 Td <901A77E5> Tj ET "
	scan, body := asJPEG(t, image.NewRGBA(image.Rect(0, 0, 64, 64))), strings.Repeat(pdfLines(20, 500, digitiserStamp), 9)
	spoilt := strings.Replace(squarePDF(scan, "", body+"/S Do"), scan, strings.Repeat("x", len(scan)), 1)
	ofdPath := `<ofd:PathObject Boundary="20 10 12 6"><ofd:AbbreviatedData>M 0 0 ` + strings.Repeat("Q 3 5 8 6 Q 8 1 0 0 ", 12) + `</ofd:AbbreviatedData></ofd:PathObject>`
	var blocks strings.Builder // a character of 150 points
	for i := range 40 {
		fmt.Fprintf(&blocks, "%d %d 3 3 re f ", 200+i*4, 300+i*17%40*4)
	}

	for name, tt := range map[string]struct {
		content         string
		scanned, unread int
		incomplete      bool
	}{
		"text.pdf":          {string(structuretest.DrawnPDF(text)), 0, 0, false},
		"ruled.pdf":         {string(structuretest.DrawnPDF(text + "72 600 m 522 600 l S")), 0, 0, false},
		"one outline.pdf":   {string(structuretest.DrawnPDF(strings.Repeat(text, 60) + "1 0 0 1 72 780 cm " + outline)), 1, 1, false},
		"no xref table.pdf": {squarePDF("", "", body+"1 0 0 1 72 580 cm "+outline), 1, 1, false},
		"small stamp.pdf":   {squarePDF(scan, "", body+".05 0 0 .05 0 0 cm /S Do"), 1, 1, false},
		"spoilt scan.pdf":   {spoilt, 1, 1, true},
		"pattern.pdf":       {withResources("/Pattern<</P 5 0 R>>", "/Pattern cs /P scn 0 0 99 99 re f", "/PatternType 1/PaintType 1/TilingType 1/XStep 99/YStep 99"), 1, 1, false},
		"soft mask.pdf":     {withResources("/ExtGState<</G<</SMask<</S/Alpha/G 5 0 R>>>>>>", "/G gs 0 0 99 99 re f", "/Subtype/Form/Group<</S/Transparency>>"), 1, 1, false},
		"type 3.pdf": {withResources("/Font<</T<</Type/Font/Subtype/Type3/FontBBox[0 0 99 99]/FontMatrix[.01 0 0 .01 0 0]/FirstChar 65/LastChar 65/Widths[99]"+
			"/Encoding<</Differences[65/A]>>/CharProcs<</A 5 0 R>>>>>>", "BT /T 16 Tf (AA) Tj ET", ""), 1, 1, false},
		"choice.pdf":              {string(structuretest.DrawnPDF(pdfLines(72, 700, "□秘密 □机密") + "120 704 m 124 700 l 130 712 l S")), 1, 1, false},
		"garbled content.pdf":     {garbled, 1, 1, true},
		"too large to search.pdf": {string(structuretest.DrawnPDF("", largePadding+text)), 2, 2, false},
		"text, lost picture.pdf":  {string(structuretest.DrawnPDF(text + "/I Do")), 1, 1, true},
		"lost content.pdf":        {strings.Replace(withResources("", text, ""), "/Contents 4 0 R/Resources<<>>", "/Contents[4 0 R 9 0 R]       ", 1), 1, 1, true},
		"cut content.pdf":         {cutContent(text), 1, 1, true},
		"print-only layer.pdf":    {printOnlyLayer, 1, 1, true},
		"large blocks.pdf":        {string(structuretest.DrawnPDF(text + blocks.String())), 1, 1, false},
		"lost picture.pdf":        {string(structuretest.DrawnPDF("/I Do")), 1, 1, true},
		"printed stamp.pdf":       {squarePDF("", "/Annots[<</Subtype/Stamp/F 4/Rect[0 0 9 9]/AP<</N 5 0 R>>>><</Subtype/Watermark/F 36/Rect[0 0 99 99]/AP<</N 5 0 R>>>>]", body), 1, 1, true},
		"text.ofd":                {string(structuretest.TextOFD("通知")), 0, 0, false},
		"one outline.ofd":         {string(structuretest.DrawnOFD(ofdPath, strings.Repeat("通知", 60))), 1, 1, false},
	} {
		got, err := r.Extract(t.Context(), name, strings.NewReader(tt.content), int64(len(tt.content)), nil, Part{})
		if err != nil || got.Scanned != tt.scanned || got.Unread != tt.unread {
			t.Errorf("%s has %d scanned and %d unread pages, %v; want %d and %d", name, got.Scanned, got.Unread, err, tt.scanned, tt.unread)
		}
		if page, _ := pageOf(t, r, name, []byte(tt.content), View{Page: 1}); page.Notes.Incomplete != tt.incomplete {
			t.Errorf("%s is shown with %+v; want incomplete: %t", name, page.Notes, tt.incomplete)
		}
	}
}

func TestWhatCannotBeOpenedIsUnread(t *testing.T) {
	r := open(t, Config{Timeout: 5 * time.Minute})
	for name, tt := range map[string]struct {
		content string
		unread  int
	}{
		"a.djvu":        {"AT&TFORM\x00\x00\x00\x00", 1},
		"photo.jpg":     {"\x00\x00\x00\x18ftypavif\x00\x00\x00\x00", 1},
		"metafile.docx": {docxShowing(t, "\x01\x00\x00\x00\x6C\x00\x00\x00"), 1},
		"a.zip":         {string(zipOf(t, map[string]string{"cut.pdf": "%PDF-1.4\n1 0", "b.txt": "正文", "c.mp3": "ID3\x00\x00\x00"})), 1},
		"sound.mp3":     {"ID3\x00\x00\x00", 0},
	} {
		got, err := r.Extract(t.Context(), name, bytes.NewReader([]byte(tt.content)), int64(len(tt.content)), nil, Part{})
		if err != nil || got.Unread != tt.unread {
			t.Errorf("%s has %d unread pages, %v; want %d", name, got.Unread, err, tt.unread)
		}
	}
}
