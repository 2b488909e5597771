package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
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
		numbers, err := v.Whereabouts.Outdated(t.Context(), all)
		fixture.Must(t, err)
		return numbers.All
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
	if got, err := v.Whereabouts.Outdated(t.Context(), all); len(got.All) > 0 || !errors.Is(err, rpc.ErrRecovering) {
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

func TestMediaWhoseReportsCannotBeReadAreAskedFor(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	v.RegisteredRecords(t, "stays")
	v.fill("a", 0)

	e := &registrypb.Event{Repository: fixture.Owned}
	must(t, v.Outbox.Fill(e, life.Carried, map[string]string{ledger.EventCarrier: "{}"}))
	e.Sealed[len(e.Sealed)-1]++
	v.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}})

	listed, errList := offsite.CarriersServer{Service: v.Offsite}.List(v.ctx, nil)
	due, err := v.Offsite.DueCarriers(time.Now(), time.Time{})
	must(t, errList, err)
	if listed.GetUnknownMedia() == "" || len(due) != 1 || !strings.Contains(due[0].GetText(), listed.GetUnknownMedia()) {
		t.Errorf("the list is %v, and due is %v; want both to name the day of the report", listed, due)
	}

	v.RegisteredRecords(t, "later")
	if next, _ := v.fill("a", 0); !strings.HasSuffix(next[0], "-502") {
		t.Errorf("the next medium is %s; want a number that no unknown one of today has", next[0])
	}
}
