package integration

import (
	"os"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/internal/host/areacode"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func divisionCodes(divisions []registry.Division) string {
	var all []string
	for _, d := range divisions {
		all = append(all, d.Code)
	}
	return strings.Join(all, " ")
}

// sampledDivisions returns every 23rd division of the country, or all of them in a long run.
func sampledDivisions() []registry.Division {
	all := areacode.Country().All()
	if os.Getenv(chunktest.EnvLong) == "1" {
		return all
	}

	var sample []registry.Division
	for i := 0; i < len(all); i += 23 {
		sample = append(sample, all[i])
	}
	return sample
}

// The built-in table wins over the list, so a difference would hide the newer name.
func TestCountryIsTheList(t *testing.T) {
	list, err := os.ReadFile("../host/areacode/divisions.txt")
	must(t, err)

	listed := 0
	for line := range strings.Lines(string(list)) {
		if f := append(strings.Fields(line), ""); f[0] != "#" {
			listed++
			if d, err := areacode.Country().Of(f[0]); err != nil || !d.InUse() || d.Name != f[1] || d.Parent != f[2] {
				t.Errorf("%q is %+v, %v", line, d, err)
			}
		}
	}
	levels := map[registry.Level]int{}
	for _, d := range areacode.Country().All() {
		if d.InUse() {
			levels[d.Level]++
		}
	}
	if listed != 3213 || levels[registry.LevelProvince] != 34 || levels[registry.LevelCity] != 333 || levels[registry.LevelCounty] != 2846 {
		t.Errorf("%d are listed, and in use by level are %v; want 34 provinces, 333 cities and 2846 counties", listed, levels)
	}
}

func TestEveryDivisionCanFoundAndBeInvited(t *testing.T) {
	founded, err := registry.FoundingDivisions("430121", "长沙县", "430100", "长沙市")
	if err != nil {
		t.Fatal(err)
	}
	network, err := registry.BuiltinDivisions().With(founded)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range sampledDivisions() {
		if !d.InUse() {
			continue
		}
		name, parent, parentName := areacode.Entry(registry.BuiltinDivisions(), d.Code)
		founding, errFound := registry.FoundingDivisions(d.Code, name, parent, parentName)
		name, parent, parentName = areacode.Entry(network, d.Code)
		invited, errInvite := network.Entry(d.Code, name, parent, parentName)
		if errFound != nil || errInvite != nil {
			t.Fatalf("%s: founding: %v; invitation: %v", areacode.Country().Place(d.Code), errFound, errInvite)
		}
		for before, rows := range map[*registry.DivisionTable][]*registrypb.Division{registry.BuiltinDivisions(): founding, network: invited} {
			after, err := before.With(rows)
			if err != nil {
				t.Fatal(err)
			}
			if got, _ := after.Of(d.Code); got != d || after.Place(d.Code) != areacode.Country().Place(d.Code) {
				t.Errorf("%s is entered as %s: %+v", areacode.Country().Place(d.Code), after.Place(d.Code), got)
			}
		}
	}
}

func TestNetworksOwnRowsStay(t *testing.T) {
	own, err := registry.BuiltinDivisions().With([]*registrypb.Division{{Code: "430181", Name: "浏阳市", Level: 3, Parent: "430000"}})
	if err != nil {
		t.Fatal(err)
	}
	if whole := areacode.Beside(own); whole.FullName("430181") != "湖南省浏阳市" || whole.FullName("430121") != "湖南省长沙市长沙县" {
		t.Errorf("the table has %s and %s", whole.Place("430181"), whole.Place("430121"))
	}
}

func TestFind(t *testing.T) {
	for text, want := range map[string]string{
		"430121": "430121", "４３０１２１": "430121", "长沙县": "430121", "湖南 长沙县": "430121", "湖南长沙长沙县": "430121", "长沙市": "430100",
		"朝阳区": "110105 220104", "北京朝阳区": "110105", "长春市朝阳区": "220104", "西城区": "110102", "仙桃市": "429004", "新疆石河子市": "659001",
		"东莞市": "441900", "北京市": "110000", "": "", "下城区": "", "330103": "", "湖北省长沙县": "", "长沙": "",
	} {
		if named, _ := areacode.Find(text); divisionCodes(named) != want {
			t.Errorf("Find(%q) names %q; want %q", text, divisionCodes(named), want)
		}
	}
	for text, want := range map[string]string{"长沙": "430100 430121", "浏阳县": "430181", "神农架": "429021", "": ""} {
		if _, similar := areacode.Find(text); divisionCodes(similar) != want {
			t.Errorf("%q resembles %q; want %q", text, divisionCodes(similar), want)
		}
	}
	for _, d := range sampledDivisions() {
		if !d.InUse() || testing.Short() {
			continue
		}
		if named, _ := areacode.Find(areacode.Country().FullName(d.Code)); divisionCodes(named) != d.Code {
			t.Errorf("%s names %q", areacode.Country().Place(d.Code), divisionCodes(named))
		}
	}
}
