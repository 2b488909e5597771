package replication

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestLimiterServesTheUrgentFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := NewLimiter(1000), time.Now()
		var took [2]time.Duration
		var wg sync.WaitGroup
		for i := range took {
			wg.Go(func() {
				for range 10 {
					if err := l.Wait(context.WithValue(t.Context(), urgencyKey{}, urgency{priority: i + 1}), 1000); err != nil {
						t.Error(err)
					}
				}
				took[i] = time.Since(began)
			})
		}
		if wg.Wait(); took[0] > 12*time.Second || took[1] > 21*time.Second {
			t.Errorf("the transfers took %v; want about 10 s and 20 s", took)
		}
	})
}
