package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func testImportReport(centre, id, sealed string) *registrypb.ImportReport {
	return &registrypb.ImportReport{Centre: centre, Import: id, EndedAtMillis: started, Sealed: []byte(sealed)}
}

func TestAnImportHasItsNewestReport(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for i, step := range []struct {
		report *registrypb.ImportReport
		want   error
	}{
		{testImportReport(shangcheng, "a", "first"), nil},
		{testImportReport(shangcheng, "a", "second"), nil},
		{testImportReport(shangcheng, "b", "other"), nil},
		{testImportReport(shangcheng, "a", ""), ErrMalformed},
		{testImportReport(shangcheng, "", "x"), ErrMalformed},
		{testImportReport("339999", "a", "x"), ErrNotMember},
	} {
		if err := l.apply(cmd(started+1, step.report))[0].Err(); !errors.Is(err, step.want) {
			t.Errorf("report %d: %v; want %v", i, err, step.want)
		}
	}

	if got := must(l.s.ImportReport(shangcheng, "a"))(t); string(got.GetSealed()) != "second" {
		t.Errorf("the report is %v; want the second", got)
	}
	if _, err := l.s.ImportReport("330000", "a"); !errors.Is(err, ErrNotFound) {
		t.Errorf("the report of another centre's import: %v; want none", err)
	}
	if level := levelOf(cmd(started, testImportReport(shangcheng, "a", "x"))); level != 9 {
		t.Errorf("a report has level %d; want 9", level)
	}
}
