package integration

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry/intake"
)

func TestNoPolicyAcceptsAnUnreadCatalogue(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := servicetest.NewCentre(t)
	const list = `<?xml version="1.0"?><ROOT><ROW><DH>A-1</DH><MJ>内部</MJ><BGQX>永久</BGQX></ROW></ROOT>`
	const workbook = `<?xml version="1.0"?><Workbook xmlns="urn:schemas-microsoft-com:office:spreadsheet"><Worksheet Name="S"><Table>
		<Row><Cell><Data>档号</Data></Cell><Cell><Data>题名</Data></Cell><Cell><Data>保管期限</Data></Cell></Row>
		<Row><Cell><Data>A-9</Data></Cell><Cell><Data>通知</Data></Cell><Cell><Data>永久</Data></Cell></Row></Table></Worksheet></Workbook>`
	inUTF16 := func(text string) string {
		encoded, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		must(t, err)
		return encoded
	}

	for i, tt := range []struct {
		name, form string
		files      map[string]string
		waits      bool
	}{
		{"in a folder", "", map[string]string{"卷内目录.xml": list, "A-1.txt": "甲"}, true},
		{"in a subfolder", "", map[string]string{"1990/案卷目录.XML": list, "1990/A-1.txt": "乙"}, true},
		{"in a bag", "bagit", bagOf(map[string]string{"案卷目录.xml": list, "A-1.txt": "丙"}), true},
		{"beside a table", "table", map[string]string{"案卷目录.xml": list, "目录.csv": "档号,题名\nA-2,通知\n", "A-2.txt": "丁"}, true},
		{"as a file of an item", "table", map[string]string{"A-3/卷内目录.xml": list, "目录.csv": "档号,题名\nA-3,导出样例\n"}, false},
		{"under another name", "", map[string]string{"data.xml": list, "A-1.txt": "己"}, true},
		{"in UTF-16", "", map[string]string{"data.xml": inUTF16(list), "A-1.txt": "庚"}, true},
		{"in GBK", "", map[string]string{"a/b/export.xml": "<d><ROW><\xb5\xb5\xba\xc5>A-1</\xb5\xb5\xba\xc5><\xc3\xdc\xbc\xb6/></ROW></d>", "A-1.txt": "辛"}, true},
		{"in JSON", "bagit", bagOf(map[string]string{"data.json": "\uFEFF" + `[{"档号":"A-1","保管期限":"永久"}]`, "A-1.txt": "壬"}), true},
		{"in a table that leads to no file", "", map[string]string{"表1.csv": "档号,题名,保管期限\nA-9,通知,永久\n", "1.txt": "癸"}, true},
		{"in a text", "", map[string]string{"export.txt": "档号\t题名\t密级\nA-9\t通知\t内部\n", "1.txt": "子"}, true},
		{"in a spreadsheet in XML", "", map[string]string{"data.xml": workbook, "1.txt": "丑"}, true},
		{"of one file", "", map[string]string{"meta.xml": "<m><题名>配方</题名><密级>商业秘密</密级></m>", "1.txt": "卯"}, true},
		{"in a table of titles", "", map[string]string{"表1.csv": "题名,责任者,密级\n通知,某局,公开\n配方,某厂,商业秘密\n", "1.txt": "辰"}, true},
		{"in a table without labels", "", map[string]string{"表1.csv": "档号,题名\nA-9,通知\n", "1.txt": "寅"}, false},
		{"of other software", "", map[string]string{"catalog.xml": "<catalog/>", "A-1.txt": "戊"}, false},
	} {
		id := c.Submitted(t, intake.Record{Title: fmt.Sprint("包", i), Form: tt.form}, tt.files)
		must(t, c.Pipeline.Inspect(t.Context(), id))

		report, err := c.Quarantine.Report(id)
		must(t, err)
		named := strings.Contains(string(report), `"catalogue_unread"`)
		if state := c.State(t, id); state.OfficerOnly != tt.waits || named != tt.waits {
			t.Errorf("%s: left to an officer: %t, named in the report: %t; want %t", tt.name, state.OfficerOnly, named, tt.waits)
		}
	}
}
