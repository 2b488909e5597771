package console

import (
	"bytes"
	"context"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// NewStream keeps what is sent like the request of a change.
func (n *fakeNode) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return fakeStream{node: n}, nil
}

type fakeStream struct {
	grpc.ClientStream
	node *fakeNode
}

func (s fakeStream) SendMsg(m any) error {
	s.node.changes = append(s.node.changes, m.(proto.Message))
	return nil
}

func (fakeStream) RecvMsg(any) error { return nil }
func (fakeStream) CloseSend() error  { return nil }

// nodeWithPages has an item of three files, and a scan that has replaced one of them.
func nodeWithPages() *fakeNode {
	n := newFakeNode(identity.Custodian)
	n.replies["Items/Show"] = &nodepb.Item{
		Id: formRecord + "-0001", Title: "关于调整工资的通知", Code: "J001-WS·1990-Y-0001",
		Files: []*nodepb.ItemFile{{Path: "A/10.jpg", Sha256: "ten", Position: 2}, {Path: "A/2.jpg", Sha256: "two", Position: 1}, {Path: "A/3.jpg", Replaced: true}},
		Scans: []*nodepb.ItemScan{{Files: []*nodepb.ItemFile{{Path: "1.jpg", Sha256: "added", Position: 3}}}},
	}
	return n
}

// postScan sends the scan form as a browser does, which has an empty part if no file is chosen.
func (n *fakeNode) postScan(t *testing.T, mode, page string, files ...string) *httptest.ResponseRecorder {
	t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body) // a buffer takes all
	for name, value := range map[string]string{"scan_mode": mode, "scan_page": page, "reason": "倒置"} {
		_ = form.WriteField(name, value)
	}
	if len(files) == 0 {
		files = []string{""}
	}
	for _, name := range files {
		part, _ := form.CreateFormFile("scan_files", name)
		_, _ = part.Write([]byte(name))
	}
	_ = form.Close()

	r := httptest.NewRequest(http.MethodPost, "/items/scan?id="+url.QueryEscape(formRecord+"-0001"), &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	return n.serve(r)
}

func TestTheScanFormChangesOnePage(t *testing.T) {
	page := nodeWithPages().serve(httptest.NewRequest(http.MethodGet, "/items/scan?id="+formRecord+"-0001", nil)).Body.String()
	for _, choice := range []string{"第 1 页：2.jpg", "第 2 页：10.jpg", "第 3 页：1.jpg"} {
		if !strings.Contains(page, choice) {
			t.Fatalf("the form does not offer %s:\n%s", choice, page)
		}
	}

	for action, files := range map[string][]string{"replace": {"new.jpg"}, "insert": {"new.jpg"}, "remove": nil} {
		n := nodeWithPages()
		if w := n.postScan(t, action+"_page", "2:ten", files...); w.Code != http.StatusSeeOther {
			t.Fatalf("%s: status %d:\n%s", action, w.Code, w.Body)
		}
		scan := n.changes[0].(*nodepb.AddScanRequest).GetScan()
		want := &nodepb.PageChange{Action: action, Position: 2, SeenSha256: "ten"}
		if !proto.Equal(scan.GetPage(), want) || scan.GetReplaces() || len(scan.GetFiles()) != len(files) {
			t.Errorf("%s: the node gets %v; want %v with %d files", action, scan, want, len(files))
		}
	}
}

func TestTheScanFormRefusesWhatDoesNotFitItsMode(t *testing.T) {
	for _, tt := range []struct {
		mode, page string
		files      []string
		want       string
	}{
		{"replace", "2:ten", []string{"a.jpg"}, "所选方式不是针对一页的"},
		{"replace_page", "2:ten", []string{"a.jpg", "b.jpg"}, "请为这一页选择一个文件"},
		{"remove_page", "2:ten", []string{"a.jpg"}, "删除一页时不要选择文件"},
		{"remove_page", "", nil, catalogue()["zh-CN"].text("form.required")},
		{"remove_page", "2:stale", nil, catalogue()["zh-CN"].text("form.choice")},
		{"add", "", nil, catalogue()["zh-CN"].text("form.file")},
	} {
		n := nodeWithPages()
		if w := n.postScan(t, tt.mode, tt.page, tt.files...); w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), tt.want) || len(n.changes) > 0 {
			t.Errorf("%+v: status %d after the calls %v; want it refused", tt, w.Code, n.changes)
		}
	}
}
