package retrieval

import (
	"encoding/hex"
	"time"

	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// seriesAsked returns the name of a series of which a request names versions, and how many versions it names.
func (s *Service) seriesAsked(a *asked) (name string, versions uint32) {
	for _, number := range a.request.GetSelection().GetNumbers() {
		if rec, err := s.ledger.State().RecordByNumber(number); err == nil && rec.GetSeries() != "" {
			name, versions = rec.GetSeries(), versions+1
		}
	}
	return name, versions
}

// RecoveryRequests returns an alarm for each undecided request for versions of a series. An office that asks for its database is
// probably out of work, and nobody looks at the inbox at night.
func (s *Service) RecoveryRequests(now time.Time) (alarms []error, err error) {
	err = s.eachUse(nil, true, func(u *registrypb.Use) bool {
		if now.UnixMilli() >= u.GetExpiresAtMillis() {
			return true
		}
		a, err := s.openUse(u)
		if err != nil { // it cannot be approved either
			return true
		}

		if name, versions := s.seriesAsked(a); versions > 0 {
			alarms = append(alarms, message.New("use.series_waits", "name", name, "id", hex.EncodeToString(u.GetId())))
		}
		return true
	})
	return alarms, err
}
