package registry

import (
	"maps"
	"testing"

	"dengbei/registry/registrypb"
)

func testFondsName(fonds, name string) *registrypb.NameFonds {
	return &registrypb.NameFonds{Authority: shangcheng, Fonds: fonds, Name: name}
}

func TestEachCentreNamesItsOwnFonds(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.want("without a number", ErrMalformed, started, testFondsName("", "劳动局"))
	l.want("of two lines", ErrMalformed, started, testFondsName("J001", "劳动\n局"))
	l.done(cmd(started, testFondsName("J001", "劳动局")), cmd(started, testFondsName("J001", "人事局")), cmd(started, testFondsName("J002", "")))

	if got := must(l.s.FondsNames(shangcheng))(t); !maps.Equal(got, map[string]string{"J001": "人事局", "J002": ""}) {
		t.Errorf("the names are %v; want the newest of each fonds", got)
	}
	if got := must(l.s.FondsNames(wenzhou))(t); len(got) > 0 {
		t.Errorf("another centre has the names %v; want none", got)
	}
}
