// Package node is one archive centre's process. It opens the data directory, wires the services under node/internal to each other
// and to the ports, and starts and stops them. docs/architecture.md shows the packages.
//
// It keeps what concerns every service: accounts and admission, the audit log, status, reminders and alarms, the web port, and the
// commands on a stopped node. It decides nothing that centres must agree on. Every job works from durable state and can be killed at any
// point.
package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/admin/metrics"
	"dengbei/node/internal/admin/migration"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/diskspace"
	"dengbei/node/internal/host/forwarded"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/host/notify"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/host/reserve"
	"dengbei/node/internal/host/stall"
	"dengbei/node/internal/host/tracing"
	"dengbei/node/internal/host/webcert"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/gossip"
	"dengbei/node/internal/network/relay"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/internal/trust/replica"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/internal/wiring"
	"dengbei/node/internal/wiring/base"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Node is a running centre. See [Run].
type Node struct {
	cfg      config.Config
	log      *slog.Logger
	network  *nodepb.EnrolReply
	serverID string

	// Keys and credentials.
	keys  *keyring.Keys
	ca    *cluster.LocalCA
	cred  *identity.Current
	trust *identity.Trust

	// The way to other centres, and to the registry.
	members *cluster.Membership
	mux     *identity.Mux
	dialer  *relay.Dialer
	tunnels *relay.Tunnels
	peers   *rpc.Peers
	dial    func(serverID string) (grpc.ClientConnInterface, error)
	gossip  *gossip.Gossip
	breaks  links.Breaks
	fsm     *registry.FSM
	raft    *consensus.Raft
	ledger  *ledger.Ledger
	gate    atomic.Pointer[witnessing.Service] // nil until the node is about to serve

	votersReached atomic.Int64 // the latest time of the registry that the other voters have named

	dialPeer   func(serverID string) (grpc.ClientConnInterface, error) // for short calls, which dial's files would delay
	callWait   time.Duration                                           // for a witness's call at the start; zero is the default
	aloneAfter time.Duration                                           // without a member's answer; zero is the default

	// Damage to the state.
	sound    context.Context // ends when damage is found, which is its cause
	damaged  context.CancelCauseFunc
	repaired *registry.DamageError // before this run

	// A restart with other addresses.
	restart chan struct{}
	next    atomic.Pointer[config.Config]

	// A full disk.
	stopping <-chan struct{} // closed when the node is told to stop
	toldFull sync.Once

	// The services, and the stores that the node opens for them.
	docs       *filestore.Documents
	losses     *ledger.Losses
	quarantine *intake.Quarantine
	freeBytes  func() (int64, error) // on the disk of the quarantine, and on the volumes
	base       base.Layer
	services   wiring.Services

	// People and the web port.
	accounts    *account.Store
	reviews     *review.Store
	reserve     *reserve.File // of disk space, for sign-ins and suspensions
	inside      *rpc.Inside   // for people at the console
	papers      *papercheck.Handler
	dualControl *dualcontrol.Service

	webCertificate webcert.Store
	webListener    net.Listener       // left by the set-up pages; nil: the node listens itself
	shares         replacement.Shares // likewise

	// What the node reports of itself.
	logbook   *logbook.Book
	oversight *oversight.Oversight
	voucher   *vouch.Voucher
	rollback  *rollback.Store
	alarms    alarm.Board
	incidents *incident.Reporter
	scheduler *job.Scheduler
	notifier  atomic.Pointer[notify.Notifier]
	notifiers atomic.Uint64 // counts them, so that a new recipient is tried at once
	metrics   *metrics.Metrics
	tracer    tracing.Tracer

	conditions incident.Conditions
	lastBackup stall.Guard // of the dates in notifications
	catalogued stall.Guard // of the catalogue's position in the status
}

