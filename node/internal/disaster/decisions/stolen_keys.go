package decisions

import (
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// dueRetirement asks for new keys until they were retired after the last revert.
func (s *Server) dueRetirement() ([]*nodepb.DueItem, error) {
	centre := s.Member.GetCode()
	sinceMillis, err := s.Ledger.StolenKeysSince(centre)
	if err != nil || sinceMillis == 0 {
		return nil, err
	}

	item := &nodepb.DueItem{Kind: "stolen_keys", Subject: centre, SinceMillis: sinceMillis}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.stolen_keys"))}, nil
}
