package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/internal/trust/replica"
	"dengbei/node/nodepb"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// testNetwork is some voters in one process: each with Raft, its log on disk, the state machine, the ledger, its cosigner, the publisher of
// checkpoints, and the calls by which they reach each other, under TLS. What lies between any two can be cut in either direction.
type testNetwork struct {
	t          *testing.T
	dir        string
	ca         *identity.CA
	trust      *identity.Trust
	wires      *wires
	mood       mood
	transcript transcript
	voters     []*voter
	alarms     []string // of centres that were killed
}

// mood is after how long a voter suspects its leader. Short times cost less when a leader is killed, and a busy machine brings more changes
// of leader that nobody wanted.
type mood struct {
	pulse   time.Duration
	slowest time.Duration // of the voter slow
	commit  time.Duration // after which an idle leader says what is committed
}

// slow is the voter whose clock may be slow. When it leads and is cut off, it goes on believing so after the others have elected another
// one, as a leader does whose machine was paused.
const slow = 1

var (
	calm   = mood{300 * time.Millisecond, 300 * time.Millisecond, 15 * time.Millisecond}
	hectic = mood{150 * time.Millisecond, 600 * time.Millisecond, 15 * time.Millisecond}
)

// voter is one centre of a cluster, up or down.
type voter struct {
	c     *testNetwork
	index int
	code  string
	id    string
	cred  *identity.Current

	applying sync.RWMutex // held by a fault, the state machine stands still
	damaged  bool         // by the test: what its state machine answers is no measure
	vets     bool         // snapshots, which takes long while wires are cut

	mu sync.Mutex // guards up, held for an instant
	up *running   // nil while the centre is down
}

// running is what a kill ends.
type running struct {
	*Node
	ctx    context.Context
	cancel context.CancelFunc
	server *grpc.Server
	loops  sync.WaitGroup
}

func newTestNetwork(t *testing.T, voters int, mood mood) *testNetwork {
	t.Helper()
	ca, err := identity.CreateCA("test")
	if err != nil {
		t.Fatal(err)
	}
	c := &testNetwork{t: t, dir: t.TempDir(), ca: ca, trust: identity.NewTrust("test", ca.Cert), wires: newWires(), mood: mood}
	t.Cleanup(c.close)
	for i := range voters {
		v := &voter{c: c, index: i, code: fmt.Sprintf("33%02d00", i)}
		v.id = registry.ServerID(v.code, uint64(i+1))
		v.cred = c.credential(v)
		c.voters = append(c.voters, v)
	}
	for _, v := range c.voters {
		for _, to := range c.voters {
			if to != v {
				if err := c.wires.lay(v.index, to.index); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	for _, v := range c.voters {
		v.start()
	}
	if err := c.voters[0].now().raft.Bootstrap(c.voters[0].id); err != nil {
		t.Fatal(err)
	}
	for _, v := range c.voters[1:] {
		c.until("a voter more", func() bool {
			leader := c.leader()
			return leader != nil && leader.raft.AddVoter(t.Context(), v.id) == nil
		})
	}
	return c
}

func (c *testNetwork) close() {
	for _, v := range c.voters {
		v.kill()
	}
	c.wires.close()
}

func (c *testNetwork) credential(v *voter) *identity.Current {
	c.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		c.t.Fatal(err)
	}
	csr, err := identity.CSR(key)
	if err != nil {
		c.t.Fatal(err)
	}
	der, err := c.ca.Issue(csr, identity.Subject{Network: "test", Code: v.code, Serial: uint64(v.index + 1), Roles: []identity.Role{identity.Centre, identity.Voter}})
	if err != nil {
		c.t.Fatal(err)
	}
	cred, err := identity.NewCredential(key, der, c.ca.Cert)
	if err != nil {
		c.t.Fatal(err)
	}
	return identity.NewCurrent(cred)
}

// leader returns a running centre that says it leads, or nil.
func (c *testNetwork) leader() *running {
	for _, v := range c.voters {
		if r := v.now(); r != nil && r.raft.IsLeader() {
			return r
		}
	}
	return nil
}

// awaitLeader returns a centre that leads, waiting for one if need be.
func (c *testNetwork) awaitLeader() (leader *running) {
	c.t.Helper()
	c.until("a leader", func() bool {
		leader = c.leader()
		return leader != nil
	})
	return leader
}

func (c *testNetwork) until(what string, done func() bool) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); !done(); {
		if time.Now().After(end) {
			c.t.Fatalf("%s: not within a minute", what)
		}
		<-time.After(2 * time.Millisecond)
	}
}

