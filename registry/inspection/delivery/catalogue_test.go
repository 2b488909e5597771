package delivery

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// readItems returns a delivery and its items.
func readItems(t *testing.T, files map[string]string, opt Options) (d *Delivery, items []Item) {
	t.Helper()
	opt.Item = func(it *Item) error {
		items = append(items, *it)
		return nil
	}
	return read(t, files, opt), items
}

// withFiles adds files without content.
func withFiles(files map[string]string, names ...string) map[string]string {
	for _, name := range names {
		files[name] = ""
	}
	return files
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func fullWidth(s string) string {
	return strings.Map(func(c rune) rune {
		if c > ' ' && c <= '~' {
			return c - '!' + '！'
		}
		return c
	}, s)
}

// habits writes one catalogue of four items as some office might, and returns the files of the delivery and what each item has to be read as.
func habits(t *testing.T, r *rand.Rand, classified bool) (files map[string]string, want []Fields, owned [][]string) {
	columns := [][]string{
		{"序号", "顺序号", "序 号"}, {"档号", "档案编号", "*档号", "档　号（必填）"}, {"文号", "文件字号", "发文字号"}, {"责任者", "责任人", "责任者*"},
		{"题名", "正题名", "文件名称", "文件\n标题"}, {"日期", "成文时间", "日期(YYYYMMDD)"}, {"保管期限", "期限", "保管期限＊"},
		{"密级", "密级*", "保密等级", "密级及保密期限"}, {"页数", "页 数"}, {"库位", "备注"},
	}
	var headings []string
	for _, c := range columns {
		headings = append(headings, pick(r, c...))
	}
	rows := pick(r, nil, [][]string{{"归档文件目录"}, nil}, [][]string{{"卷内文件目录"}, {"全宗号", "Z109", "年度", "2024"}}, [][]string{{"单位：示例局　年度：2024"}})
	rows = append(rows, headings)
	if r.IntN(3) == 0 { // headings in two rows
		upper, lower := slices.Clone(headings), slices.Repeat([]string{pick(r, "", mergedUp)}, len(headings))
		upper[2], upper[3], upper[6], upper[7] = "来源", "", "鉴定情况", ""
		lower[2], lower[3], lower[6], lower[7] = headings[2], headings[3], headings[6], headings[7]
		rows = append(rows[:len(rows)-1], upper, lower)
	}
	layout := pick(r, []string{"@.pdf"}, []string{"@-001.jpg", "@-002.jpg"}, []string{"PDF/@.pdf", "TIF/@/001.tif"}, []string{"原文/@ 正文.ofd"},
		[]string{"Z109/WS·2024·D30/#/001.jpg"}, []string{"@/@.pdf", "@/@_001.jpg"}, []string{"@001.jpg"})
	around, secret := pick(r, "", "移交/", "甲/乙/"), r.IntN(4)
	files = map[string]string{}
	for n := range 4 {
		f := Fields{Title: fmt.Sprint("关于第", n+1, "项工作的通知, \"甲\""), Code: fmt.Sprintf("Z109-WS·2024·D30-%04d", n+1), Author: "示例局办公室",
			Date: typed.Date{Year: 2024, Month: 3, Day: 5}, Year: 2024, Fonds: "Z109", Retention: 30}
		if n != 2 {
			f.Number = fmt.Sprintf("示办〔2024〕%d号", n+1)
		}
		author, term := f.Author, pick(r, "30年", "30", "三十年", "定期（30年）", "D30", "３０ 年")
		if n > 0 && rows[len(rows)-1][0] == fmt.Sprint(n) {
			author, term = pick(r, author, "同上", "〃", mergedUp), pick(r, term, mergedUp)
		}
		level := pick(r, "公开", "非密", "/", "", "普通", "无")
		if classified && n == secret {
			level = pick(r, "机密", "秘密★10年", "絕密", "机 密", "JM", "涉密", "★机密级")
		}
		rows = append(rows, []string{
			fmt.Sprint(n + 1), pick(r, f.Code, fullWidth(f.Code), strings.ReplaceAll(f.Code, "·", "•"), " "+strings.ReplaceAll(f.Code, "-", " -")),
			pick(r, f.Number+"", f.Number+" ", map[bool]string{true: "/", false: f.Number}[f.Number == ""]), author, f.Title,
			pick(r, "20240305", "2024.3.5", "2024/3/5 0:00", "2024年3月5日", "二〇二四年三月五日", fullWidth("2024-03-05"), "45356", dateCell+"2024-03-05"),
			term, level, pick(r, "2", "2页", "2.00"), "",
		})
		if n == 1 && r.IntN(3) == 0 {
			rows = append(rows, []string{"小计", "", "", "", "", "", "", "", "4"}, headings)
		}
		var own []string
		for _, name := range layout {
			own = append(own, around+strings.NewReplacer("@", f.Code, "#", f.Code[len(f.Code)-4:]).Replace(name))
		}
		slices.Sort(own)
		files, want, owned = withFiles(files, own...), append(want, f), append(owned, own)
	}
	rows = append(rows, pick(r, nil, [][]string{{"5"}, {"6"}})...)
	rows = append(rows, pick(r, nil, [][]string{{"合计", "", "", "", "", "", "", "", "8"}}, [][]string{{"", "", "", "", "共4件"}})...)
	rows = append(rows, pick(r, nil, [][]string{nil, {"填表人：", "", "审核人：", "", "", "填表日期：2025年1月6日"}}, [][]string{{"注：1.每件一行"}, {"2.不得留空"}})...)
	b := book{{Name: "目录", Rows: rows}}
	b = append(b, pick(r, nil, book{{Name: "填表说明", Rows: [][]string{{"字段", "说明"}, {"档号", "按规则"}, {"密级", "公开、秘密、机密、绝密"}, {"题名", "照原文"}}}},
		book{{Name: "Sheet9", Hidden: true, Rows: [][]string{{"密级"}, {"公开"}, {"秘密"}, {"机密"}, {"绝密"}}}})...)
	format := pick(r, formats...)
	files[around+pick(r, "归档文件目录", "移交清单", "目录/2024", "表1")+format.extension] = format.save(t, b)
	t.Logf("%s: %q, files %q", format.name, rows, slices.Sorted(maps.Keys(files)))
	return files, want, owned
}

func TestOneCatalogueInAnyHabits(t *testing.T) {
	for seed := range uint64(100) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			files, want, owned := habits(t, rand.New(rand.NewPCG(seed, 22)), false)
			d, items := readItems(t, files, Options{})
			if d.Form != FormTable || len(d.Faults) > 0 || len(items) != len(want) {
				t.Fatalf("%s with %d items%s", d.Form, len(items), faults(d))
			}
			for n := range items {
				if got := items[n].Fields(); got != want[n] || !slices.Equal(items[n].Files, owned[n]) || value(items[n].Metadata, "页数") != "2" {
					t.Errorf("item %d = %+v with %q; want %+v with %q", n, got, items[n].Files, want[n], owned[n])
				}
			}
			if found, err := Secrecy(t.Context(), tree(files), nil); err != nil || len(found) > 0 {
				t.Errorf("Secrecy = %v, %v; want nothing", found, err)
			}
			files, _, _ = habits(t, rand.New(rand.NewPCG(seed, 22)), true)
			if found, err := Classified(t.Context(), tree(files), nil); err != nil || len(found) != 1 || !found[0].Bars() {
				t.Errorf("with a classified row: Classified = %v, %v", found, err)
			}
			if d := read(t, files, Options{}); codes(d) != "item_classified!" || strings.Contains(fmt.Sprint(d.Notes), "通知") {
				t.Errorf("with a classified row: %s, notes %v", codes(d), d.Notes)
			}
		})
	}
}

