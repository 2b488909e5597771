package node

import (
	"encoding/hex"
	"errors"
	"io"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/intake"
)

// drainStream reads a stream to its end.
func drainStream[R any](stream interface{ Recv() (*R, error) }, err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// auditShows returns the rows of the audit log's page without their markup and technical details.
func auditShows(t *testing.T, auditor *rpc.Client, query string) string {
	t.Helper()
	w := httptest.NewRecorder()
	console.New(auditor, "/").ServeHTTP(w, httptest.NewRequest("GET", "/audit?"+query, nil))
	if w.Code != 200 || strings.Contains(w.Body.String(), "退休") {
		t.Fatalf("%s: status %d, or a title is shown:\n%s", query, w.Code, w.Body)
	}
	_, rows, _ := strings.Cut(w.Body.String(), "</thead>")
	if strings.Contains(query, "export") {
		return w.Body.String()
	}
	return strings.Join(strings.Fields(regexp.MustCompile(`<code>.*?</code>|<[^>]*>`).ReplaceAllString(rows, " ")), " ")
}

func TestAuditLogIsSearchedByWhatItShows(t *testing.T) {
	t.Parallel()
	c, ctx := newTestCentre(t), t.Context()
	o := c.officers(t)
	_, err := c.accounts.Assign(account.Assignment{Name: "li", Role: identity.Custodian, FullName: "李明", Key: "key"}, time.Now())
	fixture.Must(t, err)
	_, err = c.accounts.Assign(account.Assignment{Name: "wang", Role: identity.Registrar, FullName: "王芳", Key: "other"}, time.Now())
	fixture.Must(t, err)
	li, auditor := o.dial("li", identity.Custodian), o.dial("auditor", identity.Auditor)
	rec := c.Delivered(t, intake.Record{Title: "退休", Form: "table"}, servicetest.CataloguedDelivery())
	other := c.Delivered(t, intake.Record{Title: "退休"}, map[string]string{"a.txt": "甲"})
	c.ListItems(t)
	c.Catalogued(t)
	c.Permit(t, "unit")
	number, first := rec.GetNumber(), servicetest.ItemID(rec, 1)

	request := &nodepb.UseRequest{Id: use.NewID(time.Now()), Selection: &nodepb.Selection{Items: []string{first}}, Recipient: "法院", Purpose: "退休", Basis: "函"}
	_, err = o.registrar.Uses.Request(ctx, request)
	fixture.Must(t, err)
	_, err = li.Uses.Decide(ctx, &nodepb.DecideUseRequest{Id: request.GetId(), Approve: true})
	fixture.Must(t, err)
	fixture.Must(t, drainStream(o.registrar.Items.Get(ctx, &nodepb.GetItemsRequest{Use: request.GetId(), Ids: []string{first}})))
	_, err = li.Items.Show(ctx, &nodepb.ShowItemRequest{Id: first})
	fixture.Must(t, err)
	restore := func() error {
		return drainStream(li.Uses.Restore(ctx, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{other.GetNumber()}}, Reason: "核对"}))
	}
	_, err = o.dial("wang", identity.Registrar).Reviews.Decide(ctx, &nodepb.DecideReviewRequest{Id: waitingID(t, restore()), Approve: true})
	fixture.Must(t, errors.Join(err, restore()))
	_, err = c.Outbox.Some(ctx)
	fixture.Must(t, err)
	submission := hex.EncodeToString(rec.GetSubmission())
	decision := logbook.Entry{Action: "dengbei.node.v1.Submissions/Decide", Outcome: logbook.Done, Actor: "wang@" + c.serverID, Object: submission}
	view := logbook.Entry{Action: "view", Outcome: logbook.Done, Actor: "li@" + c.serverID, Object: number + " file 0a1b page 2 item " + first}
	fixture.Must(t, errors.Join(c.oversight.Note(decision), c.oversight.Note(view))) // as release 0.3 wrote them

	trail := []string{"王芳 决定是否受理 移交件 " + intake.ReceiptNumber(submission), "提出利用申请 件 " + first, "李明 审批利用申请", "按件下载 件 " + first,
		"李明 在线浏览 件 " + first + " · 第 2 页", "另有 1 条"}
	for _, tt := range []struct {
		text      string
		want, not []string
	}{
		{number, trail, []string{"调取档案", "开始", "库"}},
		{first, trail, nil},
		{strings.ReplaceAll(intake.ReceiptNumber(submission), "-", " "), trail, nil},
		{other.GetNumber(), []string{"李明 调取档案 完成", "王芳 作出复核决定", "复核人：王芳"}, []string{"按件下载", "在线浏览"}},
		{number + " 李明", []string{"审批利用申请"}, []string{"提出利用申请"}},
		{"李明", []string{"在线浏览", "调取档案 待复核"}, []string{"失败", "按件下载", "查看一件的著录"}},
		{"在线浏览", []string{"李明"}, []string{"利用申请"}},
		{"查看一件", []string{"李明 查看一件的著录 件 " + first}, nil},
		{"DOWNLOAD items", []string{"按件下载"}, nil},
		{"Uses/Decide", []string{"审批利用申请"}, nil},
	} {
		got := auditShows(t, auditor, "text="+url.QueryEscape(tt.text))
		for i, text := range append(tt.want[:len(tt.want):len(tt.want)], tt.not...) {
			if want := i < len(tt.want); strings.Contains(got, text) != want {
				t.Errorf("search for %s: want %q: %v\n%s", tt.text, text, want, got)
			}
		}
	}
	if got := auditShows(t, auditor, "do=export&text="+number); !strings.Contains(got, ",审批利用申请,完成,,李明 (li@"+c.serverID+"),保管员,") {
		t.Errorf("the CSV is not in Chinese:\n%s", got)
	}
	if got := auditShows(t, auditor, "until=2020-01-01"); got != "" {
		t.Errorf("before the log began: %s", got)
	}
	wantPage(t, auditor, "/audit?since=yesterday", "", `value="yesterday" aria-invalid`)
}

// Paging reaches every entry once, also across the blocks in which the log is read.
func TestAuditSearchPagesThroughALongLog(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	auditor := c.officers(t).dial("auditor", identity.Auditor)
	for i := range 21_000 {
		e := logbook.Entry{Action: logbook.ActionHead, Outcome: logbook.Done}
		if i%300 == 0 {
			e.Action = "configuration"
		}
		_, err := c.logbook.Append(e)
		fixture.Must(t, err)
	}
	query := "text=" + url.QueryEscape("配置变更") + "&since=2020-01-01"
	got := auditShows(t, auditor, query)
	from := regexp.MustCompile(`查看了第 (\d+) 至`).FindStringSubmatch(got)
	if strings.Count(got, "配置变更") != 50 || from == nil || !strings.Contains(got, "更早") {
		t.Fatalf("want 50 rows and a way to the earlier ones:\n%s", got)
	}
	if got = auditShows(t, auditor, query+"&last="+from[1]); strings.Count(got, "配置变更") < 21 || strings.Contains(got, "更早") {
		t.Errorf("want the last row again, the other 20, and no further page:\n%s", got)
	}
}
