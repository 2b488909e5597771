package tick

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPausesEndTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // whose clock begins on a whole second
		time.Sleep(300 * time.Millisecond)
		for give, want := range map[time.Duration]time.Duration{
			0: 0, 250 * time.Millisecond: 250 * time.Millisecond, time.Second: 700 * time.Millisecond, 1500 * time.Millisecond: 1700 * time.Millisecond,
		} {
			if got := Align(give); got != want {
				t.Errorf("Align(%s) = %s; want %s", give, got, want)
			}
		}
	})
}