// freeze stops all state machines once they stand at the same entry: leaders go on proposing. They must thaw before the cluster closes.
func (c *testNetwork) freeze() (thaw func()) {
	c.t.Helper()
	thaw = func() {
		for _, v := range c.voters {
			v.applying.Unlock()
		}
	}
	c.until("all replicas at the same entry", func() bool {
		for _, v := range c.voters {
			v.applying.Lock()
		}
		for _, v := range c.voters {
			if v.now().fsm.AppliedIndex() != c.voters[0].now().fsm.AppliedIndex() {
				thaw()
				return false
			}
		}
		return true
	})
	return thaw
}

func (v *voter) config() config.Config {
	return config.Config{DataDir: filepath.Join(v.c.dir, v.code), Centre: v.code, CompareEvery: time.Hour, Peer: config.Endpoint{Advertise: "127.0.0.1:1"}}
}

func (v *voter) now() *running {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.up
}

// start runs the centre from its directory, again after a kill.
func (v *voter) start() {
	c, t := v.c, v.c.t
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("start %s: %v", v.id, err)
		}
	}
	r := &running{Node: newNode(v.config(), slog.New(slog.DiscardHandler))}
	r.serverID = v.id
	r.ctx, r.cancel = context.WithCancel(context.Background())
	var err error
	r.keys, err = keyring.Load(r.cfg, fixture.Origin, nil)
	must(err)
	r.fsm, err = registry.NewFSM(r.cfg.Path("state"), registry.Options{CacheBytes: 1 << 20, CheckNote: func(c *registrypb.PublishCheckpoint) error { return checkpoint.CheckNote(r.fsm.State(), c) }})
	must(err)
	r.services.Cosigner, err = checkpoint.OpenCosigner(r.cfg.Path("cosigned.json"), r.keys.Cosigner, r.fsm.State)
	must(err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	c.wires.connect(v.index, l.Addr().String())
	r.mux = identity.NewMux(l, identity.ServerTLS(v.cred, c.trust, identity.ProtoRaft, identity.ProtoGRPC), nil)
	resolve := func(serverID string) (string, error) {
		for _, to := range c.voters {
			if to.id == serverID {
				return c.wires.address(v.index, to.index), nil
			}
		}
		return "", registry.ErrNotMember
	}
	pulse := c.mood.pulse
	if v.index == slow {
		pulse = c.mood.slowest
	}
	r.peers = rpc.NewPeers(v.cred, c.trust, "", resolve)
	must(r.services.Verdict.Load(r.cfg))
	var vet func(context.Context, string, []consensus.Server) error
	if v.vets {
		vet = replica.NewVetter(v.id, r.peers, &r.services.Verdict, r.incidents).Vet
	}
	r.raft, err = consensus.Start(consensus.Config{
		Dir: r.cfg.Path("raft"), ServerID: v.id, FSM: &recorder{r.fsm, v}, Listener: r.mux.Listener(identity.ProtoRaft),
		Dial: func(ctx context.Context, serverID string) (net.Conn, error) {
			address, err := resolve(serverID)
			if err != nil {
				return nil, err
			}
			conn, err := (&identity.Dialer{}).DialTLS(ctx, address, identity.ClientTLS(v.cred, c.trust, identity.ExpectServer(serverID), identity.ProtoRaft))
			if err != nil {
				return nil, err // not the nil *tls.Conn
			}
			return conn, nil
		},
		Applied: r.fsm.AppliedIndex, SnapshotApplied: r.snapshotApplied, TrailingLogs: 32,
		Diverged: r.services.Verdict.Diverged, VetSnapshot: vet,
		Timing: consensus.Timing{Heartbeat: pulse, Election: pulse, LeaderLease: pulse, Commit: c.mood.commit, Transport: time.Second},
	})
	must(err)
	r.ledger = ledger.New(r.raft, r.fsm, r.peers, v.id, nil, r.log)
	r.reviews, err = review.Open(r.cfg.Path("reviews"), time.Hour)
	must(err)
	must(r.services.BuildServices(r.parts(), func(func() error) {}))
	r.loops.Go(func() { r.ledger.Run(r.ctx) })
	r.loops.Go(func() {
		r.scheduler.Run(r.ctx, r.services.Checkpoint.NewPublisher().Job(), r.services.Checkpoint.RecheckJob(), r.services.Cluster.ConsultJob())
	})
	r.server = rpc.NewServer(rpc.ServerConfig{Current: func(identity.Peer) error { return nil }, Logger: r.log})
	nodepb.RegisterPeeringServer(r.server, cluster.PeeringServer{Service: r.Node.services.Cluster})
	nodepb.RegisterReplicasServer(r.server, r.services.Comparer)
	listener := r.mux.Listener(identity.ProtoGRPC)
	r.loops.Go(func() { _ = r.server.Serve(listener) }) // until it is stopped
	v.mu.Lock()
	defer v.mu.Unlock()
	v.up = r
}

