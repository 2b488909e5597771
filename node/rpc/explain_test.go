package rpc

import "testing"

func TestEveryReasonIsExplainedInChinese(t *testing.T) {
	reasons := map[string]bool{reasonInternal: true}
	for _, r := range statusRows {
		reasons[r.reason] = true
	}
	for reason := range reasons {
		if Explain(reason) == "" {
			t.Errorf("reasons.zh-CN.json has no text for %s", reason)
		}
	}
	for reason := range chineseReasons() {
		if !reasons[reason] {
			t.Errorf("reasons.zh-CN.json explains %s, which is no reason", reason)
		}
	}
}