// newNode returns a node with nothing opened yet.
func newNode(cfg config.Config, log *slog.Logger) *Node {
	cfg = cfg.Reloadable()
	n := &Node{cfg: cfg, log: log, reserve: reserve.New(datadir.Reserve.Path(cfg)), restart: make(chan struct{})}
	n.base.VolumeSet, n.services.Base = volumes.New(cfg), &n.base
	n.sound, n.damaged = context.WithCancelCause(context.Background())
	n.dial = func(serverID string) (grpc.ClientConnInterface, error) { return n.peers.Bulk(serverID) }
	n.dialPeer = func(serverID string) (grpc.ClientConnInterface, error) { return n.peers.Conn(serverID) }
	n.freeBytes = func() (int64, error) {
		free, err := diskspace.Free(datadir.Quarantine.Path(n.cfg))
		if err != nil {
			return 0, err
		}
		return n.base.VolumeSet.LimitAdmission(free)
	}
	n.incidents = incident.NewReporter(log, &n.alarms)
	n.scheduler = job.NewScheduler(log, n.incidents, registry.ErrClosed)
	return n
}

// Addresses are where a running node listens.
type Addresses struct {
	Peer, Gossip, Web string
}

// serve is one run of the node, until ctx ends or the state is found damaged.
func (n *Node) serve(ctx context.Context, ready func(Addresses)) (err error) {
	cfg, log := n.cfg, n.log
	n.stopping = ctx.Done()
	n.makeRoomToStart()
	var closers []func() error
	defer func() {
		for i := len(closers) - 1; i >= 0; i-- {
			err = errors.Join(err, closers[i]())
		}
	}()
	onClose := func(f func() error) { closers = append(closers, f) }
	if n.tracer, err = tracing.Start(cfg.Traces, cfg.Centre, log); err != nil {
		return err
	}
	onClose(func() error { n.tracer.Close(); return nil })
	if err := n.open(onClose); err != nil {
		return err
	}
	if err := n.migrate(); err != nil {
		return err
	}
	n.reportRepair()
	if err := n.markRunning(onClose); err != nil {
		return err
	}
	if err := n.firstAccounts(); err != nil {
		return err
	}
	peerListener, err := forwarded.Listen(cfg, "peer", cfg.Peer.Listen, log)
	if err != nil {
		return err
	}
	n.mux = identity.NewMux(peerListener, identity.ServerTLS(n.cred, n.trust, identity.ProtoRaft, identity.ProtoGRPC, identity.ProtoRelay), log)
	onClose(n.mux.Close)
	n.mux.Allow(identity.ProtoRaft, func(p identity.Peer) error {
		return errors.Join(n.members.MayVote(p), n.services.Declared.MayAccept(p), n.mayConnect(p.Subject.ServerID()))
	})
	n.mux.Allow(identity.ProtoRelay, n.mayRelay)
	n.mux.Known(n.known)
	n.mux.Refused(n.oversight.Credential)
	grpcListener := n.mux.Listener(identity.ProtoGRPC)
	if err := n.startRaft(onClose); err != nil {
		return err
	}
	n.startRelay(onClose)
	if err := n.services.OpenStores(n.parts(), onClose); err != nil {
		return err
	}
	if err := n.startGossip(onClose); err != nil {
		return err
	}
	if err := n.wire(ctx, onClose); err != nil {
		return err
	}
	n.services.Witnessing.ExpectCalls(cmp.Or(n.callWait, witnessing.CallWait), cmp.Or(n.aloneAfter, witnessing.AloneAfter))
	n.gate.Store(n.services.Witnessing)
	n.scheduler.Follow(n.fsm.AppliedIndex)
	server, err := n.rpcServer()
	if err != nil {
		return err
	}
	n.inside = rpc.NewInside()
	web, webListener, err := n.webServer()
	if err != nil {
		return err
	}

	work, stop := context.WithCancel(n.sound)
	var running sync.WaitGroup
	running.Go(func() { n.scheduler.Run(work, n.jobs()...) })
	serveFailed := make(chan error, 2)
	running.Go(func() {
		if err := server.Serve(grpcListener); err != nil && ctx.Err() == nil {
			serveFailed <- fmt.Errorf("peer port: %w", err)
		}
	})
	running.Go(func() { _ = server.Serve(n.inside) }) // it ends with the server
	running.Go(func() {
		if err := web.ServeTLS(webListener, "", ""); err != nil && !errors.Is(err, http.ErrServerClosed) {
			serveFailed <- fmt.Errorf("web port: %w", err)
		}
	})
	log.Info("node is up", "centre", n.serverID, "peer", n.mux.Addr().String())
	ready(Addresses{Peer: n.mux.Addr().String(), Gossip: n.gossip.Address(), Web: webListener.Addr().String()})
	select {
	case <-ctx.Done():
	case <-n.sound.Done():
	case <-n.restart:
	case err = <-serveFailed:
	}
	log.Info("node is stopping", "centre", n.serverID)
	n.services.Ingest.StopAdmission()
	stopServer(server)
	err = errors.Join(err, web.Close())
	stop()
	running.Wait()
	return errors.Join(err, n.oversight.Note(logbook.Entry{Action: oversight.ActionStop, Outcome: logbook.Done}))
}

