//go:build e2e

package compat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/registry"
)

// TestBesideAReleaseWithoutWitnesses upgrades one county of a network on 0.5, which keeps no applied position and signs no notice
// of a replacement.
func TestBesideAReleaseWithoutWitnesses(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{{Code: "330100", Voter: true, Majority: true, Bare: true}, {Code: "330102", Name: "上城区"}})
		voter, county := n.Centres[0], n.Centres[1]

		n.upgradeAfterKill(county, voter)
		n.returnAfterReplacement(county, voter)
	})
}

// TestPutBackBesideAReleaseWithoutWitnesses upgrades only the voter, whose proof then lies in the log of a county on 0.5.
func TestPutBackBesideAReleaseWithoutWitnesses(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{{Code: "330100", Voter: true, Majority: true, Bare: true}, {Code: "330102", Name: "上城区"}})
		voter, county := n.Centres[0], n.Centres[1]
		voter.Stop(t)
		snapshot := n.Path("snapshot")
		check(t, exec.Command("cp", "-a", voter.Config.DataDir, snapshot).Run())

		voter.Program = current.program("dengbei")
		voter.Start(t)
		n.submit(county, "lost", "--wait", "published")
		n.putBack(voter, snapshot)
		voter.Launch(t)
		n.awaitPutBack(voter)
	})
}

// TestLostHoldBesideAReleaseWithoutWitnesses loses no checkpoint, so the county has nothing that the voter has signed.
func TestLostHoldBesideAReleaseWithoutWitnesses(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.name == "0.5" }, func(t *testing.T, old build) {
		n := startReleased(t, old, []network.Spec{{Code: "330100", Voter: true, Majority: true, Bare: true}, {Code: "330102", Name: "上城区"}})
		voter, county := n.Centres[0], n.Centres[1]
		_, numbers := n.submit(county, "held", "--wait", "published")
		n.Settle(t)
		voter.Stop(t)
		snapshot := n.Path("snapshot")
		check(t, exec.Command("cp", "-a", voter.Config.DataDir, snapshot).Run())

		voter.Program = current.program("dengbei")
		voter.Start(t)
		n.Settle(t)
		n.run(county, nil, "disposal", "hold", numbers[0], "--reason", "涉诉")
		if kinds := n.stops(voter); len(kinds) > 0 {
			t.Fatalf("the voter has the alarms %q; want none before the rollback", kinds)
		}

		n.putBack(voter, snapshot)
		voter.Launch(t)
		n.awaitPutBack(voter)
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

// upgradeAfterKill kills both centres just after a block, and starts the county first.
func (n *testNetwork) upgradeAfterKill(county, voter *network.Centre) {
	const title = "布防方案"
	t := n.t
	_, numbers := n.submit(county, title, "--wait", "published")
	showsTitle := func() (bool, error) {
		r, err := county.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: numbers[0]})
		return strings.Contains(r.String(), title), err
	}

	// A clean stop puts the record on the disk, so that the kill loses only the block.
	county.Stop(t)
	county.Start(t)
	if shown, err := showsTitle(); !shown {
		t.Fatalf("the title is not shown before the block: %v", err)
	}
	n.run(county, nil, "record", "purge", numbers[0], "--reason", "保密局通知")
	n.KillAll(t)

	// It may answer only if its state happens to have the whole log.
	county.Program = current.program("dengbei")
	county.Launch(t)
	shown, err := showsTitle()
	t.Logf("without a quorum: %v", err)
	if shown || err != nil && !errors.Is(err, registry.ErrRebuilding) {
		t.Errorf("the blocked title is shown: %t, %v; want it hidden, or %v", shown, err, registry.ErrRebuilding)
	}

	voter.Start(t)
	n.Settle(t)
	if shown, err := showsTitle(); shown || err != nil {
		t.Errorf("with a quorum, the blocked title is shown: %t, %v; want the record without it", shown, err)
	}

	n.submit(county, "upgraded", "--wait", "published")
	for _, c := range n.Centres {
		if kinds := n.stops(c); len(kinds) > 0 {
			t.Errorf("%s has the alarms %q; want none after an upgrade", c.Code, kinds)
		}
	}
}

// returnAfterReplacement has the release revoke the county's server, which then starts again.
func (n *testNetwork) returnAfterReplacement(county, voter *network.Centre) {
	t := n.t
	county.Stop(t)
	network.Until(t, time.Minute, "the replacement", func(ctx context.Context) error { // refused while the server seems alive
		return n.CLI(ctx, nil, "network", "invite", county.Code, "--replace", "--config", voter.File)
	})
	county.Launch(t)

	// Without a wait: even its first answers must be refusals.
	parcel, err := county.Registrant.Pack("replaced", map[string][]byte{"正文.txt": []byte("replaced")})
	check(t, err)
	_, errSubmit := county.Registrant.Submit(t.Context(), parcel)
	_, errList := county.Registrar.Records.List(t.Context(), &nodepb.ListRecordsRequest{})
	for call, err := range map[string]error{"submit": errSubmit, "list records": errList} {
		if !strings.Contains(fmt.Sprint(err), "no longer in the network") {
			t.Errorf("%s at the replaced server = %v; want it refused for that reason", call, err)
		}
	}

	if kinds := n.stops(county); !slices.Contains(kinds, alarm.LeftOut) {
		t.Errorf("the replaced server has the alarms %q; want %s", kinds, alarm.LeftOut)
	}
	if kinds := n.stops(voter); len(kinds) > 0 {
		t.Errorf("the voter has the alarms %q; want none", kinds)
	}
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
