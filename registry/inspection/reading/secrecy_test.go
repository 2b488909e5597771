package reading

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/xuri/excelize/v2"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// workbook writes sheets, given as a name and comma-separated rows by turns.
func workbook(t *testing.T, sheets ...string) string {
	f := excelize.NewFile()
	defer f.Close()
	for sheet := range slices.Chunk(sheets, 2) {
		_, err := f.NewSheet(sheet[0])
		must(t, err)
		for n, line := range strings.Split(sheet[1], "\n") {
			cells := strings.Split(line, ",")
			must(t, f.SetSheetRow(sheet[0], fmt.Sprint("A", n+1), &cells))
		}
	}
	b, err := f.WriteToBuffer()
	must(t, err)
	return b.String()
}

// secrecyFindings returns the refusals and questions about files, each with its place, and checks that the gate and the items agree with
// them.
func secrecyFindings(t *testing.T, p fournature.Package) (found []string) {
	t.Helper()
	items, refused := inspected(t, p), false
	for _, i := range []fournature.ItemResult{items["X-1"], items["X-2"]} {
		for _, f := range i.Findings {
			if f.Result == fournature.Warn {
				continue
			}
			words := []string{string(f.Result), f.Path}
			for _, name := range []string{"member", "sheet", "cell", "element", "line", "mark", "count"} {
				if v := f.Params[name]; v != "" {
					if words = append(words, v); !strings.Contains(f.Message.Zh, v) || !strings.Contains(f.Message.En, v) {
						t.Errorf("%+v does not name its %s", f, name)
					}
				}
			}
			found, refused = append(found, strings.Join(words, " ")), refused || f.Result == fournature.Fail
			if !i.Blocking {
				t.Errorf("%s does not block with %+v", i.ID, f)
			}
		}
	}
	var rule *intake.RuleError
	if err := Bar(t.Context(), p.Submission, p.Open); refused != (errors.As(err, &rule) && rule.Rule == intake.RuleSecrecy) {
		t.Errorf("Bar = %v with the findings %q", err, found)
	}
	return found
}

