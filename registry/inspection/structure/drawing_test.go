package structure

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// directoryOf is a TIFF directory. An entry is tag, type, count and value.
func directoryOf(entries ...[4]int) []byte {
	b := binary.LittleEndian.AppendUint16(nil, uint16(len(entries)))
	for _, e := range entries {
		b = binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16(b, uint16(e[0])), uint16(e[1]))
		b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, uint32(e[2])), uint32(e[3]))
	}
	return append(b, make([]byte, 200-len(b))...)
}

// rawOf has a thumbnail with more entries as its page, further directories from offset 208 on, and 256 bytes of data at offset 1024.
func rawOf(more [][4]int, below ...[]byte) []byte {
	page := append([][4]int{{tiffWidth, 4, 1, 2}, {tiffHeight, 4, 1, 2}, {tiffBits, 3, 1, 8}, {tiffStripOffsets, 4, 1, 1000}, {tiffStripCounts, 4, 1, 4}}, more...)
	b := slices.Concat([]byte("II*\x00\x08\x00\x00\x00"), directoryOf(page...), slices.Concat(below...))
	return append(b, make([]byte, 1024+256-len(b))...)
}

func dwgOf2004(pageMap int) []byte {
	b := append([]byte("AC1018"), make([]byte, 1000)...)
	header := append([]byte("AcFssFcAJMB"), make([]byte, 0x6c-11)...)
	binary.LittleEndian.PutUint64(header[0x54:], uint64(pageMap-0x100))
	for i, seed := 0, uint32(1); i < len(header); i++ {
		seed = seed*214013 + 2531011
		b[0x80+i] = header[i] ^ byte(seed>>16)
	}
	return b
}

func dwgOf2000(at, size uint32) []byte {
	b := append([]byte("AC1015"), make([]byte, 1000)...)
	b[0x15] = 3
	binary.LittleEndian.PutUint32(b[0x19+2*9+1:], at)
	binary.LittleEndian.PutUint32(b[0x19+2*9+5:], size)
	return b
}

// cutFile is a file with the remarks on it when it is whole, and without its last fifth.
type cutFile struct {
	content    []byte
	whole, cut string
}

