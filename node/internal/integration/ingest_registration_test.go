package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/chunkstore/restore"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// payload is the path of the first record's only file.
func (c *testCentre) payload(id digest.Digest) string {
	return filepath.Join(c.Quarantine.RecordDir(id, 0), "data", "正文.txt")
}

// One submission that cannot be registered takes no other with it, and nothing is certified that the backup does not hold.
func TestRegistrationPassesOverWhatIsDamaged(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)

	t.Run("payload that rotted since it was received", func(t *testing.T) {
		first, rotten, last := c.Accepted(t, "one", "two"), c.Accepted(t, "will rot"), c.Accepted(t, "three")
		servicetest.Rot(t, c.payload(rotten))
		c.Register(t)
		c.Phase(t, first, intake.Registered)
		c.Phase(t, last, intake.Registered)
		if s := c.Phase(t, rotten, intake.Returned); len(s.Reasons) != 1 || s.Reasons[0].Path != "正文.txt" || s.Reasons[0].Way == "" {
			t.Errorf("returned because of %+v; want the file and a way out", s.Reasons)
		}
		c.Readable(t, first, "one", "two")
		c.Readable(t, last, "three")
		rec, err := c.Ledger.State().RecordsBySubmission("330000", first.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		own, err := c.Repos.Registered(t.Context(), rec[0].GetRepository())
		if err != nil {
			t.Fatal(err)
		}
		snapshots, _, err := own.Repo.Snapshots(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range snapshots {
			if _, err := restore.Find(t.Context(), own.Repo, s.ID, snapshotpath.Submission(rotten)); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("snapshot %s holds what was returned: %v", s.ID.Hex(), err)
			}
		}
	})

	t.Run("what a backup fails for", func(t *testing.T) {
		first, culprit, last := c.Accepted(t, "four"), c.Accepted(t, "with a pipe"), c.Accepted(t, "five")
		pipe := filepath.Join(c.Quarantine.RecordDir(culprit, 0), "pipe")
		if err := syscall.Mkfifo(pipe, 0o600); err != nil {
			t.Fatal(err)
		}
		c.Register(t)
		c.Phase(t, first, intake.Registered)
		c.Phase(t, last, intake.Registered)
		c.Phase(t, culprit, intake.Accepted)
		if stuck := c.Pipeline.Stuck(); len(stuck) != 1 || !strings.Contains(stuck[0].Error(), culprit.Hex()) || !strings.Contains(c.Pipeline.LastError(culprit), "pipe") {
			t.Errorf("alarms %q, error %q; want the culprit and its reason", stuck, c.Pipeline.LastError(culprit))
		}
		if err := os.Remove(pipe); err != nil {
			t.Fatal(err)
		}
		c.Pipeline.RetryNow()
		c.Register(t)
		c.Readable(t, culprit, "with a pipe")
		if stuck := c.Pipeline.Stuck(); len(stuck) > 0 {
			t.Errorf("alarms %q; want none any more", stuck)
		}
	})

	t.Run("report that rotted since the decision", func(t *testing.T) {
		first, rotten := c.Accepted(t, "six"), c.Accepted(t, "seven")
		servicetest.Rot(t, c.Config.Path("quarantine", rotten.Hex(), "report.json"))
		c.Register(t)
		c.Phase(t, first, intake.Registered)
		c.Phase(t, rotten, intake.Received)
		if c.Pipeline.LastError(rotten) == "" {
			t.Error("it does not say why it is inspected again")
		}
		c.Accept(t, rotten)
		c.Register(t)
		c.Readable(t, rotten, "seven")
	})
}

// unregistered lists the packs of a repository that no manifest names.
func (c *testCentre) unregistered(t *testing.T, own *storage.Repository) []chunkstore.Name {
	t.Helper()
	var out []chunkstore.Name
	set := c.RegisteredFiles(t, own)
	for e, err := range own.Files.List(t.Context(), chunkstore.Pack) {
		if err != nil {
			t.Fatal(err)
		}
		if _, registered := set.File(e.Name.String()); !registered {
			out = append(out, e.Name)
		}
	}
	return out
}

func packPath(own *storage.Repository, n chunkstore.Name) string {
	return filepath.Join(own.Files.Dir(), "data", n.ID.Hex()[:2], n.ID.Hex())
}

