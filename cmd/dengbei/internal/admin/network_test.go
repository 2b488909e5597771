package admin

import (
	"errors"
	"testing"

	"dengbei/cmd/dengbei/term"
)

func TestStatusTellsWhatIsWrong(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*statusView)
		wrong  bool
	}{
		{"nothing", func(*statusView) {}, false},
		{"no quorum", func(v *statusView) { v.Quorum = false }, true},
		{"recovering", func(v *statusView) { v.Recovering = true }, true},
		{"an alarm", func(v *statusView) { v.Alarms = []string{"disk"} }, true},
		{"a copy that has just fallen behind", func(v *statusView) { v.Holdings = []holdingView{{Registered: 1}} }, false},
		{"a copy that lacks files", func(v *statusView) { v.Holdings = []holdingView{{Missing: 1}} }, true},
		{"a copy of which nothing can be had, not even what belongs to it", func(v *statusView) {
			v.Holdings = []holdingView{{Registered: 1, LastError: "no source can be asked"}, {}}
		}, true},
	} {
		v := statusView{Quorum: true}
		tt.change(&v)
		if err := v.wrong(); errors.Is(err, term.ErrFalse) != tt.wrong || (err != nil) != tt.wrong {
			t.Errorf("%s: %v; want an error %t", tt.name, err, tt.wrong)
		}
	}
}
