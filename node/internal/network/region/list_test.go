package region

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"dengbei/node/rpc"
	"dengbei/registry"
)

func TestParseList(t *testing.T) {
	lines, err := parseList("\ufeff# 温州\r\n330302 鹿城区：温州市、３３００００\r\n\n龙湾区\n330304: # 待定\n")
	if got, want := fmt.Sprint(lines), "[{2 330302 鹿城区 [温州市 330000]} {4  龙湾区 []} {5 330304  []}]"; got != want || err != nil {
		t.Errorf("parseList = %s, %v; want %s", got, err, want)
	}

	lines, err = parseList("330302鹿城区\r\"330303\",\"龙湾区\"")
	if got, want := fmt.Sprint(lines), "[{1 330302 鹿城区 []} {2 330303 龙湾区 []}]"; got != want || err != nil {
		t.Errorf("parseList = %s, %v; want %s", got, err, want)
	}

	for list, want := range map[string]string{
		" \n# nothing\n":           "names no centre",
		"330302\n330303 330304":    "line 2",
		"鹿城区 龙湾区":                  "line 1",
		": 330300":                 "line 1",
		"330302:1 2 3 4 5 6 7 8 9": "line 1",

		strings.Repeat("330302\n", registry.MaxRegionCentres+1): "too long",
		strings.Repeat("#", maxListBytes+1):                     "too long",
	} {
		if _, err := parseList(list); !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("parseList(%.30q) = %v; want ErrInvalid with %q", list, err, want)
		}
	}
}

func FuzzList(f *testing.F) {
	f.Add("330302 鹿城区: 330300，浙江省 # x\n龙湾区")
	f.Fuzz(func(t *testing.T, list string) {
		lines, _ := parseList(list)
		for _, l := range lines {
			if l.code+l.name == "" || len(l.holders) > registry.MaxRegionHolders {
				t.Errorf("parseList(%q) has the line %v", list, l)
			}
		}
	})
}
