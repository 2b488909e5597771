package cluster

import (
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// advisedVoters is the smallest number of voters that goes on registering without one of them.
const advisedVoters = 3

// DueVoters proposes the next voter while the network could have three and has fewer. Only the centre with the CA can give a vote.
// online has the server IDs of the members that are alive.
func (s *Service) DueVoters(online []string) ([]*nodepb.DueItem, error) {
	if s.CAHolder() != s.serverID {
		return nil, nil
	}
	members, err := s.ledger.State().Members()
	if err != nil {
		return nil, err
	}

	voters := 0
	var candidates []*registrypb.Member
	for _, m := range members {
		if m.GetVoter() {
			voters++
		} else if m.GetDrainingSinceMillis() == 0 && !m.GetOutgoingOnly() {
			candidates = append(candidates, m)
		}
	}
	if voters >= advisedVoters || voters+len(candidates) < advisedVoters {
		return nil, nil
	}

	// A centre that is off would be refused the vote.
	candidates = slices.DeleteFunc(candidates, func(m *registrypb.Member) bool { return !slices.Contains(online, registry.MemberID(m)) })
	if len(candidates) == 0 {
		return nil, nil
	}

	// The server of a province or a city is likelier to stay online than a county's.
	i := slices.IndexFunc(candidates, func(m *registrypb.Member) bool { return strings.HasSuffix(m.GetCode(), "00") })
	code := candidates[max(i, 0)].GetCode()
	item := &nodepb.DueItem{Kind: "voters", Subject: code}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.voters", "n", fmt.Sprint(voters), "centre", code))}, nil
}
