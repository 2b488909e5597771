package render

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/image/draw"
	"golang.org/x/image/font"
	"golang.org/x/image/font/opentype"
	"golang.org/x/image/math/f64"
	"golang.org/x/image/math/fixed"
)

// chineseFonts returns the first font of each file that matches a pattern.
func chineseFonts(t *testing.T, patterns ...string) (fonts []*opentype.Font) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			b, _ := os.ReadFile(path)
			collection, err := opentype.ParseCollection(b)
			if err != nil {
				t.Fatal(path, err)
			}
			f, err := collection.Font(0)
			if err != nil {
				t.Fatal(path, err)
			}
			fonts = append(fonts, f)
		}
	}
	return fonts
}

// samplePage is a scanned A4 page that is being drawn. Places and sizes are in points.
type samplePage struct {
	*rand.Rand
	fonts []*opentype.Font
	img   *image.RGBA
	scale float64 // pixels for each point
	angle float64 // of the paper on the scanner
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func (p samplePage) between(low, high float64) float64 { return low + p.Float64()*(high-low) }

func (p samplePage) words(chars int) string {
	words := strings.Fields("关于 做好 全县 农田 水利 建设 工作 的 通知 各乡镇 人民政府 根据 上级 要求 密切 配合 机关 秘书 经费 验收 报告 会议 决定 保密 学校 ，")
	var text []rune
	for len(text) < chars {
		text = append(text, []rune(oneOf(p.Rand, words...))...)
	}
	return string(text[:chars])
}

// print draws a line whose left end (align 0), middle (0.5) or right end (1) is at x. Frames surround it.
func (p samplePage) print(text string, x, y, align, size, tilt float64, ink color.RGBA, frames int) {
	face, _ := opentype.NewFace(oneOf(p.Rand, p.fonts...), &opentype.FaceOptions{Size: size * p.scale, DPI: 72})
	em, rule := int(size*p.scale), int(max(1, size*p.scale/14))
	margin := em/3 + 2*frames*rule
	line := image.NewRGBA(image.Rect(0, 0, font.MeasureString(face, text).Ceil()+2*margin, em+2*margin))
	for frame := range frames {
		draw.Draw(line, line.Rect.Inset(2*frame*rule+1), image.NewUniform(ink), image.Point{}, draw.Src)
		draw.Draw(line, line.Rect.Inset((2*frame+1)*rule+1), image.Transparent, image.Point{}, draw.Src)
	}
	(&font.Drawer{Dst: line, Src: image.NewUniform(ink), Face: face, Dot: fixed.P(margin, margin+em*7/8)}).DrawString(text)
	w, h := float64(line.Rect.Dx())/2, float64(line.Rect.Dy())/2
	x, y = (x-297.5)*p.scale+(1-2*align)*w, (y-421)*p.scale
	sin, cos := math.Sincos(p.angle)
	x, y = float64(p.img.Rect.Dx())/2+cos*x-sin*y, float64(p.img.Rect.Dy())/2+sin*x+cos*y
	sin, cos = math.Sincos(p.angle + tilt)
	draw.ApproxBiLinear.Transform(p.img, f64.Aff3{cos, -sin, x - cos*w + sin*h, sin, cos, y - sin*w - cos*h}, line, line.Rect, draw.Over, nil)
}

var blackInk, redInk, blueInk = color.RGBA{25, 25, 25, 255}, color.RGBA{215, 45, 45, 255}, color.RGBA{60, 60, 170, 255}

// markStyles are the ways in which a sample is marked.
var markStyles = []string{"line", "corner", "spaced", "framed stamp", "bare stamp", "header row", "end of a line", "cell", "low stamp", "framed stamp"}

func (p samplePage) mark(style string) {
	level, size, y := oneOf(p.Rand, "秘密", "机密", "绝密"), oneOf(p.Rand, 12.0, 14, 16, 16, 18), p.between(45, 95)
	starred := level + "★" + oneOf(p.Rand, "1年", "5年", "10年", "20年", "长期", "6个月")
	either, side := oneOf(p.Rand, level, starred), float64(p.IntN(2))
	switch style {
	case "line":
		p.print(fmt.Sprintf("%06d", p.IntN(300)), 75, y-1.5*size, 0, size, 0, blackInk, 0)
		p.print(starred, 75, y, 0, size, 0, blackInk, 0)
		p.print("特急", 75, y+1.5*size, 0, size, 0, blackInk, 0)
	case "corner":
		p.print(either, 60+475*side, y, side, size, 0, blackInk, 0)
	case "spaced":
		p.print(level[:3]+oneOf(p.Rand, " ", "　", "　　")+"密", 60+475*side, y, side, size, 0, oneOf(p.Rand, blackInk, redInk), 0)
	case "framed stamp":
		p.print(either, 50+495*side, y, side, size*1.4, p.between(-0.2, 0.2), oneOf(p.Rand, redInk, redInk, blueInk, blackInk), 1+p.IntN(2))
	case "bare stamp":
		p.print(either, 50+495*side, y, side, size*1.5, p.between(-0.12, 0.12), oneOf(p.Rand, redInk, blueInk), 0)
	case "header row":
		p.print(fmt.Sprintf("编号：%04d　　密级：%s　　共3页", p.IntN(999), level), 297, y, 0.5, min(size, 14), 0, blackInk, 0)
	case "end of a line":
		p.print("示例县人民政府办公室收文处理单 密级："+level, 297, y, 0.5, min(size, 16), 0, blackInk, 0)
	case "cell":
		for i, cell := range []string{"文号", "１２", "密级", level} {
			p.print(cell, 250+float64(i)*size*2.85, y, 0, size, 0, blackInk, 1)
		}
	case "low stamp": // beside the document's number
		p.print(either, 555, p.between(195, 215), 1, size*1.2, p.between(-0.1, 0.1), redInk, 1)
	}
}

// sample is a generated page.
type sample struct {
	about string
	jpeg  []byte
}

// newSample draws the first or second page of an item, with a mark of a style or none. The same arguments and fonts give the same page.
func newSample(fonts []*opentype.Font, seed uint64, item, page int, style string) sample {
	r := rand.New(rand.NewPCG(seed, uint64(2*item+page)))
	dpi, turn := oneOf(r, 150, 150, 200, 200, 200, 300, 300, 300, 400, 600), oneOf(r, 0, 0, 0, 1, 2, 3)
	p := samplePage{Rand: r, fonts: fonts, scale: float64(dpi) / 72, angle: float64(turn)*math.Pi/2 + oneOf(r, 0, 0.02)*(2*r.Float64()-1)}
	size := image.Pt(int(595*p.scale), int(842*p.scale))
	if turn%2 == 1 {
		size.X, size.Y = size.Y, size.X
	}
	p.img = image.NewRGBA(image.Rectangle{Max: size})
	paper := oneOf(r, color.RGBA{250, 250, 250, 255}, color.RGBA{250, 250, 250, 255}, color.RGBA{190, 190, 190, 255}, color.RGBA{228, 212, 170, 255})
	draw.Draw(p.img, p.img.Rect, image.NewUniform(paper), image.Point{}, draw.Src)
	y, lines := 150.0, 20
	if page == 1 {
		p.print("示例县人民政府文件", 297, 160, 0.5, p.between(32, 44), 0, redInk, 0)
		p.print(fmt.Sprintf("示政发〔%d〕%d号", 1980+r.IntN(40), 1+r.IntN(99)), 297, 215, 0.5, 16, 0, blackInk, 0)
		p.print("关于"+p.words(6+r.IntN(8))+"的通知", 297, 275, 0.5, 22, 0, blackInk, 0)
		y, lines = 325, 15
	}
	if p.mark(style); style != "" {
		lines = 1 // release 0.3 takes long over each
		y = 325
	}
	for i := range lines {
		p.print(p.words(oneOf(r, 28, 28, 28, 4+r.IntN(20))), 70, y+29*float64(i), 0, 16, 0, blackInk, 0)
	}
	grain := oneOf(r, 0, 0, 12, 40)
	return sample{fmt.Sprintf("item %d page %d: %q, %d dpi, turned %d°, paper %d, grain %d", item, page, style, dpi, 90*turn, paper.B, grain), p.scanned(grain)}
}

// scanned darkens each pixel by up to grain of 256 parts, and returns the page as JPEG.
func (p samplePage) scanned(grain int) []byte {
	for i := 0; grain > 0 && i < len(p.img.Pix); i += 4 {
		shade := 256 - p.IntN(grain)
		for c := i; c < i+3; c++ {
			p.img.Pix[c] = uint8(int(p.img.Pix[c]) * shade >> 8)
		}
	}
	var b bytes.Buffer
	_ = jpeg.Encode(&b, p.img, nil) // a buffer takes all
	return b.Bytes()
}
