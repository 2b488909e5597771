package structure

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/gif"
	"image/png"
	"slices"
	"strings"
	"testing"
)

// tiffOf is a TIFF file of one strip, which ends it.
func tiffOf(compression, bits, width, height int, strip []byte) []byte {
	entries := [][2]int{{tiffWidth, width}, {tiffHeight, height}, {tiffBits, bits}, {tiffCompression, compression}, {tiffStripOffsets, 8 + 2 + 6*12 + 4}, {tiffStripCounts, len(strip)}}
	b := []byte("II*\x00\x08\x00\x00\x00\x06\x00")
	for _, e := range entries {
		b = binary.LittleEndian.AppendUint32(append(binary.LittleEndian.AppendUint16(b, uint16(e[0])), 4, 0, 1, 0, 0, 0), uint32(e[1]))
	}
	return slices.Concat(b, make([]byte, 4), strip)
}

func deflated(content string) []byte {
	var b bytes.Buffer
	z := zlib.NewWriter(&b)
	z.Write([]byte(content)) // a buffer takes everything
	z.Close()
	return b.Bytes()
}

// bitsOf packs binary digits, the highest first, and fills the last byte up.
func bitsOf(digits, fill string) []byte {
	digits = strings.ReplaceAll(digits, " ", "")
	digits += strings.Repeat(fill, -len(digits)&7)
	b := make([]byte, len(digits)/8)
	for i, digit := range digits {
		b[i/8] |= byte(digit-'0') << (7 - i%8)
	}
	return b
}

// progressive is a JPEG of one block in three scans: DC, AC, and a refinement with the given codes. Its AC codes are 00 for the end of the band
// and 01 for a coefficient of one bit.
func progressive(refinement string) []byte {
	table := func(class string, counts, symbols string) string {
		return "\xff\xc4\x00" + string(rune(19+len(symbols))) + class + counts + strings.Repeat("\x00", 16-len(counts)) + symbols
	}
	scan := func(band, codes string) string {
		return "\xff\xda\x00\x08\x01\x01\x00" + band + string(bitsOf(codes, "1"))
	}
	return []byte("\xff\xd8\xff\xc2\x00\x0b\x08\x00\x08\x00\x08\x01\x01\x11\x00" + table("\x00", "\x01", "\x00") + table("\x10", "\x00\x02", "\x00\x01") +
		scan("\x00\x00\x00", "0") + scan("\x01\x3f\x01", "01 1 00") + scan("\x01\x3f\x10", refinement) + "\xff\xd9")
}

