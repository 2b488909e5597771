package node

import (
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// snapshot restarts a centre, and returns a copy of its data directory.
func (c *liveCentre) snapshot() string {
	c.stop()
	dir := filepath.Join(c.t.TempDir(), "data")
	copyDataDir(c.t, dir, c.cfg.DataDir)
	c.start()
	return dir
}

func (c *liveCentre) putBack(snapshot string) {
	c.stop()
	fixture.Must(c.t, os.RemoveAll(c.cfg.DataDir))
	copyDataDir(c.t, c.cfg.DataDir, snapshot)
	c.start()
}

func copyDataDir(t *testing.T, to, from string) {
	fixture.Must(t, os.CopyFS(to, os.DirFS(from)))
	fixture.Must(t, filepath.WalkDir(to, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return errors.Join(err, os.Chmod(path, 0o700))
		}
		return os.Chmod(path, 0o600)
	}))
}

// decide registers something that adds no leaf to the public log.
func (c *liveCentre) decide() {
	c.t.Helper()
	key, _, err := ed25519.GenerateKey(nil)
	fixture.Must(c.t, err)

	command := fixture.PutUnit(c.cfg.Centre, key)
	command.GetPutRegistrant().Replace = true
	c.withLeader(func() error {
		_, err := c.node().ledger.ProposeOne(c.t.Context(), command)
		return err
	})
}

func (c *liveCentre) givesOut() error {
	return c.node().mayCall(c.t.Context(), nodepb.Uses_Restore_FullMethodName)
}

func (c *liveCentre) awaitAlarm(code message.Code) {
	c.t.Helper()
	await(c.t, string(code), func() bool {
		return slices.ContainsFunc(c.node().allAlarms(time.Now()), func(a alarm.Alarm) bool {
			return a.Kind.Severity() == alarm.Critical && a.Message != nil &&
				slices.ContainsFunc(a.Message.Parts, func(p message.Part) bool { return p.Code == code })
		})
	})
}

func (c *liveCentre) wantStopped(code message.Code) {
	c.t.Helper()
	wantRefusal(c.t, "giving out", c.givesOut(), code)
	_, err := c.node().keys.Signing()
	wantRefusal(c.t, "signing", err, code)

	if c.node().mayPropose(c.t.Context()) == nil || c.node().services.Witnessing.MayCertify(c.t.Context()) == nil {
		c.t.Error("a stopped server may propose or certify")
	}
	c.awaitAlarm(code)
}

func wantWorking(t *testing.T, all ...*liveCentre) {
	t.Helper()
	settle(t, all...)
	for _, c := range all {
		fixture.Must(t, c.givesOut())
		c.decide()
	}
	settle(t, all...)
}

func TestOnlyVoterThatWasPutBackStops(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, shares := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	snapshot := founder.snapshot()
	wantWorking(t, all...)

	founder.putBack(snapshot)
	founder.wantStopped("server.put_back")
	chain, _ := partner.node().ledger.State().Chain()
	partner.awaitAlarm("witness.put_back")
	for method, open := range map[string]bool{
		"Accounts/SignIn": true, "Accounts/Suspend": true, "Network/Status": true, "Operation/Alarms": true, "Rollbacks/Show": true,
		"Logbooks/Read": true, "Transfer/Fetch": true, "Records/Show": false, "ItemSearch/List": false, "Viewer/RecordPage": false,
		"REST/GET": false, "OfflineSets/Write": false, "Network/Export": false, "Submissions/Submit": false, "LostCentres/Declare": false,
	} {
		if err := founder.node().mayCall(t.Context(), access.Full(method)); (err == nil) != open {
			t.Errorf("%s at the stopped server: %v", method, err)
		}
	}

	// It remembers that without a witness. A copy that never met one works on an officer's word, until the first contact.
	partner.stop()
	founder.stop()
	founder.start()
	founder.wantStopped("server.put_back")

	founder.putBack(snapshot)
	wantRefusal(t, "giving out without a witness", founder.givesOut(), "witness.unconfirmed")
	founder.ruleOutRollback()
	fixture.Must(t, founder.givesOut())
	for range 20 {
		founder.decide()
	}
	partner.start()
	founder.awaitAlarm("server.put_back")
	if now, _ := partner.node().ledger.State().Chain(); now != chain {
		t.Error("the partner's registry has changed")
	}
	fixture.Must(t, partner.givesOut())

	founder.stop()
	fixture.Must(t, partner.declare(founder))
	machine := newLiveCentre(t, "330000")
	fixture.Must(t, machine.recoverWith(partner.recoveryCode(replacement.WayLead), shares))
	machine.start()
	wantWorking(t, machine, partner)
	if left := partner.node().services.Witnessing.OtherHistories(); len(left) > 0 {
		t.Errorf("alarms after the recovery: %v", left)
	}
}

