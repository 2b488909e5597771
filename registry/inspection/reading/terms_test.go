package reading

import (
	"io"
	"path"
	"slices"
	"testing"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

func TestTermsEndWithTheLastItem(t *testing.T) {
	const headings = "档号,题名,日期,保管期限\n"
	tenYears := []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
	for name, tt := range map[string]struct {
		rows              string
		own               []intake.Element
		formed, retention int
	}{
		"days that differ":              {"A,x,2005.3.5,10\nB,x,20051120,十年\n", nil, 2005, 10},
		"years and terms that differ":   {"A,x,2005,30年\nB,x,2020,10年\n", nil, 2020, 15},
		"one that is permanent":         {"A,x,2005,10年\nB,x,2005,永久\n", tenYears, 2005, intake.Permanent},
		"one without a term":            {"A,x,2005,10年\nB,x,2005,\n", nil, 2005, 0},
		"one without a year":            {"A,x,2005,10年\nB,x,,10年\n", nil, 2005, 0},
		"one with a term of its own":    {"A,x,2005,10年\nB,x,2005,长期\n", tenYears, 2005, 0},
		"one that starts with an event": {"A,x,2005,10年\nB,x,2005,合同终止后10年\n", tenYears, 2005, 0},
		"an event against the code":     {"Z1-WS·2003·D10-0001,x,,固定资产报废清理后5年\n", nil, 2003, 0},
		"an event for the record":       {"Z1-WS·2003·D10-0001,x,,\n", []intake.Element{{Name: "保管期限", Value: "合同终止后10年"}}, 2003, 0},
		"a period":                      {"A,x,2001.3-2004.5,10年\n", nil, 2004, 10},
		"what only the record says":     {"A,x,,\nB,x,,\n", tenYears, 2001, 10},
		"a longer term of the record":   {"A,x,2001,5年\nB,x,2001,5年\n", tenYears, 2001, 10},
		"what only the code says":       {"Z1-WS·2003·D30-0001,x,,\n", nil, 2003, 30},
		"a year of filing in the code":  {"Z1-WS·2006·D10-0001,x,20051230,10年\n", nil, 2006, 10},
	} {
		payload := files{"目录.csv": headings + tt.rows, "A.txt": "", "B.txt": ""}
		for form, all := range map[string]files{"table": payload, "": payload, "bagit": bagged(payload)} {
			p := packageOf(form, all)
			r := &p.Submission.Records[0]
			r.Metadata = tt.own
			got, err := Terms(t.Context(), r, func(path string) (io.ReadCloser, error) { return p.Open(0, path) })
			if err != nil || got.Formed != tt.formed || got.Retention != tt.retention {
				t.Errorf("%s, as %q: Terms = %+v, %v; want %d years from %d", name, form, got, err, tt.retention, tt.formed)
			}
		}
	}
}

func TestATableThatWasNotReadDoesNotPass(t *testing.T) {
	if i := inspected(t, packageOf("", files{"名单.xlsx": "PK\x03\x04 and no more"}))["X-1"]; i.Result != fournature.Open || len(i.Findings) != 1 {
		t.Errorf("X-1 = %+v; want it left to a person", i)
	}
}

func TestReportSaysHowTheCatalogueWasRead(t *testing.T) {
	items := inspected(t, packageOf("table", files{"目录.csv": "档号,题名\nZ109-WS·2024-Y-BGS-0001,通知\n", "Z109-WS·2024-Y-BGS-0001.txt": "正文"}))
	if i := items["1-12"]; i.Result != fournature.Pass || len(i.Findings) != 2 || i.Findings[0].Code != "table_read" || i.Findings[1].Code != "row_read" {
		t.Errorf("1-12 = %+v; want the headings and the first row", i)
	}
	if i := items["1-7"]; i.Result != fournature.Pass {
		t.Errorf("1-7 = %+v; want that a code of DA/T 22 passes", i)
	}
}

func TestReportNamesACatalogueThatWasNotRead(t *testing.T) {
	for name, tt := range map[string]struct {
		content      string
		named, warns bool
	}{
		"照片目录.csv": {"照片号,题名\nZP-1,会场\n", true, true},
		"表1.csv":   {"档号,题名\nA-1,通知\n", true, true},
		"实物目录.csv": {"藏品号,品名\nSW-1,奖杯\n", true, false},
		"工资.csv":   {"序号,名称,金额\n1,基本工资,20\n", false, false},
	} {
		payload := files{name: tt.content, "IMG_7.txt": "内容"}
		for _, all := range []files{payload, bagged(payload), {"a.zip": zipped(t, payload)}} {
			i := inspected(t, recognised(t, all))["1-12"]
			named := slices.ContainsFunc(i.Findings, func(f fournature.Finding) bool { return f.Code == "table_unused" && path.Base(f.Path) == name })
			if named != tt.named || (i.Result == fournature.Warn) != tt.warns || i.Result == fournature.Fail {
				t.Errorf("%s: 1-12 = %+v", name, i)
			}
		}
	}
}