func TestDeclarationsAndQuestions(t *testing.T) {
	listed := func(catalogue string) files {
		return files{"目录.csv": catalogue, "A-1.txt": "正文", "A-2.txt": "正文"}
	}
	const entries = "<目录><文件><档号>A-1</档号><密级>%s</密级></文件>\n<文件><档号>B-9</档号><密级>秘密</密级></文件></目录>"
	register := workbook(t, "一", "文号,密级\n1,公开", "第三季度", "文号,单位,密级\n1,甲,公开\n2,乙,秘密\n3,丙,机密★10年")
	for name, tt := range map[string]struct {
		all  files
		want string
	}{
		"a row of a delivered file": {listed("档号,题名,密级\nA-1,甲,公开\nA-2,乙,机密"), "FAIL 目录.csv C3"},
		"a ticked box":              {listed("档号,题名,密级\nA-1,甲,□公开 ☑秘密\nA-2,乙,"), "FAIL 目录.csv C2"},
		"a ditto mark":              {listed("档号,题名,密级\nB-9,甲,秘密\nA-1,乙,同上\nA-2,丙,公开"), "FAIL 目录.csv C3"},
		"a row without a file":      {listed("档号,题名,密级\nA-1,甲,公开\nA-2,乙,公开\nB-9,丙,机密"), "MANUAL 目录.csv C4 机密"},
		"a former level":            {listed("档号,题名,原密级,密级\nA-1,甲,机密,公开\nA-2,乙,,公开"), "MANUAL 目录.csv C2 原密级:机密"},
		"one in a hint":             {listed("档号,题名,密级（原）\nA-1,甲,机密\nA-2,乙,"), "MANUAL 目录.csv C2 机密"},
		"days of declassification":  {listed("档号,题名,密级,解密日期\nA-1,甲,机密,2015\nA-2,乙,机密,2016"), "MANUAL 目录.csv C2 机密; MANUAL 目录.csv C3 机密"},
		"an example with a code":    {listed("档号,题名,密级\nA-1,示例：通知,秘密\nA-2,乙,公开"), "MANUAL 目录.csv C2 秘密"},
		"a mark above the headings": {listed("密级：机密\n档号,题名\nA-1,甲\nA-2,乙"), "MANUAL 目录.csv A1 机密"},
		"unticked boxes":            {listed("档号,题名,密级\nA-1,甲,秘密□ 内部□ 公开☑\nA-2,乙,□秘密 □机密"), ""},
		"callers' wishes":           {listed("档号,题名,是否保密\nA-1,甲,是\nA-2,乙,否"), "MANUAL 目录.csv C2 是否保密:是"},
		"a register":                {files{"登记.xlsx": register}, "MANUAL 登记.xlsx 第三季度 C3 秘密; MANUAL 登记.xlsx 第三季度 C4 机密★10年"},
		"one in archives": {files{"a.zip": zipped(t, files{"b.zip": zipped(t, files{"c.xlsx": workbook(t, "表", "甲\n分布表（机密）")})}), "d.txt": "正文"},
			"MANUAL a.zip b.zip/c.xlsx 表 A2 机密"},
		"one in an EEP":            {files{"a.eep": encapsulate("公开", "b.xlsx", workbook(t, "表", "文号,密级\n1,秘密"))}, "MANUAL a.eep/b.xlsx 表 B2 秘密"},
		"item metadata":            {files{"1/元数据.xml": "<a><密级>机密</密级></a>"}, "FAIL 1/元数据.xml 密级"},
		"declassified metadata":    {files{"1/元数据.xml": "<a>\n<密级>机密</密级>\n<b><解密日期>2015</解密日期></b></a>"}, "MANUAL 1/元数据.xml 2 机密"},
		"a code in other XML":      {files{"公文交换记录.xml": "<a><MJ>JM</MJ></a>"}, "MANUAL 公文交换记录.xml MJ MJ:JM"},
		"an entry with its folder": {files{"a/总目录.xml": fmt.Sprintf(entries, "机密"), "a/A-1/b.txt": "正文"}, "FAIL a/总目录.xml 密级"},
		"an entry without":         {files{"a/总目录.xml": fmt.Sprintf(entries, "公开"), "a/A-1/b.txt": "正文"}, "MANUAL a/总目录.xml 2 秘密"},
	} {
		for _, p := range []fournature.Package{packageOf("", tt.all), recognised(t, tt.all)} {
			got := strings.Join(secrecyFindings(t, p), "; ")
			if strings.HasPrefix(got, "FAIL") { // questions no longer matter
				got, _, _ = strings.Cut(got, "; MANUAL")
			}
			if got != tt.want {
				t.Errorf("%s as %q: %s; want %s", name, p.Submission.Records[0].Form, got, tt.want)
			}
		}
	}
}

func TestAFormerLevelInTheDescriptionIsAQuestion(t *testing.T) {
	p := packageOf("", files{"a.txt": "正文"})
	p.Submission.Records[0].Metadata = []intake.Element{{Name: "原密级", Value: "机密"}}
	if got := secrecyFindings(t, p); !slices.Equal(got, []string{"MANUAL  原密级:机密"}) {
		t.Errorf("findings = %q", got)
	}
}

func TestALongColumnHidesNoOtherLevel(t *testing.T) {
	got := secrecyFindings(t, packageOf("", files{"a.xlsx": workbook(t, "表", "工单,是否保密"+strings.Repeat("\n1,是", 500)+"\n2,绝密")}))
	if len(got) != 12 || got[10] != "MANUAL a.xlsx 表 B502 是否保密:绝密" || got[11] != "MANUAL a.xlsx 490" {
		t.Errorf("findings = %q; want ten of the column, the other level, and a count of the rest", got)
	}
}

func TestEveryFileKeepsAQuestion(t *testing.T) {
	all := files{}
	for n := range fournature.MaxFindings + 10 {
		all[fmt.Sprintf("%04d.csv", n)] = "文号,密级\n1,JM\n2,MM\n3,UM"
	}
	got := secrecyFindings(t, packageOf("", all))
	if last := got[len(got)-2:]; len(got) > fournature.MaxFindings+2*len(all) || !slices.Equal(last, []string{"MANUAL 1009.csv B2 密级:JM", "MANUAL 1009.csv 2"}) {
		t.Errorf("%d findings, ending in %q", len(got), last)
	}
	for _, f := range got {
		delete(all, strings.Fields(f)[1])
	}
	if len(all) > 0 {
		t.Errorf("%d files have no question", len(all))
	}
}