// The partner has lost its positions, and the founder has forgotten the partner. The checkpoint is proof enough.
func TestWitnessThatJoinedLaterIsHeard(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t)
	founder := all[0]
	snapshot := founder.snapshot()
	partner := founder.admit("330100", false)
	settle(t, founder, partner)

	// Not even its first answer is given. The wait is long enough for a busy machine, and the partner's call ends it.
	founder.callWait = time.Minute
	founder.putBack(snapshot)
	founder.wantStopped("server.put_back")
	founder.callWait = 0

	partner.stop()
	fixture.Must(t, os.Remove(datadir.Positions.Path(partner.cfg)))
	founder.putBack(snapshot)
	partner.start()
	founder.awaitAlarm("server.put_back")
	partner.awaitAlarm("witness.put_back")
	await(t, "the comparison of the logs", func() bool { return founder.node().services.Witnessing.PutBack().Shared != nil })
}

func (c *liveCentre) rotateKeys() {
	c.withLeader(func() error {
		_, err := cluster.NetworkServer{Service: c.node().services.Cluster}.RotateKeys(c.as("zhang"), &nodepb.RotateKeysRequest{})
		return err
	})
}

// The partner sees nothing that the old keys have signed in time, since it is off until they are erased.
func TestServerPutBackBeforeItsNewKeysStops(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	founder, partner := all[0], all[1]
	partner.stop()
	snapshot := founder.snapshot()
	for range 2 {
		founder.rotateKeys()
		await(t, "the end of the old keys", func() bool {
			now, err := founder.node().keys.Signing()
			return err == nil && len(founder.node().keys.Before(now)) == 0
		})
	}
	partner.start()
	wantWorking(t, all...)

	founder.putBack(snapshot)
	founder.wantStopped("server.put_back")
}

func TestMemberThatWasPutBackOrRebuiltStopsNobody(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false, false)
	founder, county := all[0], all[1]
	snapshot := county.snapshot()
	wantWorking(t, all...)

	founder.stop()
	county.putBack(snapshot)
	if err := county.givesOut(); !errors.Is(err, registry.ErrRebuilding) {
		t.Errorf("giving out beside a witness, without a leader: %v; want ErrRebuilding", err)
	}
	fixture.Must(t, county.node().mayCall(t.Context(), nodepb.LostCentres_Declare_FullMethodName))
	founder.start()
	wantWorking(t, all...)

	county.stop()
	fixture.Must(t, errors.Join(os.RemoveAll(datadir.Raft.Path(county.cfg)), os.RemoveAll(datadir.State.Path(county.cfg))))
	county.start()
	wantWorking(t, all...)
}

func TestServerAtTheRegisteredAddressGoesOn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	old, partner := all[0], all[1]
	moved := newLiveCentre(t, "330000")
	copyDataDir(t, moved.cfg.DataDir, old.snapshot())
	moved.start()
	moved.wantStopped("server.duplicate")
	wantWorking(t, all...)

	old.stop()
	moved.putBack(old.cfg.DataDir)
	await(t, "the new address", func() bool { return moved.node().registeredMember().GetPeerAddress() == moved.cfg.Peer.Advertise })
	wantWorking(t, moved, partner)

	old.start()
	old.wantStopped("server.duplicate")
	wantWorking(t, moved, partner)
}

func TestReplacedServerStopsWithoutTheCentreWithTheCA(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false, false)
	founder, replaced, other := all[0], all[1], all[2]
	replaced.stop()
	_, err := founder.node().services.Cluster.InviteWith(t.Context(), &nodepb.InviteRequest{Code: replaced.cfg.Centre, Replace: true}, nil)
	fixture.Must(t, err)
	settle(t, founder, other)

	founder.stop()
	replaced.start()
	replaced.wantStopped("network.left_out")
}
