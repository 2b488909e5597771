package node

import (
	"log/slog"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/officer/review"
)

// testCentre is a whole node without its ports and jobs, as the only centre of its network. The helpers of [servicetest.Centre] work on the
// node's own services.
type testCentre struct {
	*Node
	*servicetest.Centre
}

func newTestCentre(t testing.TB, change ...func(*config.Config)) *testCentre {
	t.Helper()
	return startTestCentre(t, servicetest.FoundNetwork(t, change...))
}

// startTestCentre starts the only voter of a network from its directory.
func startTestCentre(t testing.TB, cfg config.Config) *testCentre {
	t.Helper()
	c := &testCentre{newNode(cfg, slog.New(slog.DiscardHandler)), servicetest.Bare(cfg)}
	c.Restart = func(t testing.TB) {
		c.keys, c.quarantine = c.Keys, c.Quarantine
		c.rewire(t)
	}
	onClose := fixture.CloseWith(t)
	fixture.Must(t, c.open(onClose))
	c.share()
	c.StartLedger(t)
	c.raft, c.ledger = c.Raft, c.Ledger
	fixture.Must(t, c.services.OpenStores(c.parts(), onClose))
	fixture.Must(t, c.wire(t.Context(), onClose))
	c.share()
	c.Lead(t)
	return c
}

// share gives the node's present parts to the helpers.
func (c *testCentre) share() {
	p := c.parts()
	c.Parts = &storagetest.Parts{Core: p.Core, Layer: &c.base, Scheduler: c.scheduler}
	c.Services = &servicetest.Services{Parts: *p, Services: &c.services}
}

// rewire builds everything again that is only in memory, as a restart does: after a test has changed the configuration or a part.
func (c *testCentre) rewire(t testing.TB) {
	t.Helper()
	fixture.Must(t, c.services.BuildParts(c.parts()))
	c.rewireServices(t)
}

func (c *testCentre) rewireServices(t testing.TB) {
	t.Helper()
	c.Node.rewireServices(t)
	c.share()
}

// logSecret returns the key with which the log signs.
func (c *testCentre) logSecret() (string, error) {
	policy, err := c.ledger.State().Policy()
	if err != nil {
		return "", err
	}
	return c.keys.LogKey(policy.Spec().Logs[0].VKey)
}

// rewireServices builds the services again over the parts that there are.
func (n *Node) rewireServices(t testing.TB) {
	t.Helper()
	if n.reviews == nil { // a node that is put together by hand has no officers
		var err error
		if n.reviews, err = review.Open(t.TempDir(), time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	fixture.Must(t, n.services.BuildServices(n.parts(), fixture.CloseWith(t)))
	n.wirePapers()
	n.wireDualControl()
}
