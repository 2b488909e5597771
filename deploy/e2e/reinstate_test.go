//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// TestWholeCentreComesBack loses a county twice, the second time before its proposals are decided or its new keys split.
func TestWholeCentreComesBack(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true},
		{Code: "330000", Name: "浙江省", Voter: true, Bare: true},
		{Code: "330102", Name: "上城区", Holders: []string{"330100"}},
	})
	ctx, city, c := t.Context(), n.Centres[0], n.Centres[2]
	run := func(args ...string) {
		t.Helper()
		must(t, n.CLI(ctx, nil, append(args, "--config", c.File)...))
	}
	submit := func(d *delivery, state string) *nodepb.Receipt {
		t.Helper()
		reply, err := c.Registrant.Submit(ctx, d.Parcel)
		for try := 0; err != nil && try < 5; try++ { // its connection may be to the lost node
			reply, err = c.Registrant.Submit(ctx, d.Parcel)
		}
		must(t, err)
		awaitState(t, c, d.ID, state)
		return reply.GetReceipt()
	}
	history := func() (lines []string) {
		all, err := c.Registrar.Submissions.List(ctx, &nodepb.ListSubmissionsRequest{State: "registered"})
		must(t, err)
		for _, s := range all.GetSubmissions() {
			lines = append(lines, fmt.Sprint(s.GetTitle(), s.GetNumbers(), s.GetDecidedBy(), s.GetInspection(), s.GetSizeBytes(), s.GetReceivedAtMillis()))
		}
		return lines
	}
	kept, refused, lost := deliver(t, c, "已登记"), deliver(t, c, "已拒收"), deliver(t, c, "只有回执")
	receipt := submit(kept, "registered")
	awaitOffsite(t, []*delivery{kept}, 1)
	must(t, os.Remove(c.Config.Path("policies", "auto-approval.json")))
	submit(refused, "inspected")
	_, err := c.Registrar.Submissions.Decide(ctx, &nodepb.DecideRequest{Id: refused.ID, Verdict: "refuse", Reasons: []string{"不属于登记范围"}})
	must(t, err)
	submit(lost, "inspected")
	before, first, escrow := history(), c.ServerID(), splitEscrow(t, n, c)
	plain, err := os.ReadFile(c.File)
	must(t, err, os.Mkdir(n.Path("disk2"), 0o700))
	c.Configure(t, fmt.Sprintf("look_back_years: 7\nvolumes: [{name: disk2, path: %q}]\n", n.Path("disk2")))
	run("backup", "volume", "add", "disk2")
	for _, name := range []string{"stays", "leaves"} {
		c.AddOfficer(t, name, identity.Registrar, n.Path(name))
	}
	network.Until(t, 90*time.Second, "the city has the last receipt", func(context.Context) error {
		if !strings.Contains(fmt.Sprint(auditLog(t, city, first)), lost.ID) {
			return os.ErrNotExist
		}
		return nil
	})
	run("account", "close", "leaves")

	paper := func(args ...string) string {
		t.Helper()
		file := filepath.Join(t.TempDir(), "paper.html")
		run(append(args, "-o", file)...)
		return textOf(t, file)
	}
	forms := paper("submission", "form", kept.ID)
	for round := range 2 {
		c.Destroy(t)
		must(t, os.WriteFile(c.File, plain, 0o600))
		c.Replace(t, city)
		run("record", "conversions") // reads inspection reports that have not come back yet
		_, err := escrow.recover(ctx, n, c)
		must(t, err)
		v, err := c.Operator.Reinstatement.Show(ctx, &nodepb.ShowReinstatementRequest{})
		var ids []string
		for _, p := range v.GetProposals() {
			ids = append(ids, p.GetId())
		}
		if err != nil || fmt.Sprint(ids) != "[setting:look_back_years volume:disk2 officer:stays]" || len(v.GetReceipts()) != 1 || v.GetReceipts()[0].GetObject() != lost.ID {
			t.Fatalf("after the recovery: %v, %v", v, err)
		}
		if got := history(); !slices.Equal(got, before) || len(auditLog(t, c, first)) == 0 {
			t.Errorf("history %q; want %q, and the first audit log", got, before)
		}
		if got := paper("submission", "form", kept.ID); got != forms {
			t.Errorf("the hand-over forms are\n%s\nwant\n%s", got, forms)
		}
		if round == 0 { // the dossier reads all of the earlier log, or says that it has not
			whole := len(v.GetAuditLogs()) == 1 && v.GetAuditLogs()[0].GetEntries() == v.GetAuditLogs()[0].GetRegistered()
			t.Log("earlier logs:", v.GetAuditLogs())
			if got := paper("supervision", "dossier"); strings.Contains(got, first) == whole || !strings.Contains(got, "发现问题 0 处") {
				t.Errorf("with the logs %v the dossier is\n%s", v.GetAuditLogs(), got)
			}

			// The job that has waited for the recovery may still have a retry to come, which fetches the log again.
			network.Until(t, time.Minute, "a dossier without the earlier log says so", func(context.Context) error {
				if err := os.RemoveAll(c.Config.Path("logbooks", first)); err != nil {
					return err
				}
				if got := paper("supervision", "dossier"); !strings.Contains(got, "未核对。</td><td class=\"short\">未测量") {
					return fmt.Errorf("it is\n%s", got)
				}
				return nil
			})
		}
		if texts := alarmsOf(t, c, "healed", "mass-damage", "damaged"); len(texts) > 0 {
			t.Errorf("alarms of damage: %q", texts)
		}
	}
	if again := submit(kept, "registered"); !proto.Equal(again, receipt) {
		t.Errorf("receipt %v; want the first, %v", again, receipt)
	}
	awaitState(t, c, refused.ID, "refused")
	submit(refused, "inspected")
	submit(lost, "inspected")
	accept := []string{"node", "reinstate", "setting:look_back_years", "volume:disk2", "officer:stays"}
	if err := n.Alone(ctx, "", nil, append(accept, "--config", c.File)...); err == nil || !strings.Contains(err.Error(), "review approve") {
		t.Errorf("one officer alone: %v; want it to wait for the second", err)
	}
	run(accept...)
	if v, err := c.Operator.Reinstatement.Show(ctx, &nodepb.ShowReinstatementRequest{}); err != nil || len(v.GetProposals())+len(v.GetReceipts()) > 0 {
		t.Errorf("in the end: %v, %v; want nothing left", v, err)
	}
	if text, err := os.ReadFile(c.File); err != nil || !strings.Contains(string(text), "look_back_years: 7") {
		t.Errorf("configuration %s, %v; want the setting", text, err)
	}
	run("backup", "volume", "drain", "disk2")
	accounts, err := c.Operator.Accounts.List(ctx, &nodepb.ListAccountsRequest{})
	if !slices.ContainsFunc(accounts.GetAccounts(), func(a *nodepb.Account) bool {
		return a.GetName() == "stays" && a.GetState() == "new" && a.GetKey() == ""
	}) {
		t.Errorf("accounts %v, %v; want the officer back, without password and key", accounts, err)
	}
}
