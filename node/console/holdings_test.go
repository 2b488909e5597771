package console

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// holdingsNode has two items, and notes what is asked of it.
type holdingsNode struct {
	*fakeNode
	list     *nodepb.ListItemsReply
	item     *nodepb.Item
	searches []*nodepb.ListItemsRequest
	views    int // that a node would log
}

func newHoldingsNode(role identity.Role) *holdingsNode {
	n := &holdingsNode{fakeNode: newFakeNode(role)}
	n.item = &nodepb.Item{Id: formRecord + "-0001", Record: formRecord, Title: "<b>通知", State: "certified", Files: []*nodepb.ItemFile{{Path: "a.pdf"}}}
	year := &nodepb.ItemGroup{Name: "2020", Items: 1500, Groups: []*nodepb.ItemGroup{{Items: 300}, {Name: "permanent", Items: 1200}}}
	n.list = &nodepb.ListItemsReply{
		Hits: []*nodepb.ItemHit{{Item: n.item}, {Item: &nodepb.Item{Id: formRecord + "-0002"}}}, Count: 1000, CountCapped: true, Next: "9.2",
		Tree: []*nodepb.ItemGroup{{Name: "J1", Items: 1500, UnitName: "民政局", Groups: []*nodepb.ItemGroup{year}}},
	}
	record := &nodepb.Record{Record: &registrypb.Record{Number: formRecord, Authority: "330100"}, Copies: []*nodepb.Copy{{Centre: "330100", Owner: true}}}
	n.replies["ItemSearch/List"], n.replies["Items/Show"] = n.list, n.item
	n.replies["Viewer/RecordPage"] = &nodepb.FilePageReply{Jpeg: []byte("picture"), Page: 1, Pages: 1}
	n.replies["Records/Show"], n.replies["Records/List"] = record, &nodepb.ListRecordsReply{Records: []*nodepb.Record{record}}
	n.replies["ItemSearch/Browse"] = &nodepb.BrowseItemsReply{Groups: []*nodepb.ItemGroup{{Name: formRecord, Items: 15}}}
	return n
}

func (n *holdingsNode) Invoke(ctx context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	if search, ok := request.(*nodepb.ListItemsRequest); ok {
		n.searches = append(n.searches, search)
	}
	if access.Short(method) == "Viewer/RecordPage" {
		n.views++
	}
	return n.fakeNode.Invoke(ctx, method, request, reply)
}

// ask sends "METHOD /address", and wants each text in the answer, or not in it if it begins with "!".
func (n *holdingsNode) ask(t *testing.T, line string, texts ...string) {
	t.Helper()
	client := &rpc.Client{
		Accounts: nodepb.NewAccountsClient(n), Network: nodepb.NewNetworkClient(n), Registrants: nodepb.NewRegistrantsClient(n),
		Records: nodepb.NewRecordsClient(n), ItemSearch: nodepb.NewItemSearchClient(n), Items: nodepb.NewItemsClient(n),
		Viewer: nodepb.NewViewerClient(n), Openings: nodepb.NewOpeningsClient(n), Uses: nodepb.NewUsesClient(n), Readers: nodepb.NewReadersClient(n),
	}
	method, address, _ := strings.Cut(line, " ")
	w := httptest.NewRecorder()
	New(client, "/").ServeHTTP(w, httptest.NewRequest(method, address, nil))
	got := fmt.Sprint(w.Code, " ", w.Header().Get("Location"), "\n", w.Body)
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(got, text) == not || w.Code >= http.StatusBadRequest {
			t.Fatalf("%s: has %q: %t\n%s", line, text, not, got)
		}
	}
}

func TestHoldingsScreen(t *testing.T) {
	n := newHoldingsNode(identity.Custodian)
	n.ask(t, "GET /items", "共 1500 件", "民政局", "&lt;b&gt;通知", "!<b>通知", `href="?fonds=J1&amp;retention=-&amp;year=2020"`, `!rel="prev"`)
	n.ask(t, "GET /items?fonds=J1&year=2020&retention=permanent", "共 1200 件", "!<details open>")
	n.ask(t, "GET /items?fonds=J1&format=pdf", "超过 1000 件", "<details open>")
	n.ask(t, "GET /items/browse?fonds=J1&after=200", "303 /items?fonds=J1\n")
	n.ask(t, "GET /items?q=a&sort=-date&after=1.1&after=5.1", "第 3 页", "未能排序", `rel="prev" href="?after=1.1&amp;sort=-date&amp;text=a"`,
		`rel="next" href="?after=1.1&amp;after=5.1&amp;after=9.2&amp;`, `href="?sort=date&amp;text=a"`)
	if got := n.searches[len(n.searches)-1]; got.GetText() != "a" || got.GetOrder() != "date" || !got.GetDescending() || got.GetAfter() != "5.1" {
		t.Errorf("the node was asked %v", got)
	}
	n.ask(t, "GET /items?year=abc", `value="abc" inputmode="numeric" aria-invalid`, "年度请填四位数字", "民政局", "!通知")
	n.ask(t, "GET /items?from=2021-01-01&to=2020-01-01", `value="2020-01-01" aria-invalid`)
	n.ask(t, "GET /items?text="+strings.Repeat("a+", mostWords+1), "检索词最多")
	n.ask(t, "GET /records", "15 件")
	n.ask(t, "GET /records/"+formRecord, "15 件")
	n.replies["ItemSearch/List"] = nil
	n.ask(t, "GET /items", "还没有可查的档案")
}

