package sheet

import (
	"context"
	"io"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// ImportProblems writes the workbook of an import's problems to w: a summary, and a sheet for each kind, which it reads page by page. It is
// in Chinese unless lang is "en". Nothing is written before all was read. It returns the number of problems.
func ImportProblems(ctx context.Context, c nodepb.ImportsClient, id, lang string, w io.Writer) (n int, err error) {
	status, err := c.Show(ctx, &nodepb.ImportRequest{Id: id})
	if err != nil {
		return 0, err
	}
	l := language(lang)
	tabs := []tab{l.summary(status)}
	for _, kind := range status.GetProblems() {
		advice := l.label("advice", kind.GetKind())
		t := tab{name: l.label("kind", kind.GetKind()), widths: []float64{24, 10, 8, 28, 36, 40, 40, 22, 60, 30}}
		t.Header = l.cells("目录|工作表|行号|档号|题名|路径|原因|登记号|处理办法|处理记录", "Catalogue|Sheet|Row|Code|Title|Path|Cause|Record|What to do|Notes")
		t.Rows = func(row func([]any) error) error {
			return EachImportProblem(ctx, c, &nodepb.ListImportProblemsRequest{Id: id, Kind: kind.GetKind()}, func(p *nodepb.ImportProblem) error {
				var number any
				if n++; p.GetRow() > 0 {
					number = p.GetRow()
				}
				catalogue := strings.TrimPrefix(p.GetCatalogue(), status.GetSettings().GetFolder()+"/")
				return row([]any{catalogue, p.GetSheet(), number, p.GetCode(), p.GetTitle(), p.GetPath(), l.cause(p), p.GetRecord(), advice})
			})
		}
		tabs = append(tabs, t)
	}
	_, err = writeBook(w, tabs...)
	return n, err
}

// EachImportProblem gives visit the problems that a request selects, until it returns an error.
func EachImportProblem(ctx context.Context, c nodepb.ImportsClient, req *nodepb.ListImportProblemsRequest,
	visit func(*nodepb.ImportProblem) error,
) error {
	req = proto.CloneOf(req)
	for req.PageSize = 1000; ; {
		page, err := c.Problems(ctx, req)
		if err != nil {
			return err
		}
		for _, p := range page.GetProblems() {
			if err := visit(p); err != nil {
				return err
			}
		}
		if req.PageToken = page.GetNextPageToken(); req.GetPageToken() == "" {
			return nil
		}
	}
}

// language words a workbook.
type language string

func (l language) text(chinese, english string) string {
	if l == "en" {
		return english
	}
	return chinese
}

func (l language) cells(chinese, english string) (row []any) {
	for cell := range strings.SplitSeq(l.text(chinese, english), "|") {
		row = append(row, cell)
	}
	return row
}

func (l language) label(group, value string) string {
	return message.Code("import." + group + "." + value).Label(string(l))
}

// cause keeps the English beside the Chinese where that does not say everything.
func (l language) cause(p *nodepb.ImportProblem) string {
	if p.GetDetail() == "" {
		return l.label("kind", p.GetKind())
	}
	chinese, complete := message.Translator{}.Detail(rpc.MessageOf(p.GetDetail(), p.GetDetailParts()))
	if !complete {
		chinese = strings.TrimSpace(chinese + "\n" + p.GetDetail())
	}
	return l.text(chinese, p.GetDetail())
}

func (l language) summary(s *nodepb.ImportStatus) tab {
	var rows [][]any
	for _, p := range s.GetProblems() {
		rows = append(rows, []any{l.label("kind", p.GetKind()), p.GetCount(), l.label("advice", p.GetKind())})
	}
	if len(rows) == 0 {
		rows = append(rows, []any{l.text("没有列出问题", "No problem is listed"), 0})
	}
	rows = append(rows, nil,
		[]any{l.text("存量导入", "Import"), nil, s.GetSettings().GetName()},
		[]any{l.text("来源文件夹", "Folder"), nil, s.GetSettings().GetFolder()},
		[]any{l.text("状态", "State"), nil, l.label("state", s.GetState())},
		[]any{l.text("导入方案摘要", "Digest of the plan"), nil, s.GetPlan()},
	)
	t := tab{name: l.text("汇总", "Summary"), widths: []float64{28, 10, 100}}
	t.Header = l.cells("类别|条数|处理办法", "Kind|Count|What to do")
	t.Rows = func(row func([]any) error) error {
		for _, cells := range rows {
			if err := row(cells); err != nil {
				return err
			}
		}
		return nil
	}
	return t
}