// kill ends the centre without letting it hand anything over.
func (v *voter) kill() {
	v.c.t.Helper()
	v.mu.Lock()
	r := v.up
	v.up = nil
	v.mu.Unlock()
	if r == nil {
		return
	}
	r.cancel()
	err := r.raft.Abort()
	r.peers.Close()
	r.server.Stop()
	r.loops.Wait()
	if err := errors.Join(err, r.mux.Close(), r.fsm.Close()); err != nil {
		v.c.t.Errorf("stop %s: %v", v.id, err)
	}
	v.c.alarms = append(v.c.alarms, r.incidentTexts()...)
}

// lose kills the centre and takes away its state; the Raft log and its snapshots stay.
func (v *voter) lose() {
	v.c.t.Helper()
	v.kill()
	if err := os.RemoveAll(v.config().Path("state")); err != nil {
		v.c.t.Fatal(err)
	}
}

// recorder passes entries to the state machine of a voter and writes down what came of them.
type recorder struct {
	*registry.FSM
	v *voter
}

// Apply implements [raft.FSM].
func (w *recorder) Apply(l *raft.Log) any { return w.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch implements [raft.BatchingFSM].
func (w *recorder) ApplyBatch(logs []*raft.Log) []any {
	w.v.applying.RLock()
	defer w.v.applying.RUnlock()
	from := time.Now()
	out := w.FSM.ApplyBatch(logs)
	to := time.Now()
	if w.v.damaged {
		return out
	}
	for i, l := range logs {
		if err := w.v.c.transcript.note(l, out[i], from, to); err != nil {
			w.v.c.t.Errorf("%s: %v", w.v.id, err)
		}
	}
	return out
}

// transcript is what was applied, whoever applied it: no two replicas may differ in it.
type transcript struct {
	mu      sync.Mutex // guards entries, held for an instant
	entries map[uint64]*transcriptEntry
}

type transcriptEntry struct {
	transcriptLine
	from, to time.Time // within which the first replica applied it
}

type transcriptLine struct {
	term    uint64
	entry   registry.LogEntry
	results []registry.Result // nil for an entry that changes the membership only
}

func (j *transcript) note(l *raft.Log, result any, from, to time.Time) error {
	results, _ := result.([]registry.Result)
	line := transcriptLine{l.Term, registry.LogEntry{Index: l.Index, Data: l.Data, Configuration: l.Type != raft.LogCommand}, results}
	if !line.entry.Configuration && results == nil {
		return nil // handed over again after a restart
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	known, ok := j.entries[l.Index]
	if !ok {
		if j.entries == nil {
			j.entries = map[uint64]*transcriptEntry{}
		}
		j.entries[l.Index] = &transcriptEntry{line, from, to}
		return nil
	}
	if from.Before(known.from) {
		known.from = from
	}
	if to.Before(known.to) {
		known.to = to
	}
	if !reflect.DeepEqual(known.transcriptLine, line) {
		return fmt.Errorf("entry %d of term %d gives %v, at another centre it is of term %d and gives %v", l.Index, l.Term, results, known.term, known.results)
	}
	return nil
}

// wires are the cables between centres, one for each direction in which connections are made. Cut, a cable is silent: nothing is
// refused or closed, and what waits is delivered when it is mended.
type wires struct {
	mu        sync.Mutex // guards the rest, held for an instant
	addresses map[[2]int]string
	targets   map[int]string
	silent    map[[2]int]chan struct{} // closed when bytes flow from the first to the second again
	conns     map[net.Conn]bool
	closed    bool

	listeners []net.Listener
	running   sync.WaitGroup
}

func newWires() *wires {
	return &wires{addresses: map[[2]int]string{}, targets: map[int]string{}, silent: map[[2]int]chan struct{}{}, conns: map[net.Conn]bool{}}
}

// lay makes an address at which from reaches to.
func (w *wires) lay(from, to int) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	w.listeners = append(w.listeners, l)
	w.addresses[[2]int{from, to}] = l.Addr().String()
	w.running.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return // closed
			}
			w.running.Go(func() { w.join(near, from, to) })
		}
	})
	return nil
}

