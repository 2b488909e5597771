package node

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// The member with the CA must not cut off the branch that it sits on, and the CA can be taken to another voter.
func TestTakeCA(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	ctx := c.Caller(t, "operator", identity.Operator)
	if _, err := (c.Node.networkService()).Invite(ctx, &nodepb.InviteRequest{Code: "330000", Replace: true}); !errors.Is(err, registry.ErrCAHolder) {
		t.Errorf("Invite in its own place = %v; want ErrCAHolder", err)
	}
	if m, err := c.ledger.State().Member("330000"); err != nil || !registry.Active(m) {
		t.Errorf("member %v, %v afterwards; want it active", m, err)
	}

	other, err := identity.CreateCA("test")
	if err != nil {
		t.Fatal(err)
	}
	strange, saved := t.TempDir(), t.TempDir()
	if err := errors.Join(other.Save(strange), c.HeldCA(t).Save(saved), os.RemoveAll(c.cfg.Path("ca"))); err != nil {
		t.Fatal(err)
	}
	if err := cluster.TakeCA(c.cfg, strange); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("TakeCA of another network's = %v; want ErrInvalid", err)
	}
	for range 2 { // a crash may have come in between
		if err := cluster.TakeCA(c.cfg, saved); err != nil {
			t.Fatal(err)
		}
	}
	c.scheduler.Run(t.Context(), c.services.Cluster.TakeCAJob())
	if _, err := os.Stat(cluster.TakingPath(c.cfg)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the network was not told: %v", err)
	}
	network, err := c.ledger.State().Network()
	if err != nil || network.GetCaHolder() != c.serverID {
		t.Errorf("the CA is at %q, %v; want %s", network.GetCaHolder(), err, c.serverID)
	}

	// It goes to another voter, while this one has been brought it before.
	if err := cluster.TakeCA(c.cfg, saved); err != nil {
		t.Fatal(err)
	}
	id := c.Enrol(t, fixture.MemberOf(t, "330100"))
	move := &registrypb.MoveCA{Code: "330100", Serial: 2}
	if move.Signature, err = c.HeldCA(t).Sign(registry.CAStatement(fixture.Origin, id, 1)); err != nil {
		t.Fatal(err)
	}
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_MoveCa{MoveCa: move}})
	if advice := c.services.Cluster.SurplusCA(); advice != nil {
		t.Errorf("while the CA is being taken here: %q; want no advice to remove it", advice)
	}
	hourAgo := time.Now().Add(-time.Hour)
	if err := os.Chtimes(cluster.TakingPath(c.cfg), hourAgo, hourAgo); err != nil {
		t.Fatal(err)
	}
	c.scheduler.Run(t.Context(), c.services.Cluster.TakeCAJob())
	if holder := c.services.Cluster.CAHolder(); holder != id {
		t.Errorf("the CA is at %s; want it to stay at %s", holder, id)
	}
	if _, err := c.services.Cluster.CA(t.Context()); !errors.Is(err, rpc.ErrElsewhere) {
		t.Errorf("authority of another member = %v; want ErrElsewhere", err)
	}
	operator := rpc.CallerOf(ctx)
	operator.Session = "signed in"
	s, err := c.Node.networkService().Status(rpc.WithCaller(ctx, operator), &nodepb.StatusRequest{})
	if alarms := strings.Join(s.GetAlarms(), "\n"); err != nil || !strings.Contains(alarms, c.cfg.Path("ca")) {
		t.Errorf("alarms %q, %v; want one about the copy that lies here", alarms, err)
	}
}
