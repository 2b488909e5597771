//go:build e2e

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// deletionGuard leaves the guard on, a purge that waits for the city, and a stop by the city. Under this tree the city ends the stop
// and agrees to the stored request.
func (c *storedNetwork) deletionGuard() func() {
	guardian := c.at(c.city)
	deputy := c.Path("guarded-deputy")
	c.home.AddOfficer(c.t, "deputy", identity.Registrar, deputy)
	c.run(c.home, nil, "disposal", "guard", "on")

	number := c.register("guarded")
	c.run(c.home, nil, "record", "purge", number, "--reason", "保密局通知")
	c.run(c.home, nil, "record", "approve-purge", number, "--credential", deputy)

	var asked struct{ Requests [1]struct{ ID string } }
	shown := guardian.await(fmt.Sprintf(`{"requests": [{"reason": "purge", "records": [%q]}]}`, number), "disposal", "guard", "show")
	check(c.t, json.Unmarshal([]byte(shown), &asked))
	c.run(c.city, nil, "disposal", "guard", "stop", c.home.Code)

	return func() {
		const stopped = `{"centres": [{"centre": %q, "on": true, "guardian": %q, "stopped_by": [%[2]q]}]}`
		c.await(fmt.Sprintf(stopped, c.home.Code, c.city.Code), "disposal", "guard", "show")
		c.await(`{"state": "approved"}`, "record", "purge-report", number)

		c.run(c.city, nil, "disposal", "guard", "resume", c.home.Code)
		c.run(c.city, nil, "disposal", "guard", "agree", asked.Requests[0].ID)
		c.agreeToPurge(number) // a backup that the upgrade has held up can leave a pack, and the new plan is a new request
	}
}

// agreeToPurge has the city agree to each order of a purge, until that is done.
func (c *storedNetwork) agreeToPurge(number string) {
	network.Until(c.t, 2*time.Minute, "the agreed purge", func(ctx context.Context) error {
		if err := c.city.AgreeToDeletions(ctx, c.home); err != nil {
			return err
		}

		var report struct{ State string }
		if err := c.CLI(ctx, &report, "record", "purge-report", number, "--config", c.home.File); report.State != "done" {
			return fmt.Errorf("it is %q: %v", report.State, err)
		}
		return nil
	})
}
