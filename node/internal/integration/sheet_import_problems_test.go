package integration

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"
	"google.golang.org/grpc"

	"dengbei/node/client/sheet"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/text/locale"
)

// pagedProblems gives one problem on each page.
type pagedProblems struct {
	nodepb.ImportsClient
	problems map[string][]*nodepb.ImportProblem
	err      error // of every page but the first
}

func (c pagedProblems) Show(context.Context, *nodepb.ImportRequest, ...grpc.CallOption) (*nodepb.ImportStatus, error) {
	return &nodepb.ImportStatus{
		State: "planned", Settings: &nodepb.ImportSettings{Folder: "/nas"},
		Problems: []*nodepb.ImportProblemCount{{Kind: "classified", Count: 1}, {Kind: "bad_value", Count: 2}},
	}, nil
}

func (c pagedProblems) Problems(_ context.Context, req *nodepb.ListImportProblemsRequest, _ ...grpc.CallOption) (*nodepb.ListImportProblemsReply, error) {
	rest := c.problems[req.GetKind()][len(req.GetPageToken()):]
	if req.GetPageToken() != "" && c.err != nil {
		return nil, c.err
	}
	reply := &nodepb.ListImportProblemsReply{Problems: rest[:1]}
	if len(rest) > 1 {
		reply.NextPageToken = req.GetPageToken() + "x"
	}
	return reply, nil
}

func TestImportProblems(t *testing.T) {
	day := message.New("input.day")
	c := pagedProblems{problems: map[string][]*nodepb.ImportProblem{
		"classified": {{Kind: "classified", Catalogue: "/nas/目录.xlsx", Row: 7}},
		"bad_value": {
			{Kind: "bad_value", Row: 8, Code: "0012", Title: "=1+1", Path: "a\x01b", Detail: day.Text, DetailParts: rpc.PartsOf(day)},
			{Kind: "bad_value", Row: 9, Detail: "something new"},
		},
	}}
	var file bytes.Buffer
	if n, err := sheet.ImportProblems(t.Context(), c, "id", "", &file); n != 3 || err != nil {
		t.Fatalf("ImportProblems = %d, %v; want 3", n, err)
	}
	book, err := excelize.OpenReader(&file)
	if err != nil {
		t.Fatal(err)
	}
	defer book.Close()
	if got, want := book.GetSheetList(), []string{"汇总", "涉密，不导入", "著录内容有误"}; !slices.Equal(got, want) {
		t.Fatalf("sheets %q; want %q", got, want)
	}
	for at, want := range map[string]string{
		"汇总!B3": "2", "涉密，不导入!A2": "目录.xlsx", "涉密，不导入!C2": "7", "著录内容有误!J1": "处理记录", "著录内容有误!D2": "0012", "著录内容有误!E2": "=1+1",
		"著录内容有误!G2": "日期请按 2027-03-31 的格式填写", "著录内容有误!G3": "something new", "著录内容有误!I3": message.Code("import.advice.bad_value").Label(""),
	} {
		sheet, cell, _ := strings.Cut(at, "!")
		got, err := book.GetCellValue(sheet, cell)
		if formula, _ := book.GetCellFormula(sheet, cell); got != want || formula != "" || err != nil {
			t.Errorf("%s = %q, formula %q, %v; want %q", at, got, formula, err, want)
		}
	}
	if panes, err := book.GetPanes("著录内容有误"); !panes.Freeze || err != nil {
		t.Errorf("panes %+v, %v; want frozen headings", panes, err)
	}

	file.Reset()
	c.err = errors.New("the node is away")
	if _, err := sheet.ImportProblems(t.Context(), c, "id", "en", &file); !errors.Is(err, c.err) || file.Len() > 0 {
		t.Errorf("with a page that fails: %v and %d bytes; want the error and no workbook", err, file.Len())
	}
}

func TestKindsNameSheetsAsTheReportNamesThem(t *testing.T) {
	for _, lang := range locale.Languages() {
		messages, err := locale.Load(os.DirFS("../../status/message"), lang)
		report, err2 := locale.Load(os.DirFS("../../../registry/papers/reconciliation"), lang)
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		for code, label := range messages {
			if kind, ok := strings.CutPrefix(code, "import.kind."); ok {
				if _, err := excelize.NewFile().NewSheet(label + "10"); err != nil || report["kind."+kind] != label {
					t.Errorf("%s is %q, and %q in the report: %v", code, label, report["kind."+kind], err)
				}
			}
		}
	}
}
