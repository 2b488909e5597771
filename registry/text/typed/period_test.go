package typed

import "testing"

func TestDatesOfTheRepublic(t *testing.T) {
	for give, want := range map[string]string{
		"民国三十六年五月": "1947-05", "中華民國卅六年十二月廿五日": "1947-12-25", "民国元年元月": "1912-01", "民36.5.1": "1947-05-01", "民国 ３６ 年 5 月": "1947-05",
		"民国36年（1947）5月": "1947-05", "1947年(民国三十六年)": "1947", "民国二十年腊月初八": "1931", "民国十年春": "1921", "民国三十五年至三十六年": "1946",
		"民国36年(1948)": "", "民国0年": "", "民国1947年": "", "民国36年13月": "", "民国": "",
	} {
		if got, ok := ParseDate(give); got.String() != want || ok != (want != "") {
			t.Errorf("ParseDate(%s) = %s, %t; want %s", give, got, ok, want)
		}
	}
	if got, _ := ParseYear("民国三十六年度"); got != 1947 {
		t.Errorf("ParseYear = %d; want 1947", got)
	}
}

func TestPeriodsEndInTheirLastYear(t *testing.T) {
	for give, want := range map[string]int{
		"2019-2023": 2023, "1985.1—1986.12": 1986, "2023年1至3月": 2023, "2023.11.1-2.28": 2024, "2023-01-01～2024-12-31": 2024, "20230101-20231231": 2023,
		"2023年3月5日-7日": 2023, "民国35年至36年": 1947, "2023-01-12": 0, "2023-2019": 0, "2019至今": 0,
	} {
		if _, got, _ := ParsePeriod(give); got != want {
			t.Errorf("ParsePeriod(%s) ends in %d; want %d", give, got, want)
		}
	}
}

func TestTermsThatStartWithAnEvent(t *testing.T) {
	for _, give := range []string{"合同终止后10年", "固定资产报废清理后保管五年", "10年（结案后）", "自竣工验收之日起30年", "合同期+5年", "至设备报废", "退休后两年", AfterEvent.String()} {
		if got, ok := ParseTerm(give); got != AfterEvent || !ok {
			t.Errorf("ParseTerm(%s) = %d, %t; want AfterEvent", give, got, ok)
		}
	}
	if got, ok := ParseTerm("以后再定"); ok {
		t.Errorf("ParseTerm(以后再定) = %d", got)
	}
}
