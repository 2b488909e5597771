// Package codepage decodes GB 18030 with its user-defined characters (造字), and tells texts in it from UTF-8.
package codepage

import (
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/transform"
)

// GB18030 also decodes the two-byte codes that the standard maps to Unicode's private use area, for which the library gives U+FFFD.
var GB18030 encoding.Encoding = gb18030{simplifiedchinese.GB18030}

type gb18030 struct{ encoding.Encoding }

// NewDecoder implements [encoding.Encoding].
func (e gb18030) NewDecoder() *encoding.Decoder {
	return &encoding.Decoder{Transformer: decoder{e.Encoding.NewDecoder()}}
}

type decoder struct{ transform.Transformer }

// Transform has the library decode up to the end of each such code, and replaces its U+FFFD. Both take three bytes.
func (d decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, _ error) {
	const replacement = "\uFFFD"
	for {
		length, private := throughPrivate(src[nSrc:])
		written, read, err := d.Transformer.Transform(dst[nDst:], src[nSrc:nSrc+length], atEOF || private != 0)
		if nDst, nSrc = nDst+written, nSrc+read; err != nil || private == 0 {
			return nDst, nSrc, err
		}

		if last := dst[max(nDst-len(replacement), 0):nDst]; string(last) == replacement {
			utf8.EncodeRune(last, private)
		}
	}
}

// throughPrivate returns where the first code for a private use character ends, and that character; or the length of b and 0.
func throughPrivate(b []byte) (int, rune) {
	for i := 0; i+1 < len(b); i++ {
		lead, trail := rune(b[i]), rune(b[i+1])
		if lead <= 0x80 || lead == 0xFF || trail < 0x40 || trail == 0x7F || trail == 0xFF { // also each half of a four-byte code
			continue
		}
		if c := privateUse(lead, trail); c != 0 {
			return i + 2, c
		}
		i++
	}
	return len(b), 0
}

// privateUse returns the private use character of a two-byte code, or 0.
func privateUse(lead, trail rune) rune {
	switch {
	case lead < 0xA1, lead >= 0xB0 && lead < 0xF8 && lead != 0xD7:
		return 0
	case lead >= 0xAA && lead <= 0xAF && trail >= 0xA1:
		return 0xE000 + (lead-0xAA)*94 + trail - 0xA1
	case lead >= 0xF8 && trail >= 0xA1:
		return 0xE234 + (lead-0xF8)*94 + trail - 0xA1
	case lead <= 0xA7 && trail < 0x7F:
		return 0xE4C6 + (lead-0xA1)*96 + trail - 0x40
	case lead <= 0xA7 && trail <= 0xA0:
		return 0xE4C6 + (lead-0xA1)*96 + trail - 0x41
	}

	code := lead<<8 | trail
	for _, gap := range gaps {
		if code >= gap.first && code <= gap.last {
			return gap.private + code - gap.first
		}
	}
	return 0
}

// gaps are such codes outside the three user-defined areas.
var gaps = []struct{ first, last, private rune }{
	{0xA2AB, 0xA2B0, 0xE766}, {0xA2E4, 0xA2E4, 0xE76D}, {0xA2EF, 0xA2F0, 0xE76E}, {0xA2FD, 0xA2FE, 0xE770}, {0xA4F4, 0xA4FE, 0xE772},
	{0xA5F7, 0xA5FE, 0xE77D}, {0xA6B9, 0xA6C0, 0xE785}, {0xA6D9, 0xA6DF, 0xE78D}, {0xA6EC, 0xA6ED, 0xE794}, {0xA6F3, 0xA6F3, 0xE796},
	{0xA6F6, 0xA6FE, 0xE797}, {0xA7C2, 0xA7D0, 0xE7A0}, {0xA7F2, 0xA7FE, 0xE7AF}, {0xA896, 0xA8A0, 0xE7BC}, {0xA8BC, 0xA8BC, 0xE7C7},
	{0xA8C1, 0xA8C4, 0xE7C9}, {0xA8EA, 0xA8FE, 0xE7CD}, {0xA958, 0xA958, 0xE7E2}, {0xA95B, 0xA95B, 0xE7E3}, {0xA95D, 0xA95F, 0xE7E4},
	{0xA997, 0xA9A3, 0xE7F4}, {0xA9F0, 0xA9FE, 0xE801}, {0xD7FA, 0xD7FE, 0xE810}, {0xFE51, 0xFE53, 0xE816}, {0xFE59, 0xFE59, 0xE81E},
	{0xFE61, 0xFE61, 0xE826}, {0xFE66, 0xFE67, 0xE82B}, {0xFE6C, 0xFE6D, 0xE831}, {0xFE76, 0xFE76, 0xE83B}, {0xFE7E, 0xFE7E, 0xE843},
	{0xFE90, 0xFE91, 0xE854}, {0xFEA0, 0xFEA0, 0xE864},
}