func images(t testing.TB) verdicts {
	photo := picture(t, 200, 150, 90, false)
	zeroed := slices.Concat(photo[:len(photo)/2], make([]byte, 512), photo[len(photo)/2+512:])
	var aPNG, aGIF bytes.Buffer
	if png.Encode(&aPNG, image.NewGray(image.Rect(0, 0, 9, 9))) != nil || gif.Encode(&aGIF, image.NewGray(image.Rect(0, 0, 9, 9)), nil) != nil {
		t.Fatal("no image")
	}
	taller := bytes.Clone(aPNG.Bytes())
	taller[23]++
	binary.BigEndian.PutUint32(taller[29:], crc32.ChecksumIEEE(taller[12:29]))
	lzw := bitsOf("100000000 001100001 001100010 100000010 100000001", "0") // clear, a, b, ab, end
	const endOfFax = "000000000001 000000000001"
	bmp := slices.Concat([]byte("BM\x00\x00\x00\x00\x00\x00\x00\x00\x36\x00\x00\x00\x28\x00\x00\x00\x01\x00\x00\x00\x02\x00\x00\x00\x01\x00\x18\x00"), make([]byte, 24+8))
	const bad = "structure_damaged"
	return verdicts{
		"a JPEG with other data after it":     {append(bytes.Clone(photo), bytes.Repeat([]byte("trailer"), 1000)...), ""},
		"a JPEG with a zeroed block":          {zeroed, bad},
		"a JPEG cut off and closed":           {append(bytes.Clone(cut(photo)), 0xff, jpegEnd), bad},
		"a progressive JPEG":                  {progressive("01 1 0 00"), ""},
		"a progressive JPEG with a bad code":  {progressive("01 1 0 10"), bad},
		"an arithmetic JPEG":                  {replaced(t, photo, "\xff\xc0", "\xff\xc9"), "content_undecoded"},
		"a progressive JPEG beyond the limit": {replaced(t, progressive("0"), "\x00\x08\x00\x08", "\xff\xff\xff\xff"), "content_undecoded"},
		"a PNG":                               {aPNG.Bytes(), ""},
		"a PNG without its last row":          {taller, bad},
		"a GIF":                               {aGIF.Bytes(), ""},
		"a GIF without its last row":          {replaced(t, aGIF.Bytes(), "\x2c\x00\x00\x00\x00\x09\x00\x09", "\x2c\x00\x00\x00\x00\x09\x00\x0a"), bad},
		"a BMP":                               {bmp, ""},
		"a BMP cut off":                       {bmp[:len(bmp)-4], bad},
		"a TIFF with too short a strip":       {tiffOf(tiffPlain, 8, 4, 2, []byte("1234")), bad},
		"a TIFF by LZW":                       {tiffOf(tiffLZW, 8, 4, 1, lzw), ""},
		"a TIFF by LZW with a bad code":       {tiffOf(tiffLZW, 8, 4, 1, bitsOf("100000000 001100001 111111111 100000001", "0")), bad},
		"a TIFF by Deflate":                   {tiffOf(tiffDeflate, 8, 4, 1, deflated("abcd")), ""},
		"a TIFF by Deflate with another bit":  {tiffOf(tiffDeflate, 8, 4, 1, flipped(deflated("abcd"), 8)), bad},
		"a TIFF by PackBits":                  {tiffOf(tiffPackBits, 8, 4, 1, []byte("\xfda")), ""},
		"a TIFF by PackBits, too long":        {tiffOf(tiffPackBits, 8, 4, 1, []byte("\xfca")), bad},
		"a TIFF by Group 4":                   {tiffOf(tiffGroup4, 1, 8, 3, bitsOf("1 1 1"+endOfFax, "0")), ""},
		"a TIFF by Group 4 with a bad code":   {tiffOf(tiffGroup4, 1, 8, 3, bitsOf("1 00000000 1"+endOfFax, "0")), bad},
		"a TIFF by JPEG":                      {tiffOf(tiffJPEG, 8, 200, 150, photo), ""},
		"a TIFF by JPEG with a zeroed block":  {tiffOf(tiffJPEG, 8, 200, 150, zeroed), bad},
		"a TIFF by an unknown method":         {tiffOf(34712, 8, 4, 1, []byte("1234")), "content_undecoded"},
		"a TIFF beyond the limit":             {tiffOf(tiffGroup4, 1, maxSide, maxSide, []byte{0xff}), "content_undecoded"},
	}
}

func TestImagesAreDecoded(t *testing.T) { images(t).check(t) }

// TestJPEGOfAnySize: beyond the fast path the same is found.
func TestJPEGOfAnySize(t *testing.T) {
	photo := picture(t, 200, 150, 90, false)
	comments := bytes.Repeat(append([]byte{0xff, jpegComment, 0xff, 0xff}, make([]byte, 0xfffd)...), maxImageBytes>>16)
	large := slices.Concat(photo[:2], comments, photo[2:])
	verdicts{"sound": {large, ""}, "with a hole": {slices.Concat(large[:len(large)-900], large[len(large)-500:]), "structure_damaged"}}.check(t)
	if err := new(jpegDecoder).decode(bytes.NewReader(inRestarts(t)), 0); err != nil {
		t.Errorf("with restarts: %v", err)
	}
}

func (v verdicts) files() (all [][]byte) {
	for _, row := range v {
		all = append(all, row.b)
	}
	return all
}

func FuzzImage(f *testing.F) {
	fuzzReader(f, func(x *examiner, file File, head []byte) {
		if isImage(head) {
			_ = checkImage(x.ctx, file, head)
		}
	}, slices.Concat(images(f).files(), scannedImages(f).files())...)
}
