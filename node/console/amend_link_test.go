package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

func TestASupersededRecordWithItemsLeadsToTheAmendmentOfItsLastVersion(t *testing.T) {
	const last = "330000-2026-000009-1"
	for leftOut, want := range map[uint32]bool{0: false, 1: true} {
		record := &registrypb.Record{Number: formRecord, Ended: &registrypb.Notice{Kind: uint32(tlog.LeafSupersession), Successor: last}}
		if leftOut != 0 {
			record.LeftOut = []*registrypb.ItemRange{{First: leftOut, Last: leftOut}}
		}

		n := newFakeNode(identity.Registrant)
		n.replies["Records/Show"] = &nodepb.Record{Record: record, State: "superseded", Versions: []*nodepb.Version{{Number: formRecord}, {Number: last}}}
		page := n.serve(httptest.NewRequest(http.MethodGet, "/records/"+formRecord, nil)).Body.String()
		if strings.Contains(page, "hand-in?amends="+last) != want || strings.Contains(page, "amends="+formRecord) {
			t.Errorf("want a link to amend %s alone: %t\n%s", last, want, page)
		}
	}
}
