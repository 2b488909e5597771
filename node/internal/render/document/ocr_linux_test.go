package document

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"
	"io"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/registry/item"
)

// blockLine draws a line of 25 squares in place of characters, and returns its box.
func blockLine(page *image.RGBA, top int) (line image.Rectangle) {
	for i := range 25 {
		char := image.Rect(0, 0, 30, 30).Add(image.Pt(100+36*i, top))
		draw.Draw(page, char, image.Black, image.Point{}, draw.Src)
		line = line.Union(char)
	}
	return line
}

func TestDeskew(t *testing.T) {
	level := blank(1100, 800)
	for i := range 10 {
		blockLine(level, 100+60*i)
	}
	for _, page := range []*image.RGBA{level, blank(1, 1), blank(900, 1), image.NewRGBA(image.Rect(0, 0, 700, 900))} {
		if deskew(page) != page {
			t.Errorf("a level page of %v was turned", page.Rect)
		}
	}
	for _, orientation := range []uint32{1, 6} {
		for _, angle := range []float64{-0.07, 0.03} {
			askew := rotate(orient(level, orientation), angle, white)
			before, after := skewOf(grey(askew), white), skewOf(grey(deskew(askew)), white)
			if math.Abs(before-angle) > 0.005 || math.Abs(after) > 0.005 {
				t.Errorf("orientation %d at %v: skew %v, and %v afterwards", orientation, angle, before, after)
			}
		}
	}
}

func TestOnlyDoubtfulWordsOfProseAreReadAgain(t *testing.T) {
	page := blank(1100, 300)
	box, prose := blockLine(page, 100), strings.Repeat("文", 24)
	for name, tt := range map[string]struct {
		last  string
		box   image.Rectangle
		whole bool
	}{
		"prose":          {"件", box, false},
		"perhaps a mark": {"密", box, true},
		"ink left over":  {"件", image.Rect(100, 100, 900, 130), true},
	} {
		word := image.Rect(460, 100, 490, 130)
		got := unreadPassages(page, []ocrLine{{text: prose + tt.last, box: tt.box, chars: 25, sum: 25 * 90, doubts: []image.Rectangle{word}}})
		if len(got) != 1 {
			t.Fatalf("%s: %d passages", name, len(got))
		}
		if cut := got[0].strip.Rect; !word.In(cut) || tt.whole && !box.In(cut) || !tt.whole && cut.Dx() > box.Dx()/4 {
			t.Errorf("%s: %v is read again", name, cut)
		}
	}
}

func TestAPartKeepsItsLine(t *testing.T) {
	line := ocrLine{text: "同意张三退体同意李四退体", box: image.Rect(100, 0, 220, 10)}
	for _, tt := range []struct {
		part string
		left int
		want string
	}{
		{"退休", 130, "同意张三退休同意李四退体"},
		{"退休。", 205, "同意张三退体同意李四退休。"},
		{"批准", 95, "批准张三退体同意李四退体"},
	} {
		if got := line.with(tt.part, image.Rect(tt.left, 0, tt.left+20, 10)); got != tt.want {
			t.Errorf("got %s; want %+v", got, tt)
		}
	}
}

func TestATurnedPageIsFirstReadUpright(t *testing.T) {
	dir := t.TempDir()
	e := NewEngine(Config{
		OCR: "tesseract", Timeout: time.Minute, MemoryBytes: 1 << 30, FontDirs: [2]string{"/usr/share/fonts", dir}, Step: func(time.Duration) {},
		MemoryFile: func() (*os.File, error) { return os.CreateTemp(dir, "") },
		Start: func(cmd *exec.Cmd, _, _ string) error {
			t.Cleanup(func() { _, _ = cmd.Cancel(), cmd.Wait() })
			return cmd.Start()
		},
	})
	if languages, _ := exec.Command("tesseract", "--list-langs").Output(); e.fonts().Lacks("档") || !bytes.Contains(languages, []byte("chi_sim")) {
		t.Skip("needs a Chinese font and tesseract with chi_sim")
	}
	page, err := layOutText(e.fonts(), strings.Repeat("请按照有关规定认真组织实施", 120)).draw(0, pagePixels, &Notes{})
	if err != nil {
		t.Fatal(err)
	}
	for turned, want := range map[uint32][]uint32{1: {1, 6, 8, 3}, 3: {3, 1, 6, 8}, 6: {8, 1, 6, 3}, 8: {6, 1, 8, 3}} {
		if got, err := e.likelyOrientations(orient(page, turned)); err != nil || !slices.Equal(got, want) {
			t.Errorf("orientation %d: %v, %v; want %v", turned, got, err, want)
		}
	}
}

// An excerpt ends at a boundary, so it shows one reading of a line.
func TestBoundariesSeparateTheReadingsOfALine(t *testing.T) {
	var b bytes.Buffer
	if err := png.Encode(&b, blank(800, 800)); err != nil {
		t.Fatal(err)
	}
	file := File{Name: "a.png", Kind: Image, Content: io.NewSectionReader(bytes.NewReader(b.Bytes()), 0, int64(b.Len()))}
	scan := Scan{Page: 1, Lines: []string{"同意退体"}, Variants: []string{"同意退休", "同意追休"}, Legible: true}
	got, err := NewEngine(Config{Step: func(time.Duration) {}}).Extract(file, Scans{Known: []Scan{scan}})
	several := func(part string) bool { return strings.Count(part, "同意") > 1 }
	if err != nil || strings.Count(got.Text, "同意") != 3 || slices.ContainsFunc(strings.Split(got.Text, item.TextBoundary), several) {
		t.Errorf("Extract = %q, %v", got.Text, err)
	}
}
