package archtest

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every catalogue has the same keys and places in both languages, and its Chinese has the glossary's word for a thing.
func TestCataloguesAgree(t *testing.T) {
	instead := map[string]string{"仓库": "备份库", "登记编号": "登记号", "警报": "告警", "报警": "告警", "帐户": "账户", "账号": "账户", "还原": "恢复", "密钥托管": "密钥分存",
		"驳回": "不予受理", "哈希值": "数字摘要", "隔离区": "待检区", "投票": "表决", "演习": "演练"}
	places, seen := regexp.MustCompile(`\{\w*\}`), 0
	placesOf := func(text string) []string {
		return slices.Compact(slices.Sorted(slices.Values(places.FindAllString(strings.ReplaceAll(text, "{zh}", "{en}"), -1))))
	}
	for _, file := range files(t) {
		if !strings.HasSuffix(file, "locale/zh-CN.json") {
			continue
		}
		seen++
		var chinese, english map[string]string
		for name, into := range map[string]*map[string]string{file: &chinese, strings.Replace(file, "zh-CN", "en", 1): &english} {
			text, err := os.ReadFile(filepath.Join(root(t), name))
			if err := errors.Join(err, json.Unmarshal(text, into)); err != nil {
				t.Fatal(name, err)
			}
		}
		if len(chinese) != len(english) {
			t.Errorf("%s has %d texts, English %d", file, len(chinese), len(english))
		}
		for key, text := range chinese {
			if other, ok := english[key]; !ok || !slices.Equal(placesOf(text), placesOf(other)) {
				t.Errorf("%s: %s is %q, and in English %q", file, key, text, other)
			}
			for word, right := range instead {
				if strings.Contains(text, word) {
					t.Errorf("%s: %s says %s for %s", file, key, word, right)
				}
			}
		}
	}
	if seen == 0 {
		t.Error("no catalogue was found")
	}
}
