package table

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/codepage"
	"dengbei/registry/text/typed"
)

// replacement stands for bytes that do not decode.
const replacement = "\uFFFD"

// charset is the one encoding of a table's texts. The zero value is valid UTF-8.
type charset struct {
	page  encoding.Encoding
	mixed bool // some texts are in UTF-8, although most are not

	asRelease05 bool // see [charset.guess]
}

// fieldCharset chooses for a dBASE table or an old workbook, whose mark for the code page may be nil. Chinese programs often leave a Western
// mark on GBK, and newer ones any mark on UTF-8.
func fieldCharset(marked encoding.Encoding, s *codepage.Survey) charset {
	switch marked = credible(marked, s); {
	case s.MostlyUTF8(), marked == nil && s.Chinese > s.Invalid, marked != nil && marked != codepage.GB18030 && s.Valid > s.Invalid:
		return charset{page: unicode.UTF8}
	case marked == nil:
		marked = codepage.GB18030
	}
	return charset{page: marked, mixed: s.Certain > 0}
}

// credible returns nil for a Western mark on other texts.
func credible(marked encoding.Encoding, s *codepage.Survey) encoding.Encoding {
	switch marked {
	case charmap.CodePage437, charmap.CodePage850, charmap.Windows1250, charmap.Windows1252:
		if !s.LooksWestern() {
			return nil
		}
	}
	return marked
}

// field decodes one text. If that fails, it returns the likeliest reading with [Undecodable], so that a secrecy level in it is still found.
func (c charset) field(raw []byte) (string, Cause) {
	switch {
	case isASCII(raw), c.page == unicode.UTF8 && utf8.Valid(raw):
		return string(raw), ""
	case c.asRelease05:
		return c.guess(raw), ""
	case c.mixed && utf8.Valid(raw) && bytes.ContainsFunc(raw, func(c rune) bool { return c >= 0x4E00 && c <= 0x9FFF }):
		return string(raw), Undecodable
	case c.page == unicode.UTF8 || c.mixed && hasUTF8(raw):
		if text, cause := (charset{page: codepage.GB18030}).field(raw); cause == "" && !hasUTF8(raw) {
			return text, Undecodable
		}
		return strings.ToValidUTF8(string(raw), replacement), Undecodable
	}

	text, _ := c.page.NewDecoder().Bytes(raw) // it replaces what it cannot decode
	if bytes.Contains(text, []byte(replacement)) {
		return string(text), Undecodable
	}
	return string(text), ""
}

func hasUTF8(raw []byte) bool {
	var s codepage.Survey
	s.Add(raw)
	return s.Certain > 0
}

func isASCII(raw []byte) bool {
	for _, c := range raw {
		if c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

var declaresGB = regexp.MustCompile(`(?i)^\s*<\?xml[^>]*encoding\s*=\s*["']gb`)

// textCharset chooses for a text file, by its beginning and a survey of all of it.
func textCharset(head []byte, s *codepage.Survey) charset {
	switch guess := (charset{page: typed.Encoding(head), mixed: s.Certain > 0}); {
	case guess.isUTF16():
		return charset{page: guess.page}
	case s.Invalid == 0 && (s.Chinese > 0 || !declaresGB.Match(head)):
		return charset{}
	case guess.page == unicode.UTF8BOM, s.MostlyUTF8():
		return charset{page: unicode.UTF8}
	case guess.page == traditionalchinese.Big5:
		return guess
	}
	return charset{page: codepage.GB18030, mixed: s.Certain > 0}
}

func (c charset) isUTF16() bool {
	switch c.page {
	case nil, unicode.UTF8, unicode.UTF8BOM, codepage.GB18030, traditionalchinese.Big5:
		return false
	}
	return true
}

// text decodes a text file, or a part that ends between two words. What is in another encoding gets a [replacement].
func (c charset) text(raw []byte) []byte {
	if c.page == nil {
		return raw
	}
	decode := func(part []byte) []byte {
		text, _ := c.page.NewDecoder().Bytes(part) // it replaces what it cannot decode
		return text
	}
	if !c.mixed {
		return decode(raw)
	}

	var text []byte
	done := 0
	for at, run := range codepage.Runs(raw) {
		if codepage.IsCertainUTF8(run) {
			text = append(append(text, decode(raw[done:at])...), strings.ToValidUTF8(string(run), replacement)+replacement...)
			done = at + len(run)
		}
	}
	return append(text, decode(raw[done:])...)
}

// decodeText returns a whole text file as UTF-8.
func (b *builder) decodeText(content []byte) []byte {
	var s codepage.Survey
	s.Add(content)
	c := textCharset(content[:min(len(content), HeadBytes)], &s)

	b.transcoded = c.page != nil
	return bytes.TrimPrefix(c.text(content), []byte("\uFEFF"))
}

// EncodingError is an [ErrEncoding] that names the first cell that does not decode.
type EncodingError struct{ Cell string }

func (e EncodingError) Error() string { return "cell " + e.Cell + ": " + ErrEncoding.Error() }

// Unwrap returns [ErrEncoding].
func (EncodingError) Unwrap() error { return ErrEncoding }

func (b *builder) encodingError() error {
	for _, s := range append(slices.Clip(b.sheets), b.sheet) {
		for _, u := range s.unread {
			if u.Cause == Undecodable {
				return EncodingError{ColumnName(u.Column) + strconv.Itoa(u.Rows[0]+1)}
			}
		}
	}
	return ErrEncoding
}
