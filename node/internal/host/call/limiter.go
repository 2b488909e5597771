package call

import (
	"fmt"
	"math"
	"sync"
	"time"

	"dengbei/node/rpc"
)

// Limiter counts what each caller asks.
type Limiter struct {
	atOnce float64 // so many
	perSec float64 // and so many in the long run

	mu    sync.Mutex // guards the rest, held for an instant
	spent map[string]spending
	kept  int // when those were last forgotten that had nothing left to make good
}

type spending struct {
	questions float64 // not made good by time yet
	at        time.Time
}

// Ask counts a question, or refuses it.
func (q *Limiter) Ask(caller string, now time.Time) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	left := func(s spending) float64 { return max(0, s.questions-now.Sub(s.at).Seconds()*q.perSec) }
	if q.spent == nil {
		q.spent = map[string]spending{}
	}
	if len(q.spent) > max(1024, 2*q.kept) {
		for who, s := range q.spent {
			if left(s) == 0 {
				delete(q.spent, who)
			}
		}
		q.kept = len(q.spent)
	}
	n := left(q.spent[caller])
	if n+1 > q.atOnce {
		return fmt.Errorf("%s has asked %.0f questions at once, ask again in %.0f s: %w", caller, q.atOnce, math.Ceil((n+1-q.atOnce)/q.perSec), rpc.ErrTooOften)
	}
	q.spent[caller] = spending{n + 1, now}
	return nil
}

// NewLimiter returns a limiter that lets each caller ask atOnce questions at once, and perSec a second in the long run.
func NewLimiter(atOnce, perSec float64) *Limiter {
	return &Limiter{atOnce: atOnce, perSec: perSec}
}
