package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func testStep(number uint32, sealed string) *registrypb.Step {
	return &registrypb.Step{Centre: shangcheng, Matter: make([]byte, eventIDBytes), Number: number, Kind: "plan", Sealed: []byte(sealed)}
}

func TestStepsAreOnlyAppended(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for _, level := range []uint32{2, 3} {
		for i, code := range []string{hangzhou, shangcheng, wenzhou} {
			l.apply(cmd(started, &registrypb.ReportLevel{Code: code, Serial: uint64(i + 1), Level: level}))
		}
		if err := l.s.Admit(cmd(started, testStep(1, "a"))); errors.Is(err, ErrLevel) != (level == 2) {
			t.Errorf("at level %d: %v", level, err)
		}
	}
	for _, s := range []*registrypb.Step{testStep(1, "a"), testStep(3, "gap"), testStep(2, "b"), testStep(2, "again")} {
		l.apply(cmd(started, s))
	}
	all, err := l.s.Matters(shangcheng, nil)
	if err != nil || len(all) != 1 || len(all[0]) != 2 || string(all[0][1].GetSealed()) != "b" {
		t.Errorf("%v, %v", all, err)
	}
}
