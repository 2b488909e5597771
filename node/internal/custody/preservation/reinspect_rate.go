package preservation

import (
	"context"
	"math"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/status/message"
	"dengbei/registry/catalogue"
	"dengbei/registry/papers/page"
	"dengbei/registry/registrypb"
)

// countInspected adds a scheduled inspection to the measured rate.
func (s *Service) countInspected(ctx context.Context, rec *registrypb.Record, at time.Time) {
	_, _, sizeBytes := recordinfo.TitleOf(s.keys, rec)
	s.inspected.Add(at, sizeBytes, func() (uint64, error) { return s.keptBytes(ctx) })
}

// keptBytes adds up the records that are inspected here. The catalogue's statistics would include destroyed ones.
func (s *Service) keptBytes(ctx context.Context) (total uint64, _ error) {
	var last catalogue.Look
	for {
		looks, err := s.catalogue.Looks(ctx, math.MaxInt64, last, looksAtOnce)
		if err != nil || len(looks) == 0 {
			return total, err
		}
		for _, last = range looks {
			rec, err := s.ledger.State().RecordBySeq(last.Seq)
			if err != nil {
				return 0, err
			}
			if storage.NotDestroyed(rec) == nil {
				_, _, sizeBytes := recordinfo.TitleOf(s.keys, rec)
				total += sizeBytes
			}
		}
	}
}

// SlowInspections reports that not all records can be inspected within their period at the measured rate.
func (s *Service) SlowInspections() []error {
	r, slow := s.inspected.TooSlow()
	if !slow {
		return nil
	}
	return []error{message.New("overrun.inspection", "rate", page.Size(uint64(r.Achieved)), "needed", page.Size(uint64(r.Needed)))}
}
