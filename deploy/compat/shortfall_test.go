//go:build e2e

package compat

import "dengbei/node/nodepb"

// acknowledgedShortfall accepts that a record has only one holder. That still holds under this tree, until the same day.
func (c *storedNetwork) acknowledgedShortfall() func() {
	c.submit(c.home, "short", "--wait", "offsite=1")
	c.await(`{}`, "backup", "acknowledge")

	until := func() int64 {
		safety, err := c.home.Operator.Operation.Safety(c.t.Context(), &nodepb.SafetyRequest{})
		check(c.t, err)
		return safety.GetRepositories()[0].GetAcknowledgedUntilMillis()
	}
	stored := until()

	return func() {
		c.Settle(c.t)
		if got := until(); got != stored || got == 0 {
			c.t.Errorf("the shortfall is acknowledged until %d; want %d, as under the release", got, stored)
		}
	}
}
