package sheet

import (
	"context"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// Items returns a table of all items that a search finds, which it reads page by page. seen is called with each page before its rows, and
// may refuse it.
func Items(ctx context.Context, c nodepb.ItemSearchClient, search *nodepb.ListItemsRequest, seen func(*nodepb.ListItemsReply) error) Table {
	header := []any{
		"件编号 ID", "登记号 Record", "档号 Code", "题名 Title", "责任者 Author", "文号 Document number", "日期 Date", "全宗号 Fonds", "年度 Year",
		"案卷号 Volume", "保管期限 Retention", "开放利用意见 Opening", "登记单位 Unit", "单位名称 Unit name", "文件数 Files",
		"数字化状态 Digitisation",
	}
	return Table{Header: header, Rows: func(row func([]any) error) error {
		req := proto.CloneOf(search)
		for req.Limit = 1000; ; {
			page, err := c.List(ctx, req)
			if err == nil {
				err = seen(page)
			}
			if err != nil {
				return err
			}
			for _, hit := range page.GetHits() {
				if err := row(itemRow(hit)); err != nil {
					return err
				}
			}
			if req.After = page.GetNext(); req.GetAfter() == "" {
				return nil
			}
		}
	}}
}

func itemRow(hit *nodepb.ItemHit) []any {
	it := hit.GetItem()
	var year any = ""
	if it.GetYear() != 0 {
		year = it.GetYear()
	}
	digitisation := ""
	if it.GetNotDigitised() {
		digitisation = "未数字化 not digitised"
	}
	return []any{
		it.GetId(), it.GetRecord(), it.GetCode(), rpc.MarkTitle(it.GetTitle(), it.GetConversionDiffers()), it.GetAuthor(), it.GetDocumentNumber(), it.GetDate(), it.GetFonds(), year,
		it.GetVolume(), it.GetRetention(), it.GetOpening(), it.GetUnit(), it.GetUnitName(), hit.GetFiles(), digitisation,
	}
}
