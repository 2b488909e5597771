package registry

import (
	"errors"
	"fmt"
	"testing"

	"dengbei/registry/registrypb"
)

func row(code, name string, level Level, parent string) *registrypb.Division {
	return Division{Code: code, Name: name, Level: level, Parent: parent}.Row()
}

func testDivisionChange(sequence uint64, rows ...*registrypb.Division) *registrypb.ChangeDivisions {
	c := &registrypb.ChangeDivisions{Sequence: sequence, Rows: rows, By: hangzhou}
	c.Signature = sayAs(hangzhou, DivisionsStatement(testOrigin, c))
	return c
}

func testConsent(t testing.TB, s *State, code string) *registrypb.ConsentDivisions {
	stored := s.DivisionState()
	statement := DivisionConsentStatement(testOrigin, MemberID(must(s.Member(code))(t)), stored)
	return &registrypb.ConsentDivisions{Sequence: stored.GetSequence(), Code: code, Signature: sayAs(code, statement)}
}

func TestParentsComeFromTheTable(t *testing.T) {
	table := must(BuiltinDivisions().With([]*registrypb.Division{
		row("110101", "东城区", LevelCounty, "110000"), row("110102", "西城区", LevelCounty, "110000"),
		row("430100", "长沙市", LevelCity, "430000"), row("430121", "长沙县", LevelCounty, "430100"), row("430181", "浏阳市", LevelCounty, "430000"),
		row("441900", "东莞市", LevelCity, "440000"),
		row("660000", "新疆生产建设兵团", LevelProvince, ""), row("660100", "第一师", LevelCity, "660000"), row("659002", "阿拉尔市", LevelCounty, "660100"),
	}))(t)
	for _, tt := range []struct{ code, name, city, above, notAbove string }{
		{"110101", "北京市东城区", "110000", "110000", "110100"},
		{"430121", "湖南省长沙市长沙县", "430100", "430100", "430181"},
		{"430181", "湖南省浏阳市", "430181", "430000", "430100"},
		{"441900", "广东省东莞市", "441900", "440000", "441900"},
		{"659002", "新疆生产建设兵团第一师阿拉尔市", "660100", "660000", "650000"},
		{"330103", "浙江省杭州市下城区", "330100", "330000", ""},
	} {
		if name, city := table.FullName(tt.code), table.City(tt.code); name != tt.name || city != tt.city {
			t.Errorf("%s is %s in city %s; want %s in %s", tt.code, name, city, tt.name, tt.city)
		}
		if !table.Supervises(tt.above, tt.code) || table.Supervises(tt.notAbove, tt.code) {
			t.Errorf("%s lies at %s; want it below %s, and not below %q", tt.code, table.Place(tt.code), tt.above, tt.notAbove)
		}
	}
	if got := fmt.Sprint(must(table.Area("430100"))(t)); got != "[430100 430121]" {
		t.Errorf("area of 430100 = %s; want it without the county that is directly under the province", got)
	}
}

func TestInconsistentDivisionsAreRefused(t *testing.T) {
	for name, rows := range map[string][]*registrypb.Division{
		"unknown parent":        {row("430121", "长沙县", LevelCounty, "430100")},
		"no parent":             {row("430121", "长沙县", LevelCounty, "")},
		"a city in a county":    {row("430100", "长沙市", LevelCity, shangcheng)},
		"a cycle":               {row("430100", "甲", LevelCity, "430200"), row("430200", "乙", LevelCity, "430100")},
		"a code twice":          {row("430100", "甲", LevelCity, "430000"), row("430100", "乙", LevelCity, "430000")},
		"a name like a path":    {row("430100", "甲 / 430200 乙", LevelCity, "430000")},
		"its own successor":     {{Code: "430100", Name: "甲", Level: 2, Parent: "430000", Successor: "430100"}},
		"an unknown successor":  {{Code: "430100", Name: "甲", Level: 2, Parent: "430000", Successor: "430200"}},
		"a level beyond a byte": {{Code: "430100", Name: "甲", Level: 258, Parent: "430000"}},
	} {
		if _, err := BuiltinDivisions().With(rows); !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrUnknownCode) {
			t.Errorf("%s: %v; want a refusal", name, err)
		}
	}
}

