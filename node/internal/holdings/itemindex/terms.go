package itemindex

import (
	"cmp"
	"encoding/hex"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"dengbei/registry/item"
)

// Any part of a text is to be found, so the terms are not words but its characters, its pairs of characters, and its runs of four
// letters or digits. A search looks for its own pairs or runs as a phrase. Pairs alone would do, but nearly every archival code has
// nearly every pair of digits.
const runLength = 4

// separator stands for the spaces and punctuation between two letters or digits, so that 1-11 is not 11-1, and WS·2023 is ws-2023.
// Next to a Chinese character they are dropped: extracted text breaks its lines anywhere.
const separator = '_'

// narrow reports whether r is from a script that separates its words.
func narrow(r rune) bool { return r < 0x2e80 }

// fold calls each with the characters that text is compared by, and the byte offset of the character that each comes from. Case,
// width, accents and [variants] make no difference. It stops when each returns false.
func fold(text string, each func(r rune, offset int) bool) { foldWith(variants(), text, each) }

func foldWith(variants map[rune]rune, text string, each func(r rune, offset int) bool) {
	var last rune
	gap, more := false, true
	put := func(r rune, offset int) {
		if gap && last != 0 && narrow(last) && narrow(r) {
			more = more && each(separator, offset)
		}
		last, gap, more = r, false, more && each(r, offset)
	}
	for offset, r := range text {
		switch {
		case r >= 0x4e00 && r <= 0x9fff:
			put(cmp.Or(variants[r], r), offset)
		case r >= '0' && r <= '9', r >= 'a' && r <= 'z':
			put(r, offset)
		case r >= 'A' && r <= 'Z':
			put(r+'a'-'A', offset)
		case r < utf8.RuneSelf:
			gap = true
		default:
			for _, r := range norm.NFKD.String(string(r)) {
				if r = cmp.Or(variants[r], r); unicode.In(r, unicode.L, unicode.N, unicode.Co) { // rare characters of names are often in the private use area
					put(unicode.ToLower(r), offset)
				} else if !unicode.In(r, unicode.M, unicode.Cf) {
					gap = true
				}
			}
		}
		if !more {
			return
		}
	}
}

func folded(text string) []rune { return foldedWith(variants(), text) }

func foldedWith(variants map[rune]rune, text string) []rune {
	out := make([]rune, 0, utf8.RuneCountInString(text))
	foldWith(variants, text, func(r rune, _ int) bool { out = append(out, r); return true })
	return out
}

// phrase returns the FTS5 expression that finds a folded word.
func phrase(word []rune) string {
	n := min(2, len(word))
	if len(word) >= runLength && !slices.ContainsFunc(word, func(r rune) bool { return !narrow(r) }) {
		n = runLength
	}
	var terms []string
	for i := 0; i+n <= len(word); i++ {
		terms = append(terms, string(word[i:i+n]))
	}
	return `"` + strings.Join(terms, " ") + `"`
}

// A label is a term for a filter. It begins with "$", which folding removes, so no text can contain one.
type labelKind string

const (
	labelAll         labelKind = "a"
	labelDate        labelKind = "d" // one each for the year, the month and the day
	labelFonds       labelKind = "f"
	labelFormat      labelKind = "m"
	labelOpening     labelKind = "o"
	labelRendition   labelKind = "n" // in the place of labelAll, so that lists need not step over renditions
	labelRetention   labelKind = "r"
	labelRestricted  labelKind = "s"
	labelTradeSecret labelKind = "t"
	labelUnit        labelKind = "u"
	labelVolume      labelKind = "v"
	labelYear        labelKind = "y"
)

func (k labelKind) of(value string) string {
	if k == labelFonds || k == labelVolume { // people type these
		value = strings.ToLower(norm.NFKC.String(value))
	}
	return "$" + string(k) + hex.EncodeToString([]byte(value))
}

// format returns the one name of the format that a file name extension stands for.
func format(extension string) string {
	switch name := strings.ToLower(strings.TrimPrefix(extension, ".")); name {
	case "tif":
		return "tiff"
	case "jpg":
		return "jpeg"
	case "htm":
		return "html"
	default:
		return name
	}
}

// row collects the terms of one row of an FTS5 table.
type row struct {
	variants map[rune]rune
	terms    []byte
	chars    map[rune]bool
	values   map[string]bool
}

func (w *row) label(term string) { w.terms = append(append(w.terms, term...), ' ') }

func (w *row) term(chars ...rune) {
	for _, r := range chars {
		w.terms = utf8.AppendRune(w.terms, r)
	}
	w.terms = append(w.terms, ' ')
}

// text adds one value. Its single characters, or a "$", keep a phrase from running on into the next value.
func (w *row) text(value string) {
	if value == "" || w.values[value] {
		return
	}
	w.values[value] = true
	chars := foldedWith(w.variants, value)
	for i := 0; i+2 <= len(chars); i++ {
		w.term(chars[i : i+2]...)
	}
	run := 0
	for i, r := range chars {
		if narrow(r) {
			if run++; run >= runLength {
				w.term(chars[i+1-runLength : i+1]...)
			}
			continue
		}
		if run >= runLength {
			w.label("$")
		}
		run = 0
	}
	before := len(w.terms)
	for _, r := range chars {
		if !w.chars[r] && r != separator {
			w.chars[r] = true
			w.term(r)
		}
	}
	if len(w.terms) == before {
		w.label("$")
	}
}

// terms returns what the index gets of an item, and of its text if that is not empty. Those of an outdated item are as schema 1 made
// them: without variants, and from text without line breaks.
func (e *entry) terms(text string) string {
	it := &e.item
	w := row{terms: make([]byte, 0, 1024+4*len(text)), chars: make(map[rune]bool, 64), values: map[string]bool{}}
	if !e.outdated {
		w.variants = variants()
	}
	w.label(labelUnit.of(e.unit))
	if e.Rendition {
		w.label(labelRendition.of(""))
	} else {
		w.label(labelAll.of(""))
	}
	w.labels(it)
	for _, f := range e.files() {
		name := f.FullPath()
		w.label(labelFormat.of(format(path.Ext(name))))
		w.text(name)
		if strings.Contains(name, it.Code) { // as is usual; the name has all of the code's terms
			w.values[it.Code] = true
		}
	}
	for _, value := range []string{it.Title, it.Code, it.Author, it.DocumentNumber} {
		w.text(value)
	}
	for _, e := range it.Metadata {
		w.text(e.Value)
	}
	w.text(text)
	for _, passage := range rejoined(text) {
		w.text(passage)
	}
	return string(w.terms)
}

func (w *row) labels(it *item.Item) {
	w.label(labelFonds.of(it.Fonds))
	w.label(labelYear.of(strconv.Itoa(it.Year)))
	w.label(labelVolume.of(it.Volume))
	w.label(labelRetention.of(it.Retention))
	w.label(labelOpening.of(it.Opening))
	for _, layout := range []string{yearLayout, monthLayout, dayLayout} {
		if len(it.Date) >= len(layout) {
			w.label(labelDate.of(it.Date[:len(layout)]))
		}
	}
	if secrecyOf(it) >= restricted {
		w.label(labelRestricted.of(""))
	}
	if it.TradeSecret {
		w.label(labelTradeSecret.of(""))
	}
}
