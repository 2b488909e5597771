package itemindex

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/registry/item"
)

// Field names where a word was found.
type Field string

// The fields.
const (
	FieldTitle          Field = "title"
	FieldCode           Field = "code"
	FieldAuthor         Field = "author"
	FieldDocumentNumber Field = "document_number"
	FieldUnitName       Field = "unit_name"
	FieldFile           Field = "file"
	FieldMetadata       Field = "metadata"
	FieldText           Field = "text"
)

// Highlight is plain text in which words of a search were found: the whole value of a field, or an excerpt of a file name, other
// metadata or the text.
type Highlight struct {
	Field  Field
	Name   string // of the metadata element
	Text   string
	Ranges []Range // in order, and not overlapping
}

// Range is a part of a text. It counts Unicode code points, and End is not included.
type Range struct{ Start, End int }

// Characters of an excerpt before and after the start of the word that it is about.
const (
	excerptBefore = 30
	excerptAfter  = 70
)

// highlights marks the words in the main fields, and adds an excerpt for each word that is not shown yet. The text always gets one
// if it has a word.
func highlights(it *item.Item, unitName, text string, words [][]rune) (out []Highlight) {
	missing := slices.Clone(words)
	add := func(field Field, name, value string) {
		ranges, shown := marks(value, words), value
		if field == FieldText {
			shown = strings.ReplaceAll(value, "\n", " ")
		}
		if len(ranges) > 0 {
			out = append(out, Highlight{field, name, shown, ranges})
			missing = slices.DeleteFunc(missing, func(word []rune) bool { return firstMatch(value, [][]rune{word}) >= 0 })
		}
	}
	addExcerpts := func(field Field, name, value string, wanted [][]rune) {
		for range words {
			at := firstMatch(value, wanted)
			if at < 0 {
				return
			}
			add(field, name, excerpt(value, at, len(slices.MaxFunc(wanted, func(a, b []rune) int { return len(a) - len(b) }))))
			wanted = missing
		}
	}
	add(FieldTitle, "", it.Title)
	add(FieldCode, "", it.Code)
	add(FieldAuthor, "", it.Author)
	add(FieldDocumentNumber, "", it.DocumentNumber)
	add(FieldUnitName, "", unitName)
	for _, f := range it.Files {
		addExcerpts(FieldFile, "", f.FullPath(), missing)
	}
	for _, e := range it.Metadata {
		addExcerpts(FieldMetadata, e.Name, e.Value, missing)
	}
	if firstMatch(text, missing) >= 0 {
		addExcerpts(FieldText, "", text, missing)
	} else {
		addExcerpts(FieldText, "", text, words)
	}
	return out
}

// eachMatch calls found with the byte offsets of the first and the last character of each occurrence of a word, until it returns false.
func eachMatch(text string, words [][]rune, found func(first, last int) bool) {
	if len(words) == 0 {
		return
	}
	var chars []rune
	var offsets []int
	// start returns where a word begins that ends with the last of chars, or -1. It may run across line breaks.
	start := func(word []rune) int {
		at := len(chars)
		for i, r := range slices.Backward(word) {
			if at--; at > 0 && i < len(word)-1 && chars[at] == separator && r != separator {
				if _, broken := cutBreak(text[:offsets[at]]); broken {
					at--
				}
			}
			if at < 0 || chars[at] != r {
				return -1
			}
		}
		return at
	}
	fold(text, func(r rune, offset int) bool {
		chars, offsets = append(chars, r), append(offsets, offset)
		for _, word := range words {
			if at := start(word); at >= 0 && !found(offsets[at], offset) {
				return false
			}
		}
		return true
	})
}

// firstMatch returns the byte offset of the first word in text, or -1.
func firstMatch(text string, words [][]rune) int {
	at := -1
	eachMatch(text, words, func(first, _ int) bool { at = first; return false })
	return at
}

func marks(text string, words [][]rune) (ranges []Range) {
	var all []Range
	eachMatch(text, words, func(first, last int) bool {
		all = append(all, Range{utf8.RuneCountInString(text[:first]), utf8.RuneCountInString(text[:last]) + 1})
		return true
	})
	slices.SortFunc(all, func(a, b Range) int { return cmp.Compare(a.Start, b.Start) })
	for _, r := range all {
		if n := len(ranges); n > 0 && r.Start <= ranges[n-1].End {
			ranges[n-1].End = max(ranges[n-1].End, r.End)
		} else {
			ranges = append(ranges, r)
		}
	}
	return ranges
}

// excerpt returns the text around a word of at most wordChars characters that begins at a byte offset.
func excerpt(text string, at, wordChars int) string {
	start, end := at, at
	for range excerptBefore {
		_, size := utf8.DecodeLastRuneInString(text[:start])
		start -= size
	}
	for range max(excerptAfter, 3*wordChars) { // folding drops the spaces and punctuation inside the word
		_, size := utf8.DecodeRuneInString(text[end:])
		end += size
	}

	if i := strings.LastIndex(text[start:at], item.TextBoundary); i >= 0 {
		start += i + len(item.TextBoundary)
	}
	if i := strings.Index(text[at:end], item.TextBoundary); i >= 0 {
		end = at + i
	}

	out := text[start:end]
	if start > 0 {
		out = "…" + out
	}
	if end < len(text) {
		out += "…"
	}
	return out
}
