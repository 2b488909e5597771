package sheet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/text/typed"
)

// MaxUnitsBytes bounds a file for [ImportUnits].
const MaxUnitsBytes = 4 << 20

const maxUnits = 5000

// UnitColumns are the headings of a list of units. A list may have either word alone, and needs the first two columns.
func UnitColumns() []any {
	return []any{"单位代号 id", "单位名称 name", "全宗号 fonds", "统一社会信用代码 credit-code", "登记范围 scope", "联系方式 contact"}
}

// Imported is what came of one row.
type Imported struct {
	Row     int    `json:"row"` // from 1, as a spreadsheet counts
	ID      string `json:"id"`
	Name    string `json:"name"`
	Outcome string `json:"outcome"` // entered; known, and left as it is; new, in a dry run; refused
	Why     string `json:"why,omitempty"`
}

// ImportUnits enters the units that the first sheet with their headings in a table lists into the register of a centre, row by row. It changes none that is
// there, so the same file can be given again once its refused rows are mended. With an error it returns what was done until then.
func ImportUnits(ctx context.Context, c nodepb.RegistrantsClient, centre, name string, content []byte, dry bool) (all []Imported, _ error) {
	if len(content) > MaxUnitsBytes {
		return nil, fmt.Errorf("%q has more than %d bytes: %w", name, MaxUnitsBytes, rpc.ErrInvalid)
	}
	sheets, err := delivery.Sheets(ctx, content)
	if err != nil {
		return nil, fmt.Errorf("%q: %w: %w: %w", name, err, message.New("table.format"), rpc.ErrInvalid)
	}
	var rows [][]string
	head := -1
	for i := 0; i < len(sheets) && head < 0; i++ {
		if rows = sheets[i].Rows; !sheets[i].Hidden {
			head = slices.IndexFunc(rows, func(row []string) bool { return column(row, 0) >= 0 && column(row, 1) >= 0 })
		}
	}
	if head < 0 || len(rows)-head-1 > maxUnits {
		return nil, message.New("table.headings", "file", fmt.Sprintf("%q", name), "headings", fmt.Sprintf("%q", UnitColumns()), "n", fmt.Sprint(maxUnits)).Wrap(rpc.ErrInvalid)
	}
	for i, row := range rows {
		if i <= head || strings.TrimSpace(strings.Join(row, "")) == "" || slices.Equal(row, rows[head]) {
			continue
		}
		req := unitOf(centre, rows[head], row)
		x := Imported{Row: i + 1, ID: req.GetId(), Name: req.GetName()}
		switch x.Outcome, err = enter(ctx, c, req, dry); status.Code(err) {
		case codes.OK:
		case codes.InvalidArgument, codes.AlreadyExists, codes.FailedPrecondition:
			x.Outcome, x.Why = "refused", err.Error()
		default:
			return all, message.New("about.row", "n", fmt.Sprint(x.Row)).Wrap(err)
		}
		all = append(all, x)
	}
	return all, nil
}

// column returns where one of [UnitColumns] stands in a row of headings, or -1.
func column(headings []string, which int) int {
	both := fmt.Sprint(UnitColumns()[which])
	var names []string
	for _, name := range append(strings.Fields(both), both) {
		names = append(names, typed.Heading(name))
	}
	return slices.IndexFunc(headings, func(h string) bool { return slices.Contains(names, typed.Heading(h)) })
}

func unitOf(centre string, headings, row []string) *nodepb.ChangeUnitRequest {
	cell := func(which int) string {
		if i := column(headings, which); i >= 0 && i < len(row) && !typed.IsPlaceholder(row[i]) {
			return strings.ToValidUTF8(strings.TrimSpace(row[i]), "?")
		}
		return ""
	}
	scopes := map[string]string{"": "gov-unit", "进馆单位": "gov-unit", "民生": "livelihood", "重大项目": "major-project", "自愿": "voluntary", "自愿申请": "voluntary"}
	return &nodepb.ChangeUnitRequest{
		Id: centre + "/" + strings.TrimPrefix(typed.Narrow(cell(0)), centre+"/"), Change: registry.UnitEntered, Name: new(cell(1)), Fonds: new(typed.Code(cell(2))),
		CreditCode: new(typed.Code(cell(3))), Scope: new(cmp.Or(scopes[cell(4)], cell(4))), Contact: new(cell(5)),
	}
}

func enter(ctx context.Context, c nodepb.RegistrantsClient, req *nodepb.ChangeUnitRequest, dry bool) (string, error) {
	known, err := c.Show(ctx, &nodepb.ShowUnitRequest{Id: req.GetId()})
	switch {
	case err == nil && known.GetUnit().GetName() != req.GetName():
		return "", &rpc.Error{Code: codes.AlreadyExists, Message: fmt.Sprintf("this ID is that of %q: give another", known.GetUnit().GetName())}
	case status.Code(err) != codes.NotFound:
		return "known", err
	case dry:
		return "new", nil
	}
	_, err = c.Change(ctx, req)
	return "entered", err
}