func TestWhichTableIsTheCatalogue(t *testing.T) {
	const two = "档号,题名\nA-1,甲\nA-2,乙\n"
	for name, tt := range map[string]struct {
		files map[string]string
		want  string // form, items and faults
	}{
		"in a subfolder, with a file missing": {withFiles(map[string]string{"资料/表.csv": two}, "原文/A-1.pdf"), "table 2 cell_content!"},
		"named as one, with all missing":      {map[string]string{"移交清单.csv": two, "a.pdf": ""}, "table 2 cell_content! table_file_unlisted"},
		"a list of goods":                     {map[string]string{"政府采购目录.csv": "序号,名称,单价\n1,纸,20\n", "1.pdf": ""}, "folder 0 "},
		"a register of loans":                 {map[string]string{"借阅登记.csv": two, "通知.pdf": ""}, "folder 0 "},
		"a text about catalogues":             {map[string]string{"目录.txt": "第一章 总则\n第二章 档号\n", "通知.pdf": ""}, "folder 0 "},
		"an old catalogue that is a record":   {map[string]string{"目录.csv": "档号,题名,文件名\nB-1,旧目录,2019归档文件目录.csv\n", "2019归档文件目录.csv": two}, "table 1 "},
		"a record by its code":                {map[string]string{"目录.csv": "档号,题名\nB-1,旧目录\n", "B-1.csv": two}, "table 1 "},
		"a copy":                              {withFiles(map[string]string{"目录.csv": two, "目录 - 副本.csv": two}, "A-1.pdf", "A-2.pdf"), "table 2 table_two!"},
		"one for each box":                    {withFiles(map[string]string{"1/目录.csv": "件号,题名\n1,甲\n", "2/目录.csv": "件号,题名\n1,甲\n"}, "1/001.pdf", "2/001.pdf"), "table 2 "},
		"beside what a Mac leaves":            {withFiles(map[string]string{"目录.csv": two, "._目录.csv": "\x00\x05"}, "A-1.pdf", "A-2.pdf"), "table 2 "},
		"an unrelated XML file":               {map[string]string{"公文交换说明.xml": "<a>b</a>", "通知.pdf": ""}, "folder 0 "},
		"a heading that may be the term":      {map[string]string{"目录.csv": "档号,题名,存放年限\nA-1,甲,永久\n", "A-1.pdf": ""}, "table 1 column_doubtful"},
		"entries on a hidden sheet": {map[string]string{"A-1.pdf": "", "目录.xls": saveXLS(t, append(oneSheet("档号|题名", "A-1|甲"),
			Sheet{Name: "旧", Hidden: true, Rows: oneSheet("档号|题名", "A-2|乙")[0].Rows}))}, "table 1 sheet_hidden"},
		"XLS under the name of XLSX": {map[string]string{"A-1.pdf": "", "目录.xlsx": saveXLS(t, oneSheet("档号|题名", "A-1|甲"))}, "table 1 table_misnamed"},
	} {
		d := read(t, tt.files, Options{})
		if got := fmt.Sprint(d.Form, " ", d.Items, " ", codes(d)); got != tt.want {
			t.Errorf("%s: %s; want %s%s", name, got, tt.want, faults(d))
		}
		if name == "a copy" && !(strings.Contains(faults(d), "目录.csv") && strings.Contains(faults(d), "副本.csv")) {
			t.Errorf("the message does not name both:%s", faults(d))
		}
	}
}