func TestMovingMembersNeedsTheirConsent(t *testing.T) {
	l := newLog(t, testNetwork()...)
	want := func(what string, kind any, reject Reject, moved bool) {
		t.Helper()
		r := l.apply(cmd(started, kind))[0]
		if got := l.s.Divisions().Supervises("330200", shangcheng); r.Reject != reject || got != moved {
			t.Fatalf("%s: %v, moved %t; want %v, moved %t", what, r.Reject, got, reject, moved)
		}
	}
	move := []*registrypb.Division{row(shangcheng, "上城区", LevelCounty, "330200"), {Code: wenzhou, Name: "温州市", Level: 2, Parent: "330000", Successor: "330200"}}
	unsigned := testDivisionChange(1, move...)
	unsigned.By, unsigned.Signature = wenzhou, sayAs(wenzhou, DivisionsStatement(testOrigin, unsigned))
	want("a change by a centre without the CA", unsigned, RejectSignature, false)
	want("a change", testDivisionChange(1, move...), RejectNone, false)
	want("its repeat", testDivisionChange(1, move...), RejectNone, false)
	want("consent of a centre that is not moved", testConsent(t, l.s, hangzhou), RejectMalformed, false)
	other := testConsent(t, l.s, wenzhou)
	other.Code = shangcheng
	want("consent with another centre's key", other, RejectSignature, false)
	stale := testConsent(t, l.s, shangcheng)
	want("the first consent", stale, RejectNone, false)
	want("a new name meanwhile", testDivisionChange(2, row(shangcheng, "新城区", LevelCounty, hangzhou)), RejectNone, false)
	if got := l.s.Divisions().Name(shangcheng); got != "新城区" {
		t.Errorf("name = %s; want the new one, which needs no consent", got)
	}
	want("the first change again", testDivisionChange(1, move...), RejectMalformed, false)
	want("consent from before the new name", stale, RejectMalformed, false)
	want("consent of the centre that gets a successor", testConsent(t, l.s, wenzhou), RejectNone, false)
	want("the last consent", testConsent(t, l.s, shangcheng), RejectNone, true)

	want("a move of the member's city", testDivisionChange(3, row("330200", "宁波市", LevelCity, "320000")), RejectNone, true)
	late := testConsent(t, l.s, shangcheng)
	want("its withdrawal", testDivisionChange(4), RejectNone, true)
	want("consent to what was withdrawn", late, RejectMalformed, true)
	if err := l.s.loadDivisions(); err != nil || l.s.Divisions().FullName(shangcheng) != "浙江省宁波市上城区" {
		t.Errorf("the stored table has %s, %v; want 浙江省宁波市上城区", l.s.Divisions().Place(shangcheng), err)
	}
}

func TestFoundingOutsideTheBuiltinTable(t *testing.T) {
	if _, err := FoundingDivisions("430121", "长沙县", "430100", ""); !errors.Is(err, ErrUnknownCode) {
		t.Errorf("a parent without a name: %v; want ErrUnknownCode", err)
	}
	for code, entry := range map[string][3]string{"430121": {"长沙县", "430100", "长沙市"}, "430000": {}} {
		l, c := newLog(t), testFounding()
		c.Founder = testMember(code, true, 1)
		if err := l.s.Admit(cmd(started, c)); !errors.Is(err, ErrUnknownCode) {
			t.Errorf("founding by %s without its division: %v; want ErrUnknownCode", code, err)
		}
		c.Divisions = must(FoundingDivisions(code, entry[0], entry[1], entry[2]))(t)
		if err := errors.Join(l.s.Admit(cmd(started, c)), l.apply(cmd(started, c))[0].Err(), l.s.Admit(cmd(started, testRegistrant(code+"/rsj")))); err != nil {
			t.Errorf("founding by %s, and its first unit: %v", code, err)
		}
		if level := must(l.s.Network())(t).GetLevel(); level != divisionsLevel {
			t.Errorf("level of the log = %d; want %d, so that older builds stay out", level, divisionsLevel)
		}
	}
}

func TestCentreOfMergedDivisionEnrolsAgain(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.apply(cmd(started, testDivisionChange(1, &registrypb.Division{Code: shangcheng, Name: "上城区", Level: 3, Parent: hangzhou, Successor: "330105"})))
	l.apply(cmd(started, testConsent(t, l.s, shangcheng)))
	if rows, err := l.s.DivisionEntry(shangcheng, "", "", ""); err != nil || len(rows) > 0 {
		t.Errorf("entry of the merged division: %v, %v; want none needed", rows, err)
	}
	l.reportLevel(5, hangzhou, wenzhou)
	for _, kind := range []any{testInvitation(shangcheng, 2, true), testEnrolment(shangcheng, 2)} {
		if err := errors.Join(l.s.Admit(cmd(started, kind)), l.apply(cmd(started, kind))[0].Err()); err != nil {
			t.Errorf("%T: %v", kind, err)
		}
	}
	const unit = shangcheng + "/new"
	if err := l.s.admitResponsible(unit, shangcheng); err != nil {
		t.Errorf("the merged centre enters a unit: %v", err)
	}
	heir := testRegistrant(unit)
	heir.Succeeds = []string{shangcheng + "/rsj"}
	if err := l.s.admitSuccession(heir); err != nil {
		t.Errorf("its unit succeeds another: %v", err)
	}
	if err := l.s.admitResponsible(unit, hangzhou); !errors.Is(err, ErrUnknownRegistrant) {
		t.Errorf("another centre enters its unit: %v; want ErrUnknownRegistrant", err)
	}
	if err := l.s.Admit(cmd(started, testInvitation("330103", 1, false))); !errors.Is(err, ErrUnknownCode) {
		t.Errorf("invitation under a retired code that never had a centre: %v; want ErrUnknownCode", err)
	}
}
