package integration

import (
	"testing"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func TestARepeatedImportKeepsThePastOfAnItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 3, nil)
	h.awaitLists()
	c := newItemDesk(t, h.Centre)
	c.rec = h.newest()

	requests := map[int]string{}
	for n := 1; n <= 3; n++ {
		requests[n] = c.approvedRequest(c.id(n))
	}
	printed := func(n int) error {
		return errorOf(c.Viewer.RecordPage(c.staff, &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: c.id(n), Use: requests[n], Copy: true}))
	}
	must(t, printed(1), printed(2))

	h.scanByHand(1, true, "本人的材料")
	h.write(2, "来源换上的正文")
	h.repeatImport()
	wantErrors(t, []refusal{
		{"a copy of the page that staff have replaced", printed(1), rpc.ErrDenied},
		{"a copy of the page that the source has replaced", printed(2), rpc.ErrDenied},
	})

	h.Indexed(t, h.Search)
	found, err := retrieval.UsesServer{Service: c.Retrieval}.List(c.staff, &nodepb.ListUsesRequest{Text: holdingCode(3)})
	if err != nil || len(found.GetUses()) != 1 || found.GetUses()[0].GetId() != requests[3] {
		t.Errorf("the register of use has %v, %v for a code; want its earlier reader", found.GetUses(), err)
	}
}
