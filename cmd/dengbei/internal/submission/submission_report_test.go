package submission

import (
	"bytes"
	"strings"
	"testing"

	"dengbei/registry/inspection/fournature"
)

func TestReportText(t *testing.T) {
	name := fournature.Message{Zh: "内容数据格式检测", En: "Format of the content"}
	r := &fournature.Report{Overall: fournature.Warn, Items: []fournature.ItemResult{
		{ID: "3-3", Name: name, Result: fournature.Warn, Omitted: 4, Findings: []fournature.Finding{
			{Record: 1, Path: "附件\x1b[2J.md", Message: fournature.Message{Zh: "请确认能够打开", En: "confirm that it opens"}},
		}},
		{ID: "3-7", Name: name, Result: fournature.Skip, Reason: &fournature.Message{Zh: "没有目录文件", En: "no catalogue"}},
	}}
	for lang, want := range map[string][]string{
		"zh-CN": {"WARN", "3-3\t内容数据格式检测", "record 2, 附件", ": 请确认能够打开", "and 4 more", "SKIP\t3-7\t内容数据格式检测", "没有目录文件"},
		"en":    {"3-3\tFormat of the content", ": confirm that it opens", "no catalogue"},
	} {
		var b bytes.Buffer
		reportText(&b, r, lang)
		for _, w := range want {
			if !strings.Contains(b.String(), w) {
				t.Errorf("%s: %q is not in\n%s", lang, w, b.String())
			}
		}
		if strings.Contains(b.String(), "\x1b") {
			t.Errorf("%s: a file's name reaches the terminal as it is", lang)
		}
	}
}