// stopServer lets calls under way finish, but not for long: streams that wait for news would never end.
func stopServer(s *grpc.Server) {
	done := make(chan struct{})
	go func() {
		s.GracefulStop()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(2 * time.Second):
		s.Stop()
		<-done
	}
}

// open reads what lies on disk.
func (n *Node) open(onClose func(func() error)) (err error) {
	if err := n.cfg.MakeDataDir(); err != nil {
		return err
	}
	if n.network, err = datadir.LoadNetwork(n.cfg); err != nil {
		return err
	}
	if err := os.RemoveAll(snapshot.ImportDir(n.cfg)); err != nil { // of an import that was cut off behind its last step
		return err
	}
	n.serverID = registry.MemberID(n.network.GetMember())
	if n.network.GetMember().GetCode() != n.cfg.Centre {
		return fmt.Errorf("data_dir %s belongs to centre %s, the configuration is for %s, give each centre a directory of its own: %w", n.cfg.DataDir, n.network.GetMember().GetCode(), n.cfg.Centre, config.ErrInvalid)
	}
	if n.keys, err = keyring.Load(n.cfg, n.network.GetOrigin(), n.registeredMember); err != nil {
		return err
	}
	cred, err := identity.Load(datadir.CredentialsDir(n.cfg), cluster.NodeCredential)
	if err != nil {
		err = fmt.Errorf("node credential: %w; if node.key or node.crt in %s is damaged, put it back from a copy, or have the centre enrolled again", err,
			datadir.CredentialsDir(n.cfg))
		return datadir.WarnOfBreakIn(err)
	}
	n.cred, n.trust = identity.NewCurrent(cred), identity.NewTrust(n.network.GetNetwork(), cred.CA)
	n.trust.Follow(cred.CA, cred.Former)
	if n.docs, err = filestore.OpenDocuments(datadir.Documents.Path(n.cfg)); err != nil {
		return err
	}
	state := func() *registry.State { return n.fsm.State() } // which is opened later
	if n.losses, err = ledger.OpenLosses(datadir.Lost.Path(n.cfg), n.cfg.Centre, state, n.incidents, n.services.RecordIsBack); err != nil {
		return err
	}
	if n.quarantine, err = intake.OpenQuarantine(datadir.Quarantine.Path(n.cfg)); err != nil {
		return err
	}
	onClose(n.quarantine.Close)
	n.alarms.Load(datadir.Alarms.Path(n.cfg), time.Now())
	onClose(n.alarms.Save)
	n.useNotifications(n.cfg.Notifications)
	n.metrics = metrics.New()
	n.openRollback()
	if err := n.openLogbook(onClose); err != nil {
		return err
	}
	if err := n.openAccounts(); err != nil {
		return err
	}
	if err := n.services.Verdict.Load(n.cfg); err != nil {
		return err
	}
	n.fsm, err = registry.NewFSM(datadir.State.Path(n.cfg), registry.Options{
		CacheBytes:     n.cfg.StateCacheBytes,
		Level:          n.cfg.Level,
		DisposalWait:   n.cfg.DisposalWait,
		Damaged:        func(damage *registry.DamageError) { n.damaged(damage) },
		AwaitRoom:      n.awaitRoom,
		Unwritable:     exitUnwritable,
		Halted:         exit,
		CheckNote:      func(c *registrypb.PublishCheckpoint) error { return checkpoint.CheckNote(n.fsm.State(), c) },
		CheckTimestamp: func(c *registrypb.Timestamp) error { return checkpoint.CheckTimestamp(n.fsm.State(), c) },
	})
	if err != nil {
		return err
	}
	onClose(n.fsm.Close)
	if err := n.services.Declared.Load(n.cfg, n.fsm.State); err != nil {
		return err
	}
	known := append([]*registrypb.Member{n.network.GetMember()}, n.network.GetMembers()...) // the first counts, which has this centre's present keys
	n.members = cluster.NewMembership(known, n.fsm.State)
	n.trust.Vet = n.members.Vet
	if n.ca, err = cluster.OpenLocalCA(n.cfg, n.fsm.State); err != nil {
		return err
	}
	if err := cluster.FollowCA(n.fsm.State(), n.trust); err != nil {
		return err
	}
	n.dialer, n.peers = n.connectTo(n.members, relay.NewHub())
	n.dialer.Leader = n.members.Leader
	n.dialer.LacksVoters = func() bool { return n.members.Leader() == "" || n.services.Declared.AwaitsMachine() }
	onClose(func() error { n.peers.Close(); return nil })
	return nil
}

