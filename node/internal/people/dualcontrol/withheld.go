package dualcontrol

import (
	"slices"

	"dengbei/node/officer/review"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// mayGiveResult refuses a stored result that has a record which was blocked since: it may have the title.
func (s *Service) mayGiveResult(r review.Review) error {
	if r.Outcome.Result == "" {
		return nil
	}

	blocked, err := s.cfg.BlockedSince(r.Outcome.At)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(blocked, r.Mentions) {
		return message.New("review.result_withheld", "id", r.ID).Wrap(registry.ErrBlocked)
	}
	return nil
}
