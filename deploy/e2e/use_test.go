//go:build e2e

package e2e

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestUse tells how a unit gets its records back: it asks, the archive approves, and they come as a tar stream, with what the centre has lost
// from the centre that holds its copies.
func TestUse(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, More: "scrub_every: 0s\naudit_every: 0s\ndrill_every: 0s\n"},
		{Code: "330102", Name: "杭州市上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Holders: []string{"330000"},
			More: "scrub_every: 0s\naudit_every: 0s\ndrill_every: 0s\n"},
	})
	holder, c := n.Centres[0], n.Centres[1]
	var all []*delivery
	want := map[string][]byte{}
	for _, title := range []string{"婚姻登记", "土地登记"} {
		d := deliver(t, c, title)
		handIn(t.Context(), []*delivery{d}, 1).wait(t) // one after the other: each has a pack of its own
		registered(t, n, time.Minute)
		all = append(all, d)
		for name, text := range d.Files {
			want[title+"/"+name] = text
		}
	}
	awaitOffsite(t, all, 1)
	awaitDisksCompared(t, c)

	run := func(into any, who []string, args ...string) error {
		return n.CLI(t.Context(), into, append(args, who...)...)
	}
	at := func(dir string) []string { return []string{"--node", c.Config.Peer.Listen, "--credential", dir} }
	unit, archivist := at(n.Path("registrants", c.Code)), at(n.Path("archivist"))
	c.AddOfficer(t, "archivist", identity.Custodian, n.Path("archivist"))
	var use struct{ ID, State string }
	if err := run(&use, unit, "use", "request", "--all", "--purpose", "本单位机房进水"); err != nil || use.State != "open" {
		t.Fatalf("the unit asks: %+v, %v", use, err)
	}
	out := n.Path("restored.tar")
	if err := run(nil, unit, "restore", "--use", use.ID, "-o", out); err == nil || !strings.Contains(err.Error(), "not approved") {
		t.Errorf("before the approval: %v", err)
	}
	if err := run(&use, unit, "use", "approve", use.ID); err == nil {
		t.Error("the unit approves its own request")
	}
	if err := run(&use, archivist, "use", "approve", use.ID); err != nil || use.State != "approved" {
		t.Fatalf("the archive approves: %+v, %v", use, err)
	}

	// Only now: showing the labels to the approver has read the record, which would have mended it.
	for _, p := range packs(t, n, c, c.Code) {
		if err := os.Remove(p.path); err != nil {
			t.Fatal(err)
		}
	}
	var plan struct {
		Files     int
		Elsewhere int `json:"elsewhere_bytes"`
		Holders   []string
	}
	if err := run(&plan, unit, "restore", "--use", use.ID, "--dry-run"); err != nil || plan.Files != 2 || plan.Elsewhere == 0 ||
		len(plan.Holders) != 1 {
		t.Errorf("the plan is %+v, %v; want two files, from %s", plan, err, holder.Code)
	}
	var restored struct {
		Files  int
		List   string
		Healed []healedFile
	}
	if err := run(&restored, unit, "restore", "--use", use.ID, "--layout", "files", "-o", out); err != nil || restored.Files != 2 {
		t.Fatalf("restored is %+v, %v", restored, err)
	}

	archive, err := os.Open(out)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	found := map[string]bool{}
	for in := tar.NewReader(archive); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		if h.Name == "restored.txt" {
			if sum := sha256.Sum256(text); hex.EncodeToString(sum[:]) != restored.List {
				t.Errorf("the list of files has another digest than %s, which is registered", restored.List)
			}
			continue
		}
		for name, b := range want {
			if bytes.Equal(b, text) && strings.HasSuffix(h.Name, strings.SplitN(name, "/", 2)[1]) {
				found[name] = true
			}
		}
	}
	if len(found) != len(want) {
		t.Errorf("the archive has %v; want %d files as they were handed in", found, len(want))
	}
	if err := run(nil, unit, "restore", "--use", use.ID, "-o", n.Path("again.tar")); err == nil || !strings.Contains(err.Error(), "used up") {
		t.Errorf("once more: %v; want it refused", err)
	}
	network.Until(t, time.Minute, "the restore is registered", func(ctx context.Context) error {
		var shown struct {
			State    string
			Restores []struct{ Outcome, List string }
		}
		err := n.CLI(ctx, &shown, append([]string{"use", "show", use.ID}, archivist...)...)
		if err == nil && (shown.State != "used-up" || len(shown.Restores) != 1 || shown.Restores[0].List != restored.List) {
			err = fmt.Errorf("%+v", shown)
		}
		return err
	})
}

// awaitDisksCompared waits for the comparison that follows a centre's first backup, which would repair what a test removes. The job looks
// for work every second.
func awaitDisksCompared(t *testing.T, c *network.Centre) {
	t.Helper()
	began := time.Now()
	network.Until(t, time.Minute, "the disks are compared", func(ctx context.Context) error {
		job, err := c.Job(ctx, "compare-disks")
		if err == nil && (job.GetRunning() || time.Since(began) < 3*time.Second) {
			err = errors.New("a comparison may be due")
		}
		return err
	})
}
