package console

import (
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

func importNode(role identity.Role, state string) *fakeNode {
	n := newFakeNode(role)
	count := func(items uint64) *nodepb.ImportCount {
		return &nodepb.ImportCount{Rows: items, Items: items, Files: 10 * items, SizeBytes: int64(items) * 1e7}
	}
	readings := &nodepb.ImportReadings{DueItems: 7, Values: []*nodepb.ImportReading{
		{Field: "保管期限", Heading: "BGQX", Value: "1", Rows: 3, Unread: true}, {Field: "密级", Heading: "MJ", Value: "0", Rows: 2, Means: "公开", Mapped: true},
		{Field: "密级", Heading: "MJ", Value: "机密", Rows: 1, Means: "机密", Fixed: true},
	}}
	n.replies["ImportChecks/Examples"] = &nodepb.ImportExamples{Examples: []*nodepb.ImportExample{{Title: "<县志>", FirstPath: "1.tif", FirstPage: 1, LastPath: "9.tif"}}}
	n.replies["Imports/Show"] = &nodepb.ImportStatus{
		Id: "a1", State: state, Plan: "d1", FreeBytes: 1e12, NeededBytes: 7e12, SecondsLeft: 9 * 86400, Records: 12,
		Limits: &nodepb.ImportLimits{Hours: "20-6", BytesPerSecond: 5e6, Paused: state == "paused"},
		Settings: &nodepb.ImportSettings{
			Name: "<县政府>", Folder: "/nas/扫描", Catalogues: []string{"/nas/目录.xlsx"}, Columns: []*nodepb.ImportColumn{{Heading: "摘\n由", Field: "题名"}},
		},
		Sums:     &nodepb.ImportSums{Total: count(2e6), Registered: count(25e4), Waiting: count(75e4), Missing: count(1e6)},
		Groups:   []*nodepb.ImportGroup{{Fonds: "J001", Retention: "30", Count: count(1e6)}},
		Problems: []*nodepb.ImportProblemCount{{Kind: "question", Count: 2}, {Kind: "no_files", Count: 1e6}},
		Rule:     &nodepb.ImportRule{Match: "code", PageFormats: []string{"image"}},
		Readings: readings, ToConfirm: []string{"MJ:0=公开"},
	}
	n.replies["Imports/Browse"] = &nodepb.ImportFolder{Path: "/nas", Folders: []string{"/nas/扫描"}, Tables: []string{"/nas/目录.xlsx"}}
	n.replies["Imports/Preview"] = &nodepb.ImportPreview{Match: "code", Readings: readings, Fields: []string{"档号", "题名"}, Sheets: []*nodepb.ImportSheet{{
		Catalogue: "/nas/目录.xlsx", Columns: []*nodepb.ImportColumn{{Heading: "档号", Field: "档号"}, {Heading: "摘\n由", Field: "题名"}},
		Samples: []*nodepb.ImportSample{{Row: 2, Cells: []string{"J001-1"}}},
	}}}
	n.replies["Imports/Problems"] = &nodepb.ListImportProblemsReply{
		Problems: []*nodepb.ImportProblem{{Kind: "question", Item: "k1", Code: "J001-1", Path: "甲/1.tif", Page: 2}}, NextPageToken: "more",
	}
	n.replies["ImportChecks/KeptOut"] = &nodepb.KeptOutReply{KeptOut: []*nodepb.KeptOut{{Date: "2026-03-05", Rows: []uint32{2}}}}
	n.replies["ImportChecks/Records"] = &nodepb.ImportRecords{InForce: 3, Changed: []string{"R2"}}
	n.replies["Imports/Page"] = &nodepb.FilePageReply{Page: 2, Pages: 3}
	n.replies["Imports/List"] = &nodepb.ListImportsReply{Imports: []*nodepb.ImportStatus{n.replies["Imports/Show"].(*nodepb.ImportStatus)}}
	n.replies["Reviews/List"] = nil
	return n
}

func TestImportPagesOfferWhatFitsStateAndRole(t *testing.T) {
	const custodian, supervisor = identity.Custodian, identity.Supervisor
	for _, tt := range []struct {
		role              identity.Role
		state, page, want string // want has texts between bars; ! before one that must be absent
	}{
		{custodian, "running", "imports", "<县政府>|2,000,000 件|正在导入"},
		{custodian, "planning", "imports/a1", " data-live>|已读取 2,000,000 行|!id=\"sums\"|!id=\"start\""},
		{custodian, "failed", "imports/a1", `id="change"|id="plan-again"|! data-live>`},
		{custodian, "planned", "imports/a1", `存储空间不够|9 天|id="start"|value="20" selected|! data-live>|30 年`},
		{custodian, "running", "imports/a1", `25%|id="pause"| data-live>|1,000,000|!id="start"|!id="plan-again"`},
		{custodian, "paused", "imports/a1", `id="resume"|id="plan-again"`},
		{custodian, "done", "imports/a1", `id="report"|!id="limits"|! data-live>`},
		{supervisor, "running", "imports/a1", `25%|!<form method="post" action="/imports|!id="workbook"|!id="report"`},
		{custodian, "done", "imports/a1/problems", `after=more|name="item" value="k1"`},
		{custodian, "done", "imports/a1/problems?kind=classified", `name="item" value="k1"|另一名经办人复核`},
		{custodian, "done", "imports/a1/problems?kind=alike", `name="item" value="k1"|可能是已登记的件|value="same"|作为新件导入`},
		{custodian, "done", "imports/a1/question?item=k1", `page=1|page=3|2 / 3`},
		{custodian, "planned", "imports/a1", `有 1 个取值|有 7 件|人工对应|id="map-values"|id="examples"|按页编号的文件：图像`},
		{custodian, "planned", "imports/a1/examples", `<县志>|1.tif|9.tif`},
		{custodian, "done", "imports/new?id=a1", `value="BGQX=1"|value="1年"|value="公开" selected|!value="MJ=%E6`},
		{custodian, "done", "imports/new", `name="open" value="/nas/扫描"|目录.xlsx`},
		{custodian, "done", "imports/new?id=a1", `name="proposed" value="-"|value="题名" selected|没有找到`},
	} {
		w := importNode(tt.role, tt.state).serve(httptest.NewRequest(http.MethodGet, "/"+tt.page, nil))
		for want := range strings.SplitSeq(tt.want, "|") {
			text, absent := strings.CutPrefix(want, "!")
			if w.Code != http.StatusOK || strings.Contains(html.UnescapeString(w.Body.String()), text) == absent || strings.Contains(w.Body.String(), "<县") {
				t.Errorf("%s while %s, as %s: status %d; want %q in:\n%s", tt.page, tt.state, tt.role, w.Code, want, w.Body)
			}
		}
	}
}

func TestAFinishedImportSaysWhetherItsSourceMayGo(t *testing.T) {
	n := importNode(identity.Custodian, "done")
	n.wantPage(t, "imports/a1", []string{"请保留来源"}, []string{"规定处置"})

	s := n.replies["Imports/Show"].(*nodepb.ImportStatus)
	s.AwaitsShares = true
	n.wantPage(t, "imports/a1", []string{"请保留来源", "副本无法解密"}, []string{"规定处置"})

	s.AwaitsShares, s.OriginalsMayGo = false, true
	n.wantPage(t, "imports/a1", []string{"规定处置"}, []string{"请保留来源"})
}

func TestImportFormsMakeTheirCalls(t *testing.T) {
	shown := importNode(identity.Custodian, "planned").replies["Imports/Show"].(*nodepb.ImportStatus)
	heading := url.QueryEscape(url.QueryEscape("摘\n由"))
	for _, tt := range []struct {
		page, fields string
		want         proto.Message
	}{
		{"new", "do=plan&id=a1&folder=/old&folder=/nas/扫描+&catalogue=/b&catalogue=/a&catalogue=/b&gigabytes=１.５&pattern={档号}" +
			"&heading=a&proposed=档号&field=档号&heading=" + heading + "&proposed=&field=题名",
			&nodepb.PlanImportRequest{Id: "a1", Settings: &nodepb.ImportSettings{
				Folder: "/nas/扫描 ", Catalogues: []string{"/a", "/b"}, MaxRecordBytes: 15e8, Match: "pattern", Pattern: "{档号}",
				Columns: []*nodepb.ImportColumn{{Heading: "摘\n由", Field: "题名"}},
			}}},
		{"a1/start", "plan=seen&from=0&until=24&rate=", &nodepb.StartImportRequest{
			Id: "a1", Plan: "seen", Limits: &nodepb.ImportLimits{}, Name: "<县政府>", Folder: "/nas/扫描", Sums: shown.GetSums(),
			Readings: shown.GetReadings(), ToConfirm: shown.GetToConfirm(),
		}},
		{"new", "do=plan&folder=/nas&catalogue=/a&coded=BGQX%3D1&means=永久&coded=MJ%3D4&means=&proposed_volume=/a&numbers=pages&without_files=on&title_from={甲}",
			&nodepb.PlanImportRequest{Settings: &nodepb.ImportSettings{
				Folder: "/nas", Catalogues: []string{"/a"}, Values: []*nodepb.ImportValue{{Heading: "BGQX", Value: "1", Means: "永久"}},
				VolumeTables: []string{"-"}, Numbers: "pages", WithoutFiles: true, TitleFrom: "{甲}",
			}}},
		{"a1/limit", "from=22&until=5&rate=0.5", &nodepb.LimitImportRequest{Id: "a1", Limits: &nodepb.ImportLimits{Hours: "22-5", BytesPerSecond: 5e5}}},
		{"a1/limit", "pause=1", &nodepb.LimitImportRequest{Id: "a1", Limits: &nodepb.ImportLimits{Hours: "20-6", BytesPerSecond: 5e6, Paused: true}}},
		{"a1/problems", "item=k2&item=k1+k2+&answer=cleared&reason=已解密",
			&nodepb.AnswerImportRequest{Id: "a1", Items: []string{"k1", "k2"}, Answer: "cleared", Reason: "已解密",
				KeptOut: []*nodepb.KeptOut{{Date: "2026-03-05", Rows: []uint32{2}}}}},
		{"a1/cancel", "reason=读错", &nodepb.CancelImportRequest{Id: "a1", Name: "<县政府>", Reason: "读错", Records: 3}},
		{"a1/cancel", "reason=读错&changed=on", &nodepb.CancelImportRequest{Id: "a1", Name: "<县政府>", Reason: "读错", Records: 1, Only: []string{"R2"}}},
		{"a1/discard", "sure=on", &nodepb.ImportRequest{Id: "a1"}},
	} {
		n := importNode(identity.Custodian, "planned")
		if w := n.post("imports/"+tt.page, tt.fields); w.Code != http.StatusSeeOther || len(n.changes) != 1 || !proto.Equal(n.changes[0], tt.want) {
			t.Errorf("%s: status %d after %v; want %v", tt.page, w.Code, n.changes, tt.want)
		}
	}
}

func TestImportFormsKeepWhatWasTyped(t *testing.T) {
	for _, tt := range []struct{ page, fields, key, kept string }{
		{"new", "do=preview&catalogue=/x.csv", "imports.no_folder", `value="/x.csv" checked`},
		{"new", "do=plan&folder=/nas&catalogue=/x.csv&match=pattern&name=甲", "form.required", `value="甲"`},
		{"a1/start", "from=8&until=8&rate=3", "imports.no_hours", `value="3"`},
		{"a1/problems", "item=k1&answer=cleared", "form.required", `value="k1" checked`},
		{"a1/discard", "", "imports.tick", `id="discard" open`},
	} {
		n := importNode(identity.Custodian, "planned")
		w := n.post("imports/"+tt.page, tt.fields)
		if n.wantRefusal(t, w, tt.key); !strings.Contains(w.Body.String(), tt.kept) {
			t.Errorf("%s has lost %s", tt.page, tt.kept)
		}
	}
	for _, rate := range []string{"NaN", "-1", "Inf", "1e-9", "快"} {
		n := importNode(identity.Custodian, "planned")
		n.wantRefusal(t, n.post("imports/a1/limit", "from=0&until=24&rate="+rate), "form.range", "0.01", "100000")
	}
	n := importNode(identity.Custodian, "planned")
	n.refusal = &rpc.Error{Code: codes.FailedPrecondition, Message: "the plan has changed"}
	w := n.post("imports/a1/start?lang=en", "from=1&until=2&rate=7")
	for _, want := range []string{"the plan has changed", `value="7"`} {
		if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), want) {
			t.Errorf("status %d; want %s in:\n%s", w.Code, want, w.Body)
		}
	}
}
