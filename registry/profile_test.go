package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

func TestProfileIsReplacedByItsOwnEnrolment(t *testing.T) {
	l := newLog(t, testNetwork()...)
	serial := must(l.s.Member(shangcheng))(t).GetSerial()
	for _, tt := range []struct {
		serial uint64
		sealed string
		want   error
	}{{serial, "first", nil}, {serial, "second", nil}, {serial + 1, "other", ErrNotMember}, {serial, "", ErrMalformed}} {
		r := l.apply(cmd(started, &registrypb.Profile{Code: shangcheng, Serial: tt.serial, Sealed: []byte(tt.sealed)}))[0]
		if !errors.Is(r.Err(), tt.want) {
			t.Errorf("profile %q: %v; want %v", tt.sealed, r.Err(), tt.want)
		}
	}
	if all := must(l.s.Profiles(shangcheng))(t); len(all) != 1 || string(all[0].GetSealed()) != "second" {
		t.Errorf("Profiles = %v; want the second", all)
	}
}
