package integration

import (
	"os"
	"slices"
	"testing"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/storage"
	"dengbei/registry/papers/drill"
)

// The shares were made before the second repository. The fourth is made after a recovery, when the present sealing key is in no escrow.
func TestOldSharesCoverNewRepositories(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(c *config.Config) { c.RepositoryBytes = 1 })
	secret := identity.Secret{1}
	if err := c.Recovery.Escrow(t.Context(), secret, 2, 3); err != nil {
		t.Fatal(err)
	}
	var used []string
	register := func(text string) {
		t.Helper()
		id := c.Accepted(t, text)
		c.Register(t)
		used = append(used, c.RecordsOf(t, id)[0].GetRepository())
	}
	recoverKeys := func() {
		t.Helper()
		c.Burn(t)
		for _, id := range used[1:] {
			if err := os.Remove(datadir.RepositoryPasswordPath(c.Config, id)); err != nil {
				t.Fatal(err)
			}
		}
		r := recovery.NewSession(c.Recovery, nil, servicetest.Quiet)
		if err := r.Keys(&secret); err != nil || len(r.NoKey) > 0 {
			t.Fatalf("Keys = %v, without a password: %v; want all of %q", err, r.NoKey, used)
		}
		if found, err := c.Repos.CheckPasswords(t.Context()); err != nil || len(found.Faults) > 0 {
			t.Fatalf("the recovered passwords: %v, %v", found.Faults, err)
		}
	}
	for _, text := range []string{"one", "two", "three"} {
		register(text)
	}
	if want := []string{"330000-standard-1", "330000-standard-2", "330000-standard-3"}; !slices.Equal(used, want) {
		t.Fatalf("records went to %q; want %q", used, want)
	}
	if exposed, err := c.Recovery.NotEscrowed(); err != nil || len(exposed) > 0 {
		t.Errorf("NotEscrowed = %q, %v; want nothing", exposed, err)
	}
	if d, err := c.Recovery.TryKeys(c.Caller(t, "operator", identity.Operator), secret); err != nil || c.Verified(t, d).Result() != drill.Back {
		t.Errorf("TryKeys = %v, %v; want it passed", d, err)
	}
	recoverKeys()

	own, err := c.Repos.Class(t.Context(), storage.DefaultClass)
	if err != nil || own.ID != "330000-standard-4" {
		t.Fatalf("Class = %v, %v; want the fourth repository", own, err)
	}
	used = append(used, own.ID)
	recoverKeys()
}
