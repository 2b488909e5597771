package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func (c *liveCentre) lostCentres() replacement.LostCentresServer {
	return replacement.LostCentresServer{Service: c.node().services.Replacement}
}

// declare declares centres lost, to recover the first.
func (c *liveCentre) declare(lost ...*liveCentre) error {
	req := &nodepb.DeclareLostRequest{Code: lost[0].cfg.Centre, Reason: "火灾"}
	for _, other := range lost[1:] {
		req.AlsoLost = append(req.AlsoLost, other.cfg.Centre)
	}
	_, err := c.lostCentres().Declare(c.as("zhang"), req)
	return err
}

func (c *liveCentre) declared(account string) *nodepb.DeclaredLoss {
	reply, err := c.lostCentres().Show(c.as(account), &nodepb.ShowLostCentresRequest{})
	fixture.Must(c.t, err)
	return reply.GetDeclared()
}

func (c *liveCentre) recoveryCode(want replacement.Way) string {
	c.t.Helper()
	await(c.t, "the recovery code", func() bool { return c.declared("zhang").GetReady() })
	if d := c.declared("li"); d.GetWay() != string(want) || d.GetRecoveryCode() != "" {
		c.t.Fatalf("a colleague is shown %v; want the way %s, and no code", d, want)
	}
	return c.declared("zhang").GetRecoveryCode()
}

func (c *liveCentre) recoverWith(code string, shares replacement.Shares) error {
	return replacement.WithCode(c.t.Context(), c.cfg, code, shares)
}

func wantRefusal(t *testing.T, what string, err error, code message.Code) {
	t.Helper()
	if err == nil || !slices.ContainsFunc(message.Of(err).Parts, func(p message.Part) bool { return p.Code == code }) {
		t.Fatalf("%s: %v; want %s", what, err, code)
	}
}

// recoverThroughCrashes leaves on the disk what a kill after each write of the new machine would, and retries.
func (c *liveCentre) recoverThroughCrashes(code string, shares replacement.Shares) {
	c.t.Helper()
	scratch := filepath.Join(snapshot.ImportDir(c.cfg), "snapshot", "data")
	written := []string{c.cfg.Path("raft"), c.cfg.Path("ca"), c.cfg.Path("credentials", "node.crt"), cluster.GossipKeyPath(c.cfg), datadir.NetworkPath(c.cfg)}

	for step := range written {
		for _, path := range written[step:] {
			fixture.Must(c.t, os.RemoveAll(path))
		}
		fixture.Must(c.t, os.MkdirAll(scratch, 0o700))
		if err := c.recoverWith(code, shares); err != nil {
			c.t.Fatalf("retry after a crash before %s: %v", written[step], err)
		}
	}
}

func (c *liveCentre) lastJump() *registrypb.SerialJump {
	all := c.network().GetRecoveries()
	return all[len(all)-1].GetContinuation().GetJump()
}

func TestOnlyVoterIsReplaced(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, shares := newLiveNetwork(t, false, false)
	founder, behind, ahead := all[0], all[1], all[2]
	oldKey := founder.network().GetLogVkey()
	wantRefusal(t, "a founder that answers", behind.declare(founder), "loss.answers")

	// Only one survivor learns of the newest shares.
	behind.stop()
	oldShares, shares := shares, founder.split()
	fixture.Must(t, ahead.node().ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE))
	founder.stop()
	wantRefusal(t, "a survivor that is switched off", ahead.declare(founder), "loss.silent")
	behind.start()

	fixture.Must(t, behind.declare(founder))
	fixture.Must(t, ahead.declare(founder))
	codes := []string{behind.recoveryCode(replacement.WayLead), ahead.recoveryCode(replacement.WayLead)}
	machines := []*liveCentre{newLiveCentre(t, "330000"), newLiveCentre(t, "330000")}

	wantRefusal(t, "no share", machines[0].recoverWith(codes[0], nil), "loss.shares_needed")
	wantRefusal(t, "one share twice", machines[0].recoverWith(codes[0], replacement.Shares{shares[0], shares[0]}), "loss.too_few_shares")
	wantRefusal(t, "shares of two splits", machines[0].recoverWith(codes[0], replacement.Shares{shares[0], oldShares[1]}), "loss.too_few_shares")
	withoutCA := replacement.Shares{shares[0], {Centre: shares[1].Centre}}
	wantRefusal(t, "one share of the CA", machines[0].recoverWith(codes[0], withoutCA), "loss.too_few_ca_shares")
	fixture.Must(t, behind.node().services.Declared.Uncommitted())

	// Two recoveries start at once, through different survivors.
	var both sync.WaitGroup
	results := make([]error, 2)
	for i, m := range machines {
		both.Go(func() { results[i] = m.recoverWith(codes[i], shares[1:]) })
	}
	both.Wait()
	won := slices.Index(results, nil)
	if won < 0 {
		t.Fatalf("neither recovery succeeded: %v", results)
	}
	winner, loser := machines[won], machines[1-won]
	wantRefusal(t, "the second recovery", results[1-won], "loss.committed")

	for _, survivor := range all[1:] {
		survivor.stop()
		survivor.start()
	}
	wantRefusal(t, "the second recovery, after a restart", loser.recoverWith(codes[1-won], shares), "loss.committed")

	winner.recoverThroughCrashes(codes[0], shares[1:])
	winner.start()
	awaitWhole(t, winner, behind, ahead)
	if jump := behind.lastJump(); jump.GetSkipped() < 1_000_000 || !jump.GetRestricts() || behind.network().GetLogVkey() == oldKey {
		t.Errorf("jump %v, log key %s; want a restricting jump and a new key", jump, behind.network().GetLogVkey())
	}
	await(t, "the end of the recovery code", func() bool { return behind.declared("zhang") == nil })

	// The old server stops, and remembers that where it reaches nobody.
	founder.start()
	await(t, "the old server's notice", func() bool {
		_, err := os.Stat(founder.cfg.Path("declared-lost"))
		return err == nil
	})
	for _, c := range append(all, winner) {
		c.stop()
	}
	founder.start()
	_, err := founder.node().keys.Signing()
	wantRefusal(t, "signing at the old server", err, "network.left_out")
}

