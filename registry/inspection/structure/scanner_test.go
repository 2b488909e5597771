package structure

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

// endOfBlock closes a page of Group 4 codes.
const endOfBlock = "000000000001 000000000001"

// unmeasured is [tiffOf] with a strip whose length is stated as 0.
func unmeasured(compression, bits, width, height int, strip []byte) []byte {
	return append(tiffOf(compression, bits, width, height, nil), strip...)
}

// withHeights gives a JPEG another height in its frame and, unless lines is 0, a DNL segment.
func withHeights(photo []byte, frame, lines uint16) []byte {
	b := bytes.Clone(photo)
	binary.BigEndian.PutUint16(b[bytes.Index(b, []byte{0xff, jpegBaseline})+5:], frame)
	if lines == 0 {
		return b
	}

	segment := binary.BigEndian.AppendUint16([]byte{0xff, jpegLines, 0, 4}, lines)
	return slices.Insert(b, len(b)-2, segment...)
}

func withoutTables(photo []byte) []byte {
	at := bytes.Index(photo, []byte{0xff, jpegHuffman})
	return slices.Concat(photo[:at], photo[at+2+int(binary.BigEndian.Uint16(photo[at+2:])):])
}

func scannedImages(t testing.TB) verdicts {
	const bad, undecoded = "structure_damaged", "content_undecoded"

	photo := picture(t, 200, 150, 90, false)
	closed := func(b []byte) []byte { return append(bytes.Clone(b), 0xff, jpegEnd) }
	bare := withoutTables(photo)

	other := bytes.Repeat([]byte("other data"), 500)
	fax := bitsOf(strings.Repeat("1", 9000)+endOfBlock, "0") // white rows
	lzw := bitsOf("100000000 001100001 001100010 100000010", "0")

	return verdicts{
		"a height of 0 and DNL":               {withHeights(photo, 0, 150), ""},
		"a height of 65535 and DNL":           {withHeights(photo, 65535, 150), ""},
		"the longest sheet and DNL":           {withHeights(photo, 4200, 150), ""},
		"too low a height and DNL":            {withHeights(photo, 16, 150), ""},
		"the right height and DNL":            {withHeights(photo, 150, 150), ""},
		"fewer lines than DNL states":         {withHeights(photo, 150, 300), bad},
		"cut off and closed with DNL":         {withHeights(closed(cut(photo)), 65535, 150), bad},
		"a height of 65535, cut off":          {cut(withHeights(photo, 65535, 150)), bad},
		"a height of 0, cut off":              {cut(withHeights(photo, 0, 150)), bad},
		"no height at all":                    {withHeights(photo, 0, 0), undecoded},
		"a height that only the TIFF has":     {tiffOf(tiffJPEG, 8, 200, 150, withHeights(photo, 65535, 0)), ""},
		"no Huffman tables":                   {bare, ""},
		"no Huffman tables, cut off":          {cut(bare), bad},
		"no Huffman tables, cut and closed":   {closed(cut(bare)), bad},
		"no Huffman tables, filled up":        {closed(slices.Concat(bare[:len(bare)-2], make([]byte, 99))), undecoded},
		"no Huffman tables and DNL":           {withHeights(bare, 0, 150), ""},
		"Group 4 before other data":           {tiffOf(tiffGroup4, 1, 8, 9000, slices.Concat(fax, other)), ""},
		"Group 4 that goes on":                {tiffOf(tiffGroup4, 1, 8, 7000, fax), bad},
		"Group 4, cut off":                    {tiffOf(tiffGroup4, 1, 8, 9000, cut(fax)), bad},
		"Group 4 without a length":            {unmeasured(tiffGroup4, 1, 8, 9000, slices.Concat(fax, other)), ""},
		"Group 4 without a length, cut off":   {unmeasured(tiffGroup4, 1, 8, 9000, cut(fax)), bad},
		"plain without a length":              {unmeasured(tiffPlain, 8, 4, 2, other), ""},
		"plain without a length, cut off":     {unmeasured(tiffPlain, 8, 4, 2, other[:7]), bad},
		"LZW without a length":                {unmeasured(tiffLZW, 8, 4, 1, slices.Concat(lzw, other)), ""},
		"Deflate without a length":            {unmeasured(tiffDeflate, 8, 4, 1, slices.Concat(deflated("abcd"), other)), ""},
		"PackBits without a length":           {unmeasured(tiffPackBits, 8, 4, 1, slices.Concat([]byte("\xfda"), other)), ""},
		"PackBits without a length, cut off":  {unmeasured(tiffPackBits, 8, 4, 2, []byte("\xfda")), bad},
		"JPEG in a TIFF that has no length":   {unmeasured(tiffJPEG, 8, 200, 150, slices.Concat(photo, other)), ""},
		"a strip without a length or content": {unmeasured(tiffGroup4, 1, 8, 3, nil), bad},
	}
}

func TestWhatScannersWriteIsSoundUnlessItIsCut(t *testing.T) { scannedImages(t).check(t) }

func TestDataAfterAFaxPageCountAtNoLengthOfItsCodes(t *testing.T) {
	for rows := 1; rows < 20_000; rows += 331 {
		strip := append(bitsOf(strings.Repeat("1", rows)+endOfBlock, "0"), bytes.Repeat([]byte{'x'}, 218)...)
		b := tiffOf(tiffGroup4, 1, 8, rows, strip)

		if err := checkTIFF(t.Context(), File{Content: bytes.NewReader(b), Size: int64(len(b))}, b); err != nil {
			t.Errorf("%d rows: %v", rows, err)
		}
	}
}