func drawingsAndPhotographs() map[string]cutFile {
	const bad, left, unread = "structure_damaged", "content_undecoded", "not_examined"
	size := [][4]int{{tiffWidth, 4, 1, 16}, {tiffHeight, 4, 1, 16}, {tiffBits, 3, 1, 8}}
	strips := func(more ...[4]int) []byte {
		return directoryOf(slices.Concat(size, [][4]int{{tiffStripOffsets, 4, 1, 1024}, {tiffStripCounts, 4, 1, 256}}, more)...)
	}
	tiles := directoryOf(append(slices.Clone(size),
		[4]int{tiffTileWidth, 4, 1, 16}, [4]int{tiffTileHeight, 4, 1, 16}, [4]int{tiffTileOffsets, 4, 1, 1024}, [4]int{tiffTileCounts, 4, 1, 256})...)
	sub, dng := [4]int{tiffSubDirectories, 13, 1, 208}, [4]int{tiffDNGVersion, 1, 4, 0x401}
	makerNote := directoryOf([4]int{37500, 7, 256, 1024})
	lines := func(first, each, last string) []byte { return []byte(first + strings.Repeat(each, 40) + last) }
	card := func(section string) string { return fmt.Sprintf("%72s%s      1\n", "", section) }
	return map[string]cutFile{
		"strips.dng":     {rawOf([][4]int{sub, dng}, strips()), "", bad},
		"tiles.dng":      {rawOf([][4]int{sub, dng}, tiles), "", bad},
		"nested.dng":     {rawOf([][4]int{sub, dng}, directoryOf([4]int{tiffSubDirectories, 4, 1, 408}), strips()), "", bad},
		"circle.dng":     {rawOf([][4]int{sub, dng}, strips(sub)), "", bad},
		"preview.dng":    {rawOf([][4]int{sub, dng}, directoryOf([4]int{tiffPreviewOffset, 4, 1, 1024}, [4]int{tiffPreviewLength, 4, 1, 256})), "", bad},
		"maker note.dng": {rawOf([][4]int{{tiffExif, 4, 1, 208}, dng}, makerNote), "", bad},
		"compressed.NEF": {rawOf([][4]int{sub}, strips([4]int{tiffCompression, 3, 1, 34713})), left, bad},
		"packed.arw":     {rawOf([][4]int{sub}, strips([4]int{tiffSamples, 3, 1, 2})), left, bad},
		"private.iiq":    {rawOf([][4]int{{tiffExif, 4, 1, 208}}, makerNote), left, left},
		"stale tags.tif": {rawOf([][4]int{{tiffExif, 4, 1, 9000}, {40000, 7, 100, 9000}}), "", ""},
		"a.orf":          {append([]byte("IIRO\x08\x00\x00\x00"), make([]byte, 100)...), unread, unread},
		"a.dxf":          {lines("999\r\nby a program\r\n  0\r\nSECTION\r\n  2\r\nENTITIES\r\n", "  0\r\nLINE\r\n", "  0\r\nENDSEC\r\n  0\r\nEOF\r\n\x1a"), "", bad},
		"dxf.txt":        {lines("0\nSECTION\n2\nENTITIES\n", "0\nLINE\n", "0\nENDSEC\n0\nEOF"), "", bad},
		"binary.dxf":     {lines("AutoCAD Binary DXF\r\n\x1a\x00", "\x00\x00LINE\x00", "\x00\x00EOF\x00"), unread, bad},
		"2000.dwg":       {dwgOf2000(900, 100), unread, bad},
		"2004.dwg":       {dwgOf2004(900), unread, bad},
		"header.dwg":     {[]byte("AC1018"), left, left},
		"a.ifc":          {lines("ISO-10303-21;\nHEADER;\n", "#1=IFCWALL();\n", "ENDSEC;\nEND-ISO-10303-21;\n"), "", bad},
		"a.igs":          {lines(card("S"), card("D"), card("T")), "", bad},
		"a.stl":          {lines("solid a\n", " facet normal 0 0 1\n endfacet\n", "endsolid a\n"), "", bad},
		"a.cgm":          {lines("BEGMF 'a';\n", "LINE (0,0) (1,1);\n", "ENDMF;\n"), "", bad},
		"a.gbr":          {lines("G04 a*\n%FSLAX26Y26*%\n", "X0Y0D01*\n", "M02*\n"), "", bad},
		"a.svg":          {lines("<!-- a -->\n<svg>", `<path d="M0 0"/>`, "</svg>\n"), "", bad},
		"a.obj":          {lines("", "v 0 0 0\n", ""), left, left},
		"a.plt":          {lines("IN;", "PD1,1;", "PG;"), left, left},
		"numbers.txt":    {lines("0\n", "SECTIONS\n", ""), "", ""},
	}
}

func TestCutDrawingsAndRAWPhotographsDoNotPass(t *testing.T) {
	remarks := func(name string, b []byte) string {
		var codes []string
		for _, r := range Examine(t.Context(), File{Name: name, Content: bytes.NewReader(b), Size: int64(len(b))}, func(string) {}).Remarks {
			codes = append(codes, string(r.Code))
		}
		return strings.Join(codes, " ")
	}
	for name, f := range drawingsAndPhotographs() {
		short := f.content[:len(f.content)*4/5]
		whole, cut, member := remarks(name, f.content), remarks(name, short), remarks("a.zip", zipped(t, name, string(short)))
		if whole != f.whole || cut != f.cut || member != f.cut {
			t.Errorf("%s: whole %q, cut %q, cut in an archive %q; want %q and %q", name, whole, cut, member, f.whole, f.cut)
		}
	}
}

func FuzzDrawing(f *testing.F) {
	var seeds [][]byte
	for _, file := range drawingsAndPhotographs() {
		seeds = append(seeds, file.content)
	}
	fuzzReader(f, func(x *examiner, file File, head []byte) {
		if isTIFF(head) {
			_ = checkTIFF(x.ctx, file, head)
		} else if !isCutDrawing(file, head) {
			checkTextDrawing(file, head)
		}
	}, seeds...)
}
