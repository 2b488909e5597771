package integration

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
)

// Without its manifests, a server takes each medium for one with destroyed content.
func TestReturningManifestsClearOtherMedia(t *testing.T) {
	t.Parallel()
	t.Run("before their loss is registered", func(t *testing.T) { returnManifests(t, false) })
	t.Run("after their loss is registered", func(t *testing.T) { returnManifests(t, true) })
}

func returnManifests(t *testing.T, registersLoss bool) {
	t.Parallel()
	v, first := vaultWithOneOutdatedMedium(t)
	manifests, away := v.manifestsFolder(), filepath.Join(t.TempDir(), "away")
	outdated := func() map[string]bool {
		all, err := v.Offsite.AllCarriers()
		fixture.Must(t, err)
		numbers, err := v.Offsite.Outdated(t.Context(), all)
		fixture.Must(t, err)
		return numbers
	}

	fixture.Must(t, os.Rename(manifests, away))
	if registersLoss {
		fixture.Must(t, v.Loss.Register(t.Context(), fixture.Owned))
	}
	if got := outdated(); len(got) != 2 {
		t.Fatalf("without the manifests, %v are outdated; want both media", got)
	}

	fixture.Must(t, os.CopyFS(manifests, os.DirFS(away)))
	if got := outdated(); len(got) != 1 || !got[first[0]] {
		t.Errorf("with the manifests back, %v are outdated; want %v", got, first)
	}
}

func TestNewServerAsksForTheDestructionOfNoMedium(t *testing.T) {
	t.Parallel()
	v, _ := vaultWithOneOutdatedMedium(t)
	must(t, os.RemoveAll(v.manifestsFolder()), os.Remove(datadir.RepositoryPasswordPath(v.Config, fixture.Owned)))

	all, err := v.Offsite.AllCarriers()
	fixture.Must(t, err)
	if got, err := v.Offsite.Outdated(t.Context(), all); len(got) > 0 || !errors.Is(err, rpc.ErrRecovering) {
		t.Errorf("before the recovery, %v are outdated, with %v; want none, and to wait for the recovery", got, err)
	}
	if shown, err := v.Show(v.ctx, nil); err != nil || len(shown.GetSets()) != 1 || len(shown.GetSets()[0].GetOutdated()) > 0 {
		t.Errorf("the sets are %v, %v; want one, with nothing to destroy", shown, err)
	}
}

// vaultWithOneOutdatedMedium has two media, and has just started. It also returns the first, which has a destroyed record.
func vaultWithOneOutdatedMedium(t *testing.T) (*vault, []string) {
	v := newVault(t)
	goes := v.Expired(t, "goes")
	first, _ := v.fill("a", 0)
	v.RegisteredRecords(t, "stays")
	v.fill("a", 0)

	v.Destroyed(t, goes...)
	v.RewireServices(t)
	v.Server.Service = v.Offline
	return v, first
}

func (v *vault) manifestsFolder() string {
	return filepath.Dir(filepath.Dir(v.Docs.Path(fixture.Owned, digest.Of(nil))))
}
