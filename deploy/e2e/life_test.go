//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/registry/timestamp/timestamptest"
)

// timeOffice runs a time-stamping authority, and returns the file with its root and the configuration of a centre that asks it.
func timeOffice(t *testing.T) (roots, lines string) {
	t.Helper()
	a, err := timestamptest.New("Time Office", timestamptest.Options{})
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	roots = filepath.Join(t.TempDir(), "tsa.pem")
	if err := os.WriteFile(roots, append([]byte("\uFEFF"), a.Roots...), 0o600); err != nil { // as Notepad saves it
		t.Fatal(err)
	}
	return roots, fmt.Sprintf("time_stamps:\n  every: 1s\n  authorities:\n    - url: %q\n      roots: %q\n", server.URL, roots)
}

// TestLifeOfARecord takes a record through a conversion, a new version, an inspection and a cancellation by two officers, on the command line. Then every
// centre proves the same to whoever still holds the certificate.
func TestLifeOfARecord(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes: set %s=1 to run it", network.EnvRun)
	}
	tsa, stamps := timeOffice(t)
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, More: stamps},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246},
		{Code: "330102", Name: "杭州市上城区", Longitude: 120.170, Latitude: 30.250, More: "authority_sm2: true\n"},
	})
	c := n.Centre("330102")
	run := func(into any, args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), into, args...); err != nil {
			t.Fatal(err)
		}
	}
	at := func(credential string) []string {
		return []string{"--node", c.Config.Peer.Listen, "--credential", credential}
	}
	unit := n.Path("registrants", c.Code)
	folder := filepath.Join(t.TempDir(), "土地登记")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	submit := func(content string, more ...string) (id string, numbers []string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(folder, "正文.txt"), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		var r struct {
			Submissions []struct {
				ID         string `json:"id"`
				Submission struct {
					Numbers []string `json:"numbers"`
				} `json:"submission"`
			} `json:"submissions"`
		}
		run(&r, slices.Concat([]string{"submit", folder}, at(unit), more)...)
		return r.Submissions[0].ID, r.Submissions[0].Submission.Numbers
	}
	// after hands in what --amends or --converts a registered record.
	after := func(content, how, number string) string {
		t.Helper()
		id, _ := submit(content, how, number)
		network.Until(t, time.Minute, "an officer accepts "+content, func(ctx context.Context) error {
			return n.CLI(ctx, nil, "record", "accept", id, "--config", c.File)
		})
		_, numbers := submit(content, how, number, "--wait", "published")
		return numbers[0]
	}
	type record struct {
		State     string `json:"state"`
		Successor string `json:"superseded_by"`
		Versions  []struct {
			Number string `json:"number"`
		} `json:"versions"`
		Converts    string   `json:"converts"`
		Conversions []string `json:"conversions"`
	}

	_, numbers := submit("第一版", "--wait", "published")
	first := numbers[0]
	converted := after("第一版，另一种格式", "--converts", first)
	second := after("第二版", "--amends", first)
	var old, now record
	run(&old, append([]string{"record", "show", first}, at(unit)...)...)
	if old.State != "superseded" || old.Successor != second || len(old.Versions) != 2 {
		t.Errorf("record %s = %+v; want it superseded by %s", first, old, second)
	}

	if !slices.Equal(old.Conversions, []string{converted}) {
		t.Errorf("record %s was converted to %v; want %s", first, old.Conversions, converted)
	}
	var inspection struct {
		Overall string `json:"overall"`
	}
	run(&inspection, "record", "inspect", first, "--config", c.File)
	if inspection.Overall != "MANUAL" && inspection.Overall != "WARN" {
		t.Errorf("the inspection of %s ends with %q", first, inspection.Overall)
	}
	var formats struct {
		Formats []struct {
			ID      string `json:"id"`
			Records uint64 `json:"records"`
		} `json:"formats"`
	}
	network.Until(t, time.Minute, "the formats of three records are known", func(ctx context.Context) error {
		err := n.CLI(ctx, &formats, "record", "formats", "--config", c.File)
		if err == nil && (len(formats.Formats) != 1 || formats.Formats[0].Records != 3) {
			err = fmt.Errorf("formats in store: %+v", formats.Formats)
		}
		return err
	})

	officer := n.Path("deputy")
	c.AddOfficer(t, "deputy", identity.Registrar, officer) // the CA is at another centre
	run(nil, "record", "cancel", second, "--reason", "重复登记", "--config", c.File)
	if err := n.CLI(t.Context(), nil, "record", "approve-cancellation", second, "--config", c.File); err == nil || !strings.Contains(err.Error(), "another officer") {
		t.Errorf("the officer who prepared the cancellation decides: %v", err)
	}
	run(&now, append([]string{"record", "approve-cancellation", second}, at(officer)...)...)
	if now.State != "cancelled" {
		t.Errorf("record %s is %s; want it cancelled", second, now.State)
	}

	policy := n.Path("policy.txt")
	run(nil, "policy", "get", "-o", policy, "--config", c.File)
	for number, want := range map[string]string{first: "superseded by " + second, second: "cancelled at"} {
		certificate := n.Path(number + ".txt")
		run(nil, "certificate", "get", number, "-o", certificate, "--config", c.File)
		var proofs []string
		for _, centre := range n.Centres {
			file := n.Path(number + "." + centre.Code + ".status")
			network.Until(t, time.Minute, "centre "+centre.Code+" proves it", func(ctx context.Context) error {
				return n.CLI(ctx, nil, "certificate", "status", number, "-o", file, "--config", centre.File)
			})
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			proofs = append(proofs, string(b))
			verdicts, err := n.Verify(t.Context(), policy, []string{certificate, "--status", file})
			if v := verdicts[certificate]; err != nil || v.Holds || !strings.Contains(v.Error, want) || v.Proven.Number != number {
				t.Errorf("certificate %s with the status file of %s = %+v, %v; want it %s", number, centre.Code, v, err, want)
			}
		}
		if len(slices.Compact(proofs)) != 1 {
			t.Errorf("the centres write different status files of %s", number)
		}
		if v, err := n.Verify(t.Context(), policy, []string{certificate}); err != nil || !v[certificate].Holds {
			t.Errorf("certificate %s by itself = %+v, %v; want what was registered proven still", number, v, err)
		}
	}
	// An outsider has confirmed when it was there. Every centre learns of it, and writes the same certificate.
	network.Until(t, time.Minute, "certificates have a time-stamp", func(ctx context.Context) error {
		var certificates []string
		for _, x := range n.Centres {
			file := n.Path(x.Code + ".stamped")
			if err := n.CLI(ctx, nil, "certificate", "get", first, "-o", file, "--config", x.File); err != nil {
				return err
			}
			var v struct {
				SM2   bool   `json:"sm2"`
				Times string `json:"times"`
			}
			if err := n.CLI(ctx, &v, "certificate", "verify", file, "--policy", policy, "--tsa-roots", tsa); err != nil {
				return err
			}
			raw, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			if certificates = append(certificates, string(raw)); !v.SM2 || !strings.Contains(v.Times, "Time Office") {
				return fmt.Errorf("certificate of centre %s: signed with SM2 %t, time %q", x.Code, v.SM2, v.Times)
			}
		}
		if len(slices.Compact(certificates)) != 1 {
			return fmt.Errorf("the centres write different certificates of %s", first)
		}
		return nil
	})

	// What a court gets: it needs nothing but what is in the directory.
	bundle := n.Path("evidence")
	var made struct {
		Files   int    `json:"files"`
		State   string `json:"state"`
		Missing string `json:"report_missing"`
	}
	run(&made, "record", "evidence", first, "--target", bundle, "--policy", policy, "--tsa-roots", tsa, "--config", c.File)
	if made.Files == 0 || made.State != "superseded" || made.Missing != "" {
		t.Errorf("evidence of %s = %+v", first, made)
	}
	for _, name := range []string{"README.txt", "history.json", "inspection-report.json", "certificate-zh-CN.html", "time-1.tst", "time-1.txt", "record/data/正文.txt"} {
		if _, err := os.Stat(filepath.Join(bundle, filepath.FromSlash(name))); err != nil {
			t.Error(err)
		}
	}
	if text, err := os.ReadFile(filepath.Join(bundle, "tsa-roots.pem")); err != nil || !strings.HasPrefix(string(text), "-----BEGIN CERTIFICATE-----\n") {
		t.Errorf("the evidence has the roots %.40q, %v; want plain PEM", text, err)
	}
	certificate := filepath.Join(bundle, "certificate.tlog-proof")
	for _, tt := range []struct {
		args  []string
		holds bool
	}{
		{[]string{certificate, "--files", filepath.Join(bundle, "record"), "--tsa-roots", filepath.Join(bundle, "tsa-roots.pem")}, true},
		{[]string{certificate, "--files", filepath.Join(bundle, "record"), "--status", filepath.Join(bundle, "status.tlog-proof")}, false},
	} {
		if v, err := n.Verify(t.Context(), filepath.Join(bundle, "policy.txt"), tt.args); err != nil || v[certificate].Holds != tt.holds {
			t.Errorf("dengbei-verify %q = %+v, %v; want that it holds: %t", tt.args, v, err, tt.holds)
		}
	}
	if err := n.CLI(t.Context(), nil, "record", "evidence", first, "--target", bundle, "--policy", policy, "--config", c.File); err == nil {
		t.Error("evidence was written over what is there")
	}
}
