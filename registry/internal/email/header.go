package email

import (
	"net/url"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/text/typed"
)

// Package mime refuses or garbles what Chinese mail programs write: raw GBK, parameters in GBK or without quotes, and characters that are
// split between encoded words.

var threeChinese = regexp.MustCompile(`\p{Han}{3}`)

// decodeText believes the declared character set unless the bytes contradict it.
func decodeText(b []byte, charset string) string {
	decoded, sound := typed.Decode(b)
	guessed := string(decoded)
	declared, err := htmlindex.Get(charset)
	switch {
	case strings.EqualFold(charset, "hz-gb-2312"):
		declared = simplifiedchinese.HZGB2312
	case err != nil, declared == encoding.Replacement, sound && (utf8.Valid(b) || declared == charmap.Windows1252) && threeChinese.MatchString(guessed):
		return guessed
	case declared == simplifiedchinese.GBK:
		declared = simplifiedchinese.GB18030
	}
	text, err := declared.NewDecoder().String(string(b))
	if err != nil || sound && strings.ContainsRune(text, utf8.RuneError) {
		return guessed
	}
	return text
}

var encodedWord = regexp.MustCompile(`=\?([\w-]+)[^?]*\?([bBqQ])\?([^?]*)\?=`)

// decodeHeader reads the encoded words of RFC 2047.
func decodeHeader(value string) string {
	var out strings.Builder
	var pending []byte // adjacent words of one character set
	charset, end := "", 0
	for _, at := range encodedWord.FindAllStringSubmatchIndex(value, -1) {
		between, next := value[end:at[0]], value[at[2]:at[3]]
		word, err := decodeWord(value[at[4]:at[5]], value[at[6]:at[7]])
		if err != nil {
			continue // it is shown as written
		}
		if strings.TrimSpace(between) == "" {
			between = ""
		}
		if between != "" || !strings.EqualFold(next, charset) {
			out.WriteString(decodeText(pending, charset) + decodeText([]byte(between), ""))
			pending = nil
		}
		pending, charset, end = append(pending, word...), next, at[1]
	}
	return out.String() + decodeText(pending, charset) + decodeText([]byte(value[end:]), "")
}

func decodeWord(method, text string) ([]byte, error) {
	if strings.EqualFold(method, "b") {
		return decodeBase64([]byte(text))
	}
	return decodeBody(strings.NewReader(strings.ReplaceAll(text, "_", "=20")), "quoted-printable")
}

// mainValue returns a header's value without its parameters, in lower case.
func mainValue(header string) string {
	value, _, _ := strings.Cut(header, ";")
	return strings.ToLower(strings.TrimSpace(value))
}

var parameters = regexp.MustCompile(`;\s*([\w-]+)(\*\d+)?(\*)?\s*=\s*(?:"((?:\\"|[^"])*)"|([^;]*))`)

// parameter returns a header's parameter, preferring the form of RFC 2231.
func parameter(header, name string) (value string) {
	var pieces []byte
	charset := ""
	for _, p := range parameters.FindAllStringSubmatch(header, maxParts) {
		text, numbered, escaped := strings.ReplaceAll(p[4], `\"`, `"`)+strings.TrimSpace(p[5]), p[2] != "", p[3] != ""
		switch {
		case !strings.EqualFold(p[1], name):
		case escaped:
			if fields := strings.SplitN(text, "'", 3); len(fields) == 3 && pieces == nil {
				charset, text = fields[0], fields[2]
			}
			if unescaped, err := url.PathUnescape(text); err == nil {
				text = unescaped
			}
			fallthrough
		case numbered:
			pieces = append(pieces, text...)
		default:
			value = text
		}
	}
	if pieces != nil {
		return decodeText(pieces, charset)
	}
	return value
}
