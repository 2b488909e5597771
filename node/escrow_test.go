package node

import (
	"os"
	"strings"
	"testing"

	"dengbei/node/identity"
)

// Once the bundle is registered the new shares count, so nothing may make them look useless.
func TestEscrowSucceedsOnceTheBundleIsRegistered(t *testing.T) {
	o := newLeader(t)
	if err := writeDurable(repositoryPasswordPath(o.cfg, owned), []byte("password\n")); err != nil {
		t.Fatal(err)
	}
	if err := o.keeper.Close(owned, "so that no real one is needed"); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(o.escrowedPath()+"/in the way", 0o700); err != nil { // as good as a full disk
		t.Fatal(err)
	}
	secret, _, err := identity.Split("test", "330000", 3, 2)
	if err != nil {
		t.Fatal(err)
	}
	if err := o.Escrow(t.Context(), secret, 2, 3); err != nil {
		t.Errorf("Escrow = %v; want success, the bundle is registered", err)
	}
	e, err := o.state.Escrow("330000", 0)
	if err != nil {
		t.Fatal(err)
	}
	if plain, err := identity.OpenBundle(secret, e.GetBundle()); err != nil || !strings.Contains(string(plain), owned) {
		t.Errorf("the registered bundle opens to %q, %v", plain, err)
	}
	if got := o.incidentTexts(); len(got) != 1 {
		t.Errorf("alarms %q; want one about the list", got)
	}
}
