package archtest

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

// TestRegistryHidesPebble keeps builds short: see keyReader in package registry. Package ledger stands for all that use the state.
func TestRegistryHidesPebble(t *testing.T) {
	path, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-f", "{{.Export}}", module+"/node/internal/trust/ledger").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	object, err := os.ReadFile(string(bytes.TrimSpace(path)))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(object, []byte(module+"/registry.(*")) {
		t.Fatal("package ledger calls no method of package registry: choose another one")
	}
	if bytes.Contains(object, []byte("pebble/v2/internal/manifest.")) {
		t.Error("package ledger is compiled with Pebble's internal types: a field, method or inlined function of package registry names one")
	}
}
