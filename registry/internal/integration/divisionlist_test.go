package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/divisionlist"
)

func describe(c divisionlist.Changes) string {
	var all []string
	for _, r := range c.Rows() {
		s := fmt.Sprintf("%s %s %d<%s", r.GetCode(), r.GetName(), r.GetLevel(), r.GetParent())
		if r.GetUntil() != 0 {
			s += fmt.Sprintf(" %d>%s", r.GetUntil(), r.GetSuccessor())
		}
		all = append(all, s)
	}
	return strings.Join(all, ", ")
}

func TestCompare(t *testing.T) {
	table, err := registry.BuiltinDivisions().With([]*registrypb.Division{{Code: "430181", Name: "浏阳市", Level: 3, Parent: "430000"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, list, area, want string }{
		{"codes and names keep a county under its province",
			"2025年行政区划代码\n行政区划代码,单位名称\n430000,湖南省\n430100, 长沙市\n430121,　长沙县\n430181,浏阳市\n429004,仙桃市*\n,西沙区\n注：仅供参考\n", "",
			"429004 仙桃市 3<420000, 430100 长沙市 2<430000, 430121 长沙县 3<430100"},
		{"parents by code or by name",
			"代码;名称;上级\n660000;新疆生产建设兵团;\n660100;第一师;660000\n659002;阿拉尔市;第一师\n", "",
			"659002 阿拉尔市 3<660100, 660000 新疆生产建设兵团 1<, 660100 第一师 2<660000"},
		{"statistical codes with groups and towns",
			"code,name,pcode\n11,北京市,0\n1101,市辖区,11\n110101000000,东城区,110100000000\n110101001000,东华门街道,110101\n", "",
			"110101 东城区 3<110000"},
		{"a list with history",
			"代码,一级行政区,二级行政区,名称,级别,状态,变更/弃用时间,新代码\n110101,北京市,直辖,东城区,县级,在用,,110102[1990]\n110103,北京市,直辖,崇文区,县级,弃用,2010,110101\n" +
				"441900,广东省,东莞市,东莞县,地级,变更,1988,441900\n441900,广东省,东莞市,东莞市,地级,在用,,\n430181,湖南省,长沙市,浏阳市,县级,弃用,2030,110101;441900\n", "",
			"110101 东城区 3<110000, 441900 东莞市 2<440000, 430181 浏阳市 3<430000 2030>"},
		{"a year's changes", "代码,名称,弃用时间,新代码\n430181,浏阳市,2030年,430113\n430113,浏阳区,,\n", "", "430113 浏阳区 3<430000, 430181 浏阳市 3<430000 2030>430113"},
		{"one area", "代码,名称\n4.30100E+05,长沙市\n430121,长沙县\n430200,株洲市\n", "430121", "430100 长沙市 2<430000, 430121 长沙县 3<430100"},
	} {
		c, err := divisionlist.Compare(t.Context(), table, []byte(tt.list), tt.area)
		if got := describe(c); err != nil || got != tt.want {
			t.Errorf("%s: %s, %v; want %s", tt.name, got, err, tt.want)
			continue
		}
		next, err := table.With(c.Rows())
		if err == nil {
			c, err = divisionlist.Compare(t.Context(), next, []byte(tt.list), tt.area)
		}
		if err != nil || len(c.Rows()) > 0 {
			t.Errorf("%s, imported again: %s, %v; want no change", tt.name, describe(c), err)
		}
	}
}

func TestBadListsNameTheCause(t *testing.T) {
	for list, want := range map[string]string{
		"a,b\n430100,长沙市\n":                                    "代码",
		"代码,名称\n43010,长沙市\n":                                   `row 2: "43010"`,
		"代码,名称\nO30100,长沙市\n":                                  `row 2: "O30100"`,
		"代码,名称\n,长沙市\n430121,长沙县\n":                            `row 2: "" is no code`,
		"代码,名称\n430100,\n":                                     "row 2: division 430100 has no name",
		"代码,名称\n430100,长沙市\n430100,株洲市\n":                      "row 2 and row 3",
		"代码,名称,上级代码\n430121,长沙县,430100\n":                      `parent "430100"`,
		"代码,名称,上级代码\n430121,长沙县,长沙\n":                          `named "长沙"`,
		"代码,名称,状态\n330102,上城区,弃用\n":                            "give the year",
		"代码,名称,区划代码\n430100,长沙市,430200\n":                      "columns A and C",
		"代码,名称\n" + strings.Repeat(" ", divisionlist.MaxBytes): "more than 3 MB",
	} {
		if _, err := divisionlist.Compare(t.Context(), registry.BuiltinDivisions(), []byte(list), ""); !errors.Is(err, divisionlist.ErrList) || !strings.Contains(err.Error(), want) {
			t.Errorf("Compare(%.40q): %v; want ErrList with %s", list, err, want)
		}
	}
}
