package fournature

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestAFindingNamesTheFaultyPartOfACode(t *testing.T) {
	general, err := DefaultMetadataScheme()
	if err != nil {
		t.Fatal(err)
	}
	own, err := general.WithCodeRule("全宗号－年度．件号")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		scheme     *MetadataScheme
		code, want string // want is empty for a code that is in order
	}{
		{general, "0056-WS·2024·Y-0001", ""}, {general, "J056-文书·2024-0001", "在“文书”处"}, {general, "J056-WS·2024", "缺少末尾"},
		{own, "56-2024.1", ""}, {own, "56-2024-1", "在“2024-”处不符合规则“全宗号-年度.件号”"}, {own, "56-2024.一", "在“一”处"},
	} {
		var i ItemResult
		i.find("code_grammar", Warn, 0, "", tt.scheme.codeFault(tt.code))
		if got := i.Findings[0].Message.Zh; tt.scheme.code.MatchString(tt.code) != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s; want %q", tt.code, got, tt.want)
		}
	}
	for _, rule := range []string{"", "-", "全宗号-(", strings.Repeat("件号-", 100)} {
		if _, err := general.WithCodeRule(rule); !errors.Is(err, ErrMetadataScheme) {
			t.Errorf("rule %q: %v", rule, err)
		}
	}
}

func TestFindingsInPlainWords(t *testing.T) {
	i := ItemResult{Nature: Authenticity}
	i.find("seal_unread", Open, 0, "目录.xlsx:目录:2", map[string]string{"problem": "digests by 1.2.156.10197.1.401.2"})
	if i.Routine() {
		t.Error("a seal that cannot be read counts as routine")
	}
	for range 2 {
		i.find("seal_broken", Warn, 0, "a.ofd", map[string]string{"signer": "民政局", "invalid_at": "2026-12-28T20:00:00Z"})
	}
	i.find("format_short_lived", Warn, 0, "b.docx", map[string]string{"format": "Microsoft Word for Windows 2007 onwards", "id": "fmt/412"})
	var got []string
	for _, f := range i.Findings {
		got = append(got, f.Place(LangZh)+" "+f.Plain(LangZh))
	}
	if want := []string{
		"目录.xlsx“目录”表第 2 行 电子印章无法验证：不支持其摘要算法；请人工确认",
		"a.ofd 签章与内容相符，但签章时（2026-12-29 04:00:00）民政局 的签章证书已过期或尚未生效；请向签章单位核实",
		"b.docx 格式 Word 文档不在长期保存格式清单中；请安排转换",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
