package checkpoint

import (
	"errors"
	"strconv"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// renewalNoticeYears is how long before the end of a certificate's last possible time-stamp the voters are told.
const renewalNoticeYears = 5

// EndingRenewals warns a voter that the oldest certificates will run out of time-stamps, at the mean gain of their links so far.
func (s *Service) EndingRenewals(now time.Time) ([]error, error) {
	state := s.ledger.State()
	m, err := state.Member(s.cfg.Centre)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if !m.GetVoter() {
		return nil, nil
	}
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	chain, err := state.OldestTimestamps(hasValidToken(network.GetOrigin()))
	if err != nil || len(chain) < registry.MaxTimestamps/2 { // too few for a mean
		return nil, err
	}
	links, ends := int64(len(chain)), chain[len(chain)-1].GetValidUntilMillis()
	gain := (ends - chain[0].GetValidUntilMillis()) / (links - 1)
	if ends+gain*(registry.MaxTimestamps-links) > now.AddDate(renewalNoticeYears, 0, 0).UnixMilli() {
		return nil, nil
	}
	return []error{message.New("timestamp.few_renewals", "count", strconv.Itoa(len(chain)), "limit", strconv.Itoa(registry.MaxTimestamps),
		"day", time.UnixMilli(ends).In(beijing.Zone).Format(time.DateOnly))}, nil
}