// migrate comes after open, which locks the directory. Commands on a stopped node leave the format alone: they read nothing that a step
// changes, and a step that fails must not keep an officer from being rescued.
func (n *Node) migrate() error { return migration.Run(n.cfg, n.log, n.incidents) }

// registeredMember returns this centre as the registry knows it, nil if it does not.
func (n *Node) registeredMember() *registrypb.Member {
	m, err := n.members.Member(n.serverID)
	if err != nil {
		return nil
	}
	return m
}

func (n *Node) startRaft(onClose func(func() error)) error {
	if err := n.services.OpenLinks(n.cfg, n.fsm.State, n.incidents); err != nil {
		return err
	}
	if err := n.services.Declared.Resume(n.cfg, n.serverID); err != nil {
		return err
	}
	timing := consensus.WAN()
	if n.cfg.Timing == "lan" {
		timing = consensus.LAN()
	}
	r, err := consensus.Start(consensus.Config{
		Dir: datadir.Raft.Path(n.cfg), StateDir: datadir.State.Path(n.cfg), ServerID: n.serverID, FSM: n.fsm, Listener: n.mux.Listener(identity.ProtoRaft),
		Dial: func(ctx context.Context, serverID string) (net.Conn, error) {
			if err := errors.Join(n.services.Declared.MayDial(serverID), n.mayConnect(serverID)); err != nil {
				return nil, err
			}
			raw, err := n.peers.Open(ctx, serverID)
			if err != nil {
				return nil, err
			}
			conf := identity.ClientTLS(n.cred, n.trust, identity.ExpectServer(serverID), identity.ProtoRaft)
			conn, err := (&identity.Dialer{}).Handshake(ctx, raw, serverID, conf)
			if err != nil {
				return nil, err
			}
			if err := n.mayReplicate(ctx, serverID); err != nil {
				return nil, errors.Join(err, conn.Close())
			}
			return n.mux.Adopt(conn)
		},
		Applied:         n.fsm.AppliedIndex,
		Replay:          true,
		Stopped:         n.isStopped,
		SnapshotApplied: n.snapshotApplied,
		Readable:        func(entry []byte) error { return n.fsm.State().Readable(entry) },
		Accept:          n.accept,
		Diverged:        n.services.Verdict.Diverged,
		VetSnapshot:     replica.NewVetter(n.serverID, n.peers, &n.services.Verdict, n.incidents).Vet,
		SnapshotRoom:    n.services.CatchUp.Room,
		PaceSnapshot:    n.services.CatchUp.Pace,
		Recovering:      n.services.CatchUp.Recovering,
		Ask: func(ctx context.Context, serverID string) (consensus.Condition, error) {
			return cluster.AskCondition(ctx, n.peers, n.members, serverID)
		},
		Timing: timing,
		Logger: n.log,
	})
	if err != nil {
		return err
	}
	n.raft = r
	n.members.RaftStarted(r)
	onClose(r.Close)
	n.ledger = ledger.New(r, n.fsm, n.peers, n.serverID, n.mayPropose, n.log)
	return cluster.FollowCA(n.fsm.State(), n.trust) // the replay may have brought a later one
}

