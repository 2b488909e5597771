package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry/registrypb"
)

// Whenever the node is killed on the way to new keys, the ones that the registry knows are on its disk, and the command goes on.
func TestRotationOutlivesAKill(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	restart := func() { c.ReloadKeys(t) }
	signs := func(want string) {
		t.Helper()
		if now, err := c.keys.Signing(); err != nil || now.VKey != want {
			t.Fatalf("Signing = %v, %v; want %s", now, err, want)
		}
	}
	old, err := c.keys.Signing()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.keys.Next(old); err != nil { // killed while the files are written: one is missing
		t.Fatal(err)
	}
	if err := os.Remove(c.cfg.Path("keys", "signing-0001", "authority.key")); err != nil {
		t.Fatal(err)
	}
	restart()
	signs(old.VKey)

	present, err := c.keys.Signing()
	if err != nil {
		t.Fatal(err)
	}
	next, err := c.keys.Next(present)
	if err != nil {
		t.Fatal(err)
	}
	command, err := c.services.Cluster.RotationCommand(present, next)
	if err != nil {
		t.Fatal(err)
	}
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_RotateKeys{RotateKeys: command}})
	restart()
	signs(next.VKey)
	if err := c.services.Cluster.TendKeysOnce(t.Context()); err != nil {
		t.Fatal(err)
	}
	network, err := datadir.LoadNetwork(c.cfg)
	if err != nil || network.GetMember().GetAuthorityVkey() != next.VKey {
		t.Errorf("commands on this machine go by key %q, %v; want the new one", network.GetMember().GetAuthorityVkey(), err)
	}
	bare := newNode(c.cfg, c.log) // a node whose registry is not here yet
	bare.cfg.DataDir = filepath.Join(t.TempDir(), "data")
	if err := errors.Join(bare.cfg.MakeDataDir(), datadir.SaveNetwork(bare.cfg, network)); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"keys", "credentials"} {
		servicetest.CopyPrivate(t, bare.cfg.Path(dir), c.cfg.Path(dir))
	}
	if err := bare.open(func(f func() error) { t.Cleanup(func() { f() }) }); err != nil {
		t.Fatal(err)
	}
	if now, err := bare.keys.Signing(); err != nil || now.VKey != next.VKey {
		t.Errorf("Signing without a registry = %v, %v; want the new keys", now, err)
	}
	c.Accepted(t, "after")
	c.Register(t)
	c.Certify(t)
	c.Rotate(t)
	restart()
	c.Accepted(t, "after the next one")
	c.Register(t)
	c.Certify(t)
}
