//go:build e2e

package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
)

// pendingRestrictions holds one record and blocks another while the only voter is down. This tree registers both.
func (c *storedNetwork) pendingRestrictions() func() {
	held, blocked := c.register("held"), c.register("blocked")
	c.city.Kill(c.t)
	c.run(c.home, nil, "disposal", "hold", held, "--reason", "涉诉")
	c.run(c.home, nil, "record", "purge", blocked, "--reason", "保密局通知")

	return func() {
		c.at(c.city).await(`{"held": true}`, "record", "show", held)
		network.Until(c.t, 2*time.Minute, "the block is registered", func(ctx context.Context) error {
			var shown struct {
				BlockedAt string `json:"blocked_at"`
			}
			err := c.CLI(ctx, &shown, "record", "show", blocked, "--config", c.city.File)
			if err == nil && shown.BlockedAt == "" {
				err = fmt.Errorf("the voter shows %s without a block", blocked)
			}
			return err
		})
	}
}

// TestPutBackServerStaysStopped upgrades a voter that a release has stopped. Its only witness is off, so the stored proof must do.
func TestPutBackServerStaysStopped(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.since("0.6") }, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{{Code: "330100", Voter: true, Majority: true, Bare: true}, {Code: "330102", Name: "上城区"}})
		voter, county := n.Centres[0], n.Centres[1]
		voter.Stop(t)
		snapshot := n.Path("snapshot")
		check(t, exec.Command("cp", "-a", voter.Config.DataDir, snapshot).Run())

		voter.Start(t)
		n.submit(county, "lost", "--wait", "published")
		n.putBack(voter, snapshot)
		voter.Launch(t)
		n.awaitPutBack(voter)
		network.Until(t, time.Minute, "the stored proof, which follows the alarm", func(context.Context) error {
			_, err := os.Stat(filepath.Join(voter.Config.DataDir, "put-back.json"))
			return err
		})

		n.KillAll(t)
		voter.Program = current.program("dengbei")
		voter.Launch(t)
		if kinds := n.stops(voter); !slices.Contains(kinds, alarm.PutBack) {
			t.Errorf("after the upgrade the voter has the alarms %q; want it still stopped", kinds)
		}
	})
}

func (n *testNetwork) putBack(c *network.Centre, snapshot string) {
	c.Stop(n.t)
	check(n.t, os.RemoveAll(c.Config.DataDir))
	check(n.t, os.Rename(snapshot, c.Config.DataDir))
}

func (n *testNetwork) awaitPutBack(voter *network.Centre) {
	network.Until(n.t, time.Minute, "the stop", func(context.Context) error {
		if kinds := n.stops(voter); !slices.Contains(kinds, alarm.PutBack) {
			return fmt.Errorf("the voter has the alarms %q", kinds)
		}
		return nil
	})
}

// stops returns the kinds of those alarms that stop a centre, or dispute its registry.
func (n *testNetwork) stops(c *network.Centre) (kinds []alarm.Kind) {
	r, err := c.Operator.Operation.Alarms(n.t.Context(), &nodepb.AlarmsRequest{})
	check(n.t, err)

	for _, a := range r.GetAlarms() {
		switch kind := alarm.Kind(a.GetKind()); kind {
		case alarm.LeftOut, alarm.PutBack, alarm.Duplicate, alarm.Rollback, alarm.Diverged:
			kinds = append(kinds, kind)
		}
	}
	return kinds
}
