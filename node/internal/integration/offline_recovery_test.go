package integration

import (
	"os"
	"path/filepath"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
)

// A new server has no manifests until it has read its media, and so takes each medium for one with destroyed content.
func TestReturningManifestsClearOtherMedia(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	goes := v.Expired(t, "goes")
	first, _ := v.fill("a", 0)
	v.RegisteredRecords(t, "stays")
	v.fill("a", 0)
	v.Destroyed(t, goes...)

	manifests, away := filepath.Dir(filepath.Dir(v.Docs.Path(fixture.Owned, digest.Of(nil)))), filepath.Join(t.TempDir(), "away")
	v.RewireServices(t)
	outdated := func() map[string]bool {
		all, err := v.Offsite.AllCarriers()
		fixture.Must(t, err)
		numbers, err := v.Offsite.Outdated(t.Context(), all)
		fixture.Must(t, err)
		return numbers
	}

	fixture.Must(t, os.Rename(manifests, away))
	if got := outdated(); len(got) != 2 {
		t.Fatalf("without the manifests, %v are outdated; want both media", got)
	}

	fixture.Must(t, os.Rename(away, manifests))
	if got := outdated(); len(got) != 1 || !got[first[0]] {
		t.Errorf("with the manifests back, %v are outdated; want %v", got, first)
	}
}
