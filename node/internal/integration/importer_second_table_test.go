package integration

import (
	"strings"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
)

// planWithoutFiles makes a new plan in which rows need no files.
func (h *holdings) planWithoutFiles() {
	settings := &nodepb.ImportSettings{Folder: h.folder, Catalogues: []string{h.folder + "/目录.csv"}, WithoutFiles: true}
	planned, err := h.imports.Plan(h.ctx, &nodepb.PlanImportRequest{Id: h.id, Settings: settings})
	must(h.t, err)
	h.id = planned.GetId()
	h.planAll()
}

func TestALevelOutlastsItsCatalogue(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.put("目录.csv", "案卷档号,案卷题名,件数,年度,保管期限,密级\nZ1-1-001,卷一,1,1990,永久,机密\nZ1-1-002,卷二,1,1990,永久,内部\nZ1-1-003,卷三,2,1990,永久,\n")
	h.register()
	h.planWithoutFiles()
	h.start()
	h.run()
	h.planWithoutFiles()
	h.want("planned 2/0/1/0 classified:2") // the volumes are items, although they have no scans

	for _, step := range []struct{ table, want string }{
		{"档号,题名,密级 Z1-1-1-1,甲, Z1-1-2-1,乙, Z1-1-3-1,丙,机密 Z1-1-3-2,丁,", "planned 0/1/3/0 classified:4 gone:0 question:2 question:3"},
		{"档号,题名 Z1-1-3-1,丙 Z1-1-3-2,丁", "planned 0/1/1/0 gone:0 question:2"},
	} {
		h.forget("")
		h.id = ""
		h.put("目录.csv", strings.ReplaceAll(step.table, " ", "\n"))
		h.planWithoutFiles()
		h.want(step.want)
	}
}

func TestAListWithoutTitlesIsTakenOver(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 1)
	h.put("目录.csv", "档号,责任者\n"+holdingCode(1)+",水利局\n")
	h.plan(h.id)
	h.takeOver("1/0")
	h.wantTitle(1, "题名1号")
}

func TestAnImportedCodeIsAQuestionForAnyUnit(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 1)
	h.RealReports = true
	acceptAll(t, h.Centre)
	for n, want := range map[int]bool{1: false, 2: true} {
		wantEqual(t, "a policy accepts "+holdingCode(n), h.acceptsAlone("table", arrival{}.folder(holdingCode(n))), want)
	}
}
