//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/logbook"
)

// TestLogbook has an operator look where he may not, and change the line about it on the disk afterwards. The auditor finds the line, and what
// it said.
func TestLogbook(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250, Bare: true},
	})
	county := n.Centres[1]
	dir := n.Path("auditor")
	county.AddOfficer(t, "watcher", identity.Auditor, dir)
	err := n.CLI(t.Context(), nil, "account", "add", "watcher", "--role", "registrar", "--out", n.Path("both"), "--config", county.File)
	if err == nil || !strings.Contains(err.Error(), "DUTY_CONFLICT") {
		t.Errorf("the auditor becomes a registrar too: %v", err)
	}
	auditor := func(ctx context.Context, into any, args ...string) error {
		return n.CLI(ctx, into, append(args, "--node", county.Config.Peer.Listen, "--credential", dir)...)
	}
	if err := n.CLI(t.Context(), nil, "logbook", "list", "--config", county.File, "--as", "operator"); err == nil || !strings.Contains(err.Error(), "which is for auditor") {
		t.Errorf("the operator reads the logbook: %v", err)
	}
	var list struct {
		Entries []logbook.Entry `json:"entries"`
	}
	if err := auditor(t.Context(), &list, "logbook", "list", "--outcome", "refused", "--actor", "operator@", "--action", "Logbooks"); err != nil || len(list.Entries) != 1 {
		t.Fatalf("refusals %+v, %v; want that of the operator", list.Entries, err)
	}
	refusal := list.Entries[0]

	type verified struct {
		Registered uint64            `json:"registered"`
		Findings   []logbook.Finding `json:"findings"`
		Copies     []struct {
			Entries uint64 `json:"entries"`
		} `json:"copies"`
	}
	county.Stop(t)
	county.Start(t) // it tells the registry at once
	network.Until(t, time.Minute, "the province has a copy", func(ctx context.Context) error {
		var v verified
		err := auditor(ctx, &v, "logbook", "verify")
		if err == nil && (v.Registered < refusal.Number || len(v.Copies) != 1 || v.Copies[0].Entries < refusal.Number) {
			err = fmt.Errorf("%+v; want entry %d registered and copied", v, refusal.Number)
		}
		return err
	})

	county.Stop(t)
	files, err := filepath.Glob(filepath.Join(county.Config.DataDir, "logbooks", "330102-*", "*.jsonl"))
	if err != nil || len(files) != 1 {
		t.Fatalf("files of the logbook %v, %v; want one", files, err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	line := bytes.Split(text, []byte("\n"))[refusal.Number-1]
	text = bytes.Replace(text, line, bytes.Replace(line, []byte("operator@"), []byte("nobody00@"), 1), 1)
	if err := os.WriteFile(files[0], text, 0o600); err != nil {
		t.Fatal(err)
	}
	county.Start(t)
	want := fmt.Sprintf("the first at entry %d", refusal.Number)
	err = auditor(t.Context(), nil, "audit", "verify")
	if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "exit status 1") {
		t.Errorf("verify = %v; want exit status 1 and %q", err, want)
	}
}
