package sheet

import (
	"cmp"
	"context"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/use"
)

// Uses returns the register of readers (利用登记): all access requests that a search finds, which it reads page by page.
func Uses(ctx context.Context, c nodepb.UsesClient, search *nodepb.ListUsesRequest) Table {
	header := []any{
		"时间 Time", "利用者 Reader", "用途 Purpose", "依据 Basis", "件数 Items", "档号或范围 Codes or selection", "状态 State",
		"经办人 Requested by", "审批人 Decided by", "下载次数 Downloads", "申请编号 ID",
	}
	return Table{Header: header, Rows: func(row func([]any) error) error {
		req := proto.CloneOf(search)
		for req.After, req.Limit, req.WithCodes = "", 0, true; ; {
			page, err := c.List(ctx, req)
			if err != nil {
				return err
			}
			for _, u := range page.GetUses() {
				if err := row(useRow(u)); err != nil {
					return err
				}
			}
			if req.After = page.GetNextAfter(); req.GetAfter() == "" {
				return nil
			}
		}
	}}
}

func useRow(u *nodepb.Use) []any {
	r := u.GetRequest()
	var items any = "" // a request for whole records does not say how many
	if n := len(r.GetSelection().GetItems()); n > 0 {
		items = n
	}

	return []any{
		time.UnixMilli(u.GetRequestedAtMillis()).In(beijing.Zone).Format(time.DateTime), cmp.Or(r.GetRecipient(), u.GetBy()), r.GetPurpose(),
		r.GetBasis(), items, cmp.Or(strings.Join(u.GetItemCodes(), " "), use.Words(r.GetSelection())), useState(u),
		u.GetBy(), u.GetDecidedBy(), u.GetBegun(), u.GetId(),
	}
}

// useState says what was decided. In a register it does not matter that an approval has run out.
func useState(u *nodepb.Use) string {
	switch state := u.GetState(); {
	case u.GetPending():
		return "已开放，待补登 opened, not yet in the registry"
	case u.GetOpened():
		return "已开放 opened"
	case state == "used-up", state == "expired" && u.GetUntilMillis() != 0, state == "approved":
		return "已批准 approved"
	default:
		chinese := map[string]string{"open": "待审批 ", "refused": "未批准 ", "withdrawn": "已撤回 ", "expired": "已过期 ", "suspended": "待核对 "}
		return chinese[state] + state
	}
}
