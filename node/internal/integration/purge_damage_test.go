package integration

import (
	"context"
	"os"
	"testing"

	"dengbei/chunkstore"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
)

// Without its snapshot file, the packs of a record look unused.
func TestPurgeKeepsARecordWhoseSnapshotFileIsMissing(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	id := c.Accepted(t, "kept")
	c.Register(t)
	kept, secret := c.RecordsOf(t, id)[0], c.RegisteredRecords(t, "to be purged")[0]
	c.Certify(t)
	path := c.Config.Path("repositories", kept.GetRepository(), "snapshots", kept.GetSnapshot())
	atHolder, err := os.ReadFile(path)
	must(t, err)
	must(t, os.Remove(path))
	c.HealWith(func(_ context.Context, _ string, name chunkstore.Name, _ error) error {
		if name.ID.Hex() != kept.GetSnapshot() {
			return rpc.ErrLost
		}
		return os.WriteFile(path, atHolder, 0o600)
	})
	c.FinishPurge(t, c.Block(t, secret.GetNumber()))
	c.Readable(t, id, "kept")
}
