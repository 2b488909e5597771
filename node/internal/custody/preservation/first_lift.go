package preservation

import (
	"bytes"
	"context"
	"slices"

	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// holdToLift returns this centre's oldest hold of a record, or nil.
func (s *Service) holdToLift(rec *registrypb.Record) *registrypb.HoldRecord {
	i := slices.IndexFunc(rec.GetHolds(), func(h *registrypb.HoldRecord) bool {
		return s.ledger.State().CentreOf(h.GetCentre()) == s.cfg.Centre && h.GetLiftedAtMillis() == 0
	})
	if i < 0 {
		return nil
	}
	return rec.GetHolds()[i]
}

// FirstLift returns who has taken the first half of what a request would end, and when. by is empty if nobody has.
func (s *Service) FirstLift(ctx context.Context, req *nodepb.HoldRecordRequest) (by string, atMillis int64, _ error) {
	rec, _, _, err := s.toHold(ctx, req)
	h := s.holdToLift(rec)
	if h.GetLifting() == nil {
		return "", 0, err
	}
	hidden, err := s.keys.OpenHidden(h.GetLifting().GetSealed())
	if err != nil {
		return "", 0, err
	}

	atMillis = h.GetHeldAtMillis() // a hold that was carried over has left its events with another record
	err = s.ledger.State().RecordEvents(rec.GetSeq(), []life.Event{life.Lift}, func(e *registrypb.Event) {
		if bytes.Equal(e.GetSealed(), h.GetLifting().GetSealed()) {
			atMillis = e.GetAtMillis()
		}
	})
	return hidden.Fields[ledger.EventBy], atMillis, err
}
