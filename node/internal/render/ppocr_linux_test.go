package render

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/font/opentype"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/structure/structuretest"
)

func recognised(t *testing.T, r *Renderer, name string, content []byte, known ...Scan) (read []Scan) {
	t.Helper()
	keep := func(s Scan) bool { read = append(read, s); return true }
	if err := r.Recognise(t.Context(), name, bytes.NewReader(content), int64(len(content)), known, Part{}, everyPage(keep)); err != nil {
		t.Fatal(err)
	}
	return read
}

// sheet returns blank paper of so many points, at 144 dpi.
func sheet(t *testing.T, width, height int, angle float64) samplePage {
	fonts := chineseFonts(t, "/usr/share/fonts/opentype/noto/NotoSerifCJK-Regular.ttc")
	if len(fonts) == 0 {
		t.Skip("needs fonts-noto-cjk")
	}
	p := samplePage{Rand: rand.New(rand.NewPCG(1, 1)), fonts: []*opentype.Font{fonts[0]}, scale: 2, angle: angle}
	p.img = image.NewRGBA(image.Rect(0, 0, 2*width, 2*height))
	draw.Draw(p.img, p.img.Rect, image.NewUniform(color.RGBA{235, 228, 210, 255}), image.Point{}, draw.Src)
	return p
}

func TestPPOCRReadsLayouts(t *testing.T) {
	r := openWithPPOCR(t)
	const prose = "同意张建国同志负责该项工程的建设管理工作"

	vertical := sheet(t, 595, 842, 0)
	for column, line := range []string{"縣政府公函", "查本縣第三區鄉長", "着由劉鳳儀接充"} {
		for row, c := range []rune(line) {
			vertical.print(string(c), 500-40*float64(column), 80+25*float64(row), 0.5, 22, 0, blackInk, 0)
		}
	}
	slanting := sheet(t, 700, 900, 0.6)
	columns := sheet(t, 595, 842, 0)
	for i, line := range []string{"各有关单位的请示已经收悉", "经研究同意任命诸葛长风为", "水利局局长负责河道的整治", "请按照有关规定认真地执行"} {
		slanting.print(prose, 297, 380+30*float64(i), 0.5, 16, 0, blackInk, 0)
		columns.print(line, 50+270*float64(i/2), 100+26*float64(i%2), 0, 16, 0, blackInk, 0)
	}
	stamped := sheet(t, 595, 842, 0)
	stamped.print(prose, 297, 200, 0.5, 16, 0, blackInk, 0)
	stamped.print("机密", 297, 200, 0.5, 24, 0.15, redInk, 1)
	downwards := sheet(t, 595, 842, 0)
	downwards.print("秘", 60, 50, 0, 20, 0, blackInk, 0)
	downwards.print("密", 60, 90, 0, 20, 0, blackInk, 0)
	downwards.print("第十二号", 480, 50, 0, 20, 0, blackInk, 0)
	downwards.print(prose, 297, 200, 0.5, 16, 0, blackInk, 0)
	ringed := sheet(t, 595, 842, 0)
	ringed.print("秘密", 170, 60, 0.5, 14, 0, blackInk, 0)
	ringed.print("机密", 230, 60, 0.5, 14, 0, blackInk, 1)
	ringed.print("绝密", 290, 60, 0.5, 14, 0, blackInk, 0)
	form := sheet(t, 595, 842, 0)
	form.print("编号：0655　密级：绝密　类别：文书", 297, 60, 0.5, 14, 0, blackInk, 0)

	for name, tt := range map[string]struct {
		page       samplePage
		want, mark string
	}{
		"vertical":  {vertical, "公函\n查本縣第三區鄉長\n着由劉", ""},
		"slanting":  {slanting, prose + "\n" + prose, ""},
		"columns":   {columns, "诸葛长风为\n水利局", ""},
		"form":      {form, "绝密 类别", "绝密"},
		"ringed":    {ringed, "绝密", "机密"},
		"stamped":   {stamped, "建设管理", "机密"},
		"downwards": {downwards, prose, "秘密"},
	} {
		jpeg := tt.page.scanned(0)
		s := recognised(t, r, "a.jpg", jpeg)[0]
		if !strings.Contains(strings.Join(s.Lines, "\n"), tt.want) || !s.Legible || s.Engine != PPOCREngine {
			t.Errorf("%s: %+v; want %q", name, s, tt.want)
		}
		if head := headText(t, r, "a.jpg", jpeg); fournature.RecognisedMark(head) != tt.mark {
			t.Errorf("%s: the head is %q; want the mark %q", name, head, tt.mark)
		}
	}
}

func TestPPOCRFindsOldAndTickedMarks(t *testing.T) {
	r := openWithPPOCR(t)
	for text, want := range map[string]string{
		"絕密": "绝密", "絕\n密": "绝密", "密機": "机密", "密　絕": "绝密", "机　　　　密": "机密", "保密": "", "高密": "",
		"□绝密　□机密　□秘密": "", "□绝密　■机密　□秘密": "机密", "密级：■公开 □秘密 □机密": "",
		"○秘密　●机密　○绝密": "机密", "○秘密　○机密　○绝密": "", "分为绝密、机密和秘密三级，": "", "密级：口秘密V机密": "机密",
	} {
		p := sheet(t, 300, 200, 0)
		for i, line := range strings.Split(text, "\n") {
			p.print(line, 180, 350+22*float64(i), 0, 18, 0, blackInk, 0)
		}
		p.print("同意张建国同志负责该项工程", 297, 480, 0.5, 16, 0, blackInk, 0)
		if head := headText(t, r, "a.jpg", p.scanned(0)); fournature.RecognisedMark(head) != want {
			t.Errorf("%q is read as %q; want the mark %q", text, head, want)
		}
	}
}

