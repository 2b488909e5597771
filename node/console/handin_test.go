package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/chunkstore/digest"
	"dengbei/node/console/internal/handin"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// savedColumns is a node that has a mapping for whoever asks.
type savedColumns struct{ nodepb.AccountsClient }

func (savedColumns) Me(_ context.Context, req *nodepb.MeRequest, _ ...grpc.CallOption) (*nodepb.MeReply, error) {
	if !req.GetWithColumns() {
		return &nodepb.MeReply{}, nil
	}
	return &nodepb.MeReply{Columns: map[string]string{"事由": "题名"}}, nil
}

type noSubmissions struct{ nodepb.SubmissionsClient }

func (noSubmissions) Show(context.Context, *nodepb.ShowSubmissionRequest, ...grpc.CallOption) (*nodepb.Submission, error) {
	return nil, rpc.ErrNotFound
}

func TestHandingInUsesTheUnitsColumns(t *testing.T) {
	table := []byte("事由,责任者\n通知,民政局\n")
	var f handin.Folder
	list := fmt.Sprintf(`{"Name":"收文","Files":[{"Path":"目录.csv","Size":%d,"SHA256":%[2]q,"SM3":%[3]q},{"Path":"通知.pdf","Size":1,"SHA256":%[2]q,"SM3":%[3]q}]}`,
		len(table), digest.Of(table), digest.OfSM3(table))
	if err := json.Unmarshal([]byte(list), &f); err != nil {
		t.Fatal(err)
	}
	c := &console{Client: &rpc.Client{Accounts: savedColumns{}, Submissions: noSubmissions{}}, me: &nodepb.MeReply{Code: "330102", Account: "minzheng"}}
	d, err := c.read(&visit{ctx: t.Context(), l: catalogue()["en"]}, f, map[string]part{"0": {content: table}})
	if err != nil || !strings.Contains(d.Description, "事由=题名") {
		t.Errorf("read = %+v, %v; want a description that keeps the mapping", d, err)
	}
}

func TestHandingInFetchesNoLargeRecordInSearchOfACatalogue(t *testing.T) {
	var f handin.Folder
	list := fmt.Sprintf(`{"Name":"收文","Files":[{"Path":"统计.xlsx","Size":%d,"SHA256":%q,"SM3":%q}]}`, describingBytes, digest.Of(nil), digest.OfSM3(nil))
	if err := json.Unmarshal([]byte(list), &f); err != nil {
		t.Fatal(err)
	}
	c := &console{Client: &rpc.Client{Accounts: savedColumns{}, Submissions: noSubmissions{}}, me: &nodepb.MeReply{Code: "330102", Account: "minzheng"}}
	if d, err := c.read(&visit{ctx: t.Context(), l: catalogue()["en"]}, f, nil); err != nil || d.Need != "" || d.Description == "" {
		t.Errorf("read = %+v, %v; want a description", d, err)
	}
}

func TestHandingInAsksAboutAMarkInAName(t *testing.T) {
	var f handin.Folder
	list := fmt.Sprintf(`{"Name":"收文","Files":[{"Path":"机密★10年 通知.pdf","Size":9,"SHA256":%q,"SM3":%q}]}`, digest.Of(nil), digest.OfSM3(nil))
	if err := json.Unmarshal([]byte(list), &f); err != nil {
		t.Fatal(err)
	}
	c := &console{Client: &rpc.Client{Accounts: savedColumns{}, Submissions: noSubmissions{}}, me: &nodepb.MeReply{Code: "330102", Account: "minzheng"}}
	v := &visit{ctx: t.Context(), l: catalogue()["en"]}
	if d, err := c.read(v, f, nil); err != nil || len(d.Questions) != 1 || d.Description != "" || d.Need != "" {
		t.Errorf("read = %+v, %v; want one question, and no description", d, err)
	}
	f.Statement = "已解密"
	if d, err := c.read(v, f, nil); err != nil || !strings.Contains(d.Description, `["保密审查说明","已解密"]`) {
		t.Errorf("read = %+v, %v; want a description with the statement", d, err)
	}
}

func TestTheCorrectionOfAReturnedSubmissionDeclaresTheSame(t *testing.T) {
	n, id := newFakeNode(identity.Registrant), strings.Repeat("ab", 32)
	n.replies["Submissions/Show"] = &nodepb.Submission{
		Id: id, State: "returned", Packages: []*nodepb.SubmittedPackage{{Opening: "OPEN", Secrecy: "XZ", Amends: formRecord}},
	}
	form := func(query string) string {
		return n.serve(httptest.NewRequest(http.MethodGet, "/hand-in"+query, nil)).Body.String()
	}

	for _, text := range []string{`name="amends" value="` + formRecord, `value="OPEN" selected`, `value="XZ" selected`} {
		if !strings.Contains(form("?corrects="+id), text) || strings.Contains(form(""), text) {
			t.Errorf("want %s in the form of the correction alone:\n%s", text, form("?corrects="+id))
		}
	}
}

func TestASubmissionShowsWhyItWasReturnedBefore(t *testing.T) {
	for _, role := range []string{"registrant", "registrar"} {
		v, w := visitWith(url.Values{})
		s := &nodepb.Submission{Id: strings.Repeat("ab", 32), State: "inspected", EarlierReasons: []string{"缺少附件"}}
		(&console{me: &nodepb.MeReply{Role: role}}).render(v, http.StatusOK, "progress", submissionPage{Submission: s})
		if page := w.Body.String(); !strings.Contains(page, "sent again unchanged") || !strings.Contains(page, "缺少附件") {
			t.Errorf("the %s is not told of the return:\n%s", role, page)
		}
	}
}
