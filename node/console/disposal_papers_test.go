package console

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// A successor has neither the accounts of a merged centre nor, perhaps, its name.
func TestDisposalPapersPrintTheStoredNames(t *testing.T) {
	n := newFakeNode(identity.Registrar)
	n.replies["Disposals/Show"] = &nodepb.Disposal{
		Id: "ab", State: "done", Authority: "330127", Group: "[]", Destroy: 1, Destroyed: 1,
		PreparedBy: "zhang@330127", PreparedByName: "张敏", ApprovedBy: "li@330127", ApprovedByName: "李强",
		Records: []*nodepb.DisposedRecord{{Number: formRecord, DestroyedAtMillis: 5}},
		Releases: []*nodepb.DisposalRelease{{
			Repository: "330127-standard-1", ReleasedAtMillis: 5, ReleasedBy: "wang@330127", ReleasedByName: "王芳",
			CentreNames: map[string]string{"330127": "旧称县"}, Copies: []*nodepb.DisposalCopy{{Centre: "330127-3", DeletedAtMillis: 6}},
			WithoutFiles:      []*nodepb.DisposalCopy{{Centre: "330200-4", DeletedAtMillis: 7}},
			DestroyedCarriers: []*nodepb.CarrierDestruction{{Number: "K-1", By: "zhao@330127", ByName: "赵磊"}},
		}},
	}
	n.replies["Registrants/Show"] = nil

	page := n.serve(httptest.NewRequest(http.MethodGet, "/disposals/print?id=ab", nil)).Body.String()
	for _, want := range []string{"张敏", "李强", "王芳", "赵磊", "旧称县 330127-3", "330200-4</td><td>未保存"} {
		if !strings.Contains(page, want) {
			t.Fatalf("the papers lack %s:\n%s", want, page)
		}
	}
}

func TestDueListSaysHowManyTermsItCannotRead(t *testing.T) {
	n := newFakeNode(identity.Registrar)
	n.replies["Disposals/List"] = nil
	n.replies["Disposals/Due"] = &nodepb.DueRecordsReply{Unread: 17}

	if page := n.serve(httptest.NewRequest(http.MethodGet, "/disposals", nil)).Body.String(); !strings.Contains(page, "有 17 项登记缺少密钥或文件") {
		t.Errorf("the page does not count the records with unread terms:\n%s", page)
	}
}