func TestSnapshotIsAsSoundAsItsRepository(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	const shared = "the same text in two records"
	first := c.Accepted(t, shared)
	c.Register(t)
	own, err := c.Repos.Class(t.Context(), storage.DefaultClass)
	if err != nil {
		t.Fatal(err)
	}

	t.Run("deduplicated against packs that are damaged and that nobody else has", func(t *testing.T) {
		for _, text := range []string{shared, "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n"} {
			places := own.Repo.Locate(repository.DataBlob, repository.IDOf(digest.Of([]byte(text))))
			if len(places) != 1 {
				t.Fatalf("%q lies in %d places; want one", text, len(places))
			}
			servicetest.RotAt(t, packPath(own, places[0].Pack), int64(places[0].Blob.Offset+places[0].Blob.Length/2))
		}
		second := c.Accepted(t, "another", shared)
		c.Register(t)
		c.Readable(t, second, "another", shared)
		rec, err := c.Ledger.State().RecordsBySubmission("330000", second.Bytes())
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Restore(t, rec[0].GetNumber()); err != nil {
			t.Errorf("restore: %v", err)
		}
		if rec, err = c.Ledger.State().RecordsBySubmission("330000", first.Bytes()); err != nil {
			t.Fatal(err)
		}
		if err := c.Restore(t, rec[0].GetNumber()); !errors.Is(err, rpc.ErrLost) {
			t.Errorf("restore of what is damaged and that nobody else has: %v; want ErrLost", err)
		}
	})

	t.Run("a cut-off backup left a damaged pack", func(t *testing.T) {
		if own, err = c.Repos.Class(t.Context(), storage.DefaultClass); err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "file"), []byte("never registered"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := archive.Backup(t.Context(), own.Repo, archive.Options{Roots: []archive.Root{{Path: "/x", Source: dir}}}); err != nil {
			t.Fatal(err)
		}
		left := c.unregistered(t, own)
		if len(left) == 0 {
			t.Fatal("no pack was left")
		}
		for _, n := range left {
			servicetest.Rot(t, packPath(own, n))
		}
		third := c.Accepted(t, "never registered")
		c.Register(t)
		c.Readable(t, third, "never registered")
	})
}

func TestRegistrationIsHeldUpByNobody(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	stuck := func(t *testing.T, id digest.Digest, why string) {
		t.Helper()
		next := c.Accepted(t, "behind "+id.Hex())
		c.Register(t)
		c.Phase(t, next, intake.Registered)
		if all := c.Pipeline.Stuck(); len(all) != 1 || !strings.Contains(all[0].Error(), id.Hex()) || !strings.Contains(c.Pipeline.LastError(id), why) {
			t.Errorf("alarms %q, error %q; want submission %s, %q", all, c.Pipeline.LastError(id), id.Hex(), why)
		}
	}

	t.Run("a refusal that no way out is known for", func(t *testing.T) {
		id := c.Accepted(t, "refused")
		c.Snapshotted(t, id, func(r *registrypb.RegisterSubmission) { r.Manifest.Repository = "330000-other-1" })
		stuck(t, id, registry.ErrUnknownRepository.Error())
		// The snapshots taken meanwhile have dropped its own: it must not be registered with that.
		c.Pipeline.RetryNow()
		c.Register(t)
		c.Phase(t, id, intake.Registered)
		c.Readable(t, id, "refused")
	})

	t.Run("a snapshotted submission whose state cannot be read", func(t *testing.T) {
		id := c.Accepted(t, "state")
		c.Snapshotted(t, id, func(*registrypb.RegisterSubmission) {})
		path := c.Config.Path("quarantine", id.Hex(), "state.json")
		whole, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("rot"), 0o600); err != nil {
			t.Fatal(err)
		}
		stuck(t, id, intake.ErrDamaged.Error())
		if err := os.WriteFile(path, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		c.Pipeline.RetryNow()
		c.Register(t)
		c.Readable(t, id, "state")
	})

	t.Run("a registered submission whose payload cannot be freed", func(t *testing.T) {
		id := c.Accepted(t, "free")
		if _, err := c.Pipeline.RegisterOnce(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Phase(t, id, intake.Registered)
		if err := os.WriteFile(c.Config.Path("quarantine", id.Hex(), "state.json"), []byte("rot"), 0o600); err != nil {
			t.Fatal(err)
		}
		stuck(t, id, "stays in the quarantine")
	})
}
