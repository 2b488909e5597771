//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/registry/intake"
)

// returned is a package of 200 items in which a byte was changed before it was handed in, by a program that did not look: the centre finds it, an
// officer returns it, and until it comes again it is overdue. Then it comes as it was packed.
func returned(t *testing.T, b *badNetwork) {
	items := map[string]string{}
	for i := range 200 {
		items[fmt.Sprintf("J001-WS·2025·Y-%04d.txt", i+1)] = fmt.Sprintf("第%d件", i+1)
	}
	bag := filepath.Join(t.TempDir(), "移交包")
	b.dengbei(t, "pack", folder(t, items), "-o", bag, "--unit", "慈溪市登记单位", "--year", "2025").want(t, 0)

	files := map[string][]byte{}
	for name, text := range tree(t, bag) {
		files[name] = []byte(text)
	}
	const changed = "data/J001-WS·2025·Y-0100.txt"
	if files[changed] == nil {
		t.Fatalf("the package has no %s: %d files", changed, len(files))
	}
	files[changed][0] ^= 1
	p, err := b.county.Registrant.Pack("2025年行政许可办件", files, func(r *intake.Record) {
		r.Form, r.Metadata = "bagit", []intake.Element{{Name: "办结时间", Value: "2025-10-12"}}
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.county.Registrant.Submit(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	var report struct {
		Overall string `json:"overall"`
		Items   []struct {
			ID       string `json:"id"`
			Result   string `json:"result"`
			Findings []struct {
				Path string `json:"path"`
			} `json:"findings"`
		} `json:"items"`
	}
	network.Until(t, time.Minute, "the package is inspected", func(context.Context) error {
		r := b.dengbei(t, "submission", "report", p.ID, "--json", "--config", b.county.File)
		if r.status != 0 {
			return errors.New(r.both())
		}
		return json.Unmarshal([]byte(r.stdout), &report)
	})
	found := false
	for _, i := range report.Items {
		found = found || i.ID == "1-1a" && i.Result == "FAIL" && len(i.Findings) > 0 && i.Findings[0].Path == changed
	}
	if !found {
		t.Errorf("items = %+v; want 1-1a to fail for %s", report.Items, changed)
	}
	if report.Overall != "FAIL" {
		t.Errorf("the inspection is %s; want FAIL", report.Overall)
	}
	b.dengbei(t, "record", "accept", p.ID, "--config", b.county.File).want(t, 1, "inspection")
	b.dengbei(t, "record", "return", p.ID, "--reason", "一件的摘要不符，请重新移交", "--config", b.county.File).want(t, 0)
	r := b.dengbei(t, "submission", "show", p.ID, "--config", b.county.File, "--json")
	var s handedIn
	if err := json.Unmarshal([]byte(r.stdout), &s.Submission); err != nil || s.Submission.State != "returned" || len(s.Submission.Numbers) > 0 {
		t.Errorf("the submission = %+v, %v; want it returned, without a number", s.Submission, err)
	}
	if kept, err := filepath.Glob(filepath.Join(b.county.Config.Path("quarantine"), p.ID+"*")); err != nil || len(kept) == 0 {
		t.Errorf("nothing is kept of what was returned: %v", err)
	}
	due := b.dengbei(t, "due", "--config", b.county.File)
	if !slices.ContainsFunc(strings.Split(due.stdout, "\n"), func(line string) bool {
		return strings.HasPrefix(line, "case") && strings.Contains(line, b.county.Registrant.ID) && strings.Contains(line, "was due 2026-06-30")
	}) {
		t.Errorf("a case that was completed in October 2025 is not overdue since 30 June 2026:\n%s", due)
	}

	again := b.handIn(t, bag, "registered")
	number := again.Submission.Numbers[0]
	b.offsite(t, again.ID, 2, time.Minute) // one of them is held in another city
	b.restored(t, number, bag)
	policy, certificate := filepath.Join(t.TempDir(), "policy.txt"), filepath.Join(t.TempDir(), "certificate.txt")
	b.dengbei(t, "policy", "get", "-o", policy, "--config", b.county.File).want(t, 0)
	network.Until(t, time.Minute, "the certificate holds", func(ctx context.Context) error {
		if r := b.dengbei(t, "certificate", "get", number, "-o", certificate, "--config", b.county.File); r.status != 0 {
			return errors.New(r.both())
		}
		v, err := b.Verify(ctx, policy, []string{certificate})
		if err == nil && (!v[certificate].Holds || v[certificate].Proven.Number != number) {
			err = fmt.Errorf("%+v", v[certificate])
		}
		return err
	})
	b.dengbei(t, "restore", number, "--drill", "--policy", policy, "--config", b.county.File).want(t, 0, "removed again", "every file equals its certificate")
	b.dengbei(t, "record", "list", "--form", "bagit", "--config", b.county.File).want(t, 0, number)
}
