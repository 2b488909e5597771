package review

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
)

// Mentions reports whether a text occurs anywhere in a review. Its request may have only an ID, while its result lists records.
func (r Review) Mentions(text string) bool {
	isIn := func(field string) bool { return strings.Contains(field, text) }
	isInMessage := func(stored string) bool {
		_, encoded, _ := strings.Cut(stored, ":")
		message, _ := base64.StdEncoding.DecodeString(encoded) // what was decoded up to an error still counts
		return bytes.Contains(message, []byte(text))
	}

	plain := []string{r.Request, r.Outcome.Failure, r.Referral.SentenceZh, r.Referral.SentenceEn}
	return slices.ContainsFunc(plain, isIn) || isInMessage(r.Call) || isInMessage(r.Outcome.Result)
}
