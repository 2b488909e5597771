package registrant

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
)

// TestKeysAreOfOnePerson: whoever has the key of a directory acts as everybody it was certified for.
func TestKeysAreOfOnePerson(t *testing.T) {
	dir := t.TempDir()
	if err := clitest.MakeCredential(dir); err != nil { // of 330102/unit
		t.Fatal(err)
	}
	for _, tt := range []struct {
		dir, holder string
		refused     bool
	}{
		{filepath.Join(dir, "new"), "330102/other", false},
		{dir, "330102/unit", false}, // again, after a crash or with --replace
		{dir, "330102/other", true},
		{dir, "330103/unit", true},
	} {
		err := cli.CheckCredentialDir(tt.dir, tt.holder)
		if errors.As(err, new(*term.UsageError)) != tt.refused || (err != nil) != tt.refused {
			t.Errorf("%s in %s: %v; want it refused %t", tt.holder, tt.dir, err, tt.refused)
		}
	}
	if err := addRegistrant(t.Context(), nil, registrantSpec{id: "330102/other", out: dir}); !errors.As(err, new(*term.UsageError)) {
		t.Errorf("addRegistrant = %v; want it refused before anything is asked", err)
	}
	if err := os.Remove(filepath.Join(dir, cli.ClientName+".crt")); err != nil {
		t.Fatal(err)
	}
	if err := cli.CheckCredentialDir(dir, "330102/unit"); err != nil {
		t.Errorf("keys without a certificate: %v; want that the command goes on with them", err)
	}
}
