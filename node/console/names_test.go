package console

import (
	"testing"

	"dengbei/node/nodepb"
)

func TestAnActHasTheNameOfItsTime(t *testing.T) {
	former := []*nodepb.FormerName{
		{Serial: 1, UntilMillis: 100, Last: true},
		{Serial: 2, UntilMillis: 150, Name: "张敏"},
		{Serial: 2, UntilMillis: 200, Name: "李明", Last: true},
	}
	for _, tt := range []struct {
		what   string
		serial uint64
		millis int64
		want   string
	}{
		{"at a node whose people are not known", 0, 50, ""},
		{"before the account was renamed", 2, 120, "张敏"},
		{"before the loss", 0, 170, "李明"},
		{"by a lost node's fast clock", 2, 250, "李明"},
		{"by the new node's slow clock", 3, 170, "王芳"},
		{"after the recovery", 0, 250, "王芳"},
		{"at an unknown time", 0, 0, ""},
		{"at an unknown time on the new node", 3, 0, "王芳"},
	} {
		if got := holderAt(former, "王芳", tt.serial, tt.millis); got != tt.want {
			t.Errorf("%s: %q; want %q", tt.what, got, tt.want)
		}
	}
}
