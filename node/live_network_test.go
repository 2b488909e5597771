package node

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/node/client/launch"
	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// liveCentre is a whole node with its ports and jobs, in this process.
type liveCentre struct {
	t    *testing.T
	cfg  config.Config
	run  atomic.Pointer[Node] // the last one that came up
	stop func()

	callWait, aloneAfter time.Duration // of its next start
}

// liveHosts counts the loopback addresses in use. Each centre has its own, so that no other test takes its ports while it is stopped.
var liveHosts atomic.Uint32

func newLiveCentre(t *testing.T, code string) *liveCentre {
	t.Helper()
	ports, err := launch.FreePorts(3)
	fixture.Must(t, err)
	host := fmt.Sprintf("127.1.%d.%d", os.Getpid()%250, 1+liveHosts.Add(1)%250)
	endpoint := func(port int) config.Endpoint {
		address := fmt.Sprint(host, ":", port)
		return config.Endpoint{Listen: address, Advertise: address}
	}

	cfg := config.Default()
	cfg.DataDir, cfg.Centre, cfg.Timing, cfg.ReserveBytes = filepath.Join(t.TempDir(), "data"), code, "lan", 0
	cfg.Peer, cfg.Gossip, cfg.Web = endpoint(ports[0]), endpoint(ports[1]), endpoint(ports[2])
	fixture.CheckStores(t, cfg.DataDir)
	return &liveCentre{t: t, cfg: cfg}
}

// start runs the node until it is stopped, or until it asks for a restart, which is left to the test.
func (c *liveCentre) start() {
	c.t.Helper()
	n := newNode(c.cfg, slog.New(slog.DiscardHandler))
	n.callWait, n.aloneAfter = c.callWait, c.aloneAfter

	ctx, cancel := context.WithCancel(context.Background())
	up, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- n.serve(ctx, func(Addresses) { close(up) }) }()
	select {
	case <-up:
	case err := <-ended:
		cancel()
		c.t.Fatalf("start %s: %v", c.cfg.Centre, err)
	}

	c.run.Store(n)
	c.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			c.t.Errorf("stop %s: %v", c.cfg.Centre, err)
		}
	})
	c.t.Cleanup(c.stop)
}

func (c *liveCentre) node() *Node { return c.run.Load() }

func (c *liveCentre) network() *registrypb.Network {
	network, _ := c.node().ledger.State().Network() // nil until the replica has it
	return network
}

// as returns the context of a call by an operator.
func (c *liveCentre) as(account string) context.Context {
	subject := c.node().services.Cluster.AccountSubject(c.node().serverID, account, identity.Operator)
	return rpc.WithCaller(c.t.Context(), identity.Peer{Subject: subject, Verified: true})
}

// await waits longer than [fixture.Until], for elections and promotions.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("still waiting for %s", what)
		}
	}
}

// newLiveNetwork starts a founder and a further centre for each vote. It returns them with the founder's three share files.
func newLiveNetwork(t *testing.T, votes ...bool) ([]*liveCentre, replacement.Shares) {
	t.Helper()
	founder := newLiveCentre(t, "330000")
	_, err := cluster.Found(founder.cfg, cluster.FoundOptions{Name: "test"})
	fixture.Must(t, err)
	founder.start()
	await(t, "the founding", func() bool { return founder.network() != nil })

	all := []*liveCentre{founder}
	for i, vote := range votes {
		all = append(all, founder.admit(fmt.Sprintf("330%d00", i+1), vote))
	}

	files := founder.split()
	awaitGuards(t, all...)
	awaitWhole(t, all...)
	return all, files
}

// awaitGuards waits until each centre has turned its deletion guard on by itself.
func awaitGuards(t *testing.T, all ...*liveCentre) {
	t.Helper()
	for _, c := range all {
		await(t, "the guard of "+c.cfg.Centre, func() bool {
			g, _ := c.node().ledger.State().Guard(c.cfg.Centre)
			return registry.Guarded(g)
		})
	}
}

