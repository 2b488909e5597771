package delivery

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
)

func TestUnknownColumnsOfABag(t *testing.T) {
	for column, waits := range map[string]bool{ // the heading, and the values
		"文件来源 内部":       false,
		"所属专业 控制":       false,
		"培训形式 内部":       false,
		"采购方式 内部 公开招标":  false,
		"会议类别 内部":       false,
		"会议类别 内部 公开":    true,
		"会议范围 内部":       true,
		"奖励级别 国内 国际":    false,
		"管理级别 国内":       true,
		"利用方式 内部":       true,
		"往来 内部 外部":      false,
		"wjly 内部 上级 下级": false,
		"文件来源 内部 公开":    true,
		"文件来源 商业秘密 外部":  true,
		"文件属性 内部":       true,
		"文件属性 内部 对外":    true,
		"知悉部门 内部 外部":    true,
		"gljb 内部 外部":    true,
		"gljb 延期开放":     true,

		"敏感标志 0 1":   true,
		"敏感标志 0 否":   false,
		"可否对外公开 否":   true,
		"可否对外公开 是":   false,
		"查阅权限 2":     true,
		"控制价 12":     false,
		"是否装订 是 否":   false,
		"留存 永久 10年":  true,
		"用地性质 永久 临时": false,
		"租期 30年":     false,
	} {
		cells := strings.Fields(column)
		files := map[string]string{"data/目录.csv": "档号,题名," + cells[0] + "\n"}
		for n, cell := range cells[1:] {
			files["data/目录.csv"] += fmt.Sprintf("A-%d,通知,%s\n", n+1, cell)
			files[fmt.Sprintf("data/A-%d.txt", n+1)] = "正文"
		}
		manifest := ""
		for path, content := range files {
			manifest += fmt.Sprintf("%x  %s\n", sha256.Sum256([]byte(content)), path)
		}
		files["manifest-sha256.txt"], files["bag-info.txt"] = manifest, "保管期限: 10年\n"
		files["bagit.txt"] = "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"

		if d := read(t, files, Options{}); d.Failed() || strings.Contains(codes(d), "mapping_missing") != waits {
			t.Errorf("%s: faults = %q; want it to wait: %t", column, codes(d), waits)
		}
		if mapped := (Options{Columns: map[string]string{"标题": "题名"}}); column == "文件属性 内部" && strings.Contains(codes(read(t, files, mapped)), "mapping_missing") {
			t.Errorf("%s: it waits although its mapping has come", column)
		}
	}
}
