package console

import (
	"net/http"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// nodeWithAnOlderSource has an import in which one item would go back, and one is left for a conflict.
func nodeWithAnOlderSource() *fakeNode {
	n := importNode(identity.Custodian, "done")
	s := n.replies["Imports/Show"].(*nodepb.ImportStatus)
	s.Problems = []*nodepb.ImportProblemCount{{Kind: "changed", Count: 2}}
	s.Changes = &nodepb.ImportChangeCounts{Fields: 1, Corrected: 1, NewFiles: 1, Earlier: 1, Left: 1, StaffWork: 1}
	s.NewChanges = &nodepb.ImportChangeCounts{Left: 1, StaffWork: 1}

	title := &nodepb.ImportFieldChange{Name: "题名", From: "退休批复", To: "退体批复", Corrected: true, Earlier: true}
	n.replies["Imports/Problems"] = &nodepb.ListImportProblemsReply{Problems: []*nodepb.ImportProblem{
		{Code: "J001-1", Change: &nodepb.ImportChange{Item: formRecord + "-0001", Fields: []*nodepb.ImportFieldChange{title}, Files: true, EarlierFiles: true}},
		{Code: "J001-2", Change: &nodepb.ImportChange{Item: formRecord + "-0002", Files: true, ScannedByStaff: true, Left: "conflict"}},
	}}
	return n
}

func TestATakeOverGoesBackOnlyWithItsBoxTicked(t *testing.T) {
	nodeWithAnOlderSource().wantPage(t, "imports/a1", []string{`name="with_earlier"`, "以前有过的文件，勾选后才改回", "这一件不作改动"}, []string{"保留经办人改动的页"})

	for fields, want := range map[string]bool{"": false, "&with_earlier=on": true} {
		n := nodeWithAnOlderSource()
		if w := n.post("imports/a1/take-over", "take_over_reason=复核"+fields); w.Code != http.StatusSeeOther {
			t.Fatalf("status %d:\n%s", w.Code, w.Body)
		}
		if req := n.changes[0].(*nodepb.TakeOverRequest); req.GetWithEarlier() != want || req.GetOnlyNew() == want {
			t.Errorf("with %q the node gets %v", fields, req)
		}
	}
}