// liftGuards turns the deletion guards of a whole network off, so that a test of another feature need not answer them.
func liftGuards(t *testing.T, all ...*liveCentre) {
	t.Helper()
	turnOff := func(at *liveCentre, code string) (shown *nodepb.GuardsReply) {
		at.withLeader(func() (err error) {
			shown, err = guard.Server{Service: at.node().services.Guard}.TurnOff(at.as("registrar"), &nodepb.GuardRequest{Centre: code})
			return err
		})
		return shown
	}

	for _, c := range all {
		if own := turnOff(c, "").GetCentres()[0]; own.GetOn() {
			turnOff(all[slices.IndexFunc(all, func(x *liveCentre) bool { return x.cfg.Centre == own.GetGuardian() })], c.cfg.Centre)
		}
	}
}

// admit invites a further centre and starts it.
func (c *liveCentre) admit(code string, vote bool) *liveCentre {
	c.t.Helper()
	other := newLiveCentre(c.t, code)

	var token string
	c.withLeader(func() error {
		invitation, err := c.node().services.Cluster.InviteWith(c.t.Context(), &nodepb.InviteRequest{Code: code, Voter: vote}, nil)
		token = invitation.GetToken()
		return err
	})
	c.withLeader(func() error {
		_, err := cluster.Enrol(c.t.Context(), other.cfg, token, false)
		return err
	})

	other.start()
	return other
}

// withLeader retries a step during an election, which a busy machine can cause.
func (c *liveCentre) withLeader(step func() error) {
	c.t.Helper()
	var err error
	await(c.t, "a leader", func() bool {
		err = step()
		return !ledger.Unavailable(err)
	})
	fixture.Must(c.t, err)
}

// split puts the centre's keys and the CA into escrow, for two of three holders.
func (c *liveCentre) split() (files replacement.Shares) {
	c.t.Helper()
	own, ownShares, err := identity.Split("test", c.cfg.Centre, 3, 2)
	fixture.Must(c.t, err)
	c.withLeader(func() error { return c.node().Escrow(c.t.Context(), own, 2, 3) })

	ca, caShares, err := identity.Split("test", c.cfg.Centre, 3, 2)
	fixture.Must(c.t, err)
	c.withLeader(func() error {
		return c.node().services.Cluster.EscrowCA(c.t.Context(), cluster.Split{Secret: ca, Threshold: 2, Shares: 3})
	})

	for i := range ownShares {
		files = append(files, escrow.File{Centre: &ownShares[i], CA: &caShares[i]})
	}
	return files
}

// awaitWhole waits until just these centres are members, in Raft as in the registry, and a checkpoint covers the whole log.
func awaitWhole(t *testing.T, all ...*liveCentre) {
	t.Helper()
	for _, c := range all {
		n := c.node()
		await(t, "the whole network at "+n.serverID, func() bool {
			if !n.services.Cluster.HasQuorum() || n.ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE) != nil {
				return false
			}
			state := n.ledger.State()
			servers, _ := n.raft.Servers()
			published, _ := state.LatestCheckpoint()

			differs := func(other *liveCentre) bool {
				m, err := state.MemberByServerID(other.node().serverID)
				return err != nil || !slices.Contains(servers, consensus.Server{ID: registry.MemberID(m), Voter: m.GetVoter()})
			}
			return len(servers) == len(all) && !slices.ContainsFunc(all, differs) && published.GetSize() == state.Size()
		})
	}
}

// settle waits until the network is whole and quiet: all have one state, and no job or queue has yet to act on it.
func settle(t *testing.T, all ...*liveCentre) {
	t.Helper()
	awaitWhole(t, all...)

	var busy []string
	defer func() {
		if len(busy) > 0 {
			t.Logf("busy with %q", busy)
		}
	}()
	await(t, "a quiet network", func() bool {
		applied := all[0].node().fsm.AppliedIndex()
		return !slices.ContainsFunc(slices.Concat(all, all), func(c *liveCentre) bool {
			busy = c.node().busy(t.Context())
			return len(busy) > 0 || c.node().fsm.AppliedIndex() != applied
		})
	})
}
