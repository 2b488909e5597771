package secrecy

import (
	"regexp"
	"strings"
)

// Parts of the patterns for a level that shares its field, which match text from [separated].
const (
	urgency   = `(?:特提|特急|加急|紧急|平急|急件|[明密]电|密传)`
	fieldSign = `[·•・*.,;/、+—-]`
	between   = `(?:[|()\[\]]|` + fieldSign + `)*`
	gradeName = `(?:等级|级别|缓急|程度)[:|]*`
	fieldEnd  = `(?:$|[^\p{Han}、])`
)

var (
	// withUrgency matches the grade of a telegram, as 特急·机密. Behind its label the next field may follow without a gap.
	withUrgency = regexp.MustCompile(gradeName + urgency + between + `(` + level + `)|` + gradeName + `(` + level + `)级?` + between + urgency + `|` +
		`(?:^|[|:(\[【])(?:` + urgency + between + `(` + level + `)级?|(` + level + `)级?` + between + urgency + `)` + fieldEnd)
	// sharedLabel matches a label for the level, or for a grade, which may name something else too.
	sharedLabel = regexp.MustCompile(`(?:` + label + `|等级)[^:|]{0,8}[:|]+`)
	signWithGap = regexp.MustCompile(`\|?` + fieldSign + `\|?`)
	levelAlone  = regexp.MustCompile(`^` + level + `级?$`)
	option      = regexp.MustCompile(`^[A-Za-z0-9]{1,2}[.、]`)
	publicWord  = regexp.MustCompile(`公开|[非无]密|□`)
)

// sharedLevel returns a level that stands in one field with an urgency, or with anything else behind its label or in a form, or "".
func sharedLevel(words string, inForm bool) string {
	if countLevels(words) != 1 || strings.ContainsAny(words, "。□") {
		return ""
	}
	if m := withUrgency.FindStringSubmatch(words); m != nil {
		return strings.Join(m[1:], "")
	}

	for _, at := range sharedLabel.FindAllStringIndex(words, 16) {
		if mark := levelAmong(words[at[1]:]); mark != "" {
			return mark
		}
	}
	for field := range strings.SplitSeq(words, "|") {
		if mark := levelAmong(field); inForm && mark != "" {
			return mark
		}
	}
	return ""
}

// levelAmong returns the level among the few parts of the field at the beginning of words, as in 0012/机密, or "". 公开/机密 and A.机密 are choices.
func levelAmong(words string) string {
	const mostParts = 4
	value, _, _ := strings.Cut(signWithGap.ReplaceAllString(words, "/"), "|")
	parts := strings.Split(value, "/")
	if option.MatchString(words) || len(parts) < 2 || len(parts) > mostParts || countLevels(value) != 1 || publicWord.MatchString(value) {
		return ""
	}

	for _, part := range parts {
		if levelAlone.MatchString(part) {
			return markText(part)
		}
	}
	return ""
}
