package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// forgetOrderlyStop makes a stopped server's disk look like a snapshot of a running one.
func (c *liveCentre) forgetOrderlyStop() {
	c.t.Helper()
	file := datadir.WatchedFile[json.RawMessage]{Path: datadir.Positions.Path(c.cfg)}
	stored, err := file.Load()
	fixture.Must(c.t, err)
	fixture.Must(c.t, file.Save(regexp.MustCompile(`("ended_run": ?)\d+`).ReplaceAll(stored, []byte("${1}0"))))
}

func TestWhichAbsenceAMemberExplains(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	founder.awaitStoredContact()
	await(t, "the heartbeats", func() bool { return partner.heartbeatAt(founder) != nil && founder.heartbeatAt(partner) != nil })

	// The partner's answer is its real one, but for how long it has run.
	founder.stop()
	id := partner.node().serverID
	answer, err := witnessing.Server{Service: partner.node().services.Witnessing}.Evidence(t.Context(), &nodepb.ServerEvidenceRequest{ServerId: founder.node().serverID})
	fixture.Must(t, err)
	if running := answer.GetWitness().GetRunningMillis(); running <= 0 || running > time.Hour.Milliseconds() {
		t.Fatalf("the partner has run for %d ms", running)
	}
	caller := identity.Peer{Subject: partner.node().services.Cluster.AccountSubject(id, "", identity.Centre), Verified: true}
	partner.stop()
	positions, err := os.ReadFile(datadir.Positions.Path(founder.cfg))
	fixture.Must(t, err)

	for _, tt := range []struct {
		name            string
		absent, running time.Duration
		crashed, asks   bool
	}{
		{"a reboot", 10 * time.Minute, time.Hour, false, false},
		{"a quick start after a crash", time.Minute, time.Hour, true, false},
		{"a quick restart of both", time.Minute, 0, false, false},
		{"a snapshot of a running server", 10 * time.Minute, time.Hour, true, true},
		{"a member that was off meanwhile", 10 * time.Minute, time.Minute, false, true},
		{"a long absence", 20 * time.Minute, time.Hour, false, true},
	} {
		fixture.Must(t, os.WriteFile(datadir.Positions.Path(founder.cfg), positions, 0o600))
		founder.ageContactBy("own|member", tt.absent)
		if tt.crashed {
			founder.forgetOrderlyStop()
		}

		for _, when := range []string{"at the start", "after an orderly restart"} {
			founder.start()
			for range 2 { // nor does a second answer explain more
				answer.Witness.ClockMillis, answer.Witness.RunningMillis = time.Now().UnixMilli(), tt.running.Milliseconds()
				_, err := witnessing.Server{Service: founder.node().services.Witnessing}.Exchange(rpc.WithCaller(t.Context(), caller), &nodepb.ExchangeEvidenceRequest{Evidence: answer})
				fixture.Must(t, err)
			}
			if err := founder.node().services.Witnessing.Withholds(); (err != nil) != tt.asks || founder.isUnwitnessed() != tt.asks {
				t.Errorf("%s, %s: %v; want an officer asked: %t", tt.name, when, err, tt.asks)
			}
			founder.stop()
		}
	}
}

// blockAsCall blocks a record under the node's oversight, and returns whether the reply says that no other centre knows of it.
func (c *liveCentre) blockAsCall(rec *registrypb.Record) (onlyHere bool) {
	c.t.Helper()
	end, err := c.node().oversee(rpc.Call{Method: nodepb.Purges_Block_FullMethodName, Caller: rpc.CallerOf(c.asRegistrar())}, nil)
	fixture.Must(c.t, err)
	reply, err := c.block(rec)
	fixture.Must(c.t, end(reply, err))
	return reply.GetOnlyHere()
}

func (c *liveCentre) isRemindedOfOnlyHere() bool {
	due, _ := c.node().reminders(c.as("zhang"), &nodepb.DueRequest{})
	return slices.ContainsFunc(due, func(i *nodepb.DueItem) bool { return i.GetKind() == "only_here" })
}

// The founder registers its block alone, and the county keeps its own in the outbox.
func TestOfficerIsToldWhileNoOtherCentreKnowsOfARestriction(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)

	for i, c := range all {
		other, submit := all[1-i], c.newUnit()
		shared, alone := submit("blocked beside the other"), submit("blocked alone")
		settle(t, all...)
		c.awaitExchange(other)
		if c.blockAsCall(shared) || c.isRemindedOfOnlyHere() {
			t.Errorf("%s warns although the other centre is in reach", c.cfg.Centre)
		}

		other.stop()
		if !c.blockAsCall(alone) || !c.isRemindedOfOnlyHere() {
			t.Errorf("%s does not warn while the other centre is off", c.cfg.Centre)
		}
		c.stop()
		c.start()
		await(t, "the reminder after a restart", c.isRemindedOfOnlyHere)

		other.start()
		await(t, "the end of the reminder", func() bool { return c.givesOut() == nil && !c.isRemindedOfOnlyHere() })
		await(t, "the other's answer", func() bool { return other.givesOut() == nil })
	}
}

func TestEveryRestrictionCanSayThatItIsOnlyHere(t *testing.T) {
	for _, method := range access.Methods() {
		if !declaration.Has(method, nodepb.MethodRule_RESTRICTS) {
			continue
		}

		reply := newMessage(access.Descriptor(method).Output())
		witnessing.MarkOnlyHere(reply)
		if r, ok := reply.(interface{ GetOnlyHere() bool }); !ok || !r.GetOnlyHere() {
			t.Errorf("the reply of %s has no field only_here", method)
		}
	}
}

func (c *liveCentre) awaitQuorum() {
	c.t.Helper()
	c.withLeader(func() error { return c.node().ledger.Await(c.t.Context(), nodepb.ReadLevel_LINEARIZABLE) })
}

// A lone centre has no witness, so the certificate is all that shows its rollback.
func TestCertificateOfAnotherHistoryAsksAnOfficer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	lone := all[0]
	snapshot := lone.snapshot()
	lone.awaitQuorum()
	rec := lone.newUnit()("lost in the rollback")
	lone.awaitCertificate(rec)
	paper, err := lone.node().services.Certificates.Certificate(lone.asRegistrar(), &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	fixture.Must(t, err)

	lone.putBack(snapshot)
	await(t, "the start", func() bool { return lone.givesOut() == nil })
	show := func() {
		t.Helper()
		if _, err := lone.node().services.Verifications.Confirm(t.Context(), paper.GetCertificate()); !errors.Is(err, verification.ErrContradicts) {
			t.Fatalf("the certificate: %v; want ErrContradicts", err)
		}
	}
	show()
	wantRefusal(t, "giving out", lone.givesOut(), "witness.other_paper")
	lone.wantWithheld()

	lone.stop()
	lone.start()
	wantRefusal(t, "giving out after a restart", lone.givesOut(), "witness.other_paper")

	show()
	lone.ruleOutRollback()
	show()
	fixture.Must(t, lone.givesOut())
	if stored, _ := os.ReadFile(datadir.Positions.Path(lone.cfg)); bytes.Contains(stored, []byte("other_paper")) {
		t.Error("the answered question is still stored")
	}
}