func TestRowsAndTheirFiles(t *testing.T) {
	for name, tt := range map[string]struct {
		catalogue string
		files     []string
		want      string // the files of each row, and the faults
	}{
		"the longer code wins":             {"档号,题名\nA-1,x\nA-1-2,x\n", []string{"A-1-2.pdf", "A-1-001.jpg"}, "[A-1-001.jpg][A-1-2.pdf]"},
		"a code is no part of another":     {"档号,题名\nA-1,x\n", []string{"A-10.pdf"}, "[]cell_content! table_file_unlisted"},
		"other signs in the names":         {"档号,题名\nZ1-WS·2024·Y-0001,x\n", []string{"07_z1_ws.2024.y_1.PDF"}, "[07_z1_ws.2024.y_1.PDF]"},
		"the last part of the code":        {"档号,题名\nZ1-2024-0001,x\n", []string{"0001.pdf"}, "[0001.pdf]"},
		"a page of another item":           {"档号,题名\nZ1-001,x\nZ1-002,x\n", []string{"Z1-001/001.jpg", "Z1-009/002.jpg"}, "[Z1-001/001.jpg][]cell_content! table_file_unlisted"},
		"the pages of a volume":            {"档号,题名,页号\nZ1-7-1,x,1\nZ1-7-2,x,3-3\n", []string{"Z1-7/P001.jpg", "Z1-7/P002.jpg", "Z1-7/P003.jpg"}, "[Z1-7/P001.jpg Z1-7/P002.jpg][Z1-7/P003.jpg]"},
		"pages that look like items":       {"档号,题名,页号\nZ1-7-1,x,1\nZ1-7-2,x,3-3\n", []string{"Z1-7/001.jpg", "Z1-7/002.jpg", "Z1-7/003.jpg"}, "[Z1-7/001.jpg Z1-7/002.jpg][Z1-7/003.jpg]"},
		"numbers without zeros":            {"件号,题名\n1,甲\n2,乙\n", []string{"0001.pdf"}, "[0001.pdf][]cell_unmatched!"},
		"numbers in boxes":                 {"盒号,件号,题名\n1,1,甲\n2,1,乙\n", []string{"01/001.pdf", "02/001.pdf"}, "[01/001.pdf][02/001.pdf]"},
		"titles":                           {"题名,日期\n关于甲的通知,2024\n", []string{"关于甲的通知.pdf"}, "[关于甲的通知.pdf]"},
		"a name without its zeros":         {"题名,文件名\nx,1\n", []string{"0001.pdf"}, "[0001.pdf]"},
		"a path on the sender's disk":      {"题名,文件名\nx,D:\\扫描\\原文\\a.pdf\n", []string{"原文/a.pdf", "别的/a.pdf"}, "[原文/a.pdf]table_file_unlisted"},
		"one file for two such paths":      {"题名,文件名\nx,D:\\1\\a.pdf\ny,D:\\2\\a.pdf\n", []string{"1/a.pdf"}, "[1/a.pdf][]cell_file!"},
		"a folder":                         {"题名,文件名\nx,原文\\甲\n", []string{"原文/甲/1.jpg", "原文/甲/2.jpg"}, "[原文/甲/1.jpg 原文/甲/2.jpg]"},
		"several names":                    {"题名,文件名\nx,a.pdf、b.pdf；c.pdf\n", []string{"a.pdf", "b.pdf"}, "[a.pdf b.pdf]cell_file!"},
		"a name, and scans by code":        {"档号,题名,文件名\nA-1,x,a.pdf\n", []string{"a.pdf", "TIF/A-1.tif"}, "[TIF/A-1.tif a.pdf]"},
		"a row for each file":              {"档号,题名,文件名\nA-1,x,a.pdf\nA-1,x,b.pdf\n", []string{"a.pdf", "b.pdf"}, "[a.pdf b.pdf]"},
		"a cell too many":                  {"档号,题名,备注\nA-1,x,\nA-2,x,y,\n", []string{"A-1.pdf", "A-2.pdf"}, "[A-1.pdf][A-2.pdf]row_overlong"},
		"a separator at the end of rows":   {"档号,题名\nA-1,x,\nA-2,x,\nA-3,x,\n", []string{"A-1.pdf", "A-2.pdf", "A-3.pdf"}, "[A-1.pdf][A-2.pdf][A-3.pdf]"},
		"sections":                         {"档号,题名,页数\n一、办公室\nA-1,x\n", []string{"A-1.pdf"}, "[A-1.pdf]"},
		"empty rows at the end of a page":  {"序号,档号,题名\n1,A-1,x\n2\n3,A-2,x\n", []string{"A-1.pdf", "A-2.pdf"}, "[A-1.pdf][A-2.pdf]"},
		"a remark that looks like a label": {"责任者,题名,备注\n甲,通知,年度：2024\n", []string{"通知.pdf"}, "[通知.pdf]"},
		"a name that two files have":       {"题名,文件名\nx,a.pdf\n", []string{"1/a.pdf", "2/a.pdf"}, "[]cell_file! table_file_unlisted"},
	} {
		d, items := readItems(t, withFiles(map[string]string{"目录.csv": tt.catalogue}, tt.files...), Options{})
		got := ""
		for _, it := range items {
			got += fmt.Sprint(it.Files)
		}
		if got += codes(d); got != tt.want {
			t.Errorf("%s: %s; want %s", name, got, tt.want)
		}
	}
}

