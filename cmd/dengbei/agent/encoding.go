package agent

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/text/typed"
)

// decode is [typed.Decode] for texts with little Chinese in them.
func decode(b []byte) (text []byte, ok bool) {
	if isGBKByChance(b) {
		text, err := simplifiedchinese.GBK.NewDecoder().Bytes(b)
		return text, err == nil
	}
	return typed.Decode(b)
}

// isGBKByChance reports whether valid UTF-8 is in fact code page 936: the bytes of 目录 also spell Ŀ¼. All its characters must be in GB 2312,
// and two must stand together as they would in no Latin word.
func isGBKByChance(b []byte) bool {
	odd, previous := false, rune(0)
	for _, r := range string(b) {
		if r >= utf8.RuneSelf {
			if encoded := string(r); len(encoded) != 2 || encoded[1] < 0xA1 {
				return false
			}
			odd = odd || previous >= utf8.RuneSelf && (!unicode.Is(unicode.Latin, r) || !unicode.Is(unicode.Latin, previous))
		}
		previous = r
	}
	return odd
}

// tailBytes is how much of a program's standard error is kept.
const tailBytes = 2 << 10

// tail keeps the last that a program said.
type tail struct{ text []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.text = append(t.text, b...)
	if len(t.text) > tailBytes {
		t.text = append([]byte(nil), t.text[len(t.text)-tailBytes:]...)
	}
	return len(b), nil
}

// String returns the text as one line. Lines are decoded separately, since a client and its server may use different encodings.
func (t *tail) String() string {
	text := t.text
	if bytes.IndexByte(text, 0) >= 0 { // UTF-16
		text, _ = typed.Decode(text)
	} else if len(text) == tailBytes { // it may begin within a character
		text = text[bytes.IndexAny(text, " \n")+1:]
	}
	var words []string
	for line := range bytes.Lines(text) {
		line, _ = decode(line)
		words = append(words, strings.Fields(string(line))...)
	}
	return strings.Join(words, " ")
}
