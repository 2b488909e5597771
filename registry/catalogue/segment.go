package catalogue

import (
	"fmt"
	"strings"
	"unicode"
)

func standsAlone(r rune) bool {
	return unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Bopomofo)
}

// indexed is what the index gets of a record. Single characters such as 州 stand in half of all titles, and pairs in few. With the labels
// the index also answers for one registrant or authority, without a look at the others' records.
func indexed(title, registrant, authority string) string {
	return segment(title) + " " + label(registrant) + " " + label(authority) + " " + pairs(title)
}

// wordsRow returns a record's row in the index. The newest has the lowest, for FTS5 reads forwards in half the time; rows near 0 take fewest bytes.
func wordsRow(seq int64) int64 { return 1<<34 - seq }

// labelMark begins words that nobody can type or put into a title. For the tokenizer what is for private use is a letter.
const labelMark = '\uf8ff'

func label(id string) string { return fmt.Sprintf("%c%x", labelMark, id) }

// pairs gives each two characters that follow each other as a word. Like the tokenizer it passes over what is no letter and no number.
func pairs(text string) string {
	var b strings.Builder
	var last rune
	for _, r := range text {
		switch {
		case paired(r):
			if last != 0 {
				b.WriteString(string([]rune{last, r, ' '}))
			}
			last = r
		case last != 0 && unicode.In(r, unicode.L, unicode.N, unicode.Co):
			b.WriteString(label("") + " ") // so that no phrase goes on behind it
			last = 0
		}
	}
	return b.String()
}

func paired(r rune) bool { return standsAlone(r) && unicode.IsLetter(r) }

// segment separates Chinese, Japanese and Korean characters by blanks, so that each is a word of its own. Other text
// stays as it is.
func segment(text string) string {
	var b strings.Builder
	b.Grow(len(text) * 2)
	for _, r := range text {
		if standsAlone(r) {
			b.WriteByte(' ')
			b.WriteRune(r)
			b.WriteByte(' ')
			continue
		}
		if r < ' ' || r == labelMark {
			r = ' '
		}
		b.WriteRune(r)
	}
	return b.String()
}

// query turns what a person typed into an FTS5 expression: every word must occur, its characters one after the other.
// It returns "" if nothing that can be searched for was typed.
func query(text string) string {
	var phrases []string
	for word := range strings.FieldsSeq(text) {
		if strings.IndexFunc(word, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) }) < 0 {
			continue
		}
		words := pairs(word)
		if words == "" || strings.ContainsFunc(word, func(r rune) bool { return !paired(r) }) {
			words = strings.ReplaceAll(segment(word), `"`, " ")
		}
		phrases = append(phrases, `"`+words+`"`)
	}
	return strings.Join(phrases, " AND ")
}