func TestRecoveryIsRefusedOrWithdrawn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, shares := newLiveNetwork(t, true)
	founder, city := all[0], all[1]

	forged := &registrypb.LossNotice{Lost: []string{founder.node().serverID}, Successor: city.node().serverID}
	err := founder.node().services.Witnessing.HeedNotice(&nodepb.LossNoticeReply{Notice: forged, Registered: true})
	if _, stopped := founder.node().keys.Signing(); !errors.Is(err, registry.ErrSignature) || stopped != nil {
		t.Errorf("a notice without the CA's signature: %v, signing: %v; want it refused", err, stopped)
	}

	founder.stop()
	_, err = replacement.SurvivorsServer{Service: city.node().services.Replacement}.Commit(t.Context(), &nodepb.CommitToRecoveryRequest{Notice: forged})
	if !errors.Is(err, registry.ErrSignature) {
		t.Errorf("a commitment without the CA's signature: %v", err)
	}
	fixture.Must(t, city.declare(founder))
	code, failed, machine := city.recoveryCode(replacement.WayLead), newLiveCentre(t, "330000"), newLiveCentre(t, "330000")

	founder.start()
	wantRefusal(t, "a founder that is back after the declaration", failed.recoverWith(code, shares), "loss.answers")
	founder.stop()

	// The first new machine fails for good before it has started.
	fixture.Must(t, failed.recoverWith(code, shares))
	_, err = city.lostCentres().Withdraw(city.as("zhang"), &nodepb.WithdrawLostRequest{Code: "330000"})
	fixture.Must(t, err)
	if err := machine.recoverWith(code, shares); !errors.Is(err, registry.ErrInvitation) {
		t.Fatalf("a withdrawn code: %v; want it unknown", err)
	}
	fixture.Must(t, city.declare(founder))
	fixture.Must(t, machine.recoverWith(city.recoveryCode(replacement.WayLead), shares))

	for c, accepted := range map[*liveCentre]bool{founder: false, failed: false, machine: true} {
		cred, err := identity.Load(datadir.CredentialsDir(c.cfg), cluster.NodeCredential)
		fixture.Must(t, err)
		if err := city.node().services.Declared.MayAccept(identity.Peer{Subject: cred.Subject, Key: cred.Key()}); (err == nil) != accepted {
			t.Errorf("Raft from %s: %v; want it accepted: %t", cred.Subject, err, accepted)
		}
	}

	machine.start()
	awaitWhole(t, machine, city)
	if jump := city.lastJump(); jump != nil {
		t.Errorf("jump %v; want none, since one voter of two has every confirmed entry", jump)
	}
}

func TestCentreWithTheCAContinues(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, true, true, false)
	founder, county := all[0], all[3]
	all[1].stop()
	all[2].stop()
	wantRefusal(t, "a silent voter that is not declared", founder.declare(all[1]), "loss.silent")
	wantRefusal(t, "a declaration away from the CA", county.declare(all[1], all[2]), "loss.elsewhere")

	fixture.Must(t, founder.declare(all[1], all[2]))
	await(t, "the restart", func() bool { return founder.node().next.Load() != nil })
	founder.stop()

	// A crash after the log was written leaves the entries still pending.
	file := founder.cfg.Path("replacement.json")
	pending, err := os.ReadFile(file)
	fixture.Must(t, err)
	var store replacement.Store
	fixture.Must(t, errors.Join(store.Load(founder.cfg, nil), store.Resume(founder.cfg, founder.node().serverID), os.WriteFile(file, pending, 0o600)))
	founder.start()

	first, second := newLiveCentre(t, all[1].cfg.Centre), newLiveCentre(t, all[2].cfg.Centre)
	fixture.Must(t, first.recoverWith(founder.recoveryCode(replacement.WayContinue), nil))
	first.start()
	fixture.Must(t, founder.declare(all[2]))
	fixture.Must(t, second.recoverWith(founder.recoveryCode(replacement.WayInvite), nil))
	second.start()

	awaitWhole(t, founder, first, second, county)
	voters, err := county.node().ledger.State().Voters()
	if recoveries := county.network().GetRecoveries(); err != nil || len(voters) != 3 || len(recoveries) != 1 || county.lastJump() == nil {
		t.Errorf("%d voters (%v), recoveries %v; want three, and one with a jump", len(voters), err, recoveries)
	}
}

func TestCAIsReplacedBesideAMajority(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, shares := newLiveNetwork(t, true, true)
	all[0].stop()
	fixture.Must(t, all[1].declare(all[0]))
	code, machine := all[1].recoveryCode(replacement.WayJoin), newLiveCentre(t, "330000")

	fixture.Must(t, machine.recoverWith(code, shares))
	wantRefusal(t, "a second machine", newLiveCentre(t, "330000").recoverWith(code, shares), "loss.changed")
	machine.recoverThroughCrashes(code, shares)
	machine.start()

	awaitWhole(t, machine, all[1], all[2])
	if !machine.node().services.Cluster.HoldsRecoveredCA(t.Context()) || machine.network().GetRecoveredAtMillis() != 0 || machine.lastJump() != nil {
		t.Errorf("network %v; want the CA at the new machine, to be replaced, and the log as it was", machine.network())
	}
}
