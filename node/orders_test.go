package node

import (
	"errors"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A centre's credential and the key of the log follow its vote, and so does who may speak Raft with it.
func TestCredentialFollowsTheVote(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	other := c.enrolled(t, "330100", c.serve(t))
	var err error
	if other.keys, err = keyring.Load(other.cfg, fixture.Origin, nil); err != nil {
		t.Fatal(err)
	}
	other.rewireServices(t)
	cred, err := identity.Load(datadir.CredentialsDir(other.cfg), "node")
	if err != nil {
		t.Fatal(err)
	}
	other.cred.Store(cred)
	key, err := c.services.Cluster.LogKeys()
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := identity.Seal([]byte(key), other.keys.Own().Recipient())
	if err != nil {
		t.Fatal(err)
	}
	members := cluster.NewMembership(nil, c.ledger.State) // of a replica that is up to date
	c.ChangeVote(t, other.serverID, nil)                  // it was enrolled as a voter
	behind, _ := fixture.LogOf(t, 0)                      // of one that was away
	absent := cluster.NewMembership([]*registrypb.Member{{Code: "330100", Serial: 2, CredentialSha256: memberKeyOf(t, other)}}, func() *registry.State { return behind })
	var former identity.Peer
	for _, votes := range []bool{false, true, false} {
		if other.cred.Load().Subject.Mandate > 0 || votes {
			var with []byte
			if votes {
				with = sealed
			}
			c.ChangeVote(t, other.serverID, with)
		}
		if err := other.services.Cluster.AdoptVote(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := other.services.Cluster.CanVote(); got != votes {
			t.Errorf("canVote = %t; want %t", got, votes)
		}
		peer := identity.Peer{Subject: other.cred.Load().Subject, Verified: true, Key: [32]byte(memberKeyOf(t, other))}
		if err := members.MayVote(peer); (err == nil) != votes {
			t.Errorf("MayVote = %v; want allowed %t", err, votes)
		}
		if votes {
			former = peer
			if err := absent.MayVote(peer); err != nil {
				t.Errorf("a replica that does not know of the promotion refuses the new voter, and would never hear from it: %v", err)
			}
		}
	}
	if err := members.MayVote(former); !errors.Is(err, registry.ErrNotMember) {
		t.Errorf("MayVote with the credential from before the demotion = %v; want ErrNotMember", err)
	}
}

func memberKeyOf(t *testing.T, n *Node) []byte {
	t.Helper()
	m, err := n.ledger.State().MemberByServerID(n.serverID)
	if err != nil {
		t.Fatal(err)
	}
	return m.GetCredentialSha256()
}

// Leadership goes to a voter that is healthy, and stays one.
func TestHeir(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	var ids []string
	for _, code := range []string{"330100", "330200", "330300", "330400"} {
		ids = append(ids, c.Enrol(t, fixture.MemberOf(t, code)))
	}
	c.ChangeVote(t, ids[0], nil)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_DrainMember{DrainMember: &registrypb.DrainMember{Code: "330200", Serial: 3}}})
	health := &consensus.Health{Members: []consensus.MemberHealth{{Server: consensus.Server{ID: c.serverID, Voter: true}, Leader: true, Healthy: true}}}
	for _, id := range ids {
		health.Members = append(health.Members, consensus.MemberHealth{Server: consensus.Server{ID: id, Voter: true}, Healthy: id != ids[2]})
	}
	if next, err := cluster.Heir(c.ledger.State(), health); err != nil || next != ids[3] {
		t.Errorf("heir = %s, %v; want %s: the others lost the vote, will be away, or are ill", next, err, ids[3])
	}
	health.Members = health.Members[:4]
	if next, err := cluster.Heir(c.ledger.State(), health); !errors.Is(err, cluster.ErrNoHeir) {
		t.Errorf("heir = %s, %v; want errNoHeir", next, err)
	}
	health.Members[2].Healthy = false // two of four voters are ill
	for _, tt := range []struct {
		without string
		want    bool
	}{{ids[2], true}, {ids[0], false}} {
		if got := cluster.MajorityWithout(health, tt.without); got != tt.want {
			t.Errorf("majorityWithout(%s) = %t; want %t", tt.without, got, tt.want)
		}
	}
}

