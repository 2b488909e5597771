package account

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

var (
	bracketed = regexp.MustCompile(`[(\[【].*?[)\]】]`)
	notHan    = regexp.MustCompile(`\P{Han}`)
	notLetter = regexp.MustCompile(`\PL`)
)

// SimilarNames reports whether two full names may be one person's: they differ at most in digits, marks, blanks, case, a remark in
// brackets, or Latin letters beside Chinese characters, as 张敏 and 张敏2 do. An empty name resembles none.
func SimilarNames(a, b string) bool { return a != "" && b != "" && bareName(a) == bareName(b) }

func bareName(name string) string {
	name = bracketed.ReplaceAllString(norm.NFKC.String(name), "")
	if strings.ContainsFunc(name, func(r rune) bool { return unicode.Is(unicode.Han, r) }) {
		return notHan.ReplaceAllString(name, "")
	}
	return strings.ToLower(notLetter.ReplaceAllString(name, ""))
}

// FormerName is the full name that an account had until it was given another.
type FormerName struct {
	FullName string    `json:"full_name"`
	Until    time.Time `json:"until"`
}

// FormerNames returns those of an account, oldest first.
func (s *Store) FormerNames(name string) []FormerName {
	e, _ := s.entry(name)
	return slices.Clone(e.FormerNames)
}
