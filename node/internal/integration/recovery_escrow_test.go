package integration

import (
	"os"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
)

// Once the bundle is registered the new shares count, so nothing may make them look useless.
func TestEscrowSucceedsOnceTheBundleIsRegistered(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	if err := os.MkdirAll(c.Recovery.EscrowedFile().Path+"/in the way", 0o700); err != nil { // as good as a full disk
		t.Fatal(err)
	}
	secret, _, err := identity.Split("test", "330000", 3, 2)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Recovery.Escrow(t.Context(), secret, 2, 3); err != nil {
		t.Errorf("Escrow = %v; want success, the bundle is registered", err)
	}
	e, err := c.Ledger.State().Escrow("330000", 0)
	if err != nil {
		t.Fatal(err)
	}
	if plain, err := identity.OpenBundle(secret, e.GetBundle()); err != nil || !strings.Contains(string(plain), fixture.Owned) {
		t.Errorf("the registered bundle opens to %q, %v", plain, err)
	}
	if got := c.IncidentTexts(); len(got) != 1 {
		t.Errorf("alarms %q; want one about the list", got)
	}
}
