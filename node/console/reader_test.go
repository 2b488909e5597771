package console

import (
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/nodepb"
)

func TestPagesOfferOnlyWhatLeadsSomewhere(t *testing.T) {
	file := []*nodepb.ItemFile{{Path: "a.txt"}}
	item := func(closed string) any {
		return map[string]any{"Here": true, "Is": &nodepb.Item{Id: formRecord + "-0001", Record: formRecord, Files: file, Closed: closed}}
	}
	files := &nodepb.FileListReply{Files: []*nodepb.ListedFile{{Path: "a.txt", Closed: "request"}}}
	waiting := &nodepb.Use{State: "open", Approvers: []string{"zhao@330100"}, Titles: map[string]string{formRecord: "文书"}}
	opened := &nodepb.Use{State: "approved", Opened: true, Items: []*nodepb.Item{{}},
		Request: &nodepb.UseRequest{Selection: &nodepb.Selection{Items: []string{"x"}}}}
	printed := printPage{Item: &nodepb.Item{}, Pages: []viewerPage{{FilePageReply: &nodepb.FilePageReply{Page: 1, Pages: 2}}}, Rest: "?page=2"}
	for _, tt := range []struct {
		page      string
		data      any
		want, not string
	}{
		{"item", item(""), "view?path=a.txt", `id="closed"`},
		{"item", item("trade-secret"), "to its unit alone", "view?path"},
		{"files", &fileList{FileListReply: files, Viewer: "view", Number: formRecord}, `id="request"`, "view?path"},
		{"use", usePage{Use: waiting, Refuses: true}, "zhao", `value="approve"`},
		{"use", usePage{Use: waiting, Refuses: true, Approves: true}, "文书", `id="download"`},
		{"use", usePage{Use: opened, GetsItems: true}, `id="download"`, "approved"},
		{"reader", readerPage{CheckReaderReply: &nodepb.CheckReaderReply{Items: []*nodepb.Item{{}}}}, "Nobody can approve", `role="alert"`},
		{"reader", readerPage{CheckReaderReply: &nodepb.CheckReaderReply{Items: []*nodepb.Item{{Opened: true}}}}, "opened", "Nobody"},
		{"reader", readerPage{Names: "Z1-1", Problem: new(problemOf(invalid("no such item")))}, ">Z1-1<", "Nobody"},
		{"print", printed, `id="rest"`, `class="bad"`},
	} {
		w, c := httptest.NewRecorder(), &console{me: &nodepb.MeReply{Code: "330100", Account: "wang", Role: "custodian"}}
		c.render(&visit{w: w, r: httptest.NewRequest("GET", "/", nil), l: catalogue()["en"]}, 200, tt.page, tt.data)
		if got := w.Body.String(); w.Code != 200 || !strings.Contains(got, tt.want) || strings.Contains(got, tt.not) {
			t.Errorf("%s: want %q and no %q:\n%s", tt.page, tt.want, tt.not, got)
		}
	}
}
