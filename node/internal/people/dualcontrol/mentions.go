package dualcontrol

import (
	"bytes"
	"slices"

	"dengbei/node/officer/review"
)

// maxMentions bounds the comparisons of one search through reviews.
const maxMentions = 1 << 20

// Mentioning returns the IDs of the reviews whose request has one of some identifiers, of which there is at least one. It stops after
// [maxMentions] comparisons, and then reports that it is incomplete.
func Mentioning(reviews []review.Review, identifiers []string) (ids []string, incomplete bool) {
	n := min(len(reviews), maxMentions/len(identifiers))
	for _, r := range reviews[:n] {
		_, request, _ := split(r.Call) // those of earlier builds have none
		if slices.ContainsFunc(identifiers, func(id string) bool { return bytes.Contains(request, []byte(id)) }) {
			ids = append(ids, r.ID)
		}
	}
	return ids, n < len(reviews)
}