func TestPPOCRReadsASmallStampInAWordFile(t *testing.T) {
	r, p := openWithPPOCR(t), sheet(t, 40, 24, 0)
	p.print("机密", 297, 421, 0.5, 14, 0, redInk, 0)
	if head := headText(t, r, "a.docx", []byte(docxShowing(t, string(p.scanned(0))))); fournature.RecognisedMark(head) != "机密" {
		t.Errorf("the head is %q", head)
	}
}

func TestPPOCRReadsALongPictureInStrips(t *testing.T) {
	r, p := openWithPPOCR(t), sheet(t, 180, 3000, 0)
	var want []string
	for i := range 40 { // some lie across the edge of a strip
		want = append(want, fmt.Sprintf("第%d条留言", i+1))
		p.print(want[i], 297, 421-1450+73*float64(i), 0.5, 16, 0, blackInk, 0)
	}
	if s := recognised(t, r, "a.jpg", p.scanned(0))[0]; !slices.Equal(s.Lines, want) {
		t.Errorf("it reads %q", s.Lines)
	}
}

func TestPPOCRTellsABlankPageFromAnIllegibleOne(t *testing.T) {
	r, black, blurred := openWithPPOCR(t), sheet(t, 300, 300, 0), sheet(t, 300, 300, 0)
	draw.Draw(black.img, black.img.Rect, image.Black, image.Point{}, draw.Src)
	for i := range 12 { // lines over each other
		blurred.print("同意张建国同志负责该项工程", 297+7*float64(i%2), 320+36*float64(i/2)+2*float64(i%2), 0.5, 16, 0, blackInk, 0)
		blurred.print("请按照有关规定认真组织实施", 300+7*float64(i%2), 320+36*float64(i/2), 0.5, 16, 0, blackInk, 0)
	}

	for name, tt := range map[string]struct {
		jpeg    []byte
		legible bool
	}{"grainy paper": {sheet(t, 300, 300, 0).scanned(40), true}, "black": {black.scanned(0), false}, "smeared": {blurred.scanned(0), false}} {
		if s := recognised(t, r, "a.jpg", tt.jpeg)[0]; s.Legible != tt.legible {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

func TestPPOCRReadsTesseractsPagesAgain(t *testing.T) {
	r, p := openWithPPOCR(t), sheet(t, 595, 842, 0)
	p.print("任命诸葛长风", 297, 200, 0.5, 16, 0, blackInk, 0)
	lettered := structuretest.DrawnPDF("1 0 0 1 72 780 cm " + outline)
	file := zipOf(t, map[string]string{"a.pdf": string(lettered), "b.jpg": string(p.scanned(0))})
	earlier := Scan{Member: "b.jpg", Page: 1, Lines: []string{"任命诸葛长凤"}, Legible: true} // 0.6 took a.pdf for text

	before, err := r.Extract(t.Context(), "a.zip", bytes.NewReader(file), int64(len(file)), []Scan{earlier}, Part{})
	if err != nil || before.Waiting != 1 || before.ByTesseract != 1 || !strings.Contains(before.Text, "长凤") {
		t.Errorf("before: %+v, %v", before, err)
	}
	read := recognised(t, r, "a.zip", file, earlier)
	if len(read) != 2 || read[0].Index == earlier.Index || read[1].Index != earlier.Index {
		t.Fatalf("it reads %+v; want b.jpg in its place, and a.pdf in another", read)
	}

	after, err := r.Extract(t.Context(), "a.zip", bytes.NewReader(file), int64(len(file)), read, Part{})
	if err != nil || after.Waiting+after.ByTesseract > 0 || !strings.Contains(after.Text, "长风") {
		t.Errorf("after: %+v, %v", after, err)
	}
	if again := recognised(t, r, "a.zip", file, read...); len(again) > 0 {
		t.Errorf("it reads once more: %+v", again)
	}
}

func TestPPOCRSearchesTheHeadOfADoubleLayerPage(t *testing.T) {
	r, p := openWithPPOCR(t), sheet(t, 595, 842, 0)
	p.print("机密", 500, 60, 0.5, 24, 0, redInk, 1)
	var hidden []rune
	for c := range rune(130) {
		hidden = append(hidden, '一'+c)
	}
	var lines []string
	for line := range slices.Chunk(hidden, 26) {
		lines = append(lines, string(line))
	}

	read := recognised(t, r, "a.pdf", []byte(squarePDF(string(p.scanned(0)), "", "q /S Do Q 3 Tr "+pdfLines(20, 300, lines...))))
	if len(read) != 1 || fournature.RecognisedMark(strings.Join(read[0].Variants, "\n")) != "机密" {
		t.Errorf("it reads %+v", read)
	}
}

func TestPPOCRRefusesADamagedModel(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Dir(openWithPPOCR(t).cfg.OCR))); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(filepath.Join(dir, "ppocr_keys_v1.txt"), 1000); err != nil {
		t.Fatal(err)
	}

	r := open(t, Config{OCR: filepath.Join(dir, PPOCRProgram)})
	_, err := textOf(t, r, "a.jpg", sheet(t, 100, 100, 0).scanned(0))
	if err == nil || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "ppocr_keys_v1.txt") {
		t.Errorf("Text = %v; want an error that names the model, and does not blame the scan", err)
	}
}
