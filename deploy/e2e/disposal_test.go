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
	"dengbei/node/identity"
	"dengbei/registry/intake"
)

// TestDisposal has the content of a record destroyed at its centre and at the one that holds the copy, as two officers and two witnesses want it.
// What shares
// a snapshot and files with it stays at both, and anybody can be shown what became of the record.
func TestDisposal(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, More: "disposal_wait: 0s\n"},
		{Code: "330102", Name: "杭州市上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Holders: []string{"330000"}, More: "disposal_wait: 0s\n"},
	})
	holder, owner := n.Centres[0], n.Centres[1]
	run := func(into any, args ...string) {
		t.Helper()
		if err := n.CLI(t.Context(), into, args...); err != nil {
			t.Fatal(err)
		}
	}
	retentionRuleIsSigned(t, n, owner)
	var all []*delivery
	for _, title := range []string{"期满收文", "期满发文"} {
		p, err := owner.Registrant.Pack(title, map[string][]byte{"正文.txt": []byte(title), "附件.txt": []byte("两件档案共有的附件")}, func(r *intake.Record) {
			r.Metadata = []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
		})
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, &delivery{Parcel: p, centre: owner})
	}
	handIn(t.Context(), all, 1).wait(t)
	registered(t, n, time.Minute)
	awaitOffsite(t, all, 1)

	list := n.Path("list.csv")
	var due struct {
		Records []struct {
			Number string `json:"number"`
			Title  string `json:"title"`
		} `json:"records"`
	}
	run(&due, "disposal", "due", "-o", list, "--config", owner.File)
	if len(due.Records) != 2 {
		t.Fatalf("%d records are due; want both", len(due.Records))
	}
	gone, stays := due.Records[0].Number, due.Records[1].Number
	table, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	filled := strings.Replace(strings.Replace(string(table), gone+",,", gone+",销毁,期满", 1), stays+",,", stays+",10年,仍需查考", 1)
	if err := os.WriteFile(list, []byte(filled), 0o600); err != nil {
		t.Fatal(err)
	}
	type disposal struct {
		ID       string `json:"id"`
		State    string `json:"state"`
		Releases []struct {
			Copies []struct {
				Centre  string `json:"centre"`
				Deleted string `json:"deleted_at"`
			} `json:"copies"`
		} `json:"releases"`
	}
	var d disposal
	run(&d, "disposal", "appraise", list, "--archive", "鉴定员甲/区档案馆", "--unit", "鉴定员乙/某局", "--opinion", "保管期限已满", "--config", owner.File)
	deputy := n.Path("deputy")
	owner.AddOfficer(t, "deputy", identity.Registrar, deputy)
	run(nil, "disposal", "approve", d.ID[:12], "--node", owner.Config.Peer.Listen, "--credential", deputy)
	network.Until(t, time.Minute, "the holder has what the other record needs, and the order is given", func(ctx context.Context) error {
		return n.CLI(ctx, nil, "disposal", "release", d.ID, "--witness", "监销员甲", "--witness", "监销员乙", "--config", owner.File)
	})
	network.Until(t, time.Minute, "both centres have deleted it", func(ctx context.Context) error {
		id := d.ID
		d = disposal{}
		if err := n.CLI(ctx, &d, "disposal", "show", id, "--config", owner.File); err != nil {
			d.ID = id
			return err
		}
		var signed []string
		for _, c := range d.Releases[0].Copies {
			if c.Deleted != "" {
				signed = append(signed, c.Centre)
			}
		}
		if len(signed) != 2 {
			return fmt.Errorf("%s, signed by %v", d.State, signed)
		}
		return nil
	})

	names := func(c *network.Centre) (out []string) {
		for _, p := range packs(t, n, c, owner.Code) {
			out = append(out, filepath.Base(p.path))
		}
		slices.Sort(out)
		return out
	}
	if a, b := names(owner), names(holder); len(a) == 0 || !slices.Equal(a, b) {
		t.Errorf("the owner has packs %v, the holder %v; want the same", a, b)
	}
	for _, c := range n.Centres {
		run(nil, "backup", "check", "--read-data", "--config", c.File)
	}
	policy, certificate, status := n.Path("policy.txt"), n.Path("certificate.txt"), n.Path("status.txt")
	run(nil, "policy", "get", "-o", policy, "--config", owner.File)
	run(nil, "restore", stays, "--drill", "--policy", policy, "--config", owner.File)
	if err := n.CLI(t.Context(), nil, "restore", gone, "--drill", "--policy", policy, "--config", owner.File); err == nil ||
		!strings.Contains(err.Error(), "destroyed by order") {
		t.Errorf("restore of the destroyed record: %v; want it refused, with the reason", err)
	}
	run(nil, "restore", "--all", "--target", n.Path("all"), "--config", owner.File) // and nothing is missing
	run(nil, "certificate", "get", gone, "-o", certificate, "--config", holder.File)
	network.Until(t, time.Minute, "the other centre proves what became of it", func(ctx context.Context) error {
		err := n.CLI(ctx, nil, "certificate", "status", gone, "-o", status, "--config", holder.File)
		if _, missing := os.Stat(status); err == nil && missing != nil {
			err = errors.New("no proof yet")
		}
		return err
	})
	if v, err := n.Verify(t.Context(), policy, []string{certificate, "--status", status}); err != nil || v[certificate].Holds ||
		!strings.Contains(v[certificate].Error, "destroyed by order") {
		t.Errorf("the certificate with its status file: %+v, %v; want the destruction", v, err)
	}
	paper := n.Path("disposal.html")
	run(nil, "disposal", "print", d.ID, "-o", paper, "--config", owner.File)
	if page, err := os.ReadFile(paper); err != nil || !strings.Contains(string(page), "<h1>档案销毁证明</h1>") ||
		!strings.Contains(string(page), holder.ServerID()) {
		t.Errorf("the certificate of destruction, %v; want it complete, with the holder's word", err)
	}
}

// retentionRuleIsSigned has two officers propose a retention rule, and the unit sign it only if it repeats the rule.
func retentionRuleIsSigned(t *testing.T, n *network.Network, c *network.Centre) {
	t.Helper()
	terms := []string{"2026-7", "--use", "--keep-daily", "7", "--keep-yearly", "10"}
	must(t, n.CLI(t.Context(), nil, slices.Concat([]string{"registrant", "agreement", "propose", c.Registrant.ID, "--config", c.File}, terms)...))
	sign := []string{"registrant", "agreement", "sign", "--node", c.Config.Peer.Listen, "--credential", n.Path("registrants", c.Code)}
	if err := n.Alone(t.Context(), "", nil, slices.Concat(sign, terms[:4])...); err == nil {
		t.Error("the unit has signed another rule than it typed")
	}
	var unit struct {
		Agreement struct {
			Retention struct{ Daily, Yearly int }
		}
	}
	must(t, n.Alone(t.Context(), "", &unit, slices.Concat(sign, terms)...))
	if r := unit.Agreement.Retention; r.Daily != 7 || r.Yearly != 10 {
		t.Errorf("the agreement has the rule %+v", r)
	}
}