// accept keeps out of the registry what would harm it for good, should a leader let it in: an entry that no node could apply, or one from the
// future. Voters judge, for nothing is committed without a majority of them; a county with a wrong clock goes on reading.
func (n *Node) accept(entry []byte) error {
	if !n.cred.Load().Subject.Has(identity.Voter) {
		return nil
	}

	state := n.fsm.State()
	latest := max(cluster.LatestAcceptable(state, n.serverID, time.Now()), n.votersReached.Load())
	err := state.Acceptable(entry, latest)
	if errors.Is(err, registry.ErrFuture) {
		if reached := cluster.ReachedByVoters(context.Background(), n.peers, state, n.serverID); reached > latest {
			n.votersReached.Store(reached)
			err = state.Acceptable(entry, reached)
		}
	}
	if err != nil && n.sound.Err() == nil {
		n.incidents.Raise(alarm.Diverged, message.New("registry.entry_rejected"), err)
	}
	return err
}

func snapshotPath(cfg config.Config, meta consensus.SnapshotMeta) string {
	return datadir.RaftSnapshots.Path(cfg, meta.ID, "state.bin")
}

// snapshotApplied reads the state's own applied index from a snapshot: Raft's index also counts entries that the state
// never sees.
func (n *Node) snapshotApplied(meta consensus.SnapshotMeta) (index uint64, err error) {
	f, err := os.Open(snapshotPath(n.cfg, meta))
	if err != nil {
		return 0, fmt.Errorf("snapshot %s: %w", meta.ID, err)
	}
	defer f.Close()
	return registry.SnapshotIndex(f)
}

func (n *Node) startGossip(onClose func(func() error)) (err error) {
	timing := gossip.WAN()
	if n.cfg.Timing == "lan" {
		timing = gossip.Loopback()
	}
	if repaired, err := cluster.RepairGossipKey(n.cfg); err != nil {
		return err
	} else if repaired {
		n.incidents.Raise(alarm.Healed, message.New("network.gossip_key_replaced"), errors.New(cluster.GossipKeyPath(n.cfg)))
	}
	key, err := cluster.LoadGossipKey(n.cfg)
	if err != nil {
		return err
	}
	n.gossip, err = gossip.Start(gossip.Config{
		Name: n.serverID, Bind: n.cfg.Gossip.Listen, Advertise: n.cfg.Gossip.Advertise, Key: key,
		Label: n.network.GetNetwork(), Known: func() []gossip.Peer { return n.members.Gossip(n.serverID) }, Timing: timing, Logger: n.log,
	})
	if err != nil {
		return fmt.Errorf("gossip port: %w", err)
	}
	onClose(n.gossip.Close)
	return nil
}

// Escrow encrypts this centre's keys under the secret and registers the bundle. Repositories of every class that has an
// agreement exist afterwards, so that the bundle covers them.
func (n *Node) Escrow(ctx context.Context, secret identity.Secret, threshold, shares uint32) error {
	return n.services.Recovery.Escrow(ctx, secret, threshold, shares)
}

// Recover runs a recovery. It may be repeated at any time: what is back is not fetched again. It gives [rpc.ErrAway]
// if something is missing and a centre that may have it does not answer, except those whose codes are in without; nothing
// counts as lost before that. secret is that of any split; nil gives up the repositories whose passwords are not here.
func (n *Node) Recover(ctx context.Context, secret *identity.Secret, without []string, tell func(phase string, done, total uint64) error) (*nodepb.RecoveryReport, error) {
	return n.services.Recovery.Recover(ctx, secret, without, tell)
}
