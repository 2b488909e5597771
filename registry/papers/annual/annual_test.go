package annual

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
)

const filled = `登记表: dengbei-annual/1
年度: 2026
全宗号: J001
案卷数: 120
件数: 4500
电子档案件数: 3000
电子档案数据量: 12.345
数字档案室: 是
归档范围和保管期限表批准日期: 2024-05-10
备注: 另附整改情况
`

func TestParse(t *testing.T) {
	want := &Form{Year: 2026, Fonds: "J001", Volumes: 120, Items: 4500, Electronic: 3000, Megabytes: 12345, DigitalRoom: true, ScopeTable: "2024-05-10", Remarks: "另附整改情况"}
	edit := func(old, new string) string { return strings.Replace(filled, old, new, 1) }
	gbk, _ := simplifiedchinese.GBK.NewEncoder().String(filled)
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(filled)
	for _, tt := range []struct {
		name, give string
		refusal    string // part of it; empty = it is a form that says want
	}{
		{"as written", filled, ""},
		{"as a text editor on Windows saves it", "\ufeff" + strings.ReplaceAll(strings.ReplaceAll(filled, ": ", "："), "\n", "\r\n"), ""},
		{"with hints and blank lines", "# hint\n\n" + filled, ""},
		{"nothing", "", "dengbei-annual/1 is missing"},
		{"a version of a later build", edit("annual/1", "annual/2"), "this centre reads dengbei-annual/1"},
		{"a fact that the form does not ask for", filled + "职工人数: 3\n", `line 11, "职工人数: 3": is none of the form's`},
		{"a fact twice", filled + "件数: 1\n", "line 11: 件数 occurs twice"},
		{"a fact left out", edit("案卷数: 120\n", ""), "案卷数 is missing"},
		{"a fact left empty", edit("案卷数: 120", "案卷数:"), "line 4, 案卷数"},
		{"a number in words", edit("4500", "四千五"), "line 5, 件数"},
		{"a negative number", edit("4500", "-1"), "line 5, 件数"},
		{"four decimals", edit("12.345", "12.3456"), "三位小数"},
		{"neither yes nor no", edit("是", "建设中"), "yes or no"},
		{"a day that is none", edit("2024-05-10", "2024-02-30"), "day of approval"},
		{"a year that is none", edit("2026", "26"), "line 2, 年度"},
		{"more electronic items than items", edit("3000", "5000"), "correct one of the numbers"},
		{"in GBK", gbk, ""},
		{"in UTF-16", utf16, ""},
		{"as people type", strings.NewReplacer("2026", "２０２６年", "120", "120卷", "4500", "4,500", "12.345", "12.345 GB", "2024-05-10", "2024年5月10日").Replace(filled), ""},
		{"a comma that may be a decimal one", edit("12.345", "12,345"), "三位小数"},
		{"no text", "\xff\xff\xc4: 2026", "UTF-8"},
		{"a novel", filled + strings.Repeat("#\n", MaxBytes), "attachment"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Parse([]byte(tt.give))
			if tt.refusal == "" && (err != nil || !reflect.DeepEqual(got, want)) {
				t.Errorf("Parse = %+v, %v; want %+v", got, err, want)
			}
			if tt.refusal != "" && (!errors.Is(err, ErrForm) || !strings.Contains(err.Error(), tt.refusal)) {
				t.Errorf("Parse = %v; want %q", err, tt.refusal)
			}
		})
	}
	if f, err := Parse([]byte(edit("另附整改情况", "说明：另附: 整改情况"))); err != nil || f.Remarks != "说明：另附: 整改情况" {
		t.Errorf("a remark with colons = %+v, %v", f, err)
	}
	if got := string(want.Encode()); got != filled {
		t.Errorf("Encode = %q; want %q", got, filled)
	}
}

// The blank form has a place for every fact, and says what is missing until it is filled in.
func TestBlank(t *testing.T) {
	blank := string(Blank(2026))
	if _, err := Parse([]byte(blank)); !errors.Is(err, ErrForm) || !strings.Contains(err.Error(), "案卷数") {
		t.Errorf("Parse(Blank) = %v; want the first fact that is missing", err)
	}
	for _, row := range strings.Split(strings.TrimSpace(filled), "\n")[2:] {
		name, _, _ := strings.Cut(row, ":")
		blank = strings.Replace(blank, "\n"+name+":", "\n"+row, 1)
	}
	if f, err := Parse([]byte(blank)); err != nil || f.Items != 4500 || f.Year != 2026 {
		t.Errorf("Parse of the form filled in = %+v, %v", f, err)
	}
}

func TestTotals(t *testing.T) {
	var sum Totals
	sum.Add(&Form{Items: 2, DigitalRoom: true})
	sum.Add(&Form{Items: 3, Volumes: 1})
	if want := (Totals{Reports: 2, DigitalRooms: 1, Items: 5, Volumes: 1}); sum != want {
		t.Errorf("totals %+v; want %+v", sum, want)
	}
	sum.Add(&Form{Items: math.MaxUint64})
	if sum.Items != math.MaxUint64 {
		t.Errorf("an absurd number makes the sum %d", sum.Items)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(filled))
	f.Add(Blank(2026))
	f.Fuzz(func(t *testing.T, b []byte) {
		form, err := Parse(b)
		if err != nil {
			if !errors.Is(err, ErrForm) {
				t.Errorf("Parse: %v", err)
			}
			return
		}
		if again, err := Parse(form.Encode()); err != nil || !reflect.DeepEqual(again, form) {
			t.Errorf("%+v is written as %q and read as %+v, %v", form, form.Encode(), again, err)
		}
	})
}
