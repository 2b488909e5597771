//go:build e2e

package compat

import "slices"

// correction is a change of outcomes that was meant.
type correction struct {
	releases    []string // that give the old values
	reason      string
	differences []difference

	// These stand for all the differences of a delivery that only one side takes.
	accepted []oneRow // by this tree, and refused by the releases
	refused  []oneRow // by this tree, and accepted by the releases
}

// oneRow is a delivery of one item.
type oneRow struct{ input, item string }

// acceptance returns the differences if the delivery was refused and is now registered.
func (r oneRow) acceptance() []difference {
	in := input{name: r.input}
	all := []difference{{in.subject("submit"), "exit code", "1", "0"}}
	for _, part := range []string{"submission", "item " + r.item, restoredWithAll, restoredWithFonds} {
		all = append(all, difference{in.subject(part), exists, "", "yes"})
	}

	return all
}

func (c correction) expected() []difference {
	all := slices.Clone(c.differences)
	for _, r := range c.accepted {
		all = append(all, r.acceptance()...)
	}
	for _, r := range c.refused {
		for _, d := range r.acceptance() {
			all = append(all, difference{d.subject, d.aspect, d.now, d.was})
		}
	}

	return all
}

// corrections lists how the outcomes of [TestSameOutcomes] differ from those of the releases. A difference belongs here only if the old
// outcome was wrong or incomplete. If a caller could rely on it, repair the product.
var corrections = []correction{{
	releases: []string{"0.4", "0.5"},
	reason:   "A bare number other than 10 and 30 may be a code, such as 1 for 永久. It gives a warning and no deadline.",
	accepted: []oneRow{{"CSV 保管期限:C=0", "保管期限=0"}},
	differences: []difference{
		{"CSV bare terms: item 保管期限=1", "due", "2005-12-31T23:59:59+08:00", ""},
		{"CSV bare terms: item 保管期限=1", "element 保管期限", "1年", "1"},
		{"CSV bare terms: item 保管期限=1", "retention", "1", "代码待核"},
		{"CSV bare terms: item 保管期限=25", "due", "2005-12-31T23:59:59+08:00", ""},
		{"CSV bare terms: item 保管期限=25", "element 保管期限", "25年", "25"},
		{"CSV bare terms: item 保管期限=25", "retention", "25", "代码待核"},
		{"CSV bare terms: item 保管期限=3", "due", "2005-12-31T23:59:59+08:00", ""},
		{"CSV bare terms: item 保管期限=3", "element 保管期限", "3年", "3"},
		{"CSV bare terms: item 保管期限=3", "retention", "3", "代码待核"},
		{"stated years: item 报表", "due", "1983-12-31T23:59:59+08:00", ""},
		{"stated years: item 报表", "retention", "3", "代码待核"},
		{"stated years: submission", "inspection", "MANUAL", "WARN"},
	},
}, {
	releases: []string{"0.4", "0.5"},
	reason:   "An unknown secrecy code is a question for an officer, since a unit cannot map values.",
	accepted: []oneRow{{"CSV 密级:C=0", "密级=0"}},
}, {
	releases: []string{"0.5"},
	reason:   "Release 0.5 took the codes in an integer field for years, so permanent records were due for destruction.",
	differences: []difference{
		{"FoxPro integer terms: item 保管期限=1", "due", "1981-12-31T23:59:59+08:00", ""},
		{"FoxPro integer terms: item 保管期限=1", "element 保管期限", "1年", "1"},
		{"FoxPro integer terms: item 保管期限=1", "retention", "1", "代码待核"},
		{"FoxPro 保管期限:I=-1: item 保管期限=-1", "due", "1981-12-31T23:59:59+08:00", ""},
		{"FoxPro 保管期限:I=-1: item 保管期限=-1", "element 保管期限", "1年", "-1"},
		{"FoxPro 保管期限:I=-1: item 保管期限=-1", "retention", "1", "代码待核"},
		{"FoxPro 保管期限:I=-10: item 保管期限=-10", "due", "1990-12-31T23:59:59+08:00", ""},
		{"FoxPro 保管期限:I=-10: item 保管期限=-10", "element 保管期限", "10年", "-10"},
		{"FoxPro 保管期限:I=-10: item 保管期限=-10", "retention", "10", "代码待核"},
	},
}, {
	releases: []string{"0.5"},
	reason:   "Release 0.5 refused deliveries that 0.4 accepted, for values in fields that 0.4 did not read.",
	accepted: []oneRow{
		{"FoxPro MJ:I=0", "MJ=0"},
		{"FoxPro MJ:I=3", "MJ=3"},
		{"FoxPro 保管期限:I=0", "保管期限=0"},
		{"FoxPro 年度:I=0", "年度=0"},
		{"FoxPro 年度:I=80", "年度=80"},
		{"FoxPro 日期:I=0", "日期=0"},
		{"FoxPro 页数:I=-1", "页数=-1"},
	},
}, {
	releases: []string{"0.5"},
	reason:   "A unit's restore of its own fonds gives all its records whole, as in 0.4. Release 0.5 silently left some out.",
	differences: []difference{
		{"CSV other fonds: record in its unit's fonds", exists, "", "yes"},
		{"CSV several fonds: record in its unit's fonds", "file data/J019-2810102515-002.txt", "", "9241a312"},
		{"CSV several fonds: record in its unit's fonds", "file data/目录.csv", "", "b894115b"},
	},
}, {
	releases: []string{"0.5"},
	reason:   "The print route takes file and page, as in 0.4. Release 0.5 ignored them.",
	differences: []difference{
		{"print?file=2&page=1", "pages", "500x878, 600x878, 700x878", "700x878"},
	},
}, {
	releases: []string{"0.5"},
	reason:   "ZIP files keep names that are only awkward on Windows, as in 0.4. Release 0.5 refused or replaced them.",
	differences: []difference{
		{"all names: repo dump", "file 02:00.txt", "", "8cf2a0fc"},
		{"all names: repo dump", "file 02_00~953d8f46.txt", "8cf2a0fc", ""},
		{"all names: repo dump", "file aux.txt", "", "b876d7ee"},
		{"all names: repo dump", "file aux~0857d0cb.txt", "b876d7ee", ""},
		{"all names: repo dump", "file etc./1.txt", "", "13df6933"},
		{"all names: repo dump", "file etc_~41b387a9/1.txt", "13df6933", ""},
		{"all names: repo dump", "file 何时?.txt", "", "9ebce279"},
		{"all names: repo dump", "file 何时_~a3548b12.txt", "9ebce279", ""},
		{"all names: repo dump", "file 招工\u200b通知.txt", "", "bd86182e"},
		{"all names: repo dump", "file 招工_通知~9d10d7e3.txt", "bd86182e", ""},
		{"names in two cases: pack --zip", "exit code", "1", "0"},
		{"names in two cases: package", exists, "", "yes"},
		{"reserved names: pack --zip", "exit code", "1", "0"},
		{"reserved names: package", exists, "", "yes"},
		{"reserved signs: pack --zip", "exit code", "1", "0"},
		{"reserved signs: package", exists, "", "yes"},
		{"zero-width space: pack --zip", "exit code", "1", "0"},
		{"zero-width space: package", exists, "", "yes"},
	},
}, {
	releases: []string{"0.4", "0.6"},
	reason:   "A dump in ZIP renames a file that would overwrite another on Windows.",
	differences: []difference{
		{"all names: repo dump", "file a.txt", "52e7759d", ""},
		{"all names: repo dump", "file a~18b7cb09.txt", "", "52e7759d"},
	},
}, {
	releases: []string{"0.4", "0.5", "0.6"},
	reason:   "A file with a secrecy mark, or a row that says that it is classified, is not sent without a statement. The releases only warned.",
	refused: []oneRow{
		{"secrecy mark", "1703828982"}, // its item is named after its folder
		{"CSV 是否涉密:C=是", "是否涉密=是"},
		{"FoxPro SFSM:L=T", "SFSM=T"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "An import sets a row aside until the code of its term is mapped. Release 0.4 took it for years, or did not read it.",
	differences: []difference{
		{"CSV import: item 保管期限=1", exists, "yes", ""},
		{"CSV import: run", "problem with 保管期限=1", "", "bad_value"},
		{"FoxPro import: item 保管期限=1", exists, "yes", ""},
		{"FoxPro import: run", "problem with 保管期限=1", "", "bad_value"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "120305 can be read as several dates, and release 0.4 certified a guess.",
	refused:  []oneRow{{"CSV 日期:C=120305", "日期=120305"}},
	differences: []difference{
		{"CSV import: item 日期=120305", exists, "yes", ""},
		{"CSV import: run", "problem with 日期=120305", "", "bad_value"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "1899-12-30 is how databases write an empty date.",
	differences: []difference{
		{"CSV 日期:C=1899-12-30: item 日期=1899-12-30", "date", "1899-12-30", ""},
		{"CSV 日期:C=1899-12-30: item 日期=1899-12-30", "element 日期", "1899-12-30", ""},
	},
}, {
	releases: []string{"0.4"},
	reason:   "是 under 划控 means that an item is controlled. Release 0.4 read the opposite.",
	differences: []difference{
		{"CSV 划控:C=是: item 划控=是", "element 开放利用意见", "是", "控制"},
		{"CSV 划控:C=是: item 划控=是", "opening", "OPEN", "CONTROLLED"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "A secrecy code in a FoxPro field is a question for an officer. Release 0.4 took the item for public.",
	differences: []difference{
		{"FoxPro MJ:I=0: item MJ=0", "element 密级", "", "0"},
		{"FoxPro MJ:I=0: item MJ=0", "restricted", "false", "true"},
		{"FoxPro MJ:I=0: submission", "inspection", "WARN", "PENDING"},
		{"FoxPro MJ:I=0: submission", "waits for", "", "X-1"},
		{"FoxPro MJ:I=3: item MJ=3", "element 密级", "", "3"},
		{"FoxPro MJ:I=3: item MJ=3", "restricted", "false", "true"},
		{"FoxPro MJ:I=3: submission", "inspection", "WARN", "PENDING"},
		{"FoxPro MJ:I=3: submission", "waits for", "", "X-1"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "The integer, date-time and memo fields of FoxPro are read. Release 0.4 took them for empty.",
	accepted: []oneRow{{"FoxPro 题名:M=关于调动的通知", "题名=关于调动的通知"}},
	differences: []difference{
		{"FoxPro date-times: item 日期=1980-03-05", "date", "", "1980-03-05"},
		{"FoxPro date-times: item 日期=1980-03-05", "element 日期", "", "1980-03-05"},
		{"FoxPro import: item 保管期限=30", "due", "", "2010-12-31T23:59:59+08:00"},
		{"FoxPro import: item 保管期限=30", "element 保管期限", "", "30年"},
		{"FoxPro import: item 保管期限=30", "retention", "", "30"},
		{"FoxPro import: item 备注=原件有破损", "element 备注", "", "原件有破损"},
		{"FoxPro import: item 日期=1980-03-05", "date", "", "1980-03-05"},
		{"FoxPro import: item 日期=1980-03-05", "element 日期", "", "1980-03-05"},
		{"FoxPro import: run", "problem with 目录.fpt", "no_row", ""},
		{"FoxPro integer terms: item 保管期限=1", "element 保管期限", "", "1"},
		{"FoxPro integer terms: item 保管期限=1", "retention", "", "代码待核"},
		{"FoxPro integer terms: item 保管期限=30", "due", "", "2010-12-31T23:59:59+08:00"},
		{"FoxPro integer terms: item 保管期限=30", "element 保管期限", "", "30年"},
		{"FoxPro integer terms: item 保管期限=30", "retention", "", "30"},
		{"FoxPro memos: item 备注=原件有破损", "element 备注", "", "原件有破损"},
		{"FoxPro 件号:I=0: item 件号=0", "element 件号", "", "0"},
		{"FoxPro 保管期限:I=-1: item 保管期限=-1", "element 保管期限", "", "-1"},
		{"FoxPro 保管期限:I=-1: item 保管期限=-1", "retention", "", "代码待核"},
		{"FoxPro 保管期限:I=-10: item 保管期限=-10", "element 保管期限", "", "-10"},
		{"FoxPro 保管期限:I=-10: item 保管期限=-10", "retention", "", "代码待核"},
		{"FoxPro 保管期限:I=0: item 保管期限=0", "element 保管期限", "", "0"},
		{"FoxPro 保管期限:I=0: item 保管期限=0", "retention", "", "代码待核"},
		{"FoxPro 年度:I=1980: item 年度=1980", "element 年度", "", "1980"},
		{"FoxPro 年度:I=80: item 年度=80", "element 原表年度", "", "80"},
		{"FoxPro 页数:I=-1: item 页数=-1", "element 原表页数", "", "-1"},
		{"FoxPro 页数:I=0: item 页数=0", "element 页数", "", "0"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "An imported item without 全宗号 gets the fonds in its code. Release 0.4 put it in none.",
	differences: []difference{
		{"CSV import: item 全宗号=", "fonds", "", "J019"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "An import reads lists in XML, which release 0.4 refused.",
	differences: []difference{
		{"XML list import: item 全宗号=J030", exists, "", "yes"},
		{"XML list import: plan", "exit code", "1", "0"},
		{"XML list import: run", exists, "", "yes"},
	},
}, {
	releases: []string{"0.4"},
	reason:   "The print route takes a choice of pages, which release 0.4 did not have.",
	differences: []difference{
		{"print?pages=1,3", "pages", "500x878, 600x878, 700x878", "500x878, 700x878"},
		{"print?pages=2", "pages", "500x878, 600x878, 700x878", "600x878"},
	},
}}
