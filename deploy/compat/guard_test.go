//go:build e2e

package compat

import (
	"encoding/json"
	"fmt"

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
		c.await(`{"state": "done"}`, "record", "purge-report", number)
	}
}
