package incident

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"dengbei/node/status/alarm"
)

func TestHungSourceHidesNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Conditions
		var calls atomic.Int32
		found, resume := []error{errors.New("found")}, make(chan struct{})
		sources := []Source{
			{alarm.Space, func() ([]error, error) {
				if calls.Add(1) == 1 {
					return found, nil
				}
				<-resume
				return nil, nil
			}},
			{alarm.Volume, func() ([]error, error) { return found, nil }},
		}
		want := func(kinds ...alarm.Kind) {
			t.Helper()
			if got := c.Poll(sources); !slices.EqualFunc(got, kinds, func(a alarm.Alarm, k alarm.Kind) bool { return a.Kind == k }) {
				t.Errorf("Poll = %v; want %v", got, kinds)
			}
		}
		want(alarm.Space, alarm.Volume)
		for range 5 {
			want(alarm.Failure, alarm.Space, alarm.Volume)
		}
		if calls.Load() != 2 {
			t.Errorf("%d calls of the source; want none beside the one that hangs", calls.Load())
		}
		close(resume)
		synctest.Wait()
		want(alarm.Volume)
	})
}