func TestOnlyAShownPreviewIsViewed(t *testing.T) {
	n, picture := newHoldingsNode(identity.Custodian), "data:image/jpeg"
	n.ask(t, "GET /items?text=a", "!"+picture)
	n.list.Hits[0].Exact, n.list.Hits[1].Exact = true, true
	n.ask(t, "GET /items?text=a", "!"+picture)
	n.list.Hits[1].Exact, n.list.Next = false, ""
	n.ask(t, "GET /items?text=a&file=csv", "!"+picture)
	n.ask(t, "GET /items?text=a&item=-", "!"+picture)
	n.ask(t, "HEAD /items?text=a", "!"+picture)
	n.item.Closed = "request"
	n.ask(t, "GET /items?text=a", "!"+picture, `id="closed"`, `id="reader"`)
	if n.item.Closed = ""; n.views != 0 {
		t.Errorf("%d views without a picture", n.views)
	}
	for _, address := range []string{"/items?text=a", "/items?item=" + n.item.GetId(), "/items/" + n.item.GetId()} {
		n.ask(t, "GET "+address, picture)
	}
	if n.views != 3 {
		t.Errorf("%d views for 3 pictures", n.views)
	}
}

func TestTickedItems(t *testing.T) {
	for role, offered := range map[identity.Role][]string{
		identity.Custodian: {"request", "prove", "download", "open"}, identity.Registrar: {"request", "prove", "download", "open"},
		identity.Registrant: {"request", "prove", "download"}, identity.Supervisor: {"prove"},
	} {
		for _, action := range []string{"request", "prove", "download", "open"} {
			newHoldingsNode(role).ask(t, "GET /items", map[bool]string{false: "!"}[slices.Contains(offered, action)]+`value="`+action+`"`)
		}
	}
	officer, unit := newHoldingsNode(identity.Custodian), newHoldingsNode(identity.Registrant)
	officer.ask(t, "POST /items?do=request&items=a+b&items=a", "303 /reader?items=a+b\n")
	officer.ask(t, "POST /items?do=open&items=a&items=b", "303 /openings/decide?id=a+b\n")
	officer.ask(t, "POST /items?do=prove&items=a", "303 /items/a/proof\n")
	officer.ask(t, "POST /items?do=prove", "请先勾选")
	officer.ask(t, "POST /items?do=download&items="+officer.item.GetId(), " checked>", `name="reason"`)
	officer.replies["Openings/List"] = &nodepb.ListOpeningsReply{Items: []*nodepb.OpeningItem{{Item: &nodepb.ReviewedItem{Id: "a"}}}}
	officer.ask(t, "GET /openings/decide?id=a+b", "有 1 件不在此列")
	unit.ask(t, "POST /items?do=request&items=a&items=b", "303 /uses?numbers=a+b\n")
	unit.ask(t, "POST /items?do=download&items=a&reason=x", "没有已批准的利用申请", `!name="reason"`)
}

func TestHistoryOfARecordIsPaged(t *testing.T) {
	n := newHoldingsNode(identity.Registrar)
	n.replies["Records/Show"] = &nodepb.Record{
		Record: &registrypb.Record{Number: formRecord, Authority: "330100"}, EarlierEvents: new("17-v"),
		Events: []*nodepb.RecordEvent{
			{Kind: "AUDITED", AtMillis: 1_798_800_000_000, By: "system", Note: "routine checks passed: 730, the first on 2027-01-01, the last on 2028-12-30"},
		},
	}
	n.ask(t, "GET /records/"+formRecord, "?earlier=17-v", "例行检查通过 730 次", "!最近的经过")
	n.ask(t, "GET /records/"+formRecord+"?earlier=18-v", "?earlier=17-v", "最近的经过")
}

func TestAnItemKeepsToItsPagesOfASharedFile(t *testing.T) {
	n := newHoldingsNode(identity.Registrar)
	id := n.item.GetId()
	n.item.SharesWith, n.list.Hits[1].Item.NotDigitised = []string{formRecord + "-0003"}, true
	n.replies["Viewer/RecordPage"] = &nodepb.FilePageReply{Jpeg: []byte("picture"), Page: 3, Pages: 9, FirstPage: 3, LastPage: 3}
	n.replies["Viewer/RecordFiles"] = &nodepb.FileListReply{}

	n.ask(t, "GET /items/"+id, `id="shared"`, "path=a.pdf&amp;item="+id, "第 3 至 3 页")
	n.ask(t, "GET /records/"+formRecord+"/view?path=a.pdf&item="+id, `min="3" max="3"`, `!rel="prev"`, `!rel="next"`)

	n.ask(t, "GET /items", "未数字化")
	n.item.Files, n.item.SharesWith, n.item.NotDigitised = nil, nil, true
	n.ask(t, "GET /items/"+id, "本件未数字化")
}
