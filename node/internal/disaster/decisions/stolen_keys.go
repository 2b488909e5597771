package decisions

import (
	"errors"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// dueRetirement asks for new keys until they were retired after the last revert. A recovery brings back those that the thief has.
func (s *Server) dueRetirement() ([]*nodepb.DueItem, error) {
	state, centre := s.Ledger.State(), s.Member.GetCode()
	all, errBreakIns := state.BreakIns(centre)
	members, err := state.AllMembers()
	if err := errors.Join(errBreakIns, err); err != nil {
		return nil, err
	}

	var revertedAtMillis, retiredAtMillis int64
	for _, b := range all {
		if b.GetCentre() == centre { // the keys of a centre that has merged into this one protect nothing new
			revertedAtMillis = max(revertedAtMillis, b.GetRevertedAtMillis())
		}
	}
	for _, m := range members {
		if m.GetCode() == centre {
			retiredAtMillis = max(retiredAtMillis, m.GetKeysRetiredAtMillis())
		}
	}
	if retiredAtMillis >= revertedAtMillis {
		return nil, nil
	}

	item := &nodepb.DueItem{Kind: "stolen_keys", Subject: centre, SinceMillis: revertedAtMillis}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.stolen_keys"))}, nil
}
