//go:build e2e

package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/nodepb"
)

var powerCuts = flag.Int("power-cuts", 3, "how often the power fails in each network of TestPowerCut")

// TestPowerCut cuts the power of all centres at once, while units submit. Unlike a kill, that loses what was not synced.
// No replica goes back, each receipt becomes one record that restores, and nothing is damaged.
func TestPowerCut(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts nodes on a file system of their own: set %s=1 to run it", network.EnvRun)
	}

	threeVoters := network.Five()[:4]
	threeVoters[0].Bare, threeVoters[2].Bare = true, true

	// An only voter takes its applied position from its log.
	oneVoter := []network.Spec{
		{Code: "330102", Name: "上城区", Longitude: 120.170, Latitude: 30.250, Holders: []string{"330282"}, Voter: true, Majority: true},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170, Holders: []string{"330102"}},
	}

	for _, fileSystem := range []string{"ext4", "xfs"} {
		t.Run(fileSystem+"/ThreeVoters", func(t *testing.T) { startOnDisk(t, fileSystem, threeVoters).run(t) })
		t.Run(fileSystem+"/OneVoter", func(t *testing.T) { startOnDisk(t, fileSystem, oneVoter).run(t) })
	}
}

// diskNetwork is a network whose centres all lie on one [loopDisk].
type diskNetwork struct {
	*network.Network
	disk   *loopDisk
	owners []*network.Centre // whose units submit
}

func startOnDisk(t *testing.T, fileSystem string, specs []network.Spec) *diskNetwork {
	disk := newLoopDisk(t, fileSystem)
	n, err := network.Open(t.Context(), programs, specs, disk.dir)
	must(t, err)

	t.Cleanup(func() {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			for _, c := range n.Centres {
				t.Logf("the log of %s ends with:\n%s", c.Code, launch.Tail(c.LogFile(), 15))
			}
		}
	})

	disk.sync(t) // the test has written the configurations without a sync
	owners := slices.DeleteFunc(slices.Clone(n.Centres), func(c *network.Centre) bool { return c.Bare })
	return &diskNetwork{Network: n, disk: disk, owners: owners}
}

func (n *diskNetwork) run(t *testing.T) {
	var all []*delivery
	for round := range *powerCuts {
		sent, shown := n.cutUnderLoad(t, round)
		all = append(all, sent...)

		for _, c := range n.Centres {
			c.Launch(t)
			wantNothingForgotten(t, c, shown[c])
			c.Kill(t)
		}
		n.StartAll(t)

		// A unit that has a receipt never sends again.
		for _, d := range sent {
			if !d.acknowledged.Load() {
				handIn(t.Context(), []*delivery{d}, 1).reached(t, 1, time.Minute)
			}
		}
		n.Settle(t)
	}

	n.wantWhole(t, all)
	t.Logf("%d records after %d cuts", len(all), *powerCuts)
}

// allRecords is a page size that the test does not fill.
const allRecords = 1000

// replicaView is what a centre has shown of its registry.
type replicaView struct {
	appliedIndex uint64
	numbers      []string
}

func viewOf(t *testing.T, c *network.Centre) replicaView {
	t.Helper()
	listed, err := c.Registrar.Records.List(t.Context(), &nodepb.ListRecordsRequest{Limit: allRecords})
	must(t, err)
	status, err := c.Status(t.Context())
	must(t, err)

	view := replicaView{appliedIndex: status.GetAppliedIndex()}
	for _, r := range listed.GetRecords() {
		view.numbers = append(view.numbers, r.GetRecord().GetNumber())
	}
	return view
}

// cutUnderLoad submits until a new record is shown, and then cuts the power. It returns what the units have begun to send, and what the
// centres showed last.
func (n *diskNetwork) cutUnderLoad(t *testing.T, round int) (sent []*delivery, shown map[*network.Centre]replicaView) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	var sending *load
	before := len(viewOf(t, n.owners[0]).numbers)
	network.Until(t, 2*time.Minute, "a new record", func(context.Context) error {
		if sending != nil {
			sending.reached(t, int64(len(n.owners)), time.Minute)
		}
		next := pack(t, n.owners, fmt.Sprintf("停电 %d-%d", round, len(sent)), len(n.owners))
		sent, sending = append(sent, next...), handIn(ctx, next, len(next))

		if len(viewOf(t, n.owners[0]).numbers) == before {
			return fmt.Errorf("none of %d is registered", len(sent))
		}
		return nil
	})

	shown = map[*network.Centre]replicaView{}
	for _, c := range n.Centres {
		shown[c] = viewOf(t, c)
	}

	for _, c := range n.Centres {
		c.Freeze(t) // or it would see its disk fail
	}
	n.disk.cutPower(t)
	n.KillAll(t)
	cancel()
	<-sending.done

	n.disk.restorePower(t)
	return sent, shown
}

// wantNothingForgotten checks the first answers of a centre that runs alone.
func wantNothingForgotten(t *testing.T, c *network.Centre, before replicaView) {
	status, err := c.Status(t.Context())
	if got := status.GetAppliedIndex(); got < before.appliedIndex {
		t.Fatalf("%s has applied entry %d, %v; want at least %d, as before the cut", c.Code, got, err, before.appliedIndex)
	}
	for _, number := range before.numbers {
		if _, err := c.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: number}); err != nil {
			t.Fatalf("show %s at %s, which runs alone: %v", number, c.Code, err)
		}
	}

	// The indexes are not synced. They follow the replica again, and must need no quorum for that.
	if got := len(viewOf(t, c).numbers); got < len(before.numbers) {
		t.Errorf("the first list at %s has %d of %d records", c.Code, got, len(before.numbers))
	}
	network.Until(t, time.Minute, c.Code+" searches alone", func(ctx context.Context) error {
		_, err := c.Registrar.ItemSearch.List(ctx, &nodepb.ListItemsRequest{Text: "停电"})
		return err
	})
}

func (n *diskNetwork) wantWhole(t *testing.T, all []*delivery) {
	registered(t, n.Network, 2*time.Minute)
	awaitOffsite(t, all, uint32(len(n.owners[0].Holders)))
	checkLog(t, n.Network, all)
	checkCertificates(t, n.Network, all)

	for _, c := range n.owners {
		must(t, n.CLI(t.Context(), nil, "restore", "--all", "--reason", "停电后核对", "--target", n.Path("restored-"+c.Code),
			"--policy", n.Path("certificates", "policy.txt"), "--config", c.File))
	}
	for _, d := range all {
		for file, want := range d.Files {
			if got := textOf(t, n.Path("restored-"+d.centre.Code, d.number, "data", file)); got != string(want) {
				t.Errorf("%s of %s = %q; want %q", file, d.number, got, want)
			}
		}
	}

	for _, c := range n.Centres {
		byTwo(t, n.Network, c, "backup check --read-data")
		alarms := alarmsOf(t, c, "damaged", "healed", "mass-damage", "lost", "disk", "logbook", "rollback", "put-back", "peer-put-back", "duplicate", "diverged", "left-out")
		if len(alarms) > 0 {
			t.Errorf("%s has the alarms %q", c.Code, alarms)
		}
	}
}
