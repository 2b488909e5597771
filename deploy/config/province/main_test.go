package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/node/config"
)

func TestAllCentresLoad(t *testing.T) {
	dir, files, addresses := t.TempDir(), network(), map[string]bool{}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	commands := string(files["commands.txt"].Data)
	delete(files, "commands.txt")
	for name := range files {
		c, err := config.Load(filepath.Join(dir, name))
		if addresses[c.Peer.Advertise] = true; err != nil || strings.Count(commands, "--owner "+c.Centre) != 2 ||
			strings.Contains(commands, c.Centre+" --holder "+name[:4]) {
			t.Errorf("%s: %v; want two holders in other cities", name, err)
		}
	}
	if len(addresses) != 1+11+90 || strings.Count(commands, "--voter") != 4 {
		t.Errorf("%d centres\n%s", len(addresses), commands)
	}
}
