package codepage

import (
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"
)

func encoded(t testing.TB, name string, in NameEncoding) string {
	t.Helper()
	page := map[NameEncoding]encoding.Encoding{UTF8: unicode.UTF8, GBK: GB18030, Big5: traditionalchinese.Big5}[in]
	raw, err := page.NewEncoder().String(name)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// These outcomes are the paths of registered items, and must not change.
func TestANameIsReadInItsOwnEncoding(t *testing.T) {
	for in, names := range map[NameEncoding][]string{
		UTF8: {"工作总结.txt", "收文", "表a.xls", "會議紀錄", "Z109-WS·2024·Y-0001.pdf", "café.txt", "cafe\u0301.txt", "Übersicht", "отчет", "ھۆججەت", "𠮷田", "보고서", "ノート"},
		GBK:  {"会议纪要.txt", "档案", "目录.csv", "图1.jpg", "3楼.dwg", "1路.txt", "窦建平.pdf", "学校", "頁碼", "會議紀錄.doc", "Z109-WS·2024·Y-0001.pdf", "〔2021〕37号"},
		Big5: {"會議紀錄.txt", "公文", "通知.pdf", "檔案目錄.csv", "工作總結", "許功蓋.doc", "陳美玲"},
	} {
		for _, want := range names {
			if got := ReadName(encoded(t, want, in), ""); got.Text != want || got.Encoding != in || got.Doubtful {
				t.Errorf("ReadName(%s in %s) = %+v; want it without a doubt", want, in, got)
			}
		}
	}
}

func TestTheUsualEncodingDecidesOnlyCloseCases(t *testing.T) {
	for _, tt := range []struct {
		name      string
		in, usual NameEncoding
	}{
		{"α.txt", UTF8, UTF8}, {"目录.csv", GBK, UTF8}, {"图1.jpg", GBK, UTF8}, {"工作总结", UTF8, GBK}, {"A·1", UTF8, GBK},
		{"粗體", Big5, Big5}, {"替換", Big5, Big5}, {"会议纪要", GBK, Big5}, {"會議紀錄", Big5, GBK},
	} {
		if got := ReadName(encoded(t, tt.name, tt.in), tt.usual); got.Text != tt.name {
			t.Errorf("ReadName(%s in %s, %s) = %+v", tt.name, tt.in, tt.usual, got)
		}
	}
}

func TestAnUncertainNameIsInDoubt(t *testing.T) {
	for what, raw := range map[string]string{
		"報告書 in Shift JIS":               "\x95\xf1\x8d\x90\x8f\x91",
		"Müller in code page 437":        "M\x81ller",
		"簡報 in Big5, which is 虏厨 in GBK": encoded(t, "簡報", Big5),
	} {
		if got := ReadName(raw, ""); !got.Doubtful {
			t.Errorf("ReadName(%s) = %+v; want a doubt", what, got)
		}
	}
}

func FuzzReadName(f *testing.F) {
	f.Add("\xb7\x7c\xc4\xb3\xaa\xa1é")
	f.Fuzz(func(t *testing.T, raw string) {
		if got := ReadName(raw, GBK); got.Text != raw && !utf8.ValidString(got.Text) {
			t.Errorf("ReadName(%q) = %+v; want UTF-8 or the same bytes", raw, got)
		}
	})
}
