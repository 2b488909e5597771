//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// TestMembersChangeUnderLoad changes the members of a network while units hand in: leadership moves, a county gets a vote and leads, a
// city loses its vote, and another county is drained and removed by two officers. Nothing that was acknowledged is lost, and every
// certificate holds under the voters of its time.
func TestMembersChangeUnderLoad(t *testing.T) {
	t.Parallel()
	n := five(t, func(s *network.Spec) { s.Timing = "wan" }) // a busy machine must not change the leader too
	province, city, demoted, promoted, removed := n.Centres[0], n.Centres[1], n.Centres[2], n.Centres[3], n.Centres[4]
	run := func(args ...string) { // again while a new leader settles, as people do
		t.Helper()
		network.Until(t, time.Minute, args[1], func(ctx context.Context) error { return n.CLI(ctx, nil, args...) })
	}

	before := pack(t, []*network.Centre{removed}, "撤销之前", 5)
	handIn(t.Context(), before, 1).wait(t)
	stop := steadily(t, pack(t, n.Centres[:4], "成员变更期间", 2000))

	run("network", "transfer-leadership", "--to", city.Code, "--config", province.File)
	awaitLeader(t, n, city)

	run("network", "promote", promoted.Code, "--config", province.File)
	awaitRole(t, province, promoted, "voter")
	if err := n.CLI(t.Context(), nil, "network", "invite", promoted.Code, "--replace", "--config", province.File); err == nil || !strings.Contains(err.Error(), "network remove") {
		t.Errorf("one officer replaces a centre that runs: %v", err)
	}
	run("network", "transfer-leadership", "--to", promoted.Code, "--config", province.File)
	awaitLeader(t, n, promoted)

	run("network", "transfer-leadership", "--to", demoted.Code, "--config", province.File)
	awaitLeader(t, n, demoted)
	run("network", "demote", demoted.Code, "--config", province.File) // it hands over first
	awaitRole(t, province, demoted, "nonvoter")

	// A centre that leaves: first it takes nothing new on, and everything that it has is elsewhere.
	run("network", "drain", removed.Code, "--config", removed.File)
	if _, err := removed.Registrant.Submit(t.Context(), pack(t, []*network.Centre{removed}, "太晚", 1)[0].Parcel); !errors.Is(err, registry.ErrDraining) {
		t.Errorf("a centre that is drained takes a delivery: %v; want ErrDraining", err)
	}
	deputy := n.Path("deputy")
	province.AddOfficer(t, "deputy", identity.Registrar, deputy)
	run("network", "remove", removed.Code, "--reason", "撤并", "--config", province.File)
	if err := n.CLI(t.Context(), nil, "network", "approve-removal", removed.Code, "--config", province.File); err == nil || !strings.Contains(err.Error(), "another registrar") {
		t.Errorf("the officer who prepared the removal decides: %v", err)
	}
	run("network", "approve-removal", removed.Code, "--node", province.Config.Peer.Listen, "--credential", deputy)
	awaitRole(t, province, removed, "")

	during := stop()
	t.Logf("%d submissions were handed in meanwhile", len(during))
	if len(during) < 20 {
		t.Errorf("%d submissions were handed in during the changes: that none is lost was not shown", len(during))
	}
	rest := *n
	rest.Centres = n.Centres[:4]
	registered(t, &rest, 2*time.Minute)

	// What the removed centre has registered is asked for at the province from now on.
	removed.Operator.Close()
	removed.Registrar.Close()
	removed.Operator, removed.Registrar = province.Operator, province.Registrar
	all := slices.Concat(before, during)
	checkLog(t, &rest, all)
	for _, d := range all {
		checkUnderItsVoters(t, province, d)
	}
	if s, err := province.Operator.Network.Health(t.Context(), &nodepb.HealthRequest{}); err != nil || !s.GetHealthy() || s.GetFailureTolerance() != 1 || len(s.GetMembers()) != 4 {
		t.Errorf("health afterwards: %v, %v; want four healthy members, of whose three voters one may fail", s, err)
	}
}

// steadily hands in one delivery after the other until stop is called, which returns those that were acknowledged.
func steadily(t *testing.T, all []*delivery) (stop func() []*delivery) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	var l load
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < len(all) && err == nil && ctx.Err() == nil; i++ {
			err = l.handInOne(t.Context(), all[i])
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond): // the centres have other work than to receive
			}
		}
		done <- err
	}()
	return func() []*delivery {
		t.Helper()
		cancel()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		return all[:l.acknowledged.Load()]
	}
}

// awaitLeader waits until a centre leads by its own word.
func awaitLeader(t *testing.T, n *network.Network, want *network.Centre) {
	t.Helper()
	network.Until(t, 30*time.Second, want.Code+" leads", func(ctx context.Context) error {
		s, err := want.Status(ctx)
		if err == nil && s.GetLeader() != s.GetServerId() {
			err = fmt.Errorf("%s leads", s.GetLeader())
		}
		return err
	})
}

// awaitRole waits until a centre has a role in Raft, or is no member any more if role is empty.
func awaitRole(t *testing.T, at, centre *network.Centre, role string) {
	t.Helper()
	network.Until(t, time.Minute, fmt.Sprintf("%s becomes %q", centre.Code, role), func(ctx context.Context) error {
		r, err := at.Operator.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LEADER})
		if err != nil {
			return err
		}
		now := ""
		for _, m := range r.GetMembers() {
			if m.GetMember().GetCode() == centre.Code {
				now = m.GetRaftRole()
			}
		}
		if now != role {
			return fmt.Errorf("it is %q", now)
		}
		return nil
	})
}

// checkUnderItsVoters verifies a certificate with the policy of its time.
func checkUnderItsVoters(t *testing.T, at *network.Centre, d *delivery) {
	t.Helper()
	raw, err := awaitCertificate(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	r, err := at.Operator.Network.Policy(t.Context(), &nodepb.PolicyRequest{Number: d.number})
	if err != nil {
		t.Fatal(err)
	}
	policy, err := tlog.ParsePolicy(r.GetPolicy())
	if err != nil {
		t.Fatal(err)
	}
	if v, err := certificate.Verify(raw, policy); err != nil || v.Number != d.number {
		t.Errorf("certificate %s: %v", d.number, err)
	}
}
