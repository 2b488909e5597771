//go:build e2e

package compat

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/registry"
)

// recoveredNetwork loses the only centre, and continues from an exported registry. The officers confirm their decisions, and give the
// lost record up. This tree numbers after the jump, signs with the new log key, and takes the lost record back.
func (c *storedNetwork) recoveredNetwork() func() {
	lost := c.register("lost")
	shares := c.splitEscrow()

	c.run(c.home, nil, c.loseAfterExport(shares)...)
	c.recoverWithout(lost, shares)

	c.run(c.home, nil, "node", "later-decisions", "--entered", "1")
	c.run(c.home, nil, "backup", "lost", "--give-up", lost, "--reason", "原件已不存在")
	losses := c.await(fmt.Sprintf(`{"records": [{"number": %q}]}`, lost), "backup", "lost")

	c.policy = c.Path("recovered-policy.txt")
	c.run(c.home, nil, "policy", "get", "-o", c.policy)

	return func() {
		c.await(`{"recovery": 0, "restricted": false}`, "node", "later-decisions")
		c.await(losses, "backup", "lost")

		next := c.register("after the jump")
		if number, err := registry.ParseNumber(next); err != nil || number.Serial <= 1_000_000 {
			c.t.Errorf("the next number = %s, %v; want a serial after the jump", next, err)
		}
		c.verify(c.certificates("certificates", []record{{registration: registration{Number: next, Authority: c.home.Code}}}), c.old, current)

		c.regain(lost, "lost")
	}
}

// TestImportOfAnOldSnapshot loses the only centre of a release, of which an exported registry is left. This build continues from that.
func TestImportOfAnOldSnapshot(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.3" || b == newest }, func(t *testing.T, old build) {
		n := startReleased(t, old, loneCity())
		c := &storedNetwork{testNetwork: n, old: old, home: n.Centres[0]}
		lost := c.register("lost")
		before := c.records(c.home)
		shares := c.splitEscrow()

		args := c.loseAfterExport(shares)
		c.Programs, c.home.Program = current.programs(), current.program("dengbei")
		c.run(c.home, nil, args...)
		c.recoverWithout(lost, shares)
		c.run(c.home, nil, "node", "later-decisions", "--entered", "1")

		if after := c.records(c.home); len(after) != len(before) || after[0].registration != before[0].registration {
			t.Errorf("the records after the import are %v; want %v", after, before)
		}
		c.regain(lost, "lost")
	})
}

// loseAfterExport destroys home, and returns the command that continues from its exported registry.
func (c *storedNetwork) loseAfterExport(shares [2]share) (args []string) {
	exported, ca := c.Path("exported"), c.Path("ca")
	var export struct{ Digest string }
	c.home.Stop(c.t)
	c.run(c.home, &export, "network", "snapshot", "export", exported)
	check(c.t, os.Rename(c.home.Config.Path("ca"), ca))
	c.home.Destroy(c.t)

	args = []string{"network", "snapshot", "import", exported, "--digest", export.Digest, "--all-lost", "--ca", ca, "--reason", "洪水"}
	for _, s := range shares {
		args = append(args, "--share", s.file, "--identity", s.key)
	}
	return args
}

// breakIns reverts home to before an access approval, a retirement of its keys and a registration, and recovers it. Under this tree the
// approval is suspended until officers confirm it, and the later record, which the city has sealed again, comes back.
func (c *storedNetwork) breakIns() func() {
	c.run(c.home, nil, "disposal", "guard", "on")
	sound := c.register("sound")
	c.proof(sound+"-0001", "sound")
	c.submit(c.home, "sound", "--wait", "offsite=1")
	shares := c.splitEscrow()

	since := c.nextSecond()
	var use struct{ ID string }
	c.run(c.home, &use, "use", "request", sound, "--purpose", "查阅", "--credential", c.Path("registrants", c.home.Code))
	c.run(c.home, nil, "use", "approve", use.ID)
	c.retire()
	late := c.register("late")

	c.revert(since)
	c.recoverWithout(late, shares)
	_, err := c.home.ConfirmGap(c.t.Context()) // this tree would wait for it
	check(c.t, err)
	resealed := c.await(`{"title": "late"}`, "record", "show", late)
	decisions := c.await(fmt.Sprintf(`{"break_in": {"decisions": [{"subject": %q}]}}`, use.ID), "node", "later-decisions")

	return func() {
		c.await(resealed, "record", "show", late)
		c.await(strings.Replace(decisions, `"restricted": false`, `"restricted": true`, 1), "node", "later-decisions") // until it is checked
		c.await(`{"state": "suspended"}`, "use", "show", use.ID)

		c.run(c.home, nil, "node", "later-decisions", "--checked", "1")
		c.await(`{"state": "approved"}`, "use", "show", use.ID)
		c.restored(sound, "sound")

		c.run(c.city, nil, "disposal", "guard", "resume", c.home.Code)
		c.regain(late, "late")
	}
}

// nextSecond returns the next whole second once it has come, since a revert takes no finer time.
func (c *storedNetwork) nextSecond() time.Time {
	next := time.Now().Truncate(time.Second).Add(time.Second)
	network.Until(c.t, time.Minute, "the next second", func(context.Context) error {
		if left := time.Until(next); left > 0 {
			return fmt.Errorf("%v are left", left)
		}
		return nil
	})

	return next
}

// revert has the city revoke home and undo its backups from an instant on. It enrols a new server.
func (c *storedNetwork) revert(since time.Time) {
	c.run(c.city, nil, "disposal", "guard", "stop", c.home.Code)
	c.home.Destroy(c.t)

	var invited struct{ Token string }
	c.run(c.city, &invited, "network", "invite", c.home.Code, "--replace")

	china := time.FixedZone("UTC+8", 8*60*60)
	c.run(c.city, nil, "disposal", "guard", "revert", c.home.Code, "--since", since.In(china).Format(time.DateTime))
	check(c.t, c.Alone(c.t.Context(), invited.Token, nil, "node", "enrol", "--config", c.home.File, "--token", "-"))
}

// recoverWithout starts the new server of home and recovers it. One record must turn out lost.
func (c *storedNetwork) recoverWithout(lost string, shares [2]share) {
	c.home.Start(c.t)
	c.present(shares)

	if err := c.CLI(c.t.Context(), nil, "recover", "--config", c.home.File); err == nil || !strings.Contains(err.Error(), lost) {
		c.t.Fatalf("recover = %v; want it to name %s as lost", err, lost)
	}
	c.home.AutoApprove(c.t)
}

// regain submits a lost record again, which must come back under its number.
func (c *storedNetwork) regain(number, title string) {
	if _, got := c.submit(c.home, title, "--wait", "registered"); got[0] != number {
		c.t.Errorf("the lost record comes back as %s; want %s", got[0], number)
	}
	c.restored(number, title)
}
