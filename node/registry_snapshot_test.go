package node

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// exportOf writes the registry of a node that stands still.
func exportOf(t *testing.T, cfg config.Config) string {
	t.Helper()
	dir := t.TempDir()
	_, err := WriteSnapshot(dir, func(put func(*nodepb.ExportReply) error) error { return ExportStopped(cfg, put) })
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// publishing is a centre with some records under a published checkpoint, and some behind it.
func publishing(t *testing.T, c *testCentre) {
	t.Helper()
	c.Propose(t, fixture.PutRepository("330000"))
	c.Grow(t, 3)
	if err := c.services.Checkpoint.NewPublisher().Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Grow(t, 2)
}

func edit(t *testing.T, path string, f func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, f(b), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// sealAgain writes a manifest that fits the files, as whoever changes them would.
func sealAgain(t *testing.T, dir string) {
	t.Helper()
	var manifest strings.Builder
	for _, name := range snapshot.Files() {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&manifest, "%x  %s\n", sha256.Sum256(b), name)
	}
	edit(t, filepath.Join(dir, snapshot.ManifestFile), func([]byte) []byte { return []byte(manifest.String()) })
}

func TestSnapshotIsCheckedAndImported(t *testing.T) {
	t.Parallel()
	cfg := stoppedCentre(t, publishing)
	whole := exportOf(t, cfg)
	d, err := CheckSnapshot(t.Context(), whole, "", t.TempDir())
	if err != nil || d.Registrations != 5 || d.Network != "test" {
		t.Fatalf("CheckSnapshot = %+v, %v; want five registrations", d, err)
	}
	flip := func(b []byte) []byte { b[len(b)/2] ^= 1; return b }
	replace := func(old, with string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(old), []byte(with), 1) }
	}
	changed := cfg
	changed.DataDir = filepath.Join(t.TempDir(), "data")
	servicetest.CopyPrivate(t, changed.DataDir, cfg.DataDir)
	states, err := filepath.Glob(filepath.Join(changed.Path("state"), "state-*"))
	if err != nil || len(states) != 1 {
		t.Fatalf("states %q, %v", states, err)
	}
	fixture.ChangeState(t, states[0], fixture.RecordKey(1), fixture.ChangeTitle)
	otherRecords := exportOf(t, changed)

	for _, tt := range []struct {
		name   string
		from   string
		damage func(t *testing.T, dir string)
		digest string
		want   string
	}{
		{"a bit of the registry", whole, func(t *testing.T, dir string) { edit(t, filepath.Join(dir, snapshot.StateFile), flip) }, "", snapshot.StateFile},
		{"a bit of the checkpoint", whole, func(t *testing.T, dir string) { edit(t, filepath.Join(dir, snapshot.CheckpointFile), flip) }, "", snapshot.CheckpointFile},
		{"a bit of the description", whole, func(t *testing.T, dir string) { edit(t, filepath.Join(dir, snapshot.DescriptionFile), flip) }, "", snapshot.DescriptionFile},
		{"a missing file", whole, func(t *testing.T, dir string) { os.Remove(filepath.Join(dir, snapshot.PolicyFile)) }, "", snapshot.PolicyFile},
		{"no manifest", whole, func(t *testing.T, dir string) { os.Remove(filepath.Join(dir, snapshot.ManifestFile)) }, "", snapshot.ManifestFile},
		{"a manifest of less", whole, func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, snapshot.ManifestFile), func(b []byte) []byte { return b[bytes.IndexByte(b, '\n')+1:] })
		}, "", "names other files"},
		{"another digest", whole, func(*testing.T, string) {}, strings.Repeat("0", 64), "its digest is " + d.Digest},
		{"a later format", whole, func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, snapshot.DescriptionFile), replace("snapshot/v1", "snapshot/v2"))
			sealAgain(t, dir)
		}, "", "this build reads"},
		{"a registry that ends early", whole, func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, snapshot.StateFile), func(b []byte) []byte { return b[:len(b)-1] })
			sealAgain(t, dir)
		}, "", "holds no registry"},
		{"a description of another registry", whole, func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, snapshot.DescriptionFile), replace(`"log_size": `, `"log_size": 1`))
			sealAgain(t, dir)
		}, "", "does not describe"},
		{"another policy", whole, func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, snapshot.PolicyFile), replace("voters 1", "voters 2"))
			sealAgain(t, dir)
		}, "", snapshot.PolicyFile},
		{"a changed record", otherRecords, func(*testing.T, string) {}, "", "was changed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "snapshot")
			servicetest.CopyPrivate(t, dir, tt.from)
			tt.damage(t, dir)
			if _, err := CheckSnapshot(t.Context(), dir, tt.digest, t.TempDir()); !errors.Is(err, ErrSnapshot) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("CheckSnapshot = %v; want ErrSnapshot that names %q", err, tt.want)
			}
		})
	}

	network, err := datadir.LoadNetwork(cfg)
	if err != nil {
		t.Fatal(err)
	}
	joining := cfg
	joining.Centre = "330100"
	enrolled := func(t *testing.T, change func(*nodepb.EnrolReply)) config.Config {
		t.Helper()
		c := joining
		c.DataDir = filepath.Join(t.TempDir(), "data")
		if err := c.MakeDataDir(); err != nil {
			t.Fatal(err)
		}
		reply := &nodepb.EnrolReply{Network: network.GetNetwork(), Origin: network.GetOrigin(), CaCertificate: network.GetCaCertificate(), Member: fixture.MemberOf(t, "330100")}
		change(reply)
		if err := datadir.SaveNetwork(c, reply); err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, tt := range []struct {
		name   string
		change func(*nodepb.EnrolReply)
		want   string
	}{
		{"of another network", func(r *nodepb.EnrolReply) { r.Network = "other" }, "this centre belongs to other"},
		{"of a network with another CA", func(r *nodepb.EnrolReply) { r.CaCertificate = []byte("x") }, "another CA"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := ImportSnapshot(t.Context(), enrolled(t, tt.change), whole, ""); !errors.Is(err, ErrSnapshot) || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("ImportSnapshot = %v; want ErrSnapshot that says %q", err, tt.want)
			}
		})
	}
	c := enrolled(t, func(*nodepb.EnrolReply) {})
	if err := os.MkdirAll(filepath.Join(snapshot.ImportDir(c), "state", "left by a crash"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := ImportSnapshot(t.Context(), c, whole, d.Digest); err != nil {
		t.Fatal(err)
	}
	if _, err := ImportSnapshot(t.Context(), c, whole, ""); !errors.Is(err, consensus.ErrBootstrapped) {
		t.Errorf("ImportSnapshot again = %v; want ErrBootstrapped", err)
	}
	if _, err := os.Stat(snapshot.ImportDir(c)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the import has left something: %v", err)
	}
}

// Every centre is gone. One begins again from an export, the CA and its officers' shares, and goes on with log and numbers.
func TestBeginAgain(t *testing.T) {
	t.Parallel()
	var secret identity.Secret
	old := stoppedCentre(t, func(t *testing.T, c *testCentre) {
		publishing(t, c)
		var err error
		if secret, _, err = identity.Split("test", "330000", 3, 2); err != nil {
			t.Fatal(err)
		}
		if err := c.base.Repos.Close(fixture.Owned, "so that no real one is needed"); err != nil {
			t.Fatal(err)
		}
		if err := c.services.Recovery.Escrow(t.Context(), secret, 2, 3); err != nil {
			t.Fatal(err)
		}
	})
	from := exportOf(t, old)
	otherCA, err := identity.CreateCA("test")
	if err != nil {
		t.Fatal(err)
	}
	strange := t.TempDir()
	if err := otherCA.Save(strange); err != nil {
		t.Fatal(err)
	}
	cfg := old
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	good := BeginOptions{CA: old.Path("ca"), Secret: secret, Reason: "flood"}
	for _, tt := range []struct {
		name   string
		change func(*BeginOptions)
		want   string
	}{
		{"with another CA", func(o *BeginOptions) { o.CA = strange }, "another CA"},
		{"with shares of something else", func(o *BeginOptions) { o.Secret[0] ^= 1 }, "none of the 1 escrow splits"},
		{"with a file that is no certificate", func(o *BeginOptions) { o.Certificates = [][]byte{[]byte("text")} }, "certificate 1"},
		{"with another digest", func(o *BeginOptions) { o.Digest = "0" }, "its digest is"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o := good
			tt.change(&o)
			if _, err := BeginAgain(t.Context(), cfg, from, o); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("BeginAgain = %v; want an error that says %q", err, tt.want)
			}
			if _, err := datadir.LoadNetwork(cfg); !errors.Is(err, datadir.ErrNotEnrolled) {
				t.Errorf("the directory belongs to a network: %v", err)
			}
		})
	}
	if err := os.Mkdir(cfg.Path("state"), 0o700); err != nil {
		t.Fatal(err)
	}
	if _, err := BeginAgain(t.Context(), cfg, from, good); err == nil || !strings.Contains(err.Error(), "holds a registry") {
		t.Errorf("BeginAgain beside a registry = %v; want a refusal", err)
	}
	if err := os.Remove(cfg.Path("state")); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the first is cut off before its last step
		f, err := BeginAgain(t.Context(), cfg, from, good)
		if err != nil || f.ServerID != "330000-2" {
			t.Fatalf("BeginAgain = %+v, %v; want the next identity", f, err)
		}
		if _, err := BeginAgain(t.Context(), cfg, from, good); !errors.Is(err, datadir.ErrEnrolled) {
			t.Errorf("BeginAgain in a network's directory = %v; want ErrEnrolled", err)
		}
		if err := errors.Join(os.Rename(datadir.NetworkPath(cfg), datadir.NetworkPath(cfg)+".late"), os.Mkdir(snapshot.ImportDir(cfg), 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Rename(datadir.NetworkPath(cfg)+".late", datadir.NetworkPath(cfg)); err != nil {
		t.Fatal(err)
	}

	c := startTestCentre(t, cfg)
	c.scheduler.Run(t.Context(), c.services.Cluster.TakeCAJob())
	if holder := c.services.Cluster.CAHolder(); holder != "330000-2" {
		t.Errorf("the CA is at %s; want it here", holder)
	}
	size := c.Grow(t, 1)
	rec, err := c.ledger.State().RecordBySeq(size - 1)
	if err != nil {
		t.Fatal(err)
	}
	jumps, err := ledger.Jumps(c.ledger.State())
	if err != nil || len(jumps) != 1 || !jumps[0].GetRestricts() {
		t.Fatalf("jumps %v, %v; want one with a restriction", jumps, err)
	}
	if n, err := registry.ParseNumber(rec.GetNumber()); err != nil || n.Serial != 6+jumps[0].GetSkipped() {
		t.Errorf("record %s at %d, %v; want the sixth, after the jump", rec.GetNumber(), size-1, err)
	}
	if err := c.services.Checkpoint.NewPublisher().Publish(t.Context()); err != nil {
		t.Error(err)
	}
}
