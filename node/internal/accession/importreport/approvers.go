package importreport

import (
	"encoding/json"
	"strings"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/registry/registrypb"
)

// maxApprovers keeps a report within its size.
const maxApprovers = 200

// approversOf returns the officers under whose approval a record was accepted. The record has them, so they outlast a new plan, a discarded
// import and a recovery.
func (s Signer) approversOf(rec *registrypb.Record) []string {
	hidden, err := s.Keys.OpenRecord(rec)
	var history struct {
		DecidedBy string `json:"by"`
	}
	if err != nil || json.Unmarshal([]byte(hidden.Fields[recordinfo.SealedHistory]), &history) != nil {
		return nil
	}
	return namesIn(history.DecidedBy)
}

// namesIn reads the decision on an imported record, "policy 存量导入 NAME（甲、乙）". Both the import and the officers may have brackets
// in their names.
func namesIn(decision string) []string {
	rest, closed := strings.CutSuffix(decision, "）")
	if !closed || !strings.HasPrefix(decision, "policy 存量导入 ") {
		return nil
	}

	text := []rune(rest)
	for at, depth := len(text)-1, 1; at >= 0; at-- {
		switch text[at] {
		case '）':
			depth++
		case '（':
			depth--
		}
		if depth == 0 {
			return strings.FieldsFunc(string(text[at+1:]), func(c rune) bool { return c == '、' })
		}
	}
	return nil
}
