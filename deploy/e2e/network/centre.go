package network

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dengbei/node/client/launch"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
)

// Centre is one archive centre: its files, and its process if it runs.
type Centre struct {
	Spec
	File       string        // configuration
	Config     config.Config // as loaded from File
	Link       *Link         // nil unless Cuttable
	Operator   *rpc.Client   // with the operator's credential; remade by every start
	Registrar  *rpc.Client   // likewise
	Password   string        // of all its officers
	Registrant *Registrant   // a unit of this centre

	PutBack bool // it starts from a snapshot, so its operator does not say otherwise

	network *Network
	log     string

	mu       sync.Mutex // guards the rest, held for an instant
	process  *launch.Process
	serverID string
}

// newCentre writes a centre's configuration. Of its ports three are its own and two its link's.
func newCentre(n *Network, s Spec, ports []int) (*Centre, error) {
	c := &Centre{Spec: s, Password: staff.NewPassword(), network: n, File: n.Path("config", s.Code+".yaml"), log: n.Path("logs", s.Code+".log")}
	linked := ""
	at := func(port int) string { return net.JoinHostPort(cmp.Or(s.Host, "127.0.0.1"), strconv.Itoa(port)) }
	advertise := at(ports[0])
	if s.Cuttable {
		var err error
		if c.Link, err = newLink(loopback(ports[3]), loopback(ports[4]), loopback(ports[0])); err != nil {
			return nil, err
		}
		advertise, linked = loopback(ports[3]), fmt.Sprintf("proxy: %q\n", loopback(ports[4]))
	}
	viewer := n.viewer
	if strings.Contains(s.More, "viewer:") {
		viewer = ""
	}
	text := fmt.Sprintf(`data_dir: %q
centre: %q
peer:
  listen: %q
  advertise: %q
gossip:
  listen: %q
web:
  listen: %q
longitude: %v
latitude: %v
failure_domain:
  site: "%s-archive"
  power: "%s-grid"
  array: "%s-array"
  administrator: "%s-office"
timing: %s
reserve_bytes: 0
%s`, n.Path("centres", s.Code), s.Code, at(ports[0]), advertise, at(ports[1]), at(ports[2]),
		s.Longitude, s.Latitude, s.Code, s.Code, s.Code, s.Code, cmp.Or(s.Timing, "lan"), viewer+linked+s.More)
	err := os.WriteFile(c.File, []byte(text), 0o600)
	if err == nil {
		c.Config, err = config.Load(c.File)
	}
	if err != nil && c.Link != nil {
		err = errors.Join(err, c.Link.close())
	}
	return c, err
}

// enrol invites c at by and makes its data directory that of a member.
func (c *Centre) enrol(ctx context.Context, by *Centre, replace bool) error {
	args := []string{"network", "invite", c.Code, "--config", by.File, "--valid", "10m"}
	if c.Voter {
		args = append(args, "--voter")
	}
	if replace {
		args = append(args, "--replace")
	}
	var invited struct {
		Token string `json:"token"`
	}
	if err := c.network.CLI(ctx, &invited, args...); err != nil {
		return err
	}
	program := cmp.Or(c.OnHost, c.network.Programs.Dengbei)
	return c.network.aloneWith(ctx, program, invited.Token, nil, "node", "enrol", "--config", c.File, "--token", "-")
}

// start runs the node until its ports listen, and opens a client to it.
func (c *Centre) start(ctx context.Context) error {
	p, err := c.network.launcher.Node(cmp.Or(c.Program, c.OnHost, c.network.Programs.Dengbei), cmp.Or(c.NodeFile, c.File), c.log,
		append([]string{"GORACE=halt_on_error=1"}, c.Env...)...) // of a race build: a node with a race ends at once
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.process, c.serverID = p, ""
	c.mu.Unlock()
	c.hangUp()
	if err := staff.SignIn(ctx, c.Config, c.Password); err != nil {
		return err
	}
	if c.Operator, err = rpc.Dial(ctx, staff.Target(c.Config, identity.Operator)); err == nil {
		c.Registrar, err = rpc.Dial(ctx, staff.Target(c.Config, identity.Registrar))
	}
	if err == nil && !c.PutBack {
		c.vouchIfAlone(ctx)
	}
	return err
}

func (c *Centre) hangUp() {
	for _, client := range []*rpc.Client{c.Operator, c.Registrar} {
		if client != nil {
			client.Close()
		}
	}
}

// AddOfficer has operator and security administrator make an account whose credential lies in dir, and its holder sign in.
func (c *Centre) AddOfficer(t testing.TB, name string, role identity.Role, dir string) {
	t.Helper()
	if err := c.EnrolOfficer(t.Context(), name, role, dir); err != nil {
		t.Fatal(err)
	}
}

// EnrolOfficer is [Centre.AddOfficer] for programs that are no tests.
func (c *Centre) EnrolOfficer(ctx context.Context, name string, role identity.Role, dir string) error {
	var reset struct {
		Password string `json:"one_time_password"`
	}
	err := c.network.CLI(ctx, nil, "account", "add", name, "--role", string(role), "--out", dir, "--config", c.File)
	if err == nil {
		err = c.network.CLI(ctx, &reset, "account", "reset", name, "--config", c.File)
	}
	if err != nil {
		return err
	}
	return c.network.Alone(ctx, reset.Password+"\n"+c.Password+"\n", nil, "account", "sign-in", "--credential", dir, "--config", c.File)
}

func (c *Centre) dial(ctx context.Context, credentials, as string) (*rpc.Client, error) {
	return rpc.Dial(ctx, rpc.Target{Address: c.Config.Peer.Listen, CredentialDir: credentials, Name: as})
}

