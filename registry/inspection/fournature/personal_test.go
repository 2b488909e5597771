package fournature

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestPersonalNumbersAsTheyAreWritten(t *testing.T) {
	for kind, numbers := range map[string][]string{
		identityNumber: {
			"330106550312041", "330106 550312 041", "330106-550312-041", "330106 55 03 12 041", "330106001231001", "330106960229001",
			"11010519491231002X", "110105 19491231 002x", "110105-19491231-002X", "110105 1949 12 31 002X", "110105 1949 1231 002X",
			"1101 0519 4912 3100 2X", "110105 19491231 002 X", "110105 - 19491231 - 002X", "110105\u00a019491231\u00a0002×", "110105—19491231—002X",
		},
		bankCard: {"6222021234567890128", "6222 0212 3456 7890 128", "6200-0000-0000-0005", "6200  0000  0000  0005"},
		"":       {"138 0013 8000", "138-0013-8000"}, // masked, and no obstacle to opening
	} {
		for _, number := range numbers {
			wide := strings.Map(func(r rune) rune {
				if r == ' ' {
					return '\u3000'
				} else if r <= '~' {
					return r - '!' + '！'
				}
				return r
			}, number)
			for _, around := range []string{"%s", "关于某甲（%s）１９９５年退休的批复", "12 %s 1995年", "%s.pdf", "某甲-%s-正面", "甲,%[1]s,乙,%[1]s", "%[1]s %[1]s"} {
				for _, written := range []string{number, wide} {
					text := fmt.Sprintf(around, written)
					if got, found := MaskPersonal(text); !found || got != fmt.Sprintf(around, "****") || personal(text) != kind {
						t.Errorf("%q is masked as %q, and has the kind %q; want %q", text, got, personal(text), kind)
					}
				}
			}
		}
	}
}

func TestIdentityNumbersAreMaskedByTheirShape(t *testing.T) {
	for number, kind := range map[string]string{
		"110105194912310021":   identityNumber, // a wrong check digit
		"110105 19491231 0021": identityNumber,
		"１１０１０５１９４９１２３１００２１": identityNumber,
		"33010220050607001X":      identityNumber,
		"110105194912310000":      identityNumber, // as a spreadsheet keeps it
		"330102200506070000":      identityNumber,
		"110,105,194,912,310,000": identityNumber,
		"1.1010519491231E+17":     identityNumber,
		"1.101051949123e+17":      identityNumber,
		"1.10105194912310000E17":  identityNumber,
		"1.10105E+17":             "", // masked, but the inspection does not fail for what may be a measurement
		"3.30106550312041E+14":    "",
		"330102202305150002":      "", // or the number of a case
		"330102-20230515-0002":    "",
	} {
		text := "某甲（" + number + "）1995年退休"
		if got, found := MaskPersonal(text); !found || got != "某甲（****）1995年退休" || personal(text) != kind {
			t.Errorf("%q is masked as %q, and has the kind %q; want %q", text, got, personal(text), kind)
		}
	}

	for _, text := range []string{"身份证号330102202305150002", "身份证号：1101051949123100", "身份证1101051949123100211", "身份证号110105194913310021"} {
		if got, _ := MaskPersonal(text); strings.ContainsAny(got, "0123456789") || personal(text) != identityNumber {
			t.Errorf("%q is masked as %q, and has the kind %q", text, got, personal(text))
		}
	}

	for _, text := range []string{"91330100002489012X", "113301000024890123", "990105194912310021", "6.02214E+23", "9.46073E+17", "1,200,000", "身份证办理流水号2019010100000012"} {
		if got, found := MaskPersonal(text); found {
			t.Errorf("%q is masked as %q", text, got)
		}
	}
}

func TestLabelsSayWhatANumberIs(t *testing.T) {
	for text, want := range map[string]string{
		"身份证号：3 3 0 1 0 6 5 5 0 3 1 2 0 4 1。": "身份证号：****。",
		"身份证号11010519\n491231002X，":           "身份证号****，",
		"某甲，编号330106550312041":                "某甲，编号****",
		"ID330106550312041":                   "ID****",
		"文号12，某甲330106550312041":              "文号12，某甲****",
		"电话：13800138000":                      "电话：****",
		"ＴＥＬ 138-1995-0001":                   "ＴＥＬ ****",
		"+86 13800138000":                     "+86 ****",
		"执照持有人某甲330106550312041":              "执照持有人某甲****",
		"卡号6222021234567890127":               "卡号****",
		"注册号330106550312041":                  "",
		"注册号\n甲商店,330106600123455":            "",
		"档号：330106-550312-041":                "",
		"13010200001":                         "",
		"138-1995-0001":                       "",
		"J019-330106-550312-041":              "",
		"330106-550312-041-2":                 "",
		"330106551312041":                     "",
		"330106550229041":                     "",
		"990106550312041":                     "",
		"0.330106550312041":                   "",
		"3301065503120411":                    "",
		"9f330106550312041":                   "",
		"330106\t550312\t041":                 "",
		"7 330106 550312 041 25 3":            "",
		"1200 6200 0000 0000 0005":            "",
	} {
		if got, found := MaskPersonal(text); got != cmp.Or(want, text) || found != (want != "") {
			t.Errorf("MaskPersonal(%q) = %q, %t; want %q", text, got, found, cmp.Or(want, text))
		}
	}
}

func TestCodesAndDatesAreNoPersonalNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 5000 {
		place, year, month, day, serial := []int{330102, 620102, 130102}[i%3], 1950+r.IntN(80), 1+r.IntN(12), 1+r.IntN(28), r.IntN(10000)
		for _, text := range []string{
			fmt.Sprintf("%d-%d-%06d-%d", place, year, serial, i%10), fmt.Sprintf("%d-%d-%06d-%d-%04d", place, year, serial, i%10, day),
			fmt.Sprintf("%03d-%d-%04d", i%1000, year, serial), fmt.Sprintf("J%03d-WS·%d-D30-%04d-%03d", i%1000, year, serial, day),
			fmt.Sprintf("%04d-%d-%04d-%04d", 6200+i%100, year, month, serial), fmt.Sprintf("浙政发〔%d〕%d号", year, serial),
			fmt.Sprintf("%d-%02d-%02d 08:30:00", year, month, day), fmt.Sprintf("%d%02[2]d%02[3]d-%[1]d%02[2]d%02[3]d", year, month, day),
			fmt.Sprintf("%d%02d%02d%07d", year, month, day, serial), fmt.Sprintf("%d%02d%02d%03d", year, month, day, i%1000),
			fmt.Sprintf("%d0000%05d", place, serial), fmt.Sprintf("%x", sha256.Sum224([]byte{byte(i)})),
		} {
			if got, found := MaskPersonal(text); found {
				t.Fatalf("%q is masked as %q", text, got)
			}
		}
	}
}
