package delivery

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestSpecialCatalogues(t *testing.T) {
	const (
		personnel = "干部人事档案目录\n姓名：某甲\n序号,材料名称,材料形成时间,,,页数,备注\n,,年,月,日\n一,履历材料\n1,履历表,1999,5,6,4\n2,履历表,2005,7,,4\n二、自传材料\n" +
			"四,学历材料\n4-1,学历学位材料\n1,毕业生登记表,1998,,,2\n"
		persons  = "履历表 1999-05-06,履历表 2005-07,毕业生登记表 1998"
		volumes  = "全宗号,目录号,案卷号,案卷题名,起止日期,保管期限\nZ109,1,001,卷一,1985.1-1985.12,永久\nZ109,1,002,卷二,1986,永久\n"
		contents = "案卷号,顺序号,题名,日期,页号\n1,1,甲,1985,1\n1,2,乙,1985,3-3\n2,1,丙,民国三十六年五月,1-1\n"
		inside   = "甲 1985,乙 1985,丙 1947-05"
		accounts = "序号,类别,案卷题名,卷号,起止年月,应保管期限,已保管期限\n1,会计凭证,记账凭证,7,2023.1-3,30年,1年\n2,会计凭证,记账凭证,8,2023年4至6月,30年,1年\n"
	)
	type tables = map[string]string
	for name, tt := range map[string]struct {
		tables tables
		files  string // "," separates the items, "+" their files
		want   string // their titles and dates
	}{
		"photographs": {tables{"照片目录.csv": "照片号,题名,摄影者,时间,底片号,文字说明\nZ109-ZP·2024-Y-0001,会场,甲,2024.3.5,,左二\nZ109-ZP·2024-Y-0002,会场,甲,2024.3.6,,\n"},
			"Z109-ZP·2024-Y-0001.jpg,Z109-ZP·2024-Y-0002.jpg", "会场 2024-03-05,会场 2024-03-06"},
		"groups, with captions only": {tables{"表.csv": "组号,照片号/底片号,文字说明,摄影时间\n1,1,开幕,20240305\n2,1,闭幕,20240306\n"}, "01/001.jpg,02/001.jpg", "开幕 2024-03-05,闭幕 2024-03-06"},
		"drawings": {tables{"图纸目录.csv": "序号,图纸编号,图纸名称,版次,图幅,出图日期\n1,建施-01,总平面图,A,A1,2020.5\n2,建施-01,总平面图,B,A1,2020.6\n3,结施-01,基础图,A,A2,2020.5\n"},
			"一号楼_建施-01_A.dwg,建施-01_B.dwg,结施01 基础图.dwg+结施01.pdf", "总平面图 2020-05,总平面图 2020-06,基础图 2020-05"},
		"construction":                {tables{"卷内目录.csv": "序号,文件编号,责任者,文件材料题名,日期,页次\n1,C1-01,甲,开工报告,2020,1\n2,C1-02,甲,验收记录,2021,4\n"}, "C1-01.pdf,C1-02.pdf", "开工报告 2020,验收记录 2021"},
		"recordings":                  {tables{"声像目录.csv": "编号,内容,时间,摄录者,摄录日期,光盘号\nLX-01,讲话,00:45:10,甲,2024-03-05,1\nLX-02,采访,00:03:00,甲,2024-03-06,1\n"}, "LX-01.mp4,LX-02.mp4", "讲话 2024-03-05,采访 2024-03-06"},
		"carriers do not name items":  {tables{"录音目录.csv": "序号,题名,录制时间,盘号\n1,讲话,2023,2\n2,采访,2024,1\n"}, "1.wav,2.wav", "讲话 2023,采访 2024"},
		"vouchers":                    {tables{"目录.csv": "凭证号,摘要,日期,保管期限\n记-001,购纸,2023.1,30年\n记-002,购笔,2023.4,30年\n"}, "记-001.pdf,记-002.pdf", "购纸 2023-01,购笔 2023-04"},
		"accounts":                    {tables{"会计档案移交清册.csv": accounts}, "007/001.jpg+007/002.jpg,008/001.jpg+008/002.jpg", "记账凭证 2023-01,记账凭证 2023-04"},
		"accounts by title":           {tables{"保管清册.csv": "序号,会计档案名称,起止年度,应保管期限\n1,总账,2019-2023,30年\n2,固定资产卡片,2023,固定资产报废清理后5年\n"}, "总账.pdf,固定资产卡片.pdf", "总账 2019,固定资产卡片 2023"},
		"personnel":                   {tables{"某甲.csv": personnel}, "1-1.pdf,1-2 履历表.pdf,4-1-1.pdf", persons},
		"personnel in folders":        {tables{"目录.csv": strings.Replace(personnel, "序号", "类号", 1)}, "01履历材料/1.pdf,01履历材料/2.pdf,4-1学历学位材料/1.pdf", persons},
		"several persons":             {tables{"人事档案目录.csv": "姓名,类号,序号,材料名称,材料形成时间\n甲,一,1,履历表,1999\n乙,一,1,履历表,2001\n"}, "甲/1-1.pdf,乙/1-1.pdf", "履历表 1999,履历表 2001"},
		"volumes by page":             {tables{"案卷目录.csv": volumes, "卷内目录.csv": contents}, "Z109-1-001/001.jpg+Z109-1-001/002.jpg,Z109-1-001/003.jpg,Z109-1-002/001.jpg", inside},
		"volumes by item":             {tables{"案卷目录.csv": volumes, "卷内目录.csv": contents}, "Z109-1-001-01.pdf,Z109-1-001-02.pdf,Z109-1-002-01.pdf", inside},
		"volumes in numbered folders": {tables{"案卷目录.csv": volumes, "卷内目录.csv": contents}, "第1卷/1.pdf,第1卷/2.pdf,第2卷/1.pdf", inside},
		"volumes as one document":     {tables{"案卷目录.csv": volumes, "卷内目录.csv": contents}, "Z109-1-001.pdf,Z109-1-001.pdf,Z109-1-002.pdf", inside},
	} {
		t.Run(name, func(t *testing.T) {
			files := withFiles(tt.tables, strings.FieldsFunc(tt.files, func(c rune) bool { return c == ',' || c == '+' })...)
			d, items := readItems(t, files, Options{})
			var owned, got []string
			for _, it := range items {
				if f := it.Fields(); len(it.Files) > 0 {
					owned, got = append(owned, strings.Join(it.Files, "+")), append(got, f.Title+" "+f.Date.String())
				}
			}
			if len(d.Faults) > 0 || strings.Join(owned, ",") != tt.files || strings.Join(got, ",") != tt.want {
				t.Fatalf("%s with items %q and files %q%s", d.Form, got, owned, faults(d))
			}
			for _, it := range items {
				fewer := maps.Clone(files)
				maps.DeleteFunc(fewer, func(name, _ string) bool { return slices.Contains(it.Files, name) })
				if d := read(t, fewer, Options{}); len(it.Files) > 0 && !slices.ContainsFunc(d.Faults, func(f Fault) bool { return f.Fail && f.Rule == "1-11" }) {
					t.Errorf("without %q: %s%s", it.Files, d.Form, faults(d))
				}
			}
		})
	}
	for name, tt := range map[string]struct {
		files tables
		want  string // form, items and faults
	}{
		"a missing page":         {withFiles(tables{"卷内目录.csv": contents}, "001/001.jpg", "001/003.jpg", "002/001.jpg"), "table 3 cell_page"},
		"both lists of accounts": {withFiles(tables{"会计档案移交清册.csv": accounts, "会计档案保管清册.csv": accounts}, "7.pdf", "8.pdf"), "table 2 table_two"},
		"a parts list":           {withFiles(tables{"零件明细.csv": "序号,图号,名称,数量\n1,J-1,轴,2\n2,J-2,盖,1\n"}, "J-1.dwg"), "folder 0 "},
		"a ledger":               {withFiles(tables{"明细账.csv": "日期,凭证号,摘要,金额\n2024.1.1,1,购纸,2\n2024.1.2,2,购笔,3\n"}, "1.pdf"), "folder 0 "},
		"a chart of accounts":    {withFiles(tables{"会计科目目录.csv": "编号,名称\n1,现金\n2,存款\n"}, "1.pdf"), "folder 0 "},
		"prizes":                 {withFiles(tables{"获奖名单.csv": "序号,名称,摄影者\n1,春,甲\n2,秋,乙\n"}, "1.pdf"), "folder 0 "},
		"lock files":             {withFiles(tables{"目录.csv": "档号,题名\nA-1,甲\n", ".~目录.xlsx": "\x05user"}, "A-1.doc", ".~lock.目录.csv#", "~WRL0001.tmp"), "table 1 "},
	} {
		if d := read(t, tt.files, Options{}); fmt.Sprint(d.Form, " ", d.Items, " ", codes(d)) != tt.want {
			t.Errorf("%s: %s with %d items; want %s%s", name, d.Form, d.Items, tt.want, faults(d))
		}
	}
}

