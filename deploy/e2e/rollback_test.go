//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// TestRollback puts the data directory of a county, and of a voter, back to an earlier copy.
func TestRollback(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts four processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true},
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Holders: []string{"330000"}},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860, Bare: true},
		{Code: "330282", Name: "慈溪市", Longitude: 121.266, Latitude: 30.170, Holders: []string{"330000"}},
	})
	t.Run("county", func(t *testing.T) { rollBack(t, n, n.Centre("330282")) })
	t.Run("voter", func(t *testing.T) { rollBack(t, n, n.Centre("330100")) })
}

func rollBack(t *testing.T, n *network.Network, c *network.Centre) {
	ctx := t.Context()
	submit := func(d *delivery) {
		t.Helper()
		// After a restart the connection may be old, and the node may not have heard the leader yet.
		network.Until(t, time.Minute, "the submission is received", func(ctx context.Context) error {
			_, err := c.Registrant.Submit(ctx, d.Parcel)
			return err
		})
	}
	deputy := n.Path("deputy-" + c.Code)
	signIn := func() error {
		return n.Alone(ctx, c.Password+"\n", nil, "account", "sign-in", "--credential", deputy, "--config", c.File)
	}
	c.AddOfficer(t, "deputy", identity.Registrar, deputy)
	before := deliver(t, c, "快照之前登记")
	submit(before)
	awaitState(t, c, before.ID, "registered")
	c.Kill(t)
	yesterday := n.Path("yesterday-" + c.Code)
	must(t, os.CopyFS(yesterday, os.DirFS(c.Config.DataDir)))
	c.Start(t)

	must(t, n.CLI(ctx, nil, "account", "suspend", "deputy", "--config", c.File))
	accepted := deliver(t, c, "快照之后登记")
	submit(accepted)
	awaitState(t, c, accepted.ID, "registered")
	awaitOffsite(t, []*delivery{accepted}, 1)
	if r, err := c.Operator.Rollbacks.Show(ctx, &nodepb.RollbackRequest{}); err != nil || r.GetId() != "" {
		t.Fatalf("Rollback after a kill = %v, %v; want none", r, err)
	}
	lost := deliver(t, c, "快照之后收到")
	must(t, os.Rename(c.Config.Path("policies", "auto-approval.json"), n.Path("policy-"+c.Code))) // so that it waits for an officer
	submit(lost)
	network.Until(t, 90*time.Second, "two other centres have the whole audit log", func(context.Context) error {
		copies, want := 0, len(auditLog(t, c, c.ServerID()))
		for _, holder := range n.Centres {
			if holder != c && len(auditLog(t, holder, c.ServerID())) == want {
				copies++
			}
		}
		if copies < 2 {
			return fmt.Errorf("%d have all %d entries", copies, want)
		}
		return nil
	})
	c.Stop(t)
	must(t, os.RemoveAll(c.Config.DataDir), os.Rename(yesterday, c.Config.DataDir))
	private(t, c.Config.DataDir)
	c.Start(t)

	var r *nodepb.RollbackReply
	network.Until(t, time.Minute, "the rollback is known in full", func(ctx context.Context) (err error) {
		if r, err = c.Operator.Rollbacks.Show(ctx, &nodepb.RollbackRequest{}); err == nil && !r.GetComplete() {
			err = fmt.Errorf("%v", r)
		}
		return err
	})
	if len(r.GetReceipts()) != 1 || r.GetReceipts()[0].GetObject() != lost.ID {
		t.Errorf("lost receipts %v; want only %s", r.GetReceipts(), lost.ID)
	}
	network.Until(t, 10*time.Second, "there is one alarm, which names the receipt", func(context.Context) error {
		if texts := alarmsOf(t, c, "rollback", "logbook", "healed", "mass-damage", "diverged"); len(texts) != 1 || !strings.Contains(texts[0], lost.ID) {
			return fmt.Errorf("%q", texts)
		}
		return nil
	})

	c.Kill(t)
	c.Start(t)
	if err := signIn(); err == nil {
		t.Error("the suspended officer signs in")
	}
	network.Until(t, time.Minute, "the unit's credential is refused", func(ctx context.Context) error {
		if _, err := c.Registrant.Submit(ctx, lost.Parcel); rpc.Reason(err) != "ROLLED_BACK" {
			return fmt.Errorf("the submission: %v", err)
		}
		return nil
	})
	_, err := c.Registrar.Submissions.Decide(ctx, &nodepb.DecideRequest{Id: lost.ID, Verdict: "accept"})
	if rpc.Reason(err) != "ROLLED_BACK" {
		t.Errorf("a decision before the release: %v; want ROLLED_BACK", err)
	}
	must(t, n.CLI(ctx, nil, "account", "suspend", "custodian", "--config", c.File))
	release := []string{"node", "release", r.GetId(), "--config", c.File}
	if err := n.Alone(ctx, "", nil, release...); err == nil || !strings.Contains(err.Error(), "review approve") {
		t.Errorf("release by one officer: %v; want it to wait for the second", err)
	}

	must(t, n.CLI(ctx, nil, release...))
	submit(lost)
	awaitState(t, c, lost.ID, "registered")
	must(t, n.CLI(ctx, nil, "account", "unlock", "custodian", "--config", c.File))
	if texts := alarmsOf(t, c, "rollback", "logbook"); len(texts) > 0 {
		t.Errorf("alarms after the release: %q", texts)
	}
	if !logged(t, c, "Rollbacks/Release", r.GetId(), logbook.Done) {
		t.Error("the release is not in the audit log")
	}
}

func awaitState(t *testing.T, c *network.Centre, id, want string) (s *nodepb.Submission) {
	t.Helper()
	network.Until(t, time.Minute, "the submission is "+want, func(ctx context.Context) (err error) {
		s, err = c.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
		if err == nil && s.GetState() != want {
			err = fmt.Errorf("it is %s, %q", s.GetState(), s.GetLastError())
		}
		return err
	})
	return s
}

// alarmsOf returns the texts of a centre's alarms of some kinds.
func alarmsOf(t *testing.T, c *network.Centre, kinds ...string) (texts []string) {
	t.Helper()
	r, err := c.Operator.Operation.Alarms(t.Context(), &nodepb.AlarmsRequest{})
	must(t, err)
	for _, a := range r.GetAlarms() {
		if slices.Contains(kinds, a.GetKind()) {
			texts = append(texts, a.GetText())
		}
	}
	return texts
}

// logged reports whether a centre's audit log has a call about an object.
func logged(t *testing.T, c *network.Centre, method, object string, outcome logbook.Outcome) bool {
	return slices.ContainsFunc(auditLog(t, c, c.ServerID()), func(e logbook.Entry) bool {
		return strings.HasSuffix(e.Action, method) && e.Object == object && e.Outcome == outcome
	})
}
