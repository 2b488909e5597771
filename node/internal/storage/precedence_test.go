package storage

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWhatCanWaitLetsRestoresGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Precedence
		began := time.Now()
		waited := func(want time.Duration) {
			t.Helper()
			if err := p.Wait(t.Context()); err != nil || time.Since(began) != want {
				t.Errorf("Wait took until %s, %v; want %s", time.Since(began), err, want)
			}
		}
		waited(0)
		one, two := p.Begin(), p.Begin()
		go func() {
			time.Sleep(time.Second)
			one()
			time.Sleep(time.Second)
			two()
		}()
		waited(2 * time.Second)
		defer p.Begin()()
		waited(2*time.Second + yield) // one that never ends
	})
}
