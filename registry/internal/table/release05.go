package table

import (
	"bytes"
	"context"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/internal/codepage"
)

// ReadAsRelease05 is [ReadWithMemo] with the cells as release 0.5 read them: with their NUL characters, without user-defined characters,
// and each in an encoding of its own.
func ReadAsRelease05(ctx context.Context, content, memo []byte, budget *Budget) ([]Sheet, error) {
	return (&builder{ctx: ctx, budget: budget, memo: memo, asRelease05: true}).read(content)
}

// charsetOfRelease05 goes by the text fields of all records, also the deleted ones.
func (t *dbaseTable) charsetOfRelease05(marked encoding.Encoding) charset {
	var s codepage.Survey
	for n := range t.count {
		for _, f := range t.fields {
			if f.kind == 'C' || f.kind == 'V' {
				s.Add(t.record(n)[f.from:f.to])
			}
		}
	}
	return charset{page: credible(marked, &s), asRelease05: true}
}

// guess decodes a field as release 0.5 did.
func (c charset) guess(raw []byte) string {
	page, isUTF8 := c.page, utf8.Valid(raw)
	if page == nil || page == codepage.GB18030 {
		page, isUTF8 = simplifiedchinese.GB18030, isUTF8 && bytes.ContainsFunc(raw, func(r rune) bool { return r >= 0x800 })
	}
	if isUTF8 {
		return string(raw)
	}

	text, _ := page.NewDecoder().Bytes(raw) // it replaces what it cannot decode
	return string(text)
}
