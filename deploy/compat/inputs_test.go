//go:build e2e

package compat

import (
	"fmt"
	"slices"
	"testing"

	"dengbei/registry/inspection/structure/structuretest"
)

// unitFonds is the fonds of the unit that delivers the inputs.
const unitFonds = "J019"

// inputs are what [TestSameOutcomes] gives to each build.
type inputs struct {
	deliveries, imports []input
	scans               input   // an import of one item, which is printed
	folders             []input // are packed and dumped as ZIP files
}

func newInputs(t *testing.T) inputs {
	return inputs{
		deliveries: slices.Concat(packageForms(t), usualValues(t), doubtfulValues(t), namedFiles()),
		imports:    importSources(t),
		scans:      scannedItem(t),
		folders:    namedFiles(),
	}
}

func packageForms(t *testing.T) []input {
	terms := vary("保管期限", textCell, "永久", "10年")
	documents := files{{"合同.pdf", structuretest.TextPDF("甲方转让酿造配方。")}, {"通知.ofd", structuretest.TextOFD("关于调整工资的通知")}}

	rowWithoutFile := catalogued(t, csvTable, "row without a file", terms)
	rowWithoutFile.files = rowWithoutFile.files[1:]
	fileWithoutRow := catalogued(t, csvTable, "file without a row", terms)
	fileWithoutRow.files = append(fileWithoutRow.files, textFiles("附件.txt")...)
	wrongDigest := input{name: "bag with a changed file", files: textFiles("纪要.txt")}.bagged()
	wrongDigest.files[1].content = []byte("改过的正文")

	return []input{
		{name: "documents", files: documents},
		{name: "cut document", files: files{{"合同.pdf", documents[0].content[:200]}}},
		{name: "changed after signing", files: files{{"决定.pdf", changedAfterSigning(t)}}},
		{name: "empty file", files: files{{"空白.txt", nil}}},
		input{name: "wrong date", files: textFiles("简报.txt")}.with("--metadata", "日期=某日"),
		{name: "secrecy mark", files: files{{"通知.txt", []byte("机密★十年\n某县人民政府文件\n")}}},
		input{name: "stated secrecy mark", files: files{{"纪要.txt", []byte("秘密★五年\n某县人民政府文件\n")}}}.with("--statement", "已解密"),
		input{name: "open personal data", files: files{{"名单.txt", []byte("身份证号 11010519491231002X\n")}}}.with("--opening", "OPEN"),
		input{name: "stated term", files: textFiles("台账.txt")}.with("--metadata", "保管期限=10年", "--metadata", "年度=1980"),
		input{name: "stated years", files: textFiles("报表.txt")}.with("--title", "报表", "--metadata", "保管期限=3", "--metadata", "年度=1980"),
		input{name: "restricted", files: textFiles("名册.txt")}.with("--secrecy", "XZ", "--opening", "CONTROLLED"),
		input{name: "bag", files: textFiles("请示.txt", "附件/预算.txt")}.bagged(),
		input{name: "ZIP", files: textFiles("批复.txt", "附件/决算.txt")}.zipped(t),

		catalogued(t, csvTable, "in a bag", terms).bagged().withItem(),
		catalogued(t, xlsxTable, "in a ZIP", terms).zipped(t).withItem(),
		catalogued(t, foxProTable, "in a zipped bag", terms).bagged().zipped(t),
		catalogued(t, gbkTable, "in a folder", terms).withItem(),
		catalogued(t, xmlSheet, "in a folder", terms),
		catalogued(t, xmlList, "in a folder", terms),
		rowWithoutFile,
		fileWithoutRow,
		wrongDigest,
	}
}

// changedAfterSigning returns a PDF file whose signature does not hold.
func changedAfterSigning(t *testing.T) []byte {
	signed, _, err := structuretest.SignedPDF("某县劳动局")
	check(t, err)
	signed[len("%PDF-1.")]-- // the version

	return signed
}

