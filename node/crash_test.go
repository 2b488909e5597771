package node

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"dengbei/registry"
)

// sizeAfterKill returns how long the log is in the state's files, which lack what the process has not written yet.
func (c *testCentre) sizeAfterKill(t *testing.T) uint64 {
	t.Helper()
	dirs, _ := filepath.Glob(c.cfg.Path("state", "state-*")) // the pattern is well formed
	left := filepath.Join(t.TempDir(), "state")
	if err := os.CopyFS(left, os.DirFS(dirs[0])); err != nil {
		t.Fatal(err)
	}
	state, err := registry.Open(left, registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	return state.Size()
}

// An index that is ahead of the state after a crash is emptied, and filling it again reads the whole archive.
func TestNoIndexIsAheadOfTheStateOnDisk(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for name, follow := range map[string]func(context.Context) error{
		"catalogue": func(ctx context.Context) error {
			_, err := c.services.Catalogue.CatchUp(ctx, c.ledger.State())
			return err
		},
		"item index": c.services.ItemIndex.Follow,
	} {
		c.Accepted(t, name)
		c.Register(t)
		if err := follow(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, want := c.sizeAfterKill(t), c.ledger.State().Size(); got != want {
			t.Errorf("the %s has read %d entries, and a kill leaves %d", name, want, got)
		}
	}
}
