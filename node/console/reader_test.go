package console

import (
	"archive/zip"
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/sheet"
	"dengbei/node/console/internal/counter"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func TestPagesOfferOnlyWhatLeadsSomewhere(t *testing.T) {
	file := []*nodepb.ItemFile{{Path: "a.txt"}}
	item := func(closed string) any {
		return itemPage{Here: true, Views: closed == "", Is: &nodepb.Item{Id: formRecord + "-0001", Record: formRecord, Files: file, Closed: closed}}
	}
	files := &nodepb.FileListReply{Files: []*nodepb.ListedFile{{Path: "a.txt", Closed: "request"}}}
	waiting := &nodepb.Use{State: "open", Approvers: []string{"zhao@330100"}, Titles: map[string]string{formRecord: "文书"}}
	opened := &nodepb.Use{State: "approved", Opened: true, Items: []*nodepb.Item{{}},
		Request: &nodepb.UseRequest{Selection: &nodepb.Selection{Items: []string{"x"}}}}
	printed := printPage{Item: &nodepb.Item{}, Printout: counter.Printout{Pages: []*nodepb.FilePageReply{{Page: 1, Pages: 2}}, Rest: "2"}}
	for _, tt := range []struct {
		page      string
		data      any
		want, not string
	}{
		{"item", item(""), "view?path=a.txt", `id="closed"`},
		{"item", item("trade-secret"), "to its unit alone", "view?path"},
		{"item", itemPage{Is: &nodepb.Item{Opening: "OPEN", Correctable: true}}, "later opinion from a transfer", `id="closed"`},
		{"files", &fileList{FileListReply: files, Viewer: "view", Number: formRecord}, `id="request"`, "view?path"},
		{"use", usePage{Use: waiting, Refuses: true}, "zhao", `value="approve"`},
		{"use", usePage{Use: waiting, Refuses: true, Approves: true}, "文书", `id="download"`},
		{"use", usePage{Use: opened, GetsItems: true}, `id="download"`, "approved"},
		{"reader", readerPage{CheckReaderReply: &nodepb.CheckReaderReply{Items: []*nodepb.Item{{}}}}, "Nobody can approve", `role="alert"`},
		{"reader", readerPage{CheckReaderReply: &nodepb.CheckReaderReply{Items: []*nodepb.Item{{Opened: true}}}}, "opened", "Nobody"},
		{"reader", readerPage{entered: entered{values: url.Values{"items": {"Z1-1"}}, field: "items", Problem: "no such item"}}, ">Z1-1<", "Nobody"},
		{"reader", readerPage{CheckReaderReply: &nodepb.CheckReaderReply{Items: []*nodepb.Item{{Restricted: true, ScanUnopened: true}}}}, "内部", "not opened,"},
		{"use", usePage{Use: &nodepb.Use{State: "open", RestrictedNumbers: []string{formRecord}}}, `id="restricted"`, `id="download"`},
		{"use", usePage{Use: &nodepb.Use{State: "open", MoreRestricted: true}}, `id="more-restricted"`, `id="download"`},
		{"use", usePage{Use: &nodepb.Use{State: "open", Unsearched: []string{formRecord}}}, "not searched for secrecy marks", `id="unchecked"`},
		{"use", usePage{Use: &nodepb.Use{State: "open", Unread: []string{formRecord}}, Refuses: true, Approves: true},
			`name="release" value="` + formRecord + `" checked`, `id="release"`},
		{"use", usePage{Use: &nodepb.Use{State: "approved", Unread: []string{formRecord}}}, `id="release"`, "release=1"},
		{"use", usePage{Use: &nodepb.Use{State: "approved", Unread: []string{formRecord + "-0001"}}}, "release=1", `type="checkbox"`},
		{"use", usePage{Use: &nodepb.Use{State: "open", UncheckedItems: []string{formRecord + "-0001"}}}, "are not confirmed", `id="scan-ended"`},
		{"use", usePage{Use: &nodepb.Use{State: "open", ScanEndedItems: []string{formRecord + "-0001"}}}, "cancelled or purged", `id="unsearched"`},
		{"use", usePage{Use: &nodepb.Use{State: "approved", Items: []*nodepb.Item{{Opening: "CONTROLLED"}}}, GetsItems: true}, "Controlled", `id="download"`},
		{"print", printed, `id="rest"`, `class="bad"`},
	} {
		w, c := httptest.NewRecorder(), &console{me: &nodepb.MeReply{Code: "330100", Account: "wang", Role: "custodian"}}
		c.render(&visit{w: w, r: httptest.NewRequest("GET", "/", nil), l: catalogue()["en"]}, 200, tt.page, tt.data)
		if got := w.Body.String(); w.Code != 200 || !strings.Contains(got, tt.want) || strings.Contains(got, tt.not) {
			t.Errorf("%s: want %q and no %q:\n%s", tt.page, tt.want, tt.not, got)
		}
	}
}

// counterNode serves one opened item, and keeps the IDs of the requests.
type counterNode struct {
	nodepb.ReadersClient
	nodepb.ItemsClient
	grpc.ClientStream
	ids     []string
	replies []*nodepb.GetItemsReply
}

func (n *counterNode) Serve(_ context.Context, req *nodepb.ServeReaderRequest, _ ...grpc.CallOption) (*nodepb.Use, error) {
	n.ids = append(n.ids, req.GetId())
	return &nodepb.Use{Id: req.GetId(), Opened: true}, nil
}

func (n *counterNode) Get(context.Context, *nodepb.GetItemsRequest, ...grpc.CallOption) (nodepb.Items_GetClient, error) {
	content := []byte("a")
	f := &nodepb.ItemFile{Path: "a.txt", SizeBytes: 1, Sha256: digest.Of(content).Hex(), Sm3: digest.OfSM3(content).Hex()}
	start := &nodepb.ItemStart{Item: &nodepb.Item{Id: formRecord + "-0001", Title: "notice", Files: []*nodepb.ItemFile{f}}, Proof: []byte("proof")}
	n.replies = []*nodepb.GetItemsReply{
		{Part: &nodepb.GetItemsReply_Start{Start: &nodepb.ItemsStart{Files: 1}}}, {Part: &nodepb.GetItemsReply_Item{Item: start}},
		{Part: &nodepb.GetItemsReply_File{File: f}}, {Part: &nodepb.GetItemsReply_Data{Data: content}},
	}
	return n, nil
}

func (n *counterNode) Recv() (r *nodepb.GetItemsReply, _ error) {
	if len(n.replies) == 0 {
		return nil, io.EOF
	}
	r, n.replies = n.replies[0], n.replies[1:]
	return r, nil
}

func TestOneFormServesOneReaderAfterAnother(t *testing.T) {
	node := &counterNode{}
	for _, reader := range []string{"first", "first", "second"} {
		w, c := httptest.NewRecorder(), &console{Client: &rpc.Client{Readers: node, Items: node}}
		c.serve(w, httptest.NewRequest("POST", "/?items=Z1-1&id="+strings.Repeat("a", 32)+"&recipient="+reader, nil), (*console).serveReader)
		if z, err := zip.NewReader(bytes.NewReader(w.Body.Bytes()), int64(w.Body.Len())); err != nil || len(z.File) != 2 {
			t.Fatalf("the answer is %q, %v; want a ZIP file with the proof and the file", w.Body, err)
		}
		if name := w.Header().Get("Content-Disposition"); !strings.Contains(name, formRecord+"-0001 notice.zip") {
			t.Errorf("the download is %s; want it named after the item", name)
		}
	}
	if ids := node.ids; ids[0] != ids[1] || ids[1] == ids[2] || len(ids[2]) != 32 {
		t.Errorf("the requests are %q; want one for each reader", ids)
	}
}

func TestBlanksDivideOnlyALineOfIDs(t *testing.T) {
	id := registry.Number{Authority: "330100", Year: 2026, Serial: 1}.String()
	v := &visit{r: &http.Request{Form: url.Values{"items": {id + "-0001 " + id + "-0002 ", "J1-1987  0001\r\nJ1-2，J1-3"}}}}
	if got, want := v.itemNames(), []string{id + "-0001", id + "-0002", "J1-1987 0001", "J1-2", "J1-3"}; !slices.Equal(got, want) {
		t.Errorf("the names are %q; want %q", got, want)
	}
}

func TestAnExportOfItemsIsInWords(t *testing.T) {
	table := sheet.Items(t.Context(), nil, nil, nil)
	table.Rows = func(write func([]any) error) error {
		row := slices.Repeat([]any{""}, len(table.Header))
		row[10], row[11] = "permanent", "CONTROLLED"
		return write(row)
	}

	var out bytes.Buffer
	if _, err := catalogue()["zh-CN"].inWords(table).CSV(&out); err != nil || !strings.Contains(out.String(), ",永久,控制,") {
		t.Errorf("the export is %q, %v", &out, err)
	}
}
