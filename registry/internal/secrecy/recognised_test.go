package secrecy

import "testing"

func TestRecognisedRows(t *testing.T) {
	for text, want := range map[string]string{
		"密　機":             "机密",
		"年十★密機":           "机密★十年",
		"密機：級密":           "机密",
		"密機極":             "机密",
		"密绝":              "绝密",
		"加密機":             "",
		"编号：0655密级：绝密共3页": "绝密",
		"2\t宋伟玉\t审核\t姜锦磊\t机密文件":            "",
		"2\t宋伟玉\t审核\t姜锦磊\t机密":              "机密",
		"0012\t机密文件\t特急\t第1页":              "机密",
		"序号\t姓名\t事由\t密级\n2\t宋伟玉\t审核\t机密文件": "机密",
	} {
		if got := Recognised(text); got != want {
			t.Errorf("Recognised(%q) = %q; want %q", text, got, want)
		}
	}
}
