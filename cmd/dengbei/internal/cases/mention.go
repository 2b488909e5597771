package cases

import (
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Mention is how surely an officer's reason names a case. A higher one is surer.
type Mention int

// The results of [Case.MentionIn].
const (
	Unnamed Mention = iota
	MaybeNamed
	Named
)

var (
	beforeID = regexp.MustCompile(`办件[ ：:“"]*$`)
	afterID  = regexp.MustCompile(`^($|[，。；：、,;:”"]| +[^ 年月日天周个页件份])`) // no unit of a number
)

// MentionIn does not count a longer ID that has this one in it. An ID that could be a page, a day or a word is sure only if it follows 办件
// and is set off from the rest.
func (c *Case) MentionIn(reason string) (m Mention) {
	if strings.Contains(reason, c.Folder) {
		return Named
	}

	isPartOfID := func(r rune) bool {
		return r <= unicode.MaxASCII && (unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-')
	}
	isCode := len(c.ID) > len("A4") && strings.ContainsFunc(c.ID, unicode.IsLetter) && strings.ContainsFunc(c.ID, unicode.IsDigit)
	isDistinct := isCode || utf8.RuneCountInString(c.ID) > len(time.DateOnly)

	parts := strings.Split(reason, c.ID)
	for i := 1; i < len(parts); i++ {
		before, after := parts[i-1], parts[i]
		isWhole := strings.TrimRightFunc(before, isPartOfID) == before && strings.TrimLeftFunc(after, isPartOfID) == after
		isSetOff := beforeID.MatchString(before) && afterID.MatchString(after)
		switch {
		case isWhole && (isDistinct || isSetOff):
			return Named
		case isWhole:
			m = MaybeNamed
		}
	}
	return m
}
