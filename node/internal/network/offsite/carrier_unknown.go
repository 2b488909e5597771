package offsite

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// Days returns the first and the last day of some instants, as papers and lists name those of [Service.UnreadReports].
func Days(atMillis []int64) string {
	if len(atMillis) == 0 {
		return ""
	}
	day := func(millis int64) string { return time.UnixMilli(millis).In(beijing.Zone).Format(time.DateOnly) }
	return strings.Join(slices.Compact([]string{day(slices.Min(atMillis)), day(slices.Max(atMillis))}), " – ")
}

// unknownNotice is how long a new server asks for the carriers that it cannot list. It cannot tell when all have been read.
const unknownNotice = 90 * 24 * time.Hour

// dueUnknown asks people to read the carriers whose reports no key opens.
func (s *Service) dueUnknown(now time.Time) ([]*nodepb.DueItem, error) {
	unread, err := s.UnreadReports()
	if err != nil || len(unread) == 0 {
		return nil, err
	}
	self, err := s.ledger.State().Member(s.cfg.Centre)
	if err != nil || now.Sub(time.UnixMilli(self.GetEnrolledAtMillis())) > unknownNotice {
		return nil, err
	}

	item := &nodepb.DueItem{Kind: "carrier", Subject: Days(unread), SinceMillis: self.GetEnrolledAtMillis()}
	return []*nodepb.DueItem{call.Remind(item, message.New("due.carrier_unknown", "days", Days(unread)))}, nil
}
