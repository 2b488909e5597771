package cluster

import (
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
)

func approvingNode(t *testing.T) (*Service, string) {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir, cfg.Centre = t.TempDir(), "330102"
	k, err := keyring.Load(cfg, fixture.Origin, nil)
	if err != nil {
		t.Fatal(err)
	}
	now, err := k.Signing()
	if err != nil {
		t.Fatal(err)
	}
	return &Service{cfg: cfg, keys: k}, now.VKey
}

func TestAutoApprovalCoversItsScopeOnly(t *testing.T) {
	n, vkey := approvingNode(t)
	cfg := n.cfg
	until := time.Now().Add(time.Hour)
	err := n.SignApproval(approval.Policy{Name: "daily", Registrant: "330102/unit", Results: []string{"PASS"}, ExceptBatch: "manual", ValidUntil: until})
	if err != nil {
		t.Fatal(err)
	}
	a, err := approval.Load(cfg, vkey)
	if err != nil || a == nil {
		t.Fatalf("loadApproval = %v, %v; want the policy", a, err)
	}
	sub := func(change func(*intake.Submission)) *intake.Submission {
		s := &intake.Submission{Registrant: "330102/unit", Authority: "330102"}
		change(s)
		return s
	}
	for _, tt := range []struct {
		name   string
		sub    *intake.Submission
		result string
		at     time.Time
		want   bool
	}{
		{"inside", sub(func(*intake.Submission) {}), "PASS", time.Now(), true},
		{"a warning is not in its results", sub(func(*intake.Submission) {}), "WARN", time.Now(), false},
		{"another registrant", sub(func(s *intake.Submission) { s.Registrant = "330102/other" }), "PASS", time.Now(), false},
		{"another authority", sub(func(s *intake.Submission) { s.Authority = "330105" }), "PASS", time.Now(), false},
		{"the batch left to an officer", sub(func(s *intake.Submission) { s.Batch = "manual" }), "PASS", time.Now(), false},
		{"a new version of a registered record", sub(func(s *intake.Submission) { s.Records = []intake.Record{{}, {Amends: "330102-2026-000003-4"}} }), "PASS", time.Now(), false},
		{"an annual report", sub(func(s *intake.Submission) { s.Records = []intake.Record{{Report: 2026}} }), "PASS", time.Now(), false},
		{"after its end", sub(func(*intake.Submission) {}), "PASS", until.Add(time.Second), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := a.Covers(tt.sub, tt.result, tt.at); got != tt.want {
				t.Errorf("covers = %v; want %v", got, tt.want)
			}
		})
	}
}

func TestAutoApprovalDecidesNothingOnceChanged(t *testing.T) {
	n, vkey := approvingNode(t)
	cfg := n.cfg
	err := n.SignApproval(approval.Policy{Name: "daily", Registrant: "330102/unit", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(approval.Path(cfg))
	if err != nil {
		t.Fatal(err)
	}
	wider := strings.Replace(string(b), "330102/unit", "*", 1)
	if err := os.WriteFile(approval.Path(cfg), []byte(wider), 0o600); err != nil {
		t.Fatal(err)
	}
	if a, err := approval.Load(cfg, vkey); err == nil {
		t.Errorf("loadApproval of a widened policy = %+v; want an error", a)
	}
	if err := n.SignApproval(approval.Policy{Name: "x", Registrant: "*", Results: []string{"FAIL"}}); err == nil {
		t.Error("signApproval accepts what failed its inspection; want an error")
	}
}
