package integration

import (
	"fmt"
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry/intake"
)

func TestNoPolicyAcceptsAnUnreadCatalogueInXML(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := servicetest.NewCentre(t)
	const list = `<?xml version="1.0"?><ROOT><ROW><DH>A-1</DH><MJ>内部</MJ><BGQX>永久</BGQX></ROW></ROOT>`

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
		{"of other software", "", map[string]string{"catalog.xml": "<catalog/>", "A-1.txt": "戊"}, false},
	} {
		id := c.Submitted(t, intake.Record{Title: fmt.Sprint("包", i), Form: tt.form}, tt.files)
		must(t, c.Pipeline.Inspect(t.Context(), id))

		report, err := c.Quarantine.Report(id)
		must(t, err)
		named := strings.Contains(string(report), `"catalogue_xml_unread"`)
		if state := c.State(t, id); state.OfficerOnly != tt.waits || named != tt.waits {
			t.Errorf("%s: left to an officer: %t, named in the report: %t; want %t", tt.name, state.OfficerOnly, named, tt.waits)
		}
	}
}
