//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestCarriers writes a centre's backups to discs. When a sample is due one of them turns out to be damaged: all others are read, what it had is
// written again, and the discs alone give everything back.
func TestCarriers(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a process: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{{Code: "330102", Name: "杭州市上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, More: "carriers:\n  optical_every: 10s\n"}})
	c := n.Centre("330102")
	first := ""
	for _, title := range []string{"婚姻登记", "土地登记", "社保登记"} {
		p, err := c.Registrant.Pack(title, map[string][]byte{"正文.txt": []byte(title)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Registrant.Submit(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		network.Until(t, time.Minute, title+" is registered", func(ctx context.Context) error {
			var s handedIn
			if err := n.CLI(ctx, &s.Submission, "submission", "show", p.ID, "--config", c.File); err != nil {
				return err
			}
			if s.Submission.State == "inspected" {
				return errors.Join(errors.New("accepted now"), n.CLI(ctx, nil, "record", "accept", p.ID, "--config", c.File))
			}
			if s.Submission.State != "registered" {
				return fmt.Errorf("it is %s", s.Submission.State)
			}
			if first == "" {
				first = s.Submission.Numbers[0]
			}
			return nil
		})
	}

	escrow := splitEscrow(t, n, c)
	var tried drillReport
	shares := []string{"--share", escrow.shares[0], "--identity", escrow.officers[0], "--share", escrow.shares[2], "--identity", escrow.officers[2]}
	if err := errors.Join(escrow.present(t.Context(), n, c), n.CLI(t.Context(), &tried, "escrow", "try", "--config", c.File)); err != nil || tried.Result != "back" {
		t.Errorf("the officers' shares: %+v, %v; want that they open the keys", tried, err)
	}
	type disc struct {
		Number string   `json:"number"`
		State  string   `json:"state"`
		Left   uint64   `json:"left_bytes"`
		Faults []string `json:"faults"`
	}
	shelf, number := t.TempDir(), 0
	write := func() (d disc) {
		t.Helper()
		number++
		dir := filepath.Join(shelf, fmt.Sprintf("K-2026-%03d", number))
		if err := n.CLI(t.Context(), &d, "carrier", "write", "--own-disk", dir, "--medium", "optical", "--gb", "0.0014", "--place", "3号库房", "--config", c.File); err != nil {
			t.Fatal(err)
		}
		return d
	}
	check := func(number string) (d disc, err error) {
		err = n.CLI(t.Context(), &d, "carrier", "check", "--own-disk", filepath.Join(shelf, number), "--config", c.File)
		return d, err
	}
	for d := write(); d.Left > 0; d = write() {
		if d.State != "sound" || number > 30 {
			t.Fatalf("disc %+v", d)
		}
	}
	discs := number
	if discs < 2 {
		t.Fatalf("%d discs; want more than one", discs)
	}

	type inventory struct {
		Carriers  []disc `json:"carriers"`
		Samplings []struct {
			Carriers []string `json:"carriers"`
			Failed   string   `json:"failed"`
			Of       int      `json:"of"`
		} `json:"samplings"`
	}
	var list inventory
	drawn := func() []string {
		t.Helper()
		list = inventory{}
		if err := n.CLI(t.Context(), &list, "carrier", "list", "--config", c.File); err != nil {
			t.Fatal(err)
		}
		if len(list.Samplings) == 0 {
			return nil
		}
		return list.Samplings[0].Carriers
	}
	network.Until(t, time.Minute, "a sample is due", func(context.Context) error {
		if len(drawn()) == 0 {
			return errors.New("none is")
		}
		return nil
	})
	if got := list.Samplings[0]; len(got.Carriers) != (got.Of+9)/10 {
		t.Errorf("%d of %d discs are drawn; want a tenth", len(got.Carriers), got.Of)
	}
	bad := list.Samplings[0].Carriers[0]
	onDisc, err := filepath.Glob(filepath.Join(shelf, bad, "data", "330102-standard-1", "*", "*"))
	if err != nil || len(onDisc) == 0 {
		t.Fatalf("disc %s is empty: %v", bad, err)
	}
	if info, err := os.Stat(onDisc[0]); err == nil && info.IsDir() {
		onDisc, _ = filepath.Glob(filepath.Join(onDisc[0], "*"))
	}
	if err := os.Truncate(onDisc[0], 3); err != nil {
		t.Fatal(err)
	}
	if d, err := check(bad); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("the damaged disc is %+v, %v; want an error", d, err)
	}
	rest := drawn()
	if len(list.Samplings) == 0 || list.Samplings[0].Failed != bad || slices.Contains(rest, bad) || len(rest) != list.Samplings[0].Of-1 {
		t.Errorf("after %s was found damaged %+v are to be read; want all others", bad, list.Samplings)
	}
	for _, other := range rest {
		if d, err := check(other); err != nil || d.State != "sound" {
			t.Errorf("disc %s is %+v, %v", other, d, err)
		}
	}
	var due struct {
		Items []struct{ Kind, Subject, Text string } `json:"items"`
	}
	if err := n.CLI(t.Context(), &due, "due", "--config", c.File); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(due.Items, func(i struct{ Kind, Subject, Text string }) bool {
		return i.Kind == "carrier" && i.Subject == bad && strings.Contains(i.Text, "carrier write")
	}) {
		t.Errorf("nobody is told to write %s again: %+v", bad, due.Items)
	}
	for d := write(); d.Left > 0 && number < 40; d = write() {
	}
	if err := n.CLI(t.Context(), nil, "carrier", "give-up", bad, "--reason", "读取失败，已重写", "--config", c.File); err != nil {
		t.Fatal(err)
	}

	// The last disc first, and one missing: it is named.
	var all []string
	for i := range number {
		if name := fmt.Sprintf("K-2026-%03d", i+1); name != bad {
			all = append([]string{filepath.Join(shelf, name)}, all...)
		}
	}
	joined := t.TempDir()
	join := func(discs ...string) (v struct {
		Repositories []struct{ Path, Password_File string }
	}, err error) {
		err = n.CLI(t.Context(), &v, slices.Concat([]string{"carrier", "join", "--to", joined}, discs, shares)...)
		return v, err
	}
	lacking := len(all) - 1 // of which the later ones know
	if _, err := join(all[:lacking]...); err == nil || !strings.Contains(err.Error(), filepath.Base(all[lacking])) {
		t.Errorf("joined without %s: %v; want it named", all[lacking], err)
	}
	v, err := join(all[lacking])
	if err != nil {
		t.Fatal(err)
	}
	repo, password := v.Repositories[0].Path, v.Repositories[0].Password_File
	if err := n.CLI(t.Context(), nil, "repo", "check", "--read-data", "--repo", repo, "--password-file", password); err != nil {
		t.Error(err)
	}
	certificate, policy := n.Path("first.tlog-proof"), n.Path("policy.txt")
	for _, args := range [][]string{
		{"certificate", "get", first, "-o", certificate, "--config", c.File}, {"policy", "get", "-o", policy, "--config", c.File},
		{"carrier", "restore", certificate, "--repo", repo, "--password-file", password, "--policy", policy, "--target", n.Path("first")},
	} {
		if err := n.CLI(t.Context(), nil, args...); err != nil {
			t.Fatal(err)
		}
	}
	if b, err := os.ReadFile(n.Path("first", "data", "正文.txt")); err != nil || string(b) != "婚姻登记" {
		t.Errorf("the first record is %q, %v", b, err)
	}
	restoreWithoutUs(t, n, c, all...)

	// What a centre has lost comes back from the discs, or from a drive with the repository's folder as a holder has it.
	own, drive := repositories(t, n, c, c.Code)[0].Path, t.TempDir()
	if err := os.CopyFS(filepath.Join(drive, "held", filepath.Base(own)), os.DirFS(own)); err != nil {
		t.Fatal(err)
	}
	for _, media := range [][]string{all, {drive}} {
		gone := packs(t, n, c, c.Code)
		for _, p := range gone {
			if err := os.Remove(p.path); err != nil {
				t.Fatal(err)
			}
		}
		if err := n.CLI(t.Context(), nil, append([]string{"carrier", "recover", "--config", c.File}, media...)...); err != nil {
			t.Error(err)
		}
		if back := packs(t, n, c, c.Code); len(back) != len(gone) {
			t.Errorf("%d of %d packs came back from %q", len(back), len(gone), media)
		}
	}
}
