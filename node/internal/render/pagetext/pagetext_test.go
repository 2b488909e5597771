package pagetext

import (
	"slices"
	"strings"
	"testing"
	"unicode"
)

// at returns a text in characters of size 1, with the line break that a reader of the format puts after it.
func at(x, y float64, text string) (glyphs []Glyph) {
	for _, r := range text {
		width := 1.0
		if r <= unicode.MaxASCII {
			width = 0.5
		}
		glyphs = append(glyphs, Glyph{r, Box{x, y, x + width, y + 1}})
		x += width
	}
	return append(glyphs, Glyph{Char: '\n'})
}

// down returns a vertical line.
func down(x, y float64, text string) (glyphs []Glyph) {
	for i, r := range []rune(text) {
		glyphs = append(glyphs, at(x, y+float64(i), string(r))[0])
	}
	return append(glyphs, Glyph{Char: '\n'})
}

func TestRead(t *testing.T) {
	type page = [][]Glyph
	for _, tt := range []struct {
		name string
		give page
		want string // with | for white space
	}{
		{"digits drawn later", page{at(0, 0, "示政发〔"), at(6, 0, "〕"), at(8, 0, "号"), at(0, 2, "关于河道"), at(4, 0, "2021"), at(7, 0, "37")},
			"示政发〔2021〕37号|关于河道"},
		{"digits drawn first", page{at(2, 1.5, "35"), at(0, 0, "负责人是张"), at(0, 1.5, "建国"), at(3, 1.5, "岁。")}, "负责人是张|建国35岁。"},
		{"digits over spaces", page{at(0, 0, "于    年  月"), at(0, 2, "此致"), at(1, 0, "2021"), at(4, 0, "12")}, "于2021年12月|此致"},
		{"digits at the ends of wrapped lines", page{at(1, 0, "日拨款"), at(1, 1.5, "万元给"), at(0, 0, "12"), at(4, 0, "35"), at(0, 1.5, "00"), at(4, 1.5, "18")},
			"12日拨款35|00万元给18"},
		{"values on rules", page{at(0, 0, "兹证明________同志"), at(0, 2, "现住址________附近"), at(4, 0, "张三"), at(4, 2, "东街")},
			"兹证明|张三|同志|现住址|东街|附近"},
		{"values after labels", page{at(0, 0, "姓名："), at(0, 1.5, "单位："), at(4, 0, "张三"), at(4, 1.5, "市水利局办公室")}, "姓名：|张三|单位：|市水利局办公室"},
		{"digits in two columns", page{at(0, 0, "左第"), at(3, 0, "条张"), at(0, 1.5, "建国"), at(6, 0, "右第"), at(9, 0, "条李"), at(6, 1.5, "秀英"), at(2, 0, "11"), at(8, 0, "22")},
			"左第11条张|建国|右第22条李|秀英"},
		{"digits in vertical writing", page{down(5, 0, "民国第"), down(5, 4, "号令"), down(3.5, 0, "此致"), down(5, 3, "７")}, "民国第７号令|此致"},

		{"two columns", page{at(0, 0, "同意由张"), at(0, 1.5, "建国负责"), at(5, 0, "另请李秀"), at(5, 1.5, "英协助")}, "同意由张|建国负责|另请李秀|英协助"},
		{"cells without padding", page{at(0, 0, "张建"), at(0, 1.2, "国"), at(2, 0, "水利局"), at(5, 0, "河道"), at(5, 1.2, "整治")}, "张建|国|水利局|河道|整治"},
		{"a cell of three lines after a label", page{at(0, 1.2, "备注："), at(4, 0, "由张建"), at(4, 1.2, "国和李"), at(4, 2.4, "秀英")}, "备注：|由张建|国和李|秀英"},
		{"a wrapped value between labels", page{at(0, 0, "单位"), at(7, 0, "电话"), at(0, 5, "说明"), at(3, 0, "市水利"), at(3, 1.2, "局")}, "单位|电话|说明|市水利|局"},
		{"vertical lines on a horizontal page", page{at(0, 0, "关于河道整治工程的批复"), down(5, 2, "张建国"), down(4, 2, "李秀英")}, "关于河道整治工程的批复|张建国|李秀英"},
		{"a word on its head", page{at(0, 0, "关于河道整治"), at(2, 4, "张")[:1], at(1, 4, "建")[:1], at(0, 4, "国")}, "关于河道整治|张建国"},
		{"Uyghur", page{at(0, 0, "关于河道整治"), at(4, 4, "ۋ"), at(2, 4, "ە")}, "关于河道整治|ۋ|ە"},
		{"a stamp across a line", page{at(0, 0, "关于河道整治"), at(0, 4, "此致"), at(2, 0.1, "作废")}, "关于河道整治|此致|作废"},

		{"each character twice", page{at(0, 0, "森")[:1], at(0.02, 0, "森")[:1], at(1, 0, "林")[:1], at(1.02, 0, "林")}, "森林"},
		{"each word four times", page{at(0, 0, "20"), at(0.02, 0, "20"), at(0, 0.02, "20"), at(0.02, 0.02, "20")[:2], at(1, 0, "21")}, "2021"},
		{"the page twice", page{at(0, 0, "森林"), at(0, 2, "防火"), at(0.05, 0.05, "森林"), at(0.05, 2.05, "防火")}, "森林|防火"},
		{"characters that repeat", page{at(0, 0, "李丽丽1100"), at(0, 1, "李丽丽1100")}, "李丽丽1100|李丽丽1100"},
	} {
		for turns := range 4 {
			glyphs := slices.Concat(tt.give...)
			for range turns {
				for i := range glyphs {
					glyphs[i].Box = glyphs[i].Box.turned()
				}
			}

			got := strings.Join(strings.Fields(Read(glyphs)), "|")
			if got != tt.want {
				t.Errorf("%s, turned %d times: %s; want %s", tt.name, turns, got, tt.want)
			}
		}
	}
}

// FuzzRead checks that no character is lost or invented.
func FuzzRead(f *testing.F) {
	f.Add([]byte("a\x00\x00\x04\x04b\x08\x00\x04\x04 \x00\x00\x00\x00c\x04\x00\x04\x04"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var glyphs []Glyph
		for ; len(b) >= 5; b = b[5:] {
			x, y := float64(b[1]), float64(b[2])
			glyphs = append(glyphs, Glyph{rune(b[0]), Box{x, y, x + float64(b[3]), y + float64(b[4])}})
		}

		text := Read(slices.Clone(glyphs))
		for _, g := range glyphs {
			if g.isPlaced() && !strings.ContainsRune(text, g.Char) {
				t.Errorf("%q lacks %q", text, g.Char)
			}
		}
		for _, r := range text {
			if r != ' ' && !slices.ContainsFunc(glyphs, func(g Glyph) bool { return g.Char == r }) {
				t.Errorf("%q has %q, which was not drawn", text, r)
			}
		}
	})
}
