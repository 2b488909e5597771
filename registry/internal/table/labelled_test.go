package table

import (
	"strings"
	"testing"
)

var listSamples = []struct {
	name, text string
	want       bool
}{
	{"rows", `<ROOT><WS><DH>A-1</DH><MJ>内部</MJ></WS><WS><DH>A-2</DH><MJ/></WS></ROOT>`, true},
	{"one row", `<ROOT><ROW><DH>A-1</DH><BGQX>永久</BGQX></ROW></ROOT>`, true},
	{"attributes", `<xml xmlns:z="z"><data><z:r TM="甲" BGQX="Y"/><z:r TM="乙" BGQX="D30"/></data></xml>`, true},
	{"named fields", `<d><r><f name="档号">A-1</f><f name="密级">内部</f></r><r><f name="档号">A-2</f><f name="密级" value=""/></r></d>`, true},
	{"a term for all", `<案卷 保管期限="永久"><文件><档号>A-1</档号></文件><文件><档号>A-2</档号></文件></案卷>`, true},
	{"a DTD", `<!DOCTYPE d SYSTEM "d.dtd"><d><ROW><DH>A-1</DH><BGQX>永久</BGQX></ROW></d>`, true},
	{"cut off", `<d><r><文件名>a.pdf</文件名><密级>内部</密级></r><r><文件名>b.pdf</文件名><密级/></r><r><文件`, true},
	{"one item's metadata", `<元数据><文件实体><档号>A-1</档号><题名>甲</题名><保管期限>永久</保管期限><文档><文件名>a</文件名></文档><文档><文件名>b</文件名></文档></文件实体></元数据>`, true},
	{"an array", `[{"档号": "A-1", "密级": "内部"}]`, true},
	{"a page of results", `{"total": 2, "rows": [{"title": "甲", "bgqx": 30}, {"title": "乙", "bgqx": null}, {"ti`, true},
	{"behind a comment", "// 导出\n" + `[{"档号": "A-1", "密级": "内部"}]`, true},
	{"JSON Lines", "{\"dh\":\"A-1\",\"mj\":1}\n{\"dh\":\"A-2\",\"mj\":0}\n", true},
	{"a file's metadata", `<元数据><文件名>1.pdf</文件名><保管期限>永久</保管期限><密级/></元数据>`, true},
	{"a restricted file", `<元数据><文件名>1.pdf</文件名><密级>内部</密级></元数据>`, true},
	{"a trade secret by its title", `<元数据><题名>配方</题名><密级>商业秘密</密级></元数据>`, true},
	{"a trade secret by a flag", `{"题名": "配方", "商业秘密": "是"}`, true},
	{"titles with levels", `<d><r><题名>甲</题名><密级>公开</密级></r><r><题名>乙</题名><密级>内部</密级></r></d>`, true},
	{"headings in the first row", `<t><r><c>档号</c><c>密级</c></r><r><c>A-1</c><c>内部</c></r></t>`, true},
	{"headings in an array", `{"columns": ["档号", "题名", "保管期限"], "data": [["A-1", "甲", "永久"]]}`, true},

	{"a public document", `<公文><标题>通知</标题><密级>公开</密级><商业秘密>否</商业秘密><文件名>a.pdf</文件名></公文>`, false},
	{"headings without labels", `<t><r><c>档号</c><c>题名</c></r><r><c>A-1</c><c>甲</c></r></t>`, false},
	{"a contract", `<合同><题名>租赁合同</题名><期限>10年</期限><附件><文件名>1.pdf</文件名></附件></合同>`, false},
	{"a list without labels", `<d><ROW><DH>A-1</DH><TM>甲</TM></ROW><ROW><DH>A-2</DH><TM>乙</TM></ROW></d>`, false},
	{"an invoice", `<EInvoice><Date>2024-03-05</Date><Item><名称>纸</名称><期限>30</期限></Item><Item><名称>笔</名称><期限>30</期限></Item></EInvoice>`, false},
	{"an official document", `<公文><密级和保密期限/><标题>通知</标题><附件><标题>甲</标题><文件名>a</文件名></附件><附件><标题>乙</标题><文件名>b</文件名></附件></公文>`, false},
	{"parcels of land", `<d><ROW><DH>12</DH><MJ>86.5</MJ></ROW><ROW><DH>13</DH><MJ>120</MJ></ROW></d>`, false},
	{"a schema", `{"columns": [{"name": "dh", "type": "text"}, {"name": "dh"}, {"name": "mj", "type": "text"}]}`, false},
	{"deep nesting", strings.Repeat("[", 100_000), false},
}

func TestAListOfLabelledItemsIsKnownByItsNames(t *testing.T) {
	for _, tt := range listSamples {
		if got := Names(nil).ListsLabelledItems(t.Context(), []byte(tt.text)); got != tt.want {
			t.Errorf("%s: %t; want %t", tt.name, got, tt.want)
		}
	}
}

func FuzzListsLabelledItems(f *testing.F) {
	for _, tt := range listSamples {
		f.Add([]byte(tt.text))
	}
	f.Fuzz(func(t *testing.T, head []byte) { Names(nil).ListsLabelledItems(t.Context(), head) })
}
