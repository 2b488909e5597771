package heap

import (
	"runtime/debug"
	"testing"
)

func TestTheLastReleaseRestoresTheSetting(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(150))
	first, second := Tighten(), Tighten()
	first()
	if got := debug.SetGCPercent(tightPercent); got != tightPercent {
		t.Errorf("%d percent while one user is left; want %d", got, tightPercent)
	}

	second()
	if got := debug.SetGCPercent(150); got != 150 {
		t.Errorf("%d percent after both; want 150 as before", got)
	}
}
