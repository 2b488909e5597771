package node

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// serve opens the centre's peer port and returns its address.
func (c *testCentre) serve(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c.mux = identity.NewMux(listener, identity.ServerTLS(c.cred, c.trust, identity.ProtoGRPC), nil)
	server, err := c.rpcServer()
	if err := errors.Join(err, c.firstAccounts()); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- server.Serve(c.mux.Listener(identity.ProtoGRPC)) }()
	t.Cleanup(func() {
		server.Stop()
		if err := errors.Join(<-done, c.mux.Close()); err != nil {
			t.Error(err)
		}
	})
	return listener.Addr().String()
}

// enrolled is another centre as its enrolment leaves it, which knows the first one by address.
func (c *testCentre) enrolled(t *testing.T, code, address string) *Node {
	t.Helper()
	cfg := config.Config{DataDir: t.TempDir(), Centre: code}
	key, err := cluster.CredentialKey(cfg, "node")
	if err != nil {
		t.Fatal(err)
	}
	sum, err := identity.KeySHA256(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	member := fixture.MemberOf(t, code)
	member.CredentialSha256 = sum[:]
	id := c.Enrol(t, member)
	_, serial, err := registry.ParseServerID(id)
	if err != nil {
		t.Fatal(err)
	}
	for name, s := range map[string]identity.Subject{
		"node":      {Network: "test", Code: code, Serial: serial, Roles: []identity.Role{identity.Centre}},
		"operator":  cluster.Officer("test", code, serial, identity.Operator),
		"registrar": cluster.Officer("test", code, serial, identity.Registrar),
	} {
		if err := cluster.IssueLocally(cfg, c.HeldCA(t), name, s); err != nil {
			t.Fatal(err)
		}
	}
	founder, err := c.ledger.State().Member("330000")
	if err != nil {
		t.Fatal(err)
	}
	founder = proto.CloneOf(founder)
	founder.PeerAddress = address
	nothing, err := registry.Open(t.TempDir(), registry.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nothing.Close() })
	own, err := identity.Load(datadir.CredentialsDir(cfg), cluster.NodeCredential)
	if err != nil {
		t.Fatal(err)
	}
	n := newNode(cfg, slog.New(slog.DiscardHandler))
	n.serverID, n.ledger, n.cred, n.trust, n.accounts = id, c.ledger, identity.NewCurrent(own), c.trust, c.accounts
	n.members = cluster.NewMembership([]*registrypb.Member{founder}, func() *registry.State { return nothing })
	if n.ca, err = cluster.OpenLocalCA(cfg, c.fsm.State); err != nil {
		t.Fatal(err)
	}
	n.peers = rpc.NewPeers(n.cred, n.trust, "", n.members.Resolve)
	t.Cleanup(n.peers.Close)
	n.rewireServices(t)
	return n
}

// Nothing of a network works once its credentials have ended.
func TestCredentialsAreRenewed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	other := c.enrolled(t, "330100", c.serve(t))
	now := time.Now()
	for _, tt := range []struct {
		name string
		node *Node
	}{{"by the holder of the CA", c.Node}, {"by another centre", other}} {
		t.Run(tt.name, func(t *testing.T) {
			before := map[string]*identity.Credential{}
			load := func(name string) *identity.Credential {
				cred, err := identity.Load(datadir.CredentialsDir(tt.node.cfg), name)
				if err != nil {
					t.Fatal(err)
				}
				return cred
			}
			for _, name := range tt.node.services.Cluster.CredentialNames() {
				before[name] = load(name)
			}
			for _, at := range []struct {
				days    time.Duration
				renewed bool
			}{{700, false}, {740, true}} {
				if err := tt.node.services.Cluster.RenewDue(t.Context(), now.Add(at.days*24*time.Hour)); err != nil {
					t.Fatal(err)
				}
				for name, old := range before {
					cred := load(name)
					if renewed := !cred.Leaf.Equal(old.Leaf); renewed != at.renewed || cred.Subject.String() != old.Subject.String() {
						t.Errorf("%s after %d days: %s, renewed %t; want %s, %t", name, at.days, cred.Subject, renewed, old.Subject, at.renewed)
					}
				}
			}
			if !tt.node.cred.Load().Leaf.Equal(load("node").Leaf) {
				t.Error("the node goes on with the old credential")
			}
			if got := tt.node.services.Cluster.EndingCredentials(now); len(got) > 0 {
				t.Errorf("alarms %q", got)
			}
			if got := tt.node.services.Cluster.EndingCredentials(now.Add(1050 * 24 * time.Hour)); len(got) < 3 || !strings.Contains(got[0].Error(), "330000-1") {
				t.Errorf("alarms before the end: %q; want each credential, and whom to look after", got)
			}
		})
	}

	// Whoever stole a credential must not get another key with it.
	csr, err := cluster.RequestFor(other.cfg, "thief")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := other.services.Cluster.AskForRenewal(t.Context(), csr); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("a node asks for another key: %v; want ErrDenied", err)
	}
}
