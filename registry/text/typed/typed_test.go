package typed

import (
	"strings"
	"testing"
)

func TestParseDate(t *testing.T) {
	for want, all := range map[string][]string{
		"2024-03-05": {"20240305", "2024-03-05", "2024.3.5", "2024/3/5 0:00", "2024年3月5日", "2024 年 03 月 05 日", "２０２４－０３－０５", "二〇二四年三月五日", "二○二四年三月五日",
			"2024-03-05T16:30:00+08:00", "2024年3月5日 星期二", "2024年3月5日14时30分", "20240305163000", "5-Mar-2024", "20240305-20241231", "2024.03.05至2024.12.31", "2024。3。5"},
		"2024-12-25": {"二零二四年十二月二十五日", "25/12/2024", "12/25/2024"},
		"2024-03":    {"202403", "20240300", "2024.3", "2024年3月", "2024-03-00"},
		"2024":       {"2024", "2024年", "20240000", "2024-2025"},
		"":           {"", "0", "昨天", "2025-02-30", "2025-13-01", "3/5/2024", "24.3.5", "20240005", "45356", "2024035"},
	} {
		for _, s := range all {
			if got, ok := ParseDate(s); got.String() != want || ok != (want != "") {
				t.Errorf("ParseDate(%q) = %q, %t; want %q", s, got, ok, want)
			}
		}
	}
}

func TestParseTerm(t *testing.T) {
	for want, all := range map[Term][]string{
		Permanent: {"永久", "永 久", "Y", "ｙ", "永久保存"}, Long: {"长期"}, Short: {"短期"},
		30: {"30年", "30", "D30", "三十年", "定期（30年）", "定期30年", "３０ 年"}, 10: {"十年"}, 15: {"十五年"}, 100: {"一百年"},
		0: {"", "0年", "Y1", "很久", "2024", "30天", "10年/30年"},
	} {
		for _, s := range all {
			if got, ok := ParseTerm(s); got != want || ok != (want != 0) {
				t.Errorf("ParseTerm(%q) = %d, %t; want %d", s, got, ok, want)
			}
		}
	}
}

func TestParseLevel(t *testing.T) {
	for want, all := range map[Level][]string{
		Public: {"", "/", "无", "公开", "非密", "非涉密", "普通", "GK", "公开级"}, Restricted: {"内部", "限制", "工作秘密"}, TradeSecret: {"商业秘密", "核心商密"},
		Secret: {"秘密", "国家秘密", "涉密", "MM", "密"}, Confidential: {"機密", "机 密★10年", "【机密】", "ｊｍ", "商业秘密、机密"}, TopSecret: {"绝密级", "秘密/绝密"},
		UnknownLevel: {"不详", "?", "密级", "不涉及国家秘密"},
	} {
		for _, s := range all {
			if got := ParseLevel(s); got != want {
				t.Errorf("ParseLevel(%q) = %d; want %d", s, got, want)
			}
		}
	}
}

func TestParseCount(t *testing.T) {
	for s, want := range map[string]int{"12": 12, "１２页": 12, "共 3 件": 3, "4,500": 4500, "2.00": 2, "": -1, "-1": -1, "2.5": -1, "1,2": -1, "三": -1} {
		if got, ok := ParseCount(s); ok != (want >= 0) || ok && got != want {
			t.Errorf("ParseCount(%q) = %d, %t; want %d", s, got, ok, want)
		}
	}
}

func TestYAML(t *testing.T) {
	for give, want := range map[string]string{
		"centre：“330102”": "centre: '330102'",
		"\u3000listen： １２７．０．０．１：７４００": "  listen: 127.0.0.1:7400",
		"＃ 注：甲":                            "# 注：甲",
		"－ name：题名":                        "- name: 题名",
		"a: ｛site：甲，power：“乙”｝":            "a: { site: 甲, power: '乙'} ",
		"a: [\"甲，乙\"，丙]":                   "a: [\"甲，乙\", 丙]",
		"name: 甲：乙，（丙） # 注":                "name: 甲：乙，（丙） # 注",
		"name: 【甲】":                        "name: 【甲】",
		"- 注：甲":                            "- 注：甲",
		"text: |\n  a：b\n  \u3000c\nb：１０m": "text: |\n  a：b\n  \u3000c\nb: 10m",
		"name: \xCA\xBE\xC0\xFD\r\nb: c":   "name: 示例\nb: c",
	} {
		if got, ok := YAML([]byte(give)); !ok || got != want {
			t.Errorf("YAML(%q) = %q, %t; want %q", give, got, ok, want)
		}
	}
}

// FuzzValues wants that what a parser has read is read the same from its own spelling, and that YAML keeps its lines.
func FuzzValues(f *testing.F) {
	for _, s := range []string{"二〇二四年三月五日 14:30", "定期（30年）", "Ｚ109－WS•2024•Y-0001", "a：｛b：“c”，d｝"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		day, _ := ParseDate(s)
		term, _ := ParseTerm(s)
		dayAgain, _ := ParseDate(day.String())
		termAgain, _ := ParseTerm(term.String())
		if day != dayAgain || term != termAgain || Code(Code(s)) != Code(s) {
			t.Errorf("%q gives %v and %v, and these %v and %v", s, day, term, dayAgain, termAgain)
		}
		if Mark(s).Classified() && !ParseLevel(s).Classified() {
			t.Errorf("%q is a mark and no level", s)
		}
		text, _ := Decode([]byte(s))
		if got, _ := YAML([]byte(s)); strings.Count(got, "\n")+1 != len(Lines(string(text))) {
			t.Errorf("YAML(%q) = %q", s, got)
		}
	})
}