func (w *wires) address(from, to int) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.addresses[[2]int{from, to}]
}

// connect says where a centre listens now.
func (w *wires) connect(to int, address string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.targets[to] = address
}

func (w *wires) join(near net.Conn, from, to int) {
	defer near.Close()
	w.flow(from, to)
	w.mu.Lock()
	target := w.targets[to]
	w.mu.Unlock()
	far, err := net.Dial("tcp", target)
	if err != nil {
		return // the centre is down: its peer sees the connection end
	}
	defer far.Close()
	if !w.own(near, far) {
		return
	}
	defer w.disown(near, far)
	done := make(chan struct{}, 2)
	pump := func(dst, src net.Conn, from, to int) {
		buf := make([]byte, 32<<10)
		for {
			n, err := src.Read(buf)
			w.flow(from, to)
			if n > 0 {
				if _, err := dst.Write(buf[:n]); err != nil {
					break
				}
			}
			if err != nil {
				break
			}
		}
		done <- struct{}{}
	}
	w.running.Go(func() { pump(far, near, from, to) })
	w.running.Go(func() { pump(near, far, to, from) })
	<-done
}

// flow returns when bytes may go from one to the other.
func (w *wires) flow(from, to int) {
	w.mu.Lock()
	wait := w.silent[[2]int{from, to}]
	w.mu.Unlock()
	if wait != nil {
		<-wait
	}
}

func (w *wires) own(conns ...net.Conn) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range conns {
		w.conns[c] = true
	}
	return !w.closed
}

func (w *wires) disown(conns ...net.Conn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range conns {
		delete(w.conns, c)
	}
}

// cut silences what goes from one to the other.
func (w *wires) cut(from, to int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if k := [2]int{from, to}; w.silent[k] == nil && !w.closed {
		w.silent[k] = make(chan struct{})
	}
}

// mend lets everything flow again.
func (w *wires) mend() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for k, wait := range w.silent {
		close(wait)
		delete(w.silent, k)
	}
}

func (w *wires) close() {
	w.mend()
	w.mu.Lock()
	w.closed = true
	for c := range w.conns {
		c.Close()
	}
	w.mu.Unlock()
	for _, l := range w.listeners {
		l.Close()
	}
	w.running.Wait()
}
