package integration

import (
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
)

func TestNoEarlierVersionOfADestroyedItemIsGivenOut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, whole := range map[string]bool{"alone": false, "with its record": true} {
		t.Run(name, func(t *testing.T) {
			f := newUnitFolder(t)
			a, b, number := f.takeOn("A"), f.idOf("B"), f.first.GetNumber()
			request := f.approveReader(&nodepb.Selection{Items: []string{a}})
			view := func(req *nodepb.RecordPageRequest) error {
				req.Number = number
				return errorOf(f.Viewer.RecordPage(f.staff, req))
			}

			f.amend("A")
			doomed := f.takeOn("A")
			must(t, view(&nodepb.RecordPageRequest{Item: a}), view(&nodepb.RecordPageRequest{Path: "A.txt"}))
			if whole {
				doomed = f.newest.GetNumber()
			}
			f.Destroy(doomed)

			serve := &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Items: []string{a}, Recipient: "读者", Purpose: "查考"}
			wantErrors(t, []refusal{
				{"a download", f.Items().Get(&nodepb.GetItemsRequest{Use: request}, &itemStream{ctx: f.staff}), registry.ErrItemDestroyed},
				{"a view of the item", view(&nodepb.RecordPageRequest{Item: a}), registry.ErrItemDestroyed},
				{"a view of its file", view(&nodepb.RecordPageRequest{Path: "A.txt"}), registry.ErrItemDestroyed},
				{"a view of its file under a request", view(&nodepb.RecordPageRequest{Path: "A.txt", Use: request}), registry.ErrItemDestroyed},
				{"a printed copy", view(&nodepb.RecordPageRequest{Item: a, Use: request, Copy: true}), registry.ErrItemDestroyed},
				{"the counter", errorOf(retrieval.ReadersServer{Service: f.Retrieval}.Serve(f.staff, serve)), registry.ErrItemDestroyed},
				{"its neighbour", view(&nodepb.RecordPageRequest{Item: b}), nil},
			})

			for _, once := range []bool{false, true} {
				due := f.dueLines(&nodepb.DueRecordsRequest{EachItemOnce: once})
				if isListed := strings.Contains(due, a) || strings.Contains(due+",", number+","); !isListed {
					t.Errorf("the due list is %q; want %s or its record", due, a)
				}
			}
		})
	}
}
