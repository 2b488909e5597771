package dualcontrol

import (
	"slices"

	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// toConfirm returns the statements in a request's field to_confirm, which one approval of the whole does not cover.
func toConfirm(r review.Review) []string {
	request, _ := decode(r.Call) // one that cannot be decoded is not carried out either
	if stating, ok := request.(interface{ GetToConfirm() []string }); ok {
		return stating.GetToConfirm()
	}
	return nil
}

// checkConfirmed refuses the approval of a waiting review unless it confirms each statement.
func checkConfirmed(r review.Review, confirmed []string) error {
	for _, statement := range toConfirm(r) {
		if r.State == review.Waiting && !slices.Contains(confirmed, statement) {
			return message.New("review.unconfirmed", "value", statement).Wrap(rpc.ErrInvalid)
		}
	}
	return nil
}