// A node tells the network once it was upgraded, and nobody joins with a build that cannot read the log, or a key that nothing can be sealed to.
func TestBuildsAreKnown(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.Level = registry.MinLevel })
	level := func(want uint32) {
		t.Helper()
		if m, err := c.ledger.State().Member("330000"); err != nil || registry.LevelOf(m) != want {
			t.Errorf("registered level %d, %v; want %d", registry.LevelOf(m), err, want)
		}
	}
	level(registry.MinLevel)
	step := &registrypb.GuardStep{Kind: registrypb.GuardStep_ADD_HOLDERS}
	if _, err := c.ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_PutGuardStep{PutGuardStep: step}}); !errors.Is(err, registry.ErrUnknownKind) {
		t.Errorf("a command of level 9 by a build of level 8 = %v; want ErrUnknownKind", err)
	}
	c.cfg.Level = 0
	c.rewireServices(t)
	if err := c.services.Cluster.TellLevel(t.Context()); err != nil {
		t.Fatal(err)
	}
	level(registry.BuildLevel)

	c = newTestCentre(t)
	invited, err := c.Node.networkService().Invite(c.Caller(t, "operator", identity.Operator), &nodepb.InviteRequest{Code: "330100"})
	if err != nil {
		t.Fatal(err)
	}
	token, err := identity.ParseToken(invited.GetToken())
	if err != nil {
		t.Fatal(err)
	}
	key, err := identity.LoadOrCreateKey(t.TempDir(), "node")
	if err != nil {
		t.Fatal(err)
	}
	csr, err := identity.CSR(key)
	if err != nil {
		t.Fatal(err)
	}
	sum, err := identity.KeySHA256(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	member := fixture.MemberOf(t, "330100")
	member.CredentialSha256, member.Level = sum[:], 1
	_, err = cluster.EnrolmentServer{Service: c.Node.services.Cluster}.Enrol(t.Context(), &nodepb.EnrolRequest{Secret: token.Secret[:], Member: member, NodeCsr: csr})
	if !errors.Is(err, registry.ErrUnknownKind) || !strings.Contains(err.Error(), "level 1") {
		t.Errorf("Enrol with an older build = %v; want ErrUnknownKind, and the levels", err)
	}

	// Nobody can seal to these: the first is none, the second a point of low order.
	member.Level = registry.BuildLevel
	for _, recipient := range []string{"age1x", "age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z"} {
		member.SealingRecipient = recipient
		_, err = cluster.EnrolmentServer{Service: c.Node.services.Cluster}.Enrol(t.Context(), &nodepb.EnrolRequest{Secret: token.Secret[:], Member: member, NodeCsr: csr})
		if !errors.Is(err, rpc.ErrInvalid) || !strings.Contains(err.Error(), "sealing key") {
			t.Errorf("Enrol with the sealing key %s = %v; want ErrInvalid", recipient, err)
		}
	}
}

// What one officer has prepared waits for another one, who is told. When a holder is gone, so is its owner.
func TestPreparedRemovalIsDue(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	c.AwayHolder(t, "330100")
	c.Rule(t, func(p *registrypb.Protection) {
		p.Classes = []*registrypb.ProtectionClass{{Name: "standard", Copies: 2}}
	})
	order := &registrypb.PrepareRemoval{Code: "330100", Serial: 2, Id: make([]byte, 16), Reason: "merged", Officer: "registrar@330000",
		ExpiresAtMillis: time.Now().Add(time.Hour).UnixMilli(), By: "330000"}
	decision := &registrypb.RemoveMember{Code: "330100", Serial: 2, Id: order.GetId(), Officer: "deputy@330000", By: "330000"}
	due := func(subject, text string) {
		t.Helper()
		r, err := c.Node.networkService().Due(c.Caller(t, "registrar", identity.Registrar), &nodepb.DueRequest{})
		if err != nil || len(r.GetItems()) != 1 || r.GetItems()[0].GetSubject() != subject || !strings.Contains(r.GetItems()[0].GetText(), text) {
			t.Errorf("Due = %v, %v; want %s: %s", r, err, subject, text)
		}
	}
	var err error
	if _, order.Signature, err = c.keys.SignStatement(func(origin string) []byte { return registry.PreparationStatement(origin, order) }); err != nil {
		t.Fatal(err)
	}
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PrepareRemoval{PrepareRemoval: order}})
	due("330100-2", "approve-removal 330100")
	if _, decision.Signature, err = c.keys.SignStatement(func(origin string) []byte { return registry.RemovalStatement(origin, decision) }); err != nil {
		t.Fatal(err)
	}
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_RemoveMember{RemoveMember: decision}})
	due("330000-standard-1", "1 of 2 copies")
	c.cfg.Gossip.Listen = "127.0.0.1:0"
	if err := c.startGossip(func(f func() error) { t.Cleanup(func() { f() }) }); err != nil {
		t.Fatal(err)
	}
	c.rewireServices(t)
	again, err := c.Node.networkService().Remove(c.Caller(t, "deputy", identity.Registrar), &nodepb.RemoveRequest{Code: "330100", Id: order.GetId()})
	if err != nil || again.GetServerId() != "330100-2" {
		t.Errorf("Remove after a lost reply = %v, %v; want the removed centre", again, err)
	}
}
