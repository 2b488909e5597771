package job

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyFastTransfersKeepACentreBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Precedence
		for _, step := range []struct {
			name string
			do   func()
			busy bool
		}{
			{"a little has arrived", func() { p.Moved(movedAtOnce - 1) }, false},
			{"much has", func() { p.Moved(1) }, true},
			{"a while later", func() { time.Sleep(linger) }, false},
			{"a first copy has run for an hour", func() {
				for range 3600 {
					time.Sleep(time.Second)
					p.Moved(movedAtOnce)
				}
			}, false},
			{"another begins the next day", func() { time.Sleep(24 * time.Hour); p.Moved(movedAtOnce) }, true},
			{"it is over", func() { time.Sleep(linger) }, false},
			{"a restore has just ended", func() { p.Begin()() }, true},
			{"one lasts", func() { p.Begin(); time.Sleep(time.Hour) }, true},
		} {
			if step.do(); p.Busy() != step.busy {
				t.Errorf("%s: Busy = %t", step.name, p.Busy())
			}
		}
	})
}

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

func TestATransferYieldsToRequestsAndIsNotStoppedByThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Precedence
		waited := func() time.Duration {
			began := time.Now()
			if err := p.WaitQuiet(t.Context(), time.Second); err != nil {
				t.Fatal(err)
			}
			return time.Since(began)
		}

		if d := waited(); d != 0 {
			t.Errorf("waited %s without a request", d)
		}
		if p.Arrived(1); waited() != time.Second {
			t.Error("the pause after a request was not waited out")
		}

		defer p.Begin()()
		first, second := waited(), waited()
		time.Sleep(turn)
		if third := waited(); first != yield || second != 0 || third != yield {
			t.Errorf("beside endless requests it waited %s, %s and, after its turn, %s", first, second, third)
		}
	})
}
