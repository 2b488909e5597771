package typed

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/traditionalchinese"
	textunicode "golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/codepage"
)

// sampleBytes is how much of a text the guesses between UTF-16, Big5 and GB18030 look at.
const sampleBytes = 4 << 10

// Encoding guesses how a text was saved: UTF-8 or UTF-16, with or without a byte-order mark, Big5, or else GB18030, which covers GBK and GB2312.
// b may end within a character.
func Encoding(b []byte) encoding.Encoding {
	little, big := utf16Votes(b[:min(len(b), sampleBytes)])
	switch {
	case bytes.HasPrefix(b, []byte("\xEF\xBB\xBF")):
		return textunicode.UTF8BOM
	case bytes.HasPrefix(b, []byte("\xFF\xFE")), bytes.HasPrefix(b, []byte("\xFE\xFF")):
		return textunicode.UTF16(textunicode.LittleEndian, textunicode.UseBOM)
	case little > 2*big+1, little >= big && len(b) >= 2 && b[0] != 0 && b[1] == 0:
		return textunicode.UTF16(textunicode.LittleEndian, textunicode.IgnoreBOM)
	case big > 2*little+1, len(b) >= 2 && b[0] == 0 && b[1] != 0:
		return textunicode.UTF16(textunicode.BigEndian, textunicode.IgnoreBOM)
	case utf8.Valid(b[:len(b)-cutOff(b)]), isMostlyUTF8(b):
		return textunicode.UTF8
	case isBig5(b[:min(len(b), sampleBytes)]):
		return traditionalchinese.Big5
	default:
		return codepage.GB18030
	}
}

func isMostlyUTF8(b []byte) bool {
	var s codepage.Survey
	s.Add(b)
	return s.MostlyUTF8()
}

// utf16Votes counts the digits, separators and line ends that b has in each byte order. Letters do not count: 一 in one order is N in the other.
func utf16Votes(b []byte) (little, big int) {
	if bytes.IndexByte(b, 0) < 0 {
		return 0, 0
	}
	for i := 0; i+1 < len(b); i += 2 {
		switch x, y := b[i], b[i+1]; {
		case y == 0 && x >= '\t' && x < '@':
			little++
		case x == 0 && y >= '\t' && y < '@':
			big++
		}
	}
	return little, big
}

// isBig5 tells Big5 from GBK: two fifths of its characters end in a byte below 0x7F, and it uses no byte from 0x80 to 0xA0.
func isBig5(b []byte) bool {
	pairs, low, userDefined := 0, 0, 0
	for i := 0; i+1 < len(b); i++ {
		if b[i] < 0x80 {
			continue
		}
		lead, trail := b[i], b[i+1]
		if lead <= 0xA0 || trail < 0x40 || trail >= 0x7F && trail <= 0xA0 {
			return false
		}
		if pairs++; trail < 0x7F {
			low++
		}
		if trail < 0x7F && lead <= 0xA7 { // in GBK
			userDefined++
		}
		i++
	}
	return low >= 3 && low*5 >= pairs && low > userDefined
}

// cutOff returns how many bytes at the end of b are the beginning of a character in UTF-8.
func cutOff(b []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(b); n++ {
		if tail := b[len(b)-n:]; utf8.RuneStart(tail[0]) {
			if utf8.FullRune(tail) {
				return 0
			}
			return n
		}
	}
	return 0
}

// Decode returns b as UTF-8 without a byte-order mark, possibly b itself. With false, b is text in no [Encoding], and U+FFFD stands for the
// bytes that are not.
func Decode(b []byte) ([]byte, bool) {
	e := Encoding(b)
	if e == textunicode.UTF8 && utf8.Valid(b) {
		return b, true
	}
	if e == textunicode.UTF8 {
		return bytes.ToValidUTF8(b, []byte("\uFFFD")), utf8.Valid(b[:len(b)-cutOff(b)])
	}
	out, err := e.NewDecoder().Bytes(b)
	guessed := e == codepage.GB18030 || e == traditionalchinese.Big5
	return bytes.TrimPrefix(out, []byte("\uFEFF")), err == nil && !(guessed && bytes.Contains(out, []byte("\uFFFD")))
}

// Lines splits a text at LF, CR or both.
func Lines(text string) []string {
	return strings.Split(strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n"), "\n")
}

// Narrow replaces full-width letters, digits, signs and blanks by those of ASCII, and removes invisible characters.
func Narrow(s string) string { return strings.Map(narrow, s) }

func narrow(c rune) rune {
	switch {
	case c < 0xA0:
		return c
	case c >= '！' && c <= '～':
		return c - '！' + '!'
	case c == '\u3000' || c == '\u00A0':
		return ' '
	case c == '\u00AD' || c >= '\u200B' && c <= '\u200F' || c >= '\u202A' && c <= '\u202E' || c == '\u2060' || c == '\uFEFF':
		return -1
	}
	return c
}

// Compact is [Narrow] without any blanks or line breaks.
func Compact(s string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) {
			return -1
		}
		return narrow(c)
	}, s)
}

// IsPlaceholder reports a value that people write where there is none, such as "/" or 无.
func IsPlaceholder(s string) bool {
	if len(s) > 24 {
		return false
	}
	switch s = strings.ToUpper(Compact(s)); s {
	case "无", "無", "(无)", "暂无", "空", "N/A", "NULL", "无文号":
		return true
	}
	return strings.Trim(s, `/\-—–―─_`) == ""
}

// CutLabel splits "name: value" at the first colon of either width.
func CutLabel(line string) (name, value string, ok bool) {
	i := strings.IndexAny(line, ":：")
	if i < 0 {
		return "", "", false
	}
	_, n := utf8.DecodeRuneInString(line[i:])
	return strings.TrimSpace(line[:i]), strings.TrimSpace(line[i+n:]), true
}
