package typed

import (
	"regexp"
	"strings"
	"unicode"
)

var (
	headingHint  = regexp.MustCompile(`[(\[【〔<][^)\]】〕>]*[)\]】〕>]?|必填项?|选填项?|(?i:y{4}[-/.ymd]*$)`)
	headingSigns = regexp.MustCompile(`^[0-9]+[.、]|[^\pL\pN]+`)
)

// Heading is a heading as headings are compared: narrow and in lower case, without blanks, signs and hints in brackets.
func Heading(heading string) string {
	s := strings.ToLower(Compact(heading))
	if !strings.ContainsFunc(s, func(c rune) bool { return !unicode.IsLetter(c) || c == '填' || c == 'y' }) {
		return s
	}
	if key := headingSigns.ReplaceAllString(headingHint.ReplaceAllString(s, ""), ""); key != "" {
		return key
	}
	return headingSigns.ReplaceAllString(s, "") // all of it stands in brackets
}