func TestNotesSayHowACatalogueWasRead(t *testing.T) {
	d := read(t, map[string]string{"目录.csv": "归档文件目录\n保管期限：10年\n序号,档案号,题名,库位\n1,A-1,说明,东\n2\n3\n合计,1\n填表人：甲\n", "A-1.pdf": ""}, Options{})
	var got []string
	for _, note := range d.Notes {
		got = append(got, note.Text(LangEn))
	}
	want := []string{
		"the headings are in row 3; entries read: 1. Columns: A 序号 → 顺序号; B 档案号 → 档号; C 题名",
		"columns that are not known keep their headings: D 库位",
		"skipped as titles or captions: rows 1-2",
		"skipped for having no code, title, number, date or file: rows 5-6",
		"skipped as totals: rows 7",
		"skipped as signatures, notes or examples: rows 8",
		"row 4 was read as: 档号 A-1; 题名 说明; 保管期限 10年 (files: 1)",
	}
	if !slices.Equal(got, want) || len(d.Faults) > 0 {
		t.Errorf("notes:\n%s%s", strings.Join(got, "\n"), faults(d))
	}
}

func TestFieldsOfACatalogueByItself(t *testing.T) {
	_, items := readItems(t, map[string]string{"1998.csv": "全宗号,案卷号,档号,题名,年度,保管期限,密级,开放状态\nJ1,7,J1-7-1,甲,1998年,长期,商业秘密,延期开放\nJ1,7,J1-7-2,乙,1998,永久,,开放\n"},
		Options{Form: FormCatalogue, Listed: true})
	want := []Fields{
		{Title: "甲", Code: "J1-7-1", Year: 1998, Fonds: "J1", Volume: "7", Retention: typed.Long, Opening: intake.OpeningControlled, TradeSecret: true, Restricted: true},
		{Title: "乙", Code: "J1-7-2", Year: 1998, Fonds: "J1", Volume: "7", Retention: typed.Permanent, Opening: intake.OpeningOpen},
	}
	if len(items) != 2 || items[0].Fields() != want[0] || items[1].Fields() != want[1] {
		t.Errorf("items = %+v; want %+v", items, want)
	}
}

