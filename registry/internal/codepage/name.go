package codepage

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/traditionalchinese"
)

// The name of a file is too short for statistics of bytes. It is decoded in each encoding, and the reading with the least surprising
// characters wins.
//
// The items of registered records have their paths from this choice. To change an outcome takes new rules; see docs/formats/sealed.md.

// NameEncoding is an encoding of file names.
type NameEncoding string

// The encodings that [ReadName] tries. GBK stands for all of GB 18030.
const (
	UTF8 NameEncoding = "UTF-8"
	GBK  NameEncoding = "GBK"
	Big5 NameEncoding = "Big5"
)

// Name is the name of a file or folder in UTF-8.
type Name struct {
	Text     string       // the bytes as they are if no encoding reads them
	Encoding NameEncoding // "" for ASCII, and if no encoding reads them
	Doubtful bool         // another encoding may be the right one
	// Ambiguous says that the other code page gives ordinary text too, so that only the names around it can vouch for this reading.
	Ambiguous bool

	cost int
}

// What one character costs a reading. Each point makes it about four times less likely.
const (
	costFrequent = 0
	costCommon   = 2
	costUncommon = 4
	costForeign  = 5 // the first letter of a word in another script
	costRare     = 6
	costOdd      = 7 // in UTF-8, what is neither Chinese nor part of a word
)

// handicaps has what an encoding costs before its characters count, by the encoding that is usual. On the mainland Big5 is the exception.
var handicaps = map[NameEncoding]map[NameEncoding]int{
	"":   {Big5: 3},
	UTF8: {GBK: 3, Big5: 6},
	GBK:  {Big5: 5},
	Big5: {GBK: 3},
}

// safeLead is how much better one code page must score than the other to leave no doubt.
const safeLead = 2

// ReadName decodes one name of a path. usual is the encoding that is expected where the name stands, or "", and decides only close cases.
func ReadName(raw string, usual NameEncoding) Name {
	if !strings.ContainsFunc(raw, func(c rune) bool { return c >= utf8.RuneSelf }) {
		return Name{Text: raw}
	}

	all := readings(raw)
	if len(all) == 0 {
		return Name{Text: raw}
	}

	best := slices.MinFunc(all, func(a, b Name) int { return a.score(usual) - b.score(usual) })
	best.Doubtful = best.isDoubtful(all, usual)
	best.Ambiguous = slices.ContainsFunc(all, best.isRivalledBy)
	return best
}

// readings returns raw in each encoding in which it is valid, the one that wins a tie first.
func readings(raw string) (all []Name) {
	if utf8.ValidString(raw) {
		all = append(all, Name{Text: raw, Encoding: UTF8, cost: costAsUTF8(raw)})
		if hasCertainUTF8(raw) {
			return all
		}
	}

	if text, ok := decoded(raw, GB18030); ok {
		all = append(all, Name{Text: text, Encoding: GBK, cost: costInPage(text, GBK)})
	}
	if text, ok := decoded(raw, traditionalchinese.Big5); ok {
		all = append(all, Name{Text: text, Encoding: Big5, cost: costInPage(text, Big5)})
	}
	return all
}

func hasCertainUTF8(raw string) bool {
	var s Survey
	s.Add([]byte(raw))
	return s.Certain > 0
}

func decoded(raw string, e encoding.Encoding) (string, bool) {
	text, err := e.NewDecoder().String(raw)
	return text, err == nil && !strings.ContainsRune(text, utf8.RuneError)
}

func (n Name) score(usual NameEncoding) int { return n.cost + handicaps[usual][n.Encoding] }

// isDoubtful reports a reading that looks like none of the encodings, or that a code page beside it rivals.
func (n Name) isDoubtful(all []Name, usual NameEncoding) bool {
	if n.Encoding == UTF8 { // little else is valid UTF-8 by chance
		return false
	}

	if n.cost > costUncommon*n.characters() {
		return true
	}

	return slices.ContainsFunc(all, func(rival Name) bool {
		isOtherPage := rival.Encoding != n.Encoding && rival.Encoding != UTF8
		return isOtherPage && rival.score(usual) < n.score(usual)+safeLead
	})
}

// isRivalledBy reports a reading in the other code page that is ordinary text, and hardly more surprising.
func (n Name) isRivalledBy(rival Name) bool {
	arePages := n.Encoding != UTF8 && rival.Encoding != UTF8 && rival.Encoding != n.Encoding
	return arePages && rival.cost <= costCommon*rival.characters() && rival.cost <= n.cost+safeLead
}

// characters counts those beyond ASCII.
func (n Name) characters() (count int) {
	for _, c := range n.Text {
		if c >= utf8.RuneSelf {
			count++
		}
	}
	return count
}

func costInPage(text string, page NameEncoding) (cost int) {
	for _, c := range text {
		switch {
		case c < utf8.RuneSelf:
		case isChineseSign(c):
			cost += costCommon
		default:
			cost += costOfChinese(c, page)
		}
	}
	return cost
}

// isChineseSign knows the punctuation, full-width forms and numerals of Chinese keyboards.
func isChineseSign(c rune) bool {
	return strings.ContainsRune("\u3000、。〇〈〉《》「」『』【】〔〕〖〗·‧—–‘’“”…×№★", c) ||
		c >= '！' && c <= '～' || c >= 'Ⅰ' && c <= 'Ⅻ' || c >= '①' && c <= '⑩' || c >= '㈠' && c <= '㈩'
}

func costAsUTF8(text string) (cost int) {
	runes := []rune(" " + text + " ")
	for i := 1; i < len(runes)-1; i++ {
		cost += costBetween(runes[i-1], runes[i], runes[i+1])
	}
	return cost
}

// costBetween is for UTF-8. Each of its characters of two bytes is also one in GBK: 目录 is Ŀ¼, and · is 路.
func costBetween(before, c, after rune) int {
	switch {
	case c < utf8.RuneSelf:
		return 0
	case c == '·' && isAlphanumeric(before) && isAlphanumeric(after): // as in an archival code
		return costFrequent
	case chineseRanks().frequent[c]:
		return costFrequent
	case unicode.Is(unicode.Han, c), c != '·' && isChineseSign(c), strings.ContainsRune("°±²§©®", c):
		return costCommon
	case unicode.IsLetter(c) && min(before, c) >= 0x800: // within a word of a script that takes three bytes
		return costCommon
	case isAccent(c) && alphabetOf(before) != nil, inOneAlphabet(before, c):
		return costFrequent
	case isAlphanumeric(after) && inOneAlphabet(c, after):
		return costCommon
	case alphabetOf(c) != nil:
		return costForeign
	}
	return costOdd
}

func isAlphanumeric(c rune) bool {
	return c < utf8.RuneSelf && (unicode.IsLetter(c) || unicode.IsDigit(c))
}

// isAccent knows the marks that macOS keeps apart from their letters.
func isAccent(c rune) bool { return c >= 0x300 && c <= 0x328 }

func inOneAlphabet(a, b rune) bool { return alphabetOf(a) != nil && alphabetOf(a) == alphabetOf(b) }

// alphabetOf returns the script of a letter in everyday use, or nil.
func alphabetOf(c rune) *unicode.RangeTable {
	switch {
	case !unicode.IsLetter(c):
		return nil
	case c <= 'ž':
		return unicode.Latin
	case c >= 'Ά' && c <= 'ώ':
		return unicode.Greek
	case c >= 'Ё' && c <= 'џ':
		return unicode.Cyrillic
	case c >= 0x620 && c <= 0x6D5: // with those of Uyghur
		return unicode.Arabic
	}
	return nil
}