// ready waits until the node knows a leader.
func (c *Centre) ready(ctx context.Context, limit time.Duration) error {
	return until(ctx, limit, c.Code+" knows a leader", func(ctx context.Context) error {
		if !c.Running() {
			return errors.New("its process has ended")
		}
		s, err := c.Status(ctx)
		if err == nil && !s.GetQuorum() {
			err = errors.New("it has no quorum")
		}
		return err
	})
}

func (c *Centre) close() error {
	c.hangUp()
	if c.Registrant != nil {
		c.Registrant.close()
	}
	var err error
	if p := c.running(); p != nil {
		if p.Died() {
			err = fmt.Errorf("the node of %s ended by itself: %s", c.Code, launch.Tail(c.log, 1))
		}
		err = errors.Join(err, p.Kill())
	}
	if c.Link != nil {
		err = errors.Join(err, c.Link.close())
	}
	return err
}

func (c *Centre) running() *launch.Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.process
}

// Running reports whether the centre's process runs.
func (c *Centre) Running() bool {
	p := c.running()
	return p != nil && p.Running()
}

// ServerID is the centre's identity since its last start; empty if nobody has asked for its status.
func (c *Centre) ServerID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.serverID
}

// PID returns the number of the centre's process, which must have been started.
func (c *Centre) PID() int { return c.running().PID() }

// Status asks the node how it is.
func (c *Centre) Status(ctx context.Context) (*nodepb.StatusReply, error) {
	s, err := c.Operator.Network.Status(ctx, &nodepb.StatusRequest{})
	if err != nil {
		return nil, fmt.Errorf("status of %s: %w", c.Code, err)
	}
	c.mu.Lock()
	c.serverID = s.GetServerId()
	c.mu.Unlock()
	return s, nil
}

// End is [Centre.Kill] for programs that are no tests.
func (c *Centre) End() error { return c.running().Kill() }

// Again is [Centre.Start] for programs that are no tests.
func (c *Centre) Again(ctx context.Context) error {
	if err := c.start(ctx); err != nil {
		return err
	}
	return c.ready(ctx, time.Minute)
}

// Serve is [Centre.Launch] for a node that may refuse to start.
func (c *Centre) Serve(ctx context.Context) error { return c.start(ctx) }

// LogFile is where the node writes its log.
func (c *Centre) LogFile() string { return c.log }

// Kill ends the node with SIGKILL and returns when it is gone.
func (c *Centre) Kill(t testing.TB) {
	t.Helper()
	if err := c.End(); err != nil {
		t.Fatalf("kill %s: %v", c.Code, err)
	}
}

// Freeze stops all that the node does until [Centre.Thaw]; its connections and files stay as they are.
func (c *Centre) Freeze(t testing.TB) { c.signal(t, syscall.SIGSTOP) }

// Thaw lets a frozen node go on.
func (c *Centre) Thaw(t testing.TB) { c.signal(t, syscall.SIGCONT) }

func (c *Centre) signal(t testing.TB, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(c.PID(), s); err != nil {
		t.Fatalf("signal %v to %s: %v", s, c.Code, err)
	}
}

// Stop ends the node as an operator would. A node that does not end by itself fails the test.
func (c *Centre) Stop(t testing.TB) {
	t.Helper()
	if err := c.running().Stop(20 * time.Second); err != nil {
		t.Fatalf("stop %s: %v", c.Code, err)
	}
}

// Start runs a node that was killed or stopped and returns once it serves and knows a leader.
func (c *Centre) Start(t testing.TB) {
	t.Helper()
	c.Launch(t)
	c.AwaitQuorum(t)
}

// Launch is Start without a wait for a leader: for a node whose peers are away.
func (c *Centre) Launch(t testing.TB) {
	t.Helper()
	if err := c.start(t.Context()); err != nil {
		t.Fatalf("start %s: %v", c.Code, err)
	}
}

// AwaitQuorum waits until the node knows a leader.
func (c *Centre) AwaitQuorum(t testing.TB) {
	t.Helper()
	if err := c.ready(t.Context(), time.Minute); err != nil {
		t.Fatal(err)
	}
}

// Destroy kills the node and removes all it had.
func (c *Centre) Destroy(t testing.TB) {
	t.Helper()
	c.Kill(t)
	if err := os.RemoveAll(c.Config.DataDir); err != nil {
		t.Fatal(err)
	}
}

// AutoApprove puts a policy in force by which the centre accepts what passed inspection.
func (c *Centre) AutoApprove(t testing.TB) {
	t.Helper()
	if err := c.autoApprove(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func (c *Centre) autoApprove(ctx context.Context) error {
	return c.network.CLI(ctx, nil, "policy", "auto-approve", "--config", c.File, "--name", "e2e", "--accept", "PASS,WARN", "--valid", "24h")
}

// Replace enrols the destroyed centre anew, through by, and starts it on an empty disk. Its auto-approval policy is gone
// with the rest.
func (c *Centre) Replace(t testing.TB, by *Centre) {
	t.Helper()
	if err := c.enrol(t.Context(), by, true); err != nil {
		t.Fatalf("enrol %s again: %v", c.Code, err)
	}
	c.Start(t)
}

// Rebuild is [Centre.Destroy] and [Centre.Replace] outside a test.
func (c *Centre) Rebuild(ctx context.Context, by *Centre) error {
	if err := errors.Join(c.End(), os.RemoveAll(c.Config.DataDir)); err != nil {
		return err
	}
	if err := c.enrol(ctx, by, true); err != nil {
		return err
	}
	return c.Again(ctx)
}