func TestItemsHaveTheEventTermOfTheirVolume(t *testing.T) {
	_, items := readItems(t, map[string]string{
		"案卷目录.csv": "档号,题名,保管期限\nZ1-WS·2003·D10-001,合同,合同终止后10年\n", "卷内目录.csv": "档号,题名\nZ1-WS·2003·D10-001-1,正本\n", "Z1-WS·2003·D10-001-1.pdf": "",
	}, Options{})
	if len(items) != 2 || items[1].Fields().EventTerm != "合同终止后10年" {
		t.Errorf("items = %+v", items)
	}
}

func TestBasicRulesKeepTheItemsOfARegisteredRecord(t *testing.T) {
	files := withFiles(map[string]string{"目录.csv": "档号,题名,起止日期\nA-1,甲,2001-2003\n", "照片目录.csv": "照片号,题名\nZP-1,会场\n"}, "A-1.doc", ".~A-1.doc", "ZP-1.jpg")
	for basic, want := range map[bool]string{true: "甲[.~A-1.doc A-1.doc]", false: "会场[ZP-1.jpg]甲2001[A-1.doc]"} {
		_, items := readItems(t, files, Options{Form: FormTable, Basic: basic})
		got := ""
		for _, it := range items {
			got += fmt.Sprintf("%s%s%s", it.Fields().Title, it.Fields().Date, it.Files)
		}
		if got != want {
			t.Errorf("basic %t: %s; want %s", basic, got, want)
		}
	}
}
