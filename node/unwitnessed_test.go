package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// heartbeatAt returns the heartbeat that a member keeps of this centre's server.
func (c *liveCentre) heartbeatAt(member *liveCentre) *nodepb.Heartbeat {
	c.t.Helper()
	req := &nodepb.ServerEvidenceRequest{ServerId: c.node().serverID}
	evidence, err := witnessing.Server{Service: member.node().services.Witnessing}.Evidence(c.t.Context(), req)
	fixture.Must(c.t, err)
	return evidence.GetHeartbeat()
}

// awaitExchange returns when a member has shown this centre's server all that it has about it.
func (c *liveCentre) awaitExchange(member *liveCentre) {
	c.t.Helper()
	await(c.t, "an exchange", func() bool {
		return c.node().services.Witnessing.MayReplicate(c.t.Context(), member.node().serverID) == nil
	})
}

func (c *liveCentre) isUnwitnessed() bool {
	is, _ := c.node().services.Witnessing.Unwitnessed()
	return is
}

// The county has no vote, so nothing is registered after its snapshot that could prove the rollback.
func TestMemberThatWasOffDoesNotEndTheWaitAfterARollback(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	voter, county := all[0], all[1]
	rec := county.newUnit()("classified")
	settle(t, all...)

	snapshot := county.snapshot()
	await(t, "the voter's answer", func() bool { return county.givesOut() == nil })
	voter.stop()
	_, err := county.block(rec)
	fixture.Must(t, err)
	county.putBack(snapshot)

	voter.start()
	await(t, "the question", county.isUnwitnessed)
	wantRefusal(t, "giving out", county.givesOut(), "witness.seen_later")
	county.wantWithheld()

	// A restart does not answer it, and an officer's word does so for good.
	county.stop()
	county.start()
	wantRefusal(t, "giving out after a restart", county.givesOut(), "witness.seen_later")
	county.ruleOutRollback()
	county.stop()
	county.start()
	await(t, "the voter's answer", func() bool { return county.givesOut() == nil })
}

func TestNetworkThatWasOffAsksNobody(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	voter, county := all[0], all[1]

	for _, order := range [][]*liveCentre{{voter, county}, {county, voter}} {
		await(t, "the heartbeats", func() bool { return voter.heartbeatAt(county) != nil && county.heartbeatAt(voter) != nil })
		for _, c := range order {
			c.stop()
		}
		for _, c := range order {
			c.start()
		}
		await(t, "both answers", func() bool { return voter.givesOut() == nil && county.givesOut() == nil })
	}
}

// A snapshot from an outage differs in nothing from a crash in it.
func TestServerThatRanAloneAsksAnOfficerAfterItsStart(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	partner.stop()
	founder.stop()
	founder.aloneAfter = time.Nanosecond
	founder.start()
	founder.ruleOutRollback()
	fixture.Must(t, founder.givesOut())

	founder.stop()
	founder.aloneAfter = 0
	founder.start()
	partner.start()
	founder.awaitExchange(partner)
	wantRefusal(t, "giving out", founder.givesOut(), "witness.unwitnessed")
	founder.ruleOutRollback()
	fixture.Must(t, founder.givesOut())
}

// ageContact makes a stopped server's last contact a day older, by the clocks that are named.
func (c *liveCentre) ageContact(clocks string) { c.ageContactBy(clocks, 24*time.Hour) }

func (c *liveCentre) ageContactBy(clocks string, age time.Duration) {
	c.t.Helper()
	file := datadir.WatchedFile[json.RawMessage]{Path: datadir.Positions.Path(c.cfg)}
	stored, err := file.Load()
	fixture.Must(c.t, err)

	then := time.Now().Add(-age).UnixMilli()
	aged := regexp.MustCompile(`("(?:`+clocks+`)_millis": ?)\d+`).ReplaceAll(stored, fmt.Appendf(nil, "${1}%d", then))
	fixture.Must(c.t, file.Save(aged))
}

func (c *liveCentre) awaitStoredContact() {
	c.t.Helper()
	await(c.t, "a stored contact", func() bool {
		stored, _ := os.ReadFile(datadir.Positions.Path(c.cfg))
		return bytes.Contains(stored, []byte("member_millis"))
	})
}

// Nobody has seen the founder run since its snapshot, so neither disk has a trace of the lost block.
func TestRollbackWithoutATraceAsksAnOfficer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	rec := founder.newUnit()("classified")
	settle(t, all...)
	founder.awaitStoredContact()

	partner.stop()
	founder.stop()
	founder.ageContact("own|member")
	founder.start()
	snapshot := founder.snapshot()
	_, err := founder.block(rec)
	fixture.Must(t, err)

	founder.putBack(snapshot)
	partner.start()
	founder.awaitExchange(partner)
	wantRefusal(t, "giving out", founder.givesOut(), "witness.unwitnessed")
	if since := time.UnixMilli(founder.node().services.Witnessing.AbsentSince()); time.Since(since).Round(time.Hour) != 24*time.Hour {
		t.Errorf("officers are told of an absence since %s; want a day ago", since)
	}

	// A restart does not answer it, and an officer's word does so for good.
	founder.stop()
	founder.start()
	founder.awaitExchange(partner)
	wantRefusal(t, "giving out after a restart", founder.givesOut(), "witness.unwitnessed")
	founder.ruleOutRollback()
	founder.stop()
	founder.start()
	await(t, "the partner's answer", func() bool { return founder.givesOut() == nil })
}