func TestSecrecyOfEveryTable(t *testing.T) {
	secret := oneSheet("名称|密级*", "甲|机密")
	workbook := saveXLSX(t, secret)
	for name, tt := range map[string]struct{ file, content, want string }{
		"a workbook called a PDF":     {"a/扫描.pdf", workbook, "secrecy_cell"},
		"XLS without an extension":    {"附件", saveXLS(t, secret), "secrecy_cell"},
		"XML that describes":          {"目录.xml", saveXML(t, secret), "secrecy_cell"},
		"dBASE":                       {"a.dbf", saveDBase(t, oneSheet("TM|MJ", "甲|JM")), "secrecy_cell"},
		"a hidden sheet":              {"a.xlsx", saveXLSX(t, append(oneSheet("a"), Sheet{Name: "b", Hidden: true, Rows: secret[0].Rows})), "secrecy_cell"},
		"headings far down":           {"a.csv", strings.Repeat("x,y\n", 500) + "名称,保密等级\n甲,秘密\n", "secrecy_cell"},
		"a question":                  {"a.csv", "名称,是否涉密\n甲,是\n", "secrecy_cell"},
		"a label above the table":     {"a.csv", "单位：甲  密级：机密\n名称,数量\n", "secrecy_cell"},
		"a label and its value":       {"a.csv", "密级,,绝密\n", "secrecy_cell"},
		"one item of each level":      {"a.csv", "题名,密级\n甲,秘密\n乙,机密\n丙,绝密\n", "secrecy_cell"},
		"a mark under no heading":     {"a.csv", "名称,等级\n甲,机密\n", "secrecy_cell"},
		"half a workbook":             {"a.xlsx", workbook[:len(workbook)/2], "secrecy_table_unread"},
		"a damaged one, renamed":      {"a.dat", withSheet(t, "<worksheet>"), "secrecy_table_unread"},
		"an unknown encoding":         {"a.csv", "a,b\n\xff\xff,c\n", "secrecy_table_unread"},
		"trade secrets":               {"a.csv", "名称,密级\n甲,商业秘密\n乙,不涉及国家秘密\n", ""},
		"repeated headings":           {"a.csv", "题名,秘密等级\n甲,公开\n题名,秘密等级\n乙,非密\n", ""},
		"levels to choose from":       {"a.csv", "密级,公开,秘密,机密,绝密\n", ""},
		"prose":                       {"a.txt", "确定密级，应当慎重\n属于机密，应当标明\n", ""},
		"a document that is no table": {"a.docx", zipOfParts(t, map[string]string{"word/document.xml": ""}), ""},
	} {
		found, err := Secrecy(t.Context(), tree(map[string]string{tt.file: tt.content}), nil)
		d := &Delivery{Faults: found}
		if checkTexts(t, d); err != nil || codes(d) != tt.want {
			t.Errorf("%s: %s, %v; want %s", name, codes(d), err, tt.want)
		}
	}
}

// The file only claims to be large: all of it is searched, and none of it held.
func TestSecrecyOfALargeText(t *testing.T) {
	for last, want := range map[string]string{"1,公开": "", "1,机密": "secrecy_table_unread"} {
		in := tree(map[string]string{"a.csv": strings.Repeat("1,2\n", 300_000) + last})
		in.Files[0].SizeBytes = MaxTableBytes + 1
		if found, err := Secrecy(t.Context(), in, nil); err != nil || codes(&Delivery{Faults: found}) != want {
			t.Errorf("ending in %s: %v, %v; want %q", last, found, err, want)
		}
	}
}
