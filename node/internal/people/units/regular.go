package units

import (
	"context"
	"fmt"
	"time"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// DueDeliveries are units that have agreed to hand in regularly (定期) and have not.
func (s *Service) DueDeliveries(ctx context.Context, now time.Time) ([]*nodepb.DueItem, error) {
	units, err := s.Units("")
	if err != nil {
		return nil, err
	}
	return s.dueDeliveries(ctx, now, units...)
}

func (s *Service) dueDeliveries(ctx context.Context, now time.Time, units ...*registrypb.Unit) (items []*nodepb.DueItem, _ error) {
	for _, u := range units {
		if u.GetEveryDays() == 0 || u.GetUntilMillis() != 0 {
			continue
		}
		last, err := s.lastDelivery(ctx, u.GetId())
		if err != nil {
			return nil, err
		}
		agreed, err := s.agreedAt(u)
		if err != nil {
			return nil, err
		}
		delivered := last
		if agreed.After(last) {
			last = agreed
		}
		due := last.AddDate(0, 0, int(u.GetEveryDays()))
		if due.After(now) {
			continue
		}
		days, every := fmt.Sprint(int(now.Sub(due).Hours()/24)), fmt.Sprint(u.GetEveryDays())
		what := message.New("due.first_delivery", "n", days, "every", every)
		if !delivered.IsZero() {
			what = message.New("due.delivery", "n", days, "every", every, "date", registry.FormatTime(delivered.UnixMilli())[:len(time.DateOnly)])
		}
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "delivery", Subject: u.GetId(), SinceMillis: due.UnixMilli()}, what))
	}
	return items, nil
}

// agreedAt returns since when a unit has the period that it has now.
func (s *Service) agreedAt(u *registrypb.Unit) (time.Time, error) {
	versions, err := s.c.Ledger.State().UnitVersions(u.GetId())
	if err != nil {
		return time.Time{}, err
	}
	at := u.GetRegisteredAtMillis()
	for i := len(versions) - 1; i >= 0 && versions[i].GetEveryDays() == u.GetEveryDays(); i-- {
		at = versions[i].GetRegisteredAtMillis()
	}
	return time.UnixMilli(at), nil
}

// lastDelivery returns when the newest records of a unit came that are registered or on their way there; registered annual
// reports are none. Zero: there are none.
func (s *Service) lastDelivery(ctx context.Context, unit string) (last time.Time, err error) {
	if all := s.c.Quarantine.List(intake.Filter{Registrant: unit, Phases: append(recordinfo.WaitingPhases(), intake.Announced)}); len(all) > 0 {
		return all[len(all)-1].ReceivedAt, nil
	}
	for filter := (catalogue.Filter{Registrant: unit, Limit: 10}); ; {
		rows, _, err := s.c.Catalogue.List(ctx, filter)
		if err != nil || len(rows) == 0 {
			return last, err
		}
		for _, row := range rows {
			rec, err := s.c.Ledger.State().RecordBySeq(row.Seq)
			if err != nil {
				return last, err
			}
			if rec.GetContent().GetReportYear() == 0 {
				return time.UnixMilli(rec.GetReceivedAtMillis()), nil
			}
			filter.BeforeSeq = row.Seq
		}
		if filter.BeforeSeq == 0 { // the first of the log
			return last, nil
		}
	}
}
