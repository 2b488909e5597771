package use

import (
	"context"
	"slices"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// Neighbours is how many versions before and after a day's are asked for with it. Nobody knows the last good night before loading some.
const Neighbours = 7

// SeriesOn returns a series' versions around a day that ends at end: first the newest that the centre had by then, and then
// its neighbours, newest first. Versions that cannot be restored are passed over. unit is empty for the caller's own.
func SeriesOn(ctx context.Context, client nodepb.SeriesClient, unit, name string, end time.Time) ([]*nodepb.Record, error) {
	var later, earlier []*nodepb.Record
	for req := (&nodepb.ListVersionsRequest{Registrant: unit, Name: name}); len(earlier) <= Neighbours; {
		page, err := client.Versions(ctx, req)
		if err != nil {
			return nil, err
		}

		for _, v := range page.GetVersions() {
			rec := v.GetRecord()
			switch isGone := rec.GetExpired() || len(rec.GetDisposal()) > 0 || registry.Blocked(rec); {
			case isGone:
			case rec.GetReceivedAtMillis() >= end.UnixMilli():
				later = append(later, v)
			default:
				earlier = append(earlier, v)
			}
		}
		if req.Before = page.GetNextBefore(); req.GetBefore() == 0 {
			break
		}
	}

	if len(earlier) == 0 {
		return nil, invalid("%w", message.New("use.no_version_then", "name", name))
	}
	later, earlier = later[max(0, len(later)-Neighbours):], earlier[:min(len(earlier), Neighbours+1)]
	return slices.Concat(earlier[:1], later, earlier[1:]), nil
}

// NumbersOf returns those of some records.
func NumbersOf(records []*nodepb.Record) (numbers []string) {
	for _, r := range records {
		numbers = append(numbers, r.GetRecord().GetNumber())
	}
	return numbers
}
