package importplan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/delivery"
)

func TestAnUncheckedVolumeWithARestrictedItemWaitsForItsOwnLeaves(t *testing.T) {
	h := newHoldings(t, lines("档号,题名,页号,密级 Z1-7-1,甲,1, Z1-7-2,乙,2,内部"), "Z1-7/封面.jpg", "Z1-7/1.jpg", "Z1-7/2.jpg", "Z1-7/3.jpg", "Z1-7/4.jpg")
	h.settings.Leaves, h.settings.AcceptPageDifferences = []*nodepb.ImportLeaves{{Before: 2, After: 1}}, true
	leaves := []string{"no_row 0 Z1-7/1.jpg", "no_row 0 Z1-7/4.jpg", "no_row 0 Z1-7/封面.jpg"}
	h.want(h.plan(), nil, append(leaves, "unchecked 2", "unchecked 3"))

	h.settings.Leaves[0].Volume = "Z1-8"
	if err := h.build(nil); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("Build with leaves of no volume: %v; want it invalid", err)
	}

	h.settings.Leaves[0].Volume = "z1-7"
	p := h.plan()
	if h.want(p, []string{"甲: Z1-7/2.jpg", "乙: Z1-7/3.jpg"}, leaves); fmt.Sprint(p.Summary().ToConfirm) != "[Z1-7=前2后1]" {
		t.Errorf("the second officer confirms %q; want the volume", p.Summary().ToConfirm)
	}
}

func TestRegisteredVolumesThatMayBeShiftedAreListed(t *testing.T) {
	h := newHoldings(t, lines("档号,题名,页号 Z1-7-1,甲,1 Z1-7-2,乙,2"), "Z1-7/1.jpg", "Z1-7/2.jpg", "Z1-7/3.jpg")
	p := h.plan()
	p.summary.Rule.ChecksVolumes = false
	if h.must(p.findUnchecked()); !p.WaitsUnchecked() {
		t.Error("a plan of release 0.5 would run on")
	}

	e := h.registerAll(p)
	h.want(e.plan(), nil, []string{"unchecked 2"})
	h.wantErased("Z1-7")
	h.settings.Leaves = []*nodepb.ImportLeaves{{Volume: "Z1-7"}}
	h.want(e.plan(), nil, nil)
	h.settings.Leaves[0].Before = 1
	h.want(e.plan(), nil, []string{"no_row 0 Z1-7/1.jpg", "changed 2", "changed 3"})
}

func TestTheLevelOfAVolumeCoversItsItems(t *testing.T) {
	for _, tt := range []struct{ name, volumes, items string }{
		{"by the code", "", "档号,题名,密级,文件名 Z1.07.1,甲,,a.pdf Z1.70.1,乙,,b.pdf Z1-7,卷,LEVEL,"},
		{"by a row above", "", "序号,题名,密级,文件名 ,卷,LEVEL, 1,甲,,a.pdf ,另卷,, 1,乙,,b.pdf"},
		{"by a row that says so", "", "类型,题名,密级,文件名 案卷,卷,LEVEL, 文件,甲,,a.pdf 案卷,另卷,, 文件,乙,,b.pdf"},
		{"by a number in the same table", "", "案卷号,件号,题名,密级,文件名 7,2,甲,,a.pdf 8,2,乙,,b.pdf 7,0,卷,LEVEL,"},
		{"by parts", "档号,题名,密级 Z1-1-007,卷,LEVEL Z2-1-007,另卷,", "全宗号,目录号,案卷号,件号,题名,文件名 Z1,1,7,1,甲,a.pdf Z2,1,7,1,乙,b.pdf"},
		{"within its fonds", "全宗号,档号,题名,密级 Z2,W-7,另卷, Z1,W-7,卷,LEVEL Z2,W-8,八卷,", "全宗号,档号,题名,文件名 Z1,W-7-1,甲,a.pdf Z2,W-8-1,乙,b.pdf"},
		{"by an ID", "ID,题名,密级,文件名 5,卷,LEVEL, 6,另卷,,", "AJID,题名,文件名 5,甲,a.pdf 6,乙,b.pdf"},
	} {
		for level, want := range map[string]string{"机密": "乙false", "内部": "甲true乙false"} {
			t.Run(tt.name+" "+level, func(t *testing.T) {
				h := newHoldings(t, lines(strings.ReplaceAll(tt.items, "LEVEL", level)), "a.pdf", "b.pdf")
				if h.settings.Match = matchPath; tt.volumes != "" {
					h.write("AJ.csv", lines(strings.ReplaceAll(tt.volumes, "LEVEL", level)))
					h.settings.Catalogues = append(h.settings.Catalogues, h.path("AJ.csv"))
				}

				p, got := h.plan(), ""
				for _, it := range slices.Concat(h.records(p)...) {
					got += fmt.Sprint(it.Title, (&delivery.Item{Metadata: it.Metadata}).Fields().Restricted)
				}
				if got != want {
					t.Errorf("waiting and restricted: %s, problems %q; want %s", got, h.problems(p), want)
				}
			})
		}
	}
}

func TestATotalThatCountsCoversChecksNothing(t *testing.T) {
	const rows = "档号,题名,页号,卷内页数,密级 Z1-7-1,甲,1,3, Z1-7-2,乙,2,3,内部 Z1-8-1,丙,1-2,"
	files := strings.Fields("Z1-7/1.jpg Z1-7/2.jpg Z1-7/3.jpg Z1-8/1.jpg Z1-8/2.jpg")
	h := newHoldings(t, lines(rows+"2,"), files...)
	h.want(h.plan(), []string{"甲: Z1-7/1.jpg", "乙: Z1-7/2.jpg Z1-7/3.jpg", "丙: Z1-8/1.jpg Z1-8/2.jpg"}, []string{"unchecked 2"})

	h = newHoldings(t, lines(rows+"3,"), append(files, "Z1-8/3.jpg")...)
	h.want(h.plan(), nil, []string{"volume 4", "unchecked 2", "unchecked 3"})
}
