package itemindex

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// A line break between two letters or digits may separate two words or split one, so the text is indexed both ways.

// collapseSpace turns each run of white space into a line break or a space. A tab ends a table cell, which no word runs out of.
func collapseSpace(text string) string {
	var out strings.Builder
	var gap rune
	cellEnded := false
	for _, r := range text {
		switch {
		case (r == '\n' || r == '\r' || r == '\f') && !cellEnded:
			gap = '\n'
		case blank(r):
			if cellEnded = cellEnded || r == '\t'; gap == 0 {
				gap = ' '
			}
		default:
			if gap != 0 && out.Len() > 0 {
				out.WriteRune(gap)
			}
			out.WriteRune(r)
			gap, cellEnded = 0, false
		}
	}
	return out.String()
}

// cutBreak returns text without the line break and hyphen at its end, and whether a word may go on behind them.
func cutBreak(text string) (string, bool) {
	text, broken := strings.CutSuffix(text, "\n")
	text, hyphen := strings.CutSuffix(text, "-")
	last, _ := utf8.DecodeLastRuneInString(text)
	return text, broken && inWord(last) && !(hyphen && unicode.IsDigit(last))
}

func inWord(r rune) bool { return unicode.In(r, unicode.Nd, unicode.Lu, unicode.Ll) }

// rejoined returns the passages around such line breaks, without the breaks.
func rejoined(text string) (passages []string) {
	const reachBytes = 120
	var joined []byte
	var spans [][2]int
	for line := range strings.Lines(text) {
		text = text[len(line):]
		next, _ := utf8.DecodeRuneInString(text)
		if cut, ok := cutBreak(line); ok && inWord(next) {
			line = cut
			at := len(joined) + len(line)
			if len(spans) == 0 || spans[len(spans)-1][1] < at-reachBytes {
				spans = append(spans, [2]int{max(0, at-reachBytes)})
			}
			spans[len(spans)-1][1] = at + reachBytes
		}
		joined = append(joined, line...)
	}
	for _, s := range spans { // folding drops a character that is cut in two
		passages = append(passages, string(joined[s[0]:min(s[1], len(joined))]))
	}
	return passages
}