// usualValues have many rows in one catalogue, since none should stop its delivery.
func usualValues(t *testing.T) []input {
	return []input{
		catalogued(t, csvTable, "terms", vary("保管期限", textCell,
			"永久", "Y", "30年", "30", "10", "D30", "D10", "三十年", "定期（30年）", "１０年", "1年", "5年", "长期", "短期", "合同终止后10年", "")),
		catalogued(t, csvTable, "bare terms", vary("保管期限", textCell, "1", "3", "25")),
		catalogued(t, csvTable, "dates",
			vary("日期", textCell, "1980-03-05", "1980.3.5", "1980/3/5 14:30", "1980年3月5日", "一九八〇年三月五日", "1980.3", "19800300", "1980", ""),
			vary("年度", textCell, "1980年", "一九八〇", "")),
		catalogued(t, csvTable, "secrecy", vary("密级", textCell, "公开", "非密", "普通", "无", "", "内部", "限制", "工作秘密")),
		catalogued(t, csvTable, "openings", vary("开放利用意见", textCell, "开放", "公开", "控制", "不开放", "")),
		catalogued(t, csvTable, "texts",
			vary("题名", textCell, "关于“三定”方案的批复", "甲,乙 & <丙>", "=1+1", "两行\n题名", "同上"),
			vary("文号", textCell, "劳字〔1980〕5号", "/"), vary("页数", textCell, "1", "1页"), vary("经办人", textCell, "王建国")),
		catalogued(t, csvTable, "other fonds", vary("全宗号", textCell, "19")),
		catalogued(t, csvTable, "several fonds", vary("全宗号", textCell, unitFonds, "J020", "")),
		catalogued(t, xlsxTable, "typed cells",
			vary("保管期限", integerCell, "30", "10"), vary("年度", integerCell, "1980"), vary("日期", dateCell, "1980-03-05")),
		catalogued(t, foxProTable, "plain fields",
			vary("保管期限", numberCell, "30", null), vary("日期", dateCell, "1980-03-05", null), vary("责任者", textCell, "某县劳动局", null)),
		catalogued(t, foxProTable, "integer terms", vary("保管期限", integerCell, "1", "30", null)),
		catalogued(t, foxProTable, "date-times", vary("日期", dateTimeCell, "1980-03-05", "1899-12-30", null)),
		catalogued(t, foxProTable, "memos", vary("备注", memoCell, "原件有破损", null)),
	}
}

// doubtfulValues have a delivery each, since a build may refuse it or ask about it.
func doubtfulValues(t *testing.T) (all []input) {
	add := func(format tableFormat, heading string, kind cellKind, values ...string) {
		for _, value := range values {
			all = append(all, catalogued(t, format, fmt.Sprintf("%s:%c=%s", heading, kind, value), vary(heading, kind, value)))
		}
	}

	add(csvTable, "保管期限", textCell, "0", "待定")
	add(csvTable, "日期", textCell, "120305", "3/5/1980", "1899-12-30", "民国三十六年五月")
	add(csvTable, "密级", textCell, "0", "商业秘密", "秘密")
	add(csvTable, "是否涉密", textCell, "否", "是")
	add(csvTable, "划控", textCell, "是")
	add(xlsxTable, "是否开放", logicalCell, "T")

	add(foxProTable, "MJ", integerCell, "0", "3", null)
	add(foxProTable, "SFSM", logicalCell, "T", "F", null)
	add(foxProTable, "保管期限", integerCell, "0", "-1", "-10")
	add(foxProTable, "年度", integerCell, "1980", "0", "80")
	add(foxProTable, "日期", integerCell, "0")
	add(foxProTable, "页数", integerCell, "0", "-1")
	add(foxProTable, "件号", integerCell, "0")
	add(foxProTable, "题名", memoCell, "关于调动的通知")

	return all
}

func namedFiles() []input {
	return []input{
		{name: "usual names", files: textFiles("关于 招工（1980）.txt", "100%#1&2.txt", "𠮷田/café.txt", "-1.txt"), getsItem: true},
		{name: "zero-width space", files: textFiles("招工\u200b通知.txt")},
		{name: "reserved signs", files: textFiles("02:00.txt", "何时?.txt"), getsItem: true},
		{name: "reserved names", files: textFiles("aux.txt", "etc./1.txt")},
		{name: "names in two cases", files: textFiles("A.txt", "a.txt")},
	}
}

// importSources can mix usual and doubtful values, since an import judges each row by itself.
func importSources(t *testing.T) []input {
	return []input{
		catalogued(t, csvTable, "import",
			vary("保管期限", textCell, "永久", "30", "10年", "长期", "1"), vary("日期", textCell, "1980.3.5", "120305", ""),
			vary("密级", textCell, "公开", "内部", "秘密", "0"), vary("全宗号", textCell, "J030", "")),
		catalogued(t, xlsxTable, "import", vary("日期", dateCell, "1980-03-05"), vary("全宗号", textCell, "J030")),
		catalogued(t, xmlList, "import", vary("全宗号", textCell, "J030")),
		catalogued(t, foxProTable, "import",
			vary("保管期限", integerCell, null, "30", "1"), vary("日期", dateTimeCell, null, "1980-03-05"),
			vary("备注", memoCell, null, "原件有破损"), vary("全宗号", textCell, "J030")),
	}
}

// scannedItem has three pages, which differ in width.
func scannedItem(t *testing.T) input {
	in := catalogued(t, csvTable, "scans", vary("全宗号", textCell, "J030"))
	in.files = in.files[1:]
	for i, s := range []scan{500, 600, 700} {
		in.files = append(in.files, file{fmt.Sprintf("%s/%03d.png", in.entries[0].code, i+1), s.encode(t)})
	}

	return in
}
