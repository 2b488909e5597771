package links

import (
	"testing"
	"time"
)

func TestUnsteady(t *testing.T) {
	const ms, m = time.Millisecond, time.Minute
	began := time.Now()
	for _, tt := range []struct {
		name   string
		breaks []time.Duration
		now    time.Duration
		want   bool
	}{
		{"two restarts, each noticed by several streams", []time.Duration{0, ms, 2 * ms, m, m + ms}, 2 * m, false},
		{"three breaks", []time.Duration{0, m, 2 * m}, 3 * m, true},
		{"an hour later", []time.Duration{0, m, 2 * m}, 60 * m, false},
		{"and it goes on", []time.Duration{0, m, 2 * m, 50 * m, 55 * m}, 61 * m, true},
	} {
		var b Breaks
		b.Note("330300", began)
		for _, after := range tt.breaks {
			b.Note("330100", began.Add(after))
		}
		if got := b.Unsteady(began.Add(tt.now)); (len(got) > 0) != tt.want || tt.want && (len(got) != 1 || got[0] != "330100") {
			t.Errorf("%s: Unsteady = %v", tt.name, got)
		}
	}
}
