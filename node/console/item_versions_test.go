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

func TestAnAppraisalSaysWhichItemsGoAsOtherVersions(t *testing.T) {
	const earlier, later = "330000-2026-000008-3-0001", "330000-2026-000009-1-0001"
	n := newFakeNode(identity.Registrar)
	n.replies["Disposals/Show"] = &nodepb.Disposal{Id: "ab", State: "prepared", Items: []*nodepb.DisposedRecord{
		{Number: earlier, Title: "章程", Code: "J1-1", Files: 1, VersionOf: later}, {Number: later, Title: "章程", Code: "J1-1", Files: 1},
	}}

	page := n.serve(httptest.NewRequest(http.MethodGet, "/disposals/show?id=ab", nil)).Body.String()
	if strings.Count(page, later+" 的其他版本")+strings.Count(page, "Another version of "+later) != 1 {
		t.Errorf("want one item marked as another version:\n%s", page)
	}
}

func TestAnAppraisalSaysWhichItemsHaveMovedAwayFromIt(t *testing.T) {
	const old, present = "330000-2026-000008-3-0002", "330000-2026-000009-1-0001"
	n := newFakeNode(identity.Registrar)
	n.replies["Disposals/Show"] = &nodepb.Disposal{Id: "ab", State: "done", Items: []*nodepb.DisposedRecord{{Number: old, MovedTo: present}}}

	page := n.serve(httptest.NewRequest(http.MethodGet, "/disposals/show?id=ab", nil)).Body.String()
	if !strings.Contains(page, "已另行登记为 "+present) && !strings.Contains(page, "registered again as "+present) {
		t.Errorf("want the item's new ID:\n%s", page)
	}
}
