package sheet

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"

	"dengbei/node/logbook"
)

// WriteAuditLog writes entries of an audit log as CSV.
func WriteAuditLog(w io.Writer, all func(row func(logbook.Entry, []byte) error) error) error {
	if _, err := io.WriteString(w, "\ufeff"); err != nil {
		return err
	}
	out := csv.NewWriter(w)
	out.UseCRLF = true // RFC 4180
	if err := out.Write([]string{"序号 number", "时间 time", "节点 node", "操作 action", "结果 outcome", "原因 reason", "操作者 actor", "角色 roles", "凭据 credential",
		"来源 address", "对象 object", "之前 before", "之后 after", "起始 begun", "次数 times", "网关 via"}); err != nil {
		return err
	}
	err := all(func(e logbook.Entry, _ []byte) error {
		cells := []string{fmt.Sprint(e.Number), e.At}
		for _, text := range []string{
			e.Node, e.Action, string(e.Outcome), e.Reason, e.Actor, strings.Join(e.Roles, " "), e.Credential, e.Address, e.Object, e.Before, e.After,
		} {
			cells = append(cells, Cell(text))
		}
		return out.Write(append(cells, fmt.Sprint(e.Begun), fmt.Sprint(max(e.Times, 1)), Cell(e.Via)))
	})
	out.Flush()
	return errors.Join(err, out.Error())
}
