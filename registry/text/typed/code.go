package typed

import (
	"regexp"
	"strings"
)

// Code returns an archival code (档号) in the signs of DA/T 13: narrow, without blanks, with "-" and "·" for the dashes and dots that look like them.
func Code(s string) string {
	return strings.Map(func(c rune) rune {
		switch c {
		case '•', '・', '･', '‧', '∙', '⋅', '●', '\u0387', '﹒':
			return '·'
		case '—', '–', '―', '‐', '‑', '‒', '−', '﹣', '─':
			return '-'
		}
		return c
	}, Compact(s))
}

// CodeKey is equal for archival codes that are the same but for how they were typed.
func CodeKey(s string) string { return strings.ToUpper(Code(s)) }

var codeParts = regexp.MustCompile(`^([A-Z]?[0-9]{1,4})-(?:[A-Z]{2}[-·.])?((?:19|20)[0-9]{2})[-·.](Y|D[0-9]{1,3}|永久|[0-9]{1,3}年)[-·.]`)

// CodeParts returns the fonds, year and retention term of a code such as Z109-WS·2024·D30-0001 (DA/T 13, DA/T 22); false for another form.
func CodeParts(code string) (fonds string, year int, term Term, ok bool) {
	m := codeParts.FindStringSubmatch(CodeKey(code))
	if m == nil {
		return "", 0, 0, false
	}
	term, _ = ParseTerm(m[3])
	return m[1], number(m[2]), term, true
}