func TestOwnClockAloneMakesNoAbsence(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	founder.awaitStoredContact()

	founder.stop()
	founder.ageContact("own")
	founder.start()
	founder.awaitExchange(partner)
	fixture.Must(t, founder.givesOut())
}

// Members keep no withdrawals, so even one that has watched cannot bring them back.
func TestWithdrawalThatWasPutBackIsAskedFor(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false, false)
	voter, county, neighbour := all[0], all[1], all[2]
	settle(t, all...)

	voter.stop()
	snapshot := county.snapshot()
	withdrawn := &registrypb.Use{Id: []byte{1}, Request: []byte{1}, Decision: &registrypb.DecideUse{}}
	fixture.Must(t, county.node().base.Outbox.KeepUse(withdrawn))
	await(t, "the heartbeat that says so", func() bool { return county.heartbeatAt(neighbour).GetWithdrawalsWait() })

	county.putBack(snapshot)
	await(t, "the question", county.isUnwitnessed)
	wantRefusal(t, "giving out", county.givesOut(), "witness.seen_later")
}

// Invited again, the only partner is no member for a while.
func TestPartnerThatIsBeingReplacedIsWaitedFor(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	partner.stop()
	_, err := founder.node().services.Cluster.InviteWith(t.Context(), &nodepb.InviteRequest{Code: partner.cfg.Centre, Replace: true}, nil)
	fixture.Must(t, err)

	founder.stop()
	founder.start()
	wantRefusal(t, "giving out", founder.givesOut(), "witness.unconfirmed")
}

// A centre that joins a server which was put back gets its registry from that server.
func TestNewMemberDoesNotEndTheWait(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	partner.stop()
	founder.stop()
	founder.start()

	third := founder.admit("330200", false)
	founder.awaitExchange(third)
	wantRefusal(t, "giving out beside a new member", founder.givesOut(), "witness.unwitnessed")

	await(t, "the stored question", func() bool {
		stored, _ := os.ReadFile(datadir.Positions.Path(founder.cfg))
		return bytes.Contains(stored, []byte("ran_alone"))
	})
	founder.stop()
	founder.start()
	founder.awaitExchange(third)
	wantRefusal(t, "giving out after a further start", founder.givesOut(), "witness.unwitnessed")
	founder.ruleOutRollback()
	fixture.Must(t, founder.givesOut())
}

// The copy is of a running server, from before it has noticed the outage.
func TestSnapshotFromThePartnersOutageAsksAnOfficer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	rec := founder.newUnit()("classified")
	await(t, "the heartbeats", func() bool { return partner.heartbeatAt(founder) != nil && founder.heartbeatAt(partner) != nil })

	partner.stop()
	positions, err := os.ReadFile(datadir.Positions.Path(founder.cfg))
	fixture.Must(t, err)
	snapshot := founder.snapshot()
	_, err = founder.block(rec)
	fixture.Must(t, err)

	fixture.Must(t, os.WriteFile(datadir.Positions.Path(config.Config{DataDir: snapshot}), positions, 0o600))
	founder.putBack(snapshot)
	founder.stop() // which must not make it look like an orderly stop
	founder.start()
	partner.start()
	founder.awaitExchange(partner)
	wantRefusal(t, "giving out", founder.givesOut(), "witness.unwitnessed")
	if len(founder.node().services.Witnessing.AwaitsOfficer()) == 0 {
		t.Error("no alarm says that an officer is asked")
	}

	founder.ruleOutRollback()
	fixture.Must(t, founder.givesOut())
}

func TestRestrictionLeavesProofBeforeItsCallReturns(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	rec := founder.newUnit()("classified")
	founder.awaitExchange(partner)
	n := founder.node()

	end, err := n.oversee(rpc.Call{Method: nodepb.Purges_Block_FullMethodName, Caller: rpc.CallerOf(founder.asRegistrar())}, nil)
	fixture.Must(t, err)
	before := n.raft.LastApplied().Index
	fixture.Must(t, end(founder.block(rec)))

	evidence, err := witnessing.Server{Service: partner.node().services.Witnessing}.Evidence(t.Context(), &nodepb.ServerEvidenceRequest{ServerId: n.serverID})
	fixture.Must(t, err)
	if !slices.ContainsFunc(evidence.GetPositions(), func(p *nodepb.SignedPosition) bool { return p.GetIndex() > before }) {
		t.Errorf("the partner keeps %v; want a position after %d", evidence.GetPositions(), before)
	}
}
