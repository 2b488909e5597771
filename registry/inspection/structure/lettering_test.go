package structure

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"dengbei/registry/inspection/structure/structuretest"
)

// strokes are those of 机密 as straight lines, on a grid of 16 for each character.
var strokes = [][4]float64{
	{0.5, 12, 6.5, 12}, {3.5, 15.5, 3.5, 0}, {3.5, 11.5, 0.5, 4.5}, {4, 9.5, 6.5, 6.5}, {8, 14.5, 8, 7}, {8, 7, 6, 0.5}, {8, 14.5, 12.5, 14.5},
	{12.5, 14.5, 12.5, 1}, {12.5, 1, 15.5, 1}, {15.5, 1, 15.5, 3.5}, {23.5, 16, 24.5, 14}, {17, 13.5, 17, 11}, {17, 13.5, 31, 13.5}, {31, 13.5, 30.5, 11},
	{19, 10.5, 17.5, 7.5}, {21, 11, 21, 6.5}, {21, 6.5, 27, 6.5}, {27, 6.5, 27.5, 8.5}, {23, 12.5, 25, 10.5}, {28, 12, 17, 5}, {29, 10, 31, 7},
	{24, 5.5, 24, 1}, {19, 4, 19, 1}, {19, 1, 29, 1}, {29, 4, 29, 0},
}

func TestWhichShapesMayBeCharacters(t *testing.T) {
	const text = "BT /F 16 Tf 72 400 Td <901A77E5> Tj ET "
	var strokesPDF, strokesOFD, table, wave strings.Builder
	for _, s := range strokes {
		fmt.Fprintf(&strokesPDF, "%v %v m %v %v l S ", s[0], s[1], s[2], s[3])
		fmt.Fprintf(&strokesOFD, `<ofd:PathObject Boundary="20 10 12 6" CTM=".353 0 0 -.353 0 6">`+
			`<ofd:AbbreviatedData>M %v %v L %v %v</ofd:AbbreviatedData></ofd:PathObject>`, s[0], s[1], s[2], s[3])
	}
	for cell := range 200 { // as Word draws it: the shading, the padding, two borders and their corner
		x, y := 60+float64(cell%20)*21.3, 600+float64(cell/20)*14.4
		fmt.Fprintf(&table, "%[1]v %[2]v 21.3 14.4 re f %[3]v %[2]v 10.5 13.9 re f %[1]v %[2]v .48 14.4 re f %[1]v %[2]v 21.3 .48 re f %[1]v %[2]v .48 .48 re f ", x, y, x+5.4)
	}
	for n := range 100 {
		fmt.Fprintf(&wave, "%d %d l ", 73+n, 397+n%2)
	}
	outline := "0 0 m " + strings.Repeat("30 50 80 100 130 10 c 80 -50 30 -100 0 -60 c ", 12)

	pdf := func(shapes string) []byte { return structuretest.DrawnPDF(text, text+shapes) }
	ofd := func(objects string) []byte { return structuretest.DrawnOFD(objects, "通知", "通知") }
	for name, tt := range map[string]struct {
		content  []byte
		lettered bool
	}{
		"an outline":           {pdf(".1 0 0 .1 72 780 cm " + outline + "f"), true},
		"a large one":          {pdf("3 0 0 3 72 500 cm " + outline + "f"), true},
		"one that clips":       {pdf(".1 0 0 .1 72 780 cm " + outline + "W n 0 -100 200 200 re f"), true},
		"strokes":              {pdf("1 0 0 1 77 780 cm " + strokesPDF.String()), true},
		"small strokes":        {pdf(".66 0 0 .66 77 780 cm " + strokesPDF.String()), true},
		"strokes upside down":  {pdf("-1 0 0 -1 520 60 cm " + strokesPDF.String()), true},
		"strokes in OFD":       {ofd(strokesOFD.String()), true},
		"a red line":           {pdf("1 0 0 RG 72 600 m 522 600.1 l S"), false},
		"a star":               {pdf("300 612 m 303 604 l 311 604 l 305 599 l 307 591 l 300 596 l 293 591 l 295 599 l 289 604 l 297 604 l f"), false},
		"a narrow table":       {pdf(table.String()), false},
		"a wavy underline":     {pdf("72 398 m " + wave.String() + "S"), false},
		"a red line in an OFD": {ofd(`<ofd:PathObject Boundary="25 80 160 1"><ofd:AbbreviatedData>M 0 0 L 160 0</ofd:AbbreviatedData></ofd:PathObject>`), false},
	} {
		f := File{Content: bytes.NewReader(tt.content), Size: int64(len(tt.content))}
		if r := Examine(t.Context(), f, func(string) {}); r.MayHaveScans != tt.lettered || r.AllText == tt.lettered {
			t.Errorf("%s: Examine = %+v; want lettering: %t", name, r, tt.lettered)
		}
		if pages := LetteringOf(t.Context(), f, 1, 2, maxPDFBytes); pages.Has(1) || pages.Has(2) != tt.lettered {
			t.Errorf("%s: LetteringOf = %v; want it on page 2: %t", name, pages, tt.lettered)
		}
		if pages := LetteringOf(t.Context(), f, 2, 9, maxPDFBytes); pages.Has(2) != tt.lettered {
			t.Errorf("%s: LetteringOf from page 2 = %v; want it there: %t", name, pages, tt.lettered)
		}
	}
}
