package record

import (
	"context"
	"fmt"

	"dengbei/node/nodepb"
)

// eventsAtOnce is a page of a history.
const eventsAtOnce = 1000

// showRecord returns a record, and with history all its events.
func showRecord(ctx context.Context, records nodepb.RecordsClient, number string, level nodepb.ReadLevel, history bool) (recordView, error) {
	req := &nodepb.ShowRecordRequest{Number: number, Level: level}
	if history {
		req.Events = eventsAtOnce
	}
	r, err := records.Show(ctx, req)
	if err != nil {
		return recordView{}, err
	}
	for page := r; page.GetEarlierEvents() != ""; {
		req.EventsBefore = page.GetEarlierEvents()
		if page, err = records.Show(ctx, req); err != nil {
			return recordView{}, err
		}
		if page.EarlierEvents == nil || page.GetEarlierEvents() >= req.GetEventsBefore() {
			return recordView{}, fmt.Errorf("the node does not give the events before %q", req.GetEventsBefore())
		}
		r.Events = append(page.GetEvents(), r.GetEvents()...)
	}
	return recordOf(r), nil
}
