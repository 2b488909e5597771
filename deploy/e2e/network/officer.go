package network

import (
	"context"
	"time"

	"dengbei/node/nodepb"
)

// AcceptScans has the registrar accept every submission that waits, until stop is called. A centre without OCR leaves scans to her,
// whatever its policy says.
func (c *Centre) AcceptScans(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(100 * time.Millisecond)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}

			// What fails is tried again, and the policy may be first. Whoever waits for the registration reports the rest.
			waiting, _ := c.Registrar.Submissions.List(ctx, &nodepb.ListSubmissionsRequest{State: "inspected"})
			for _, s := range waiting.GetSubmissions() {
				_, _ = c.Registrar.Submissions.Decide(ctx, &nodepb.DecideRequest{Id: s.GetId(), Verdict: "accept"})
			}
		}
	}()

	return func() {
		cancel()
		<-done
	}
}
