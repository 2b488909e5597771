package importplan

import (
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/inspection/delivery"
	"dengbei/registry/intake"
)

// A lost record comes back only with the catalogue that was registered, and nothing says which release has written that.

// formerPrefix marks the stored elements of a [builder.formerDescription]. No heading has a NUL character.
const formerPrefix = "\x00"

// AsRelease05 yields the items of a lost record in each way in which release 0.5 may have read their rows. That depends on the encoding
// of the table.
func AsRelease05(items []*Item) iter.Seq[[]*Item] {
	return func(yield func([]*Item) bool) {
		for _, read := range []func(string) string{strings.Clone, withoutUserDefined, guessedForEachCell} {
			listed := make([]delivery.Item, len(items))
			for n, it := range items {
				former := it.former
				if former == nil {
					former = it.Metadata
				}
				for _, e := range former {
					listed[n].Metadata = append(listed[n].Metadata, intake.Element{Name: e.Name, Value: read(e.Value)})
				}
			}
			if !yield(withMetadata(items, listed)) {
				return
			}
		}
	}
}

// withNUL returns the value of a row or its volume with the NUL characters of its cell, which that release kept.
func (b *builder) withNUL(r *row, e intake.Element) string {
	if r.volume != 0 && strings.HasPrefix(e.Name, volumePrefix) {
		r = &b.rows[r.volume]
	}
	return r.sheet.Entry(int(r.entry)).WithNUL(e.Value)
}

func withoutUserDefined(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.Is(unicode.Co, c) {
			return utf8.RuneError
		}
		return c
	}, text)
}

// guessedForEachCell also takes a text in GBK for UTF-8 if it is valid as such, as that release did in FoxPro tables.
func guessedForEachCell(text string) string {
	raw, err := simplifiedchinese.GB18030.NewEncoder().String(text)
	if err == nil && utf8.ValidString(raw) && slices.ContainsFunc([]rune(raw), func(c rune) bool { return c >= 0x800 }) {
		return raw
	}
	return withoutUserDefined(text)
}
