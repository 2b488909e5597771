package typed

import (
	"regexp"
	"strings"
	"unicode"
)

var headingHint = regexp.MustCompile(`[(\[【〔<][^)\]】〕>]*[)\]】〕>]?|必填项?|选填项?|(?i:y{4}[-/.ymd]*$)`)

// withoutSigns keeps the letters and numbers of s, but for a number at its beginning such as "1." or "1、".
func withoutSigns(s string) string {
	if rest := strings.TrimLeft(s, "0123456789"); strings.HasPrefix(rest, ".") || strings.HasPrefix(rest, "、") {
		s = rest
	}
	return strings.Join(strings.FieldsFunc(s, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsNumber(c) }), "")
}

// Heading is a heading as headings are compared: narrow and in lower case, without blanks, signs and hints in brackets.
func Heading(heading string) string {
	s := strings.ToLower(Compact(heading))
	if !strings.ContainsFunc(s, func(c rune) bool { return !unicode.IsLetter(c) || c == '填' || c == 'y' }) {
		return s
	}
	if strings.ContainsAny(s, "([【〔<填") || strings.Contains(s, "yyyy") { // the search for a catalogue brings many lines of prose here
		if key := withoutSigns(headingHint.ReplaceAllString(s, "")); key != "" {
			return key
		}
	}
	return withoutSigns(s) // also if all of it stands in brackets
}
