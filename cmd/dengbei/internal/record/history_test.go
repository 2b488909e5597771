package record

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/nodepb"
)

// longHistory is a node that has a record with 2,500 events.
type longHistory struct{ nodepb.RecordsClient }

func (longHistory) Show(_ context.Context, req *nodepb.ShowRecordRequest, _ ...grpc.CallOption) (*nodepb.Record, error) {
	end, err := strconv.Atoi(cmp.Or(req.GetEventsBefore(), "2500"))
	r, start := &nodepb.Record{}, max(0, end-int(req.GetEvents()))
	for i := start; i < end; i++ {
		r.Events = append(r.Events, &nodepb.RecordEvent{Note: fmt.Sprint(i)})
	}
	if start > 0 {
		r.EarlierEvents = new(fmt.Sprintf("%04d", start))
	} else {
		r.EarlierEvents = new("")
	}
	return r, err
}

func TestBundleHasEveryEvent(t *testing.T) {
	b := bundle{dir: t.TempDir()}
	if err := b.history(t.Context(), longHistory{}); err != nil {
		t.Fatal(err)
	}

	var v struct{ Events []eventView }
	text, err := os.ReadFile(filepath.Join(b.dir, "history.json"))
	if err != nil || json.Unmarshal(text, &v) != nil {
		t.Fatalf("history.json = %.100s, %v", text, err)
	}
	if got := fmt.Sprintf("%d from %s", len(v.Events), v.Events[0].Note); got != "2500 from 0" {
		t.Errorf("events = %s; want 2500 from 0", got)
	}
}
