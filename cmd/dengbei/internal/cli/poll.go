package cli

import (
	"context"
	"fmt"
	"time"
)

// Poll asks again and again until done says yes, for at most limit.
func Poll(ctx context.Context, limit time.Duration, what string, done func(context.Context) (bool, error)) error {
	deadline := time.NewTimer(limit)
	defer deadline.Stop()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	var last error
	for {
		ok, err := done(ctx)
		if ok {
			return nil
		}
		if err != nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-deadline.C:
			if last != nil {
				return fmt.Errorf("%s: not after %v: %w", what, limit, last)
			}
			return fmt.Errorf("%s: not after %v", what, limit)
		case <-tick.C:
		}
	}
}
