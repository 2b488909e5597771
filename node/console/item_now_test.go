package console

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

func TestPagesShowWhatHasBecomeOfAnItem(t *testing.T) {
	n := newHoldingsNode(identity.Custodian)
	item, record := "GET /items/"+n.item.GetId(), "GET /records/"+formRecord
	files := &nodepb.FileListReply{Files: []*nodepb.ListedFile{{Path: "a.pdf"}}}
	n.replies["Viewer/RecordFiles"] = files
	n.item.Metadata = []*nodepb.ItemElement{{Name: "保管期限", Value: "10年"}}
	n.ask(t, item, "10年", "!已被替换")
	n.ask(t, record, "a.pdf", "!已被替换", `!id="held"`)

	n.item.FilesReplaced, n.item.PresentMetadata = true, []*nodepb.ItemElement{{Name: "保管期限", Value: "100年"}}
	n.ask(t, item, "100年", "!10年", "已被替换")
	files.Files[0].Replaced = true
	n.replies["Records/Show"] = &nodepb.Record{Record: &registrypb.Record{Number: formRecord, Authority: "330100"}, Held: true}
	n.ask(t, record, "已被替换", `id="held"`)

	n.replies["Uses/Show"] = &nodepb.Use{State: "open", Ended: []string{formRecord}}
	n.ask(t, "GET /uses/1", `id="ended"`)
	n.replies["Viewer/RecordPage"] = &nodepb.FilePageReply{Page: 1, Pages: 1, Copy: &nodepb.ReaderCopy{Ended: &nodepb.LaterEvent{Kind: "cancelled", AtMillis: 1}}}
	n.ask(t, item+"/print?pages=1&copy=1", "1970-01-01 起已注销")
}

func TestAnAppraisalOffersNoDestructionOfWhatIsHeld(t *testing.T) {
	n := newFakeNode(identity.Registrar)
	held, free := &nodepb.DueRecord{Number: formRecord, Held: true}, &nodepb.DueRecord{Number: formRecord}
	n.replies["Disposals/List"] = nil
	get := func(address string) string { return n.serve(httptest.NewRequest("GET", address, nil)).Body.String() }

	n.replies["Disposals/Due"] = &nodepb.DueRecordsReply{Records: []*nodepb.DueRecord{held}}
	if page := get("/disposals"); !strings.Contains(page, "暂缓销毁") {
		t.Errorf("the ending terms do not show the hold:\n%s", page)
	}
	if page := get("/disposals/appraise"); !strings.Contains(page, "暂缓销毁") || strings.Contains(page, `value="destroy"`) {
		t.Errorf("want the hold, and no destruction:\n%s", page)
	}

	n.replies["Disposals/Due"] = &nodepb.DueRecordsReply{Items: []*nodepb.DueRecordItem{{Id: formRecord + "-0001", Record: held}, {Id: formRecord + "-0002", Record: free}}}
	n.post("disposals/appraise", "items-"+formRecord+"=destroy&archive_name=a&archive_people=b&unit_name=c&unit_people=d&opinion=e")
	if len(n.changes) != 1 {
		t.Fatalf("the calls are %v; want one appraisal", n.changes)
	}
	report, err := appraisal.Parse([]byte(n.changes[0].(*nodepb.AppraiseRequest).GetReport()))
	if err != nil || len(report.Items) != 1 || !slices.Equal(report.Items[0].Ordinals(), []int{2}) {
		t.Errorf("the verdict for all items gives %+v, %v; want only the second destroyed", report, err)
	}
}
