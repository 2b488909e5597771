// Package node is one archive centre's process: the only place where the registry, the chunk store, replication and the
// network meet.
//
// It decides nothing that centres must agree on. It receives deliveries, drives them through inspection and decision to
// a number, keeps the copies that agreements ask for, publishes checkpoints while it leads, and answers about all of it.
// Every loop works from durable state and can be killed at any point.
package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore"
	"dengbei/node/account"
	"dengbei/node/alarm"
	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/escrow"
	"dengbei/node/gossip"
	"dengbei/node/identity"
	"dengbei/node/internal/incident"
	"dengbei/node/internal/job"
	"dengbei/node/links"
	"dengbei/node/logbook"
	"dengbei/node/metrics"
	"dengbei/node/nodepb"
	"dengbei/node/notify"
	"dengbei/node/oversight"
	"dengbei/node/review"
	"dengbei/node/rpc"
	"dengbei/node/space"
	"dengbei/node/tracing"
	"dengbei/node/vouch"
	"dengbei/node/witness"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
	"dengbei/replication/replicationpb"
)

// Node is a running centre. See [Run].
type Node struct {
	cfg      config.Config
	log      *slog.Logger
	network  *nodepb.EnrolReply
	serverID string
	hasCA    bool // it lies on this machine; see authority

	caMu sync.Mutex   // guards ca, held while its successor takes its place
	ca   *identity.CA // see heldCA

	keys       *keys
	cred       *identity.Current
	trust      *identity.Trust
	inside     *rpc.Inside // for people at the console
	webEnds    time.Time   // of the web_certificate that is shown; zero: there is none
	members    *membership
	accounts   *account.Store
	reviews    *review.Store
	split      atomic.Pointer[split]
	ceremony   escrow.Ceremony
	orders     sync.Mutex // held while the centre with the CA decides about a member
	mux        *identity.Mux
	fsm        *registry.FSM
	raft       *consensus.Raft
	peers      *rpc.Peers
	ledger     *ledger
	clock      *clock
	docs       *documents
	losses     *losses
	journal    *journal
	quarantine *intake.Quarantine
	keeper     *keeper
	holdings   *holdings
	healer     *healer
	desk       *desk
	signatory  *signatory
	stamper    *stamper
	cosigner   *cosigner
	witness    *witness.Witness // of other networks' logs; nil if it is none
	witnesses  *witnesses
	replicator *replication.Replicator
	links      *links.Links
	breaks     links.Breaks
	gossip     *gossip.Gossip
	catalogue  *catalogue.Catalogue
	files      *fileLists
	questions  *questions
	asks       *questions
	logbook    *logbook.Book
	oversight  *oversight.Oversight
	voucher    *vouch.Voucher
	holders    holders
	alarms     alarm.Board
	incidents  *incident.Reporter
	scheduler  *job.Scheduler
	notifier   *notify.Notifier
	metrics    *metrics.Metrics
	history    history
	lag        lag
	tracer     tracing.Tracer
	recovery   atomic.Pointer[nodepb.RecoveryProgress]
	reception  *reception
	titles     titles
	standing   standing
	suspects   chan suspect
	fetching   sync.Map // by copyOf, a *fetching

	recoverMu sync.Mutex    // held by a recovery
	rotateMu  sync.Mutex    // held while this centre gets new keys
	renewing  sync.Mutex    // held while this node's credential changes
	halfway   atomic.Uint64 // counts changes of it that have failed
	reporting sync.Mutex    // held while a carrier is registered
	loads     carrierLoads
	disposing sync.Mutex // held while the content of records is taken out of this centre's repositories
	drilling  sync.Mutex // held by a drill
}

// newNode returns a node with nothing opened yet.
func newNode(cfg config.Config, log *slog.Logger) *Node {
	n := &Node{cfg: cfg, log: log, suspects: make(chan suspect, 100)}
	n.incidents = incident.NewReporter(log, &n.alarms)
	n.scheduler = job.NewScheduler(log, n.incidents)
	return n
}

// Addresses are where a running node listens.
type Addresses struct {
	Peer, Gossip, Web string
}

// Run starts the centre whose data directory cfg names and returns when ctx has ended and everything has stopped: first
// the ports, then leadership is handed over, then the state is closed. ready, if not nil, is called once all ports
// listen. A node whose quorum is away starts all the same and keeps trying.
func Run(ctx context.Context, cfg config.Config, log *slog.Logger, ready func(Addresses)) (err error) {
	n := newNode(cfg, log)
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
	if err := n.markRunning(onClose); err != nil {
		return err
	}
	if err := n.firstAccounts(); err != nil {
		return err
	}
	peerListener, err := net.Listen("tcp", cfg.Peer.Listen)
	if err != nil {
		return fmt.Errorf("peer port: %w", err)
	}
	n.mux = identity.NewMux(peerListener, identity.ServerTLS(n.cred, n.trust, identity.ProtoRaft, identity.ProtoGRPC), log)
	onClose(n.mux.Close)
	n.mux.Allow(identity.ProtoRaft, n.members.MayVote)
	n.mux.Known(n.known)
	n.mux.Refused(n.oversight.Credential)
	grpcListener := n.mux.Listener(identity.ProtoGRPC)
	if err := n.startRaft(onClose); err != nil {
		return err
	}
	if err := n.assemble(onClose); err != nil {
		return err
	}
	server, err := n.rpcServer()
	if err != nil {
		return err
	}
	n.inside = rpc.NewInside()
	web, webListener, err := n.webServer()
	if err != nil {
		return err
	}
	if err := n.startGossip(onClose); err != nil {
		return errors.Join(err, webListener.Close())
	}

	work, stop := context.WithCancel(context.WithoutCancel(ctx))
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
	if ready != nil {
		ready(Addresses{Peer: n.mux.Addr().String(), Gossip: n.gossip.Address(), Web: webListener.Addr().String()})
	}
	select {
	case <-ctx.Done():
	case err = <-serveFailed:
	}
	log.Info("node is stopping", "centre", n.serverID)
	n.reception.Close()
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
	if n.network, err = loadNetwork(n.cfg); err != nil {
		return err
	}
	if err := os.RemoveAll(importingDir(n.cfg)); err != nil { // of an import that was cut off behind its last step
		return err
	}
	n.serverID = registry.MemberID(n.network.GetMember())
	if n.network.GetMember().GetCode() != n.cfg.Centre {
		return fmt.Errorf("data_dir %s belongs to centre %s, the configuration is for %s, give each centre a directory of its own: %w", n.cfg.DataDir, n.network.GetMember().GetCode(), n.cfg.Centre, config.ErrInvalid)
	}
	if n.keys, err = loadKeys(n.cfg, n.network.GetOrigin()); err != nil {
		return err
	}
	cred, err := identity.Load(credentialsDir(n.cfg), nodeCredential)
	if err != nil {
		return fmt.Errorf("node credential: %w", err)
	}
	n.cred, n.trust = identity.NewCurrent(cred), identity.NewTrust(n.network.GetNetwork(), cred.CA)
	n.trust.Follow(cred.CA, cred.Former)
	if n.ca, err = identity.LoadCA(n.cfg.Path("ca")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	n.hasCA = n.ca != nil
	if n.docs, err = openDocuments(n.cfg.Path("documents")); err != nil {
		return err
	}
	if n.losses, err = openLosses(n.cfg.Path("lost")); err != nil {
		return err
	}
	if n.quarantine, err = intake.OpenQuarantine(n.cfg.Path("quarantine")); err != nil {
		return err
	}
	onClose(n.quarantine.Close)
	n.alarms.Load(n.cfg.Path("alarms.json"), time.Now())
	onClose(n.alarms.Save)
	n.notifier, n.metrics = notify.Open(n.cfg.Notifications, n.cfg.Path("notified.json"), n.log), metrics.New()
	if err := n.recall("history", "days", &n.history.days); err != nil {
		return err
	}
	if err := n.openLogbook(); err != nil {
		return err
	}
	onClose(n.logbook.Close)
	if err := n.openAccounts(); err != nil {
		return err
	}
	n.reception = newReception(n.cfg.ReserveBytes, func() (int64, error) { return space.Free(n.cfg.Path("quarantine")) })
	n.reception.waits = n.quarantine.WaitingBytes
	n.fsm, err = registry.NewFSM(n.cfg.Path("state"), registry.Options{
		CacheBytes:     n.cfg.StateCacheBytes,
		Level:          n.cfg.Level,
		DisposalWait:   n.cfg.DisposalWait,
		CheckNote:      n.checkNote,
		CheckTimestamp: n.checkTimestamp,
	})
	if err != nil {
		return err
	}
	onClose(n.fsm.Close)
	known := append([]*registrypb.Member{n.network.GetMember()}, n.network.GetMembers()...) // the first counts, which has this centre's present keys
	n.members = &membership{initial: known, state: n.fsm.State}
	n.trust.Vet = n.members.Vet
	if err := n.followCA(); err != nil {
		return err
	}
	n.peers = rpc.NewPeers(n.cred, n.trust, n.cfg.ProxyURL(), n.members.Resolve, n.tracer.Client...)
	onClose(func() error { n.peers.Close(); return nil })
	n.keys.registered = func() string {
		m, err := n.members.member(n.serverID)
		if err != nil {
			return ""
		}
		return m.GetAuthorityVkey()
	}
	return nil
}

// checkNote reports whether a checkpoint is signed and countersigned as the network's policy wants.
func (n *Node) checkNote(c *registrypb.PublishCheckpoint) error {
	policy, err := n.fsm.State().Policy()
	if err != nil {
		return err
	}
	cp, err := policy.Check(c.GetNote())
	if err != nil {
		return err
	}
	if cp.Size != c.GetSize() || string(cp.Root[:]) != string(c.GetRoot()) {
		return fmt.Errorf("note and command disagree: %w", registry.ErrCheckpointRoot)
	}
	return nil
}

func (n *Node) startRaft(onClose func(func() error)) error {
	timing := consensus.WAN()
	if n.cfg.Timing == "lan" {
		timing = consensus.LAN()
	}
	dialer := &identity.Dialer{Proxy: n.cfg.ProxyURL()}
	r, err := consensus.Start(consensus.Config{
		Dir: n.cfg.Path("raft"), ServerID: n.serverID, FSM: n.fsm, Listener: n.mux.Listener(identity.ProtoRaft),
		Dial: func(ctx context.Context, serverID string) (net.Conn, error) {
			address, err := n.members.Resolve(serverID)
			if err != nil {
				return nil, err
			}
			conn, err := dialer.DialTLS(ctx, address, identity.ClientTLS(n.cred, n.trust, identity.ExpectServer(serverID), identity.ProtoRaft))
			if err != nil {
				return nil, err
			}
			return n.mux.Adopt(conn)
		},
		Applied:         n.fsm.AppliedIndex,
		SnapshotApplied: n.snapshotApplied,
		Readable:        func(entry []byte) error { return n.fsm.State().Readable(entry) },
		Accept:          n.accept,
		Ask:             n.askCondition,
		Timing:          timing,
		Logger:          n.log,
	})
	if err != nil {
		return err
	}
	n.raft = r
	n.members.raft.Store(r)
	onClose(r.Close)
	return nil
}

// accept keeps out of the registry what would harm it for good, should a leader let it in: an entry that no node could apply, or one from the
// future. Voters judge, for nothing is committed without a majority of them; a county with a wrong clock goes on reading.
func (n *Node) accept(entry []byte) error {
	if !n.cred.Load().Subject.Has(identity.Voter) {
		return nil
	}
	err := n.fsm.State().Acceptable(entry, time.Now().Add(maxAhead).UnixMilli())
	if err != nil {
		n.incidents.Raise(alarm.Diverged, "this centre keeps an entry of the leader out of the registry", err)
	}
	return err
}

func snapshotPath(cfg config.Config, meta consensus.SnapshotMeta) string {
	return cfg.Path("raft", "snapshots", meta.ID, "state.bin")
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

// assemble joins the parts of a centre.
func (n *Node) assemble(onClose func(func() error)) (err error) {
	_, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return err
	}
	n.ledger = newLedger(n.raft, n.fsm, n.peers, n.serverID, n.log)
	n.clock = n.newClock()
	n.ledger.fit = n.fit
	n.keeper = newKeeper(n.cfg, n.ledger, n.docs, n.incidents.Logger(alarm.Damaged))
	conn := func(serverID string) (grpc.ClientConnInterface, error) { return n.peers.Conn(serverID) }
	n.holdings = newHoldings(n.cfg, n.ledger, n.keys, n.docs, conn, serial)
	n.healer = &healer{keeper: n.keeper, holdings: n.holdings, incidents: n.incidents, log: n.log}
	n.keeper.heal, n.keeper.healDocument = n.healer.Heal, n.healer.Document
	if err := checkInspection(n.cfg.Inspection); err != nil {
		return fmt.Errorf("%w: inspection: %w", config.ErrInvalid, err)
	}
	if _, _, err := inspectionOfKept(n.cfg); err != nil {
		return fmt.Errorf("%w: preservation: %w", config.ErrInvalid, err)
	}
	n.desk = newDesk(n.cfg, n.quarantine, n.keeper, n.ledger, n.keys, n.docs, n.losses, n.log)
	n.quarantine.Guard((&gate{state: n.fsm.State, time: n.desk.timeFor, places: make(chan struct{}, maxAtGate)}).Check)
	n.journal = newJournal(n.cfg.Path("events"), n.cfg.Centre, n.ledger, n.sealHidden, n.incidents.Logger(alarm.Failure))
	n.desk.converted = n.noteConversion
	n.signatory = &signatory{centre: n.cfg.Centre, ledger: n.ledger, keeper: n.keeper, keys: n.keys, alarm: n.incidents.For(alarm.Forged), copies: n.cfg.CertificateCopies}
	if n.stamper, err = n.newStamper(); err != nil {
		return err
	}
	if n.cosigner, err = openCosigner(promisePath(n.cfg), n.keys.Cosigner, n.fsm.State); err != nil {
		return err
	}
	if err := n.openWitnesses(onClose); err != nil {
		return err
	}
	if n.catalogue, err = catalogue.Open(n.cfg.Path("catalogue.db"), catalogue.Options{Unseal: n.unsealForCatalogue, Case: n.caseOf, Listed: n.isOwn, Looked: n.lastLook}); err != nil {
		return err
	}
	onClose(n.catalogue.Close)
	n.files = &fileLists{centre: n.cfg.Centre, catalogue: n.catalogue, ledger: n.ledger, keeper: n.keeper, keys: n.keys, log: n.log}
	n.desk.registeredCodes = n.files.registered
	n.losses.back = func(number string) {
		n.files.again(number)
		n.lookAgain(number)
	}
	n.questions, n.asks, n.holders = &questions{atOnce: maxQuestions, perSec: questionsPerSec}, &questions{atOnce: asksAtOnce, perSec: asksPerSec}, newHolders()
	if n.links, err = links.Open(n.cfg.Path("paused-links.json"), n.cfg.Links); err != nil {
		return err
	}
	n.replicator, err = replication.New(replication.Config{
		Ledger: n.holdings, Documents: n.docs, Peers: n.holdings, OpenStore: n.holdings.OpenStore,
		CacheDir: n.cfg.Path("sets"), BytesPerSecond: n.cfg.PullBytesPerSecond, RetryMin: 500 * time.Millisecond, RetryMax: 30 * time.Second,
		Flow: n.fetchFlow, Observer: observer{n}, Logger: n.log,
	})
	return err
}

// observer turns what replication finds into alarms.
type observer struct{ n *Node }

// Received implements [replication.Observer]. What was moved aside as damaged is of no use any more.
func (o observer) Received(repository, _ string, f manifest.File) {
	if _, isDocument := document(f.Name); isDocument {
		return
	}
	store, err := o.n.holdings.store(repository, false)
	var name chunkstore.Name
	if err == nil {
		name, err = store.name(f.Name)
	}
	if err == nil {
		err = store.files.DropDamaged(name)
	}
	if err != nil {
		o.n.log.Warn("damaged file not removed after healing", "repository", repository, "file", f.Name, "err", err)
	}
}

// Damaged implements [replication.Observer].
func (o observer) Damaged(repository, source, name string) {
	o.n.incidents.Raise(alarm.Holder, "a peer delivered a damaged file", fmt.Errorf("%s of repository %s from %s", name, repository, source))
}

// Missing implements [replication.Observer].
func (observer) Missing(string, string, string) {}

// Broke implements [replication.Observer].
func (o observer) Broke(source string) {
	if code, _, err := registry.ParseServerID(source); err == nil { // sources are members
		o.n.breaks.Note(code, time.Now())
	}
}

// Confirmed implements [replication.Observer].
func (o observer) Confirmed(r replication.Receipt) {
	o.n.log.Info("off-site copy confirmed", "repository", r.Repository, "seq", r.Sequence, "bytes", r.SizeBytes)
}

func (n *Node) replicate(ctx context.Context) {
	if err := n.replicator.Run(ctx); err != nil && ctx.Err() == nil {
		n.incidents.Halt(alarm.Failure, "replication stopped", err)
	}
}

func (n *Node) rpcServer() (*grpc.Server, error) {
	transfer, err := replication.NewServer(replication.ServerConfig{
		Allow: n.holdings.Allow, Open: n.lend, Document: n.holdings.OpenDocument,
		Caller:  func(ctx context.Context) string { return rpc.CallerOf(ctx).Subject.Code },
		Damaged: n.suspect, Flow: n.serveFlow,
	})
	if err != nil {
		return nil, err
	}
	s := rpc.NewServer(n.guard(), n.tracer.Server...)
	nodepb.RegisterEnrolmentServer(s, enrolmentService{n: n})
	nodepb.RegisterNetworkServer(s, networkService{n: n})
	nodepb.RegisterSubmissionsServer(s, submissionsService{n: n})
	nodepb.RegisterRecordsServer(s, recordsService{n: n})
	nodepb.RegisterVerificationsServer(s, verificationsService{n: n})
	nodepb.RegisterUsesServer(s, usesService{n: n})
	nodepb.RegisterBackupsServer(s, backupsService{n: n})
	nodepb.RegisterCarriersServer(s, carriersService{n: n})
	nodepb.RegisterPlacementServer(s, placementService{n: n})
	nodepb.RegisterPeeringServer(s, peeringService{n: n})
	nodepb.RegisterRegistrantsServer(s, registrantsService{n: n})
	nodepb.RegisterTransportServer(s, transportService{n: n})
	nodepb.RegisterDisposalsServer(s, disposalsService{n: n})
	nodepb.RegisterDrillsServer(s, drillsService{n: n})
	nodepb.RegisterRecoveryServer(s, recoveryService{n: n})
	nodepb.RegisterLogbooksServer(s, logbooksService{n: n})
	nodepb.RegisterAccountsServer(s, accountsService{n: n})
	nodepb.RegisterReviewsServer(s, reviewsService{n: n})
	nodepb.RegisterOperationServer(s, operationService{n: n})
	nodepb.RegisterSupervisionServer(s, supervisionService{n: n})
	replicationpb.RegisterTransferServer(s, transfer)
	return s, nil
}

func (n *Node) startGossip(onClose func(func() error)) (err error) {
	timing := gossip.WAN()
	if n.cfg.Timing == "lan" {
		timing = gossip.Loopback()
	}
	key, err := loadGossipKey(n.cfg)
	if err != nil {
		return err
	}
	n.gossip, err = gossip.Start(gossip.Config{
		Name: n.serverID, Bind: n.cfg.Gossip.Listen, Advertise: n.cfg.Gossip.Advertise, Key: key,
		Label: n.network.GetNetwork(), Known: n.members.Gossip, Timing: timing, Logger: n.log,
	})
	if err != nil {
		return fmt.Errorf("gossip port: %w", err)
	}
	onClose(n.gossip.Close)
	return nil
}

// foundingJob writes the first command of a new network's log, on the node that founds it. bootstrap makes this node the first voter.
func (n *Node) foundingJob(bootstrap func(serverID string) error) job.Job {
	b, unreadable := os.ReadFile(foundingPath(n.cfg))
	if errors.Is(unreadable, fs.ErrNotExist) {
		return job.Job{}
	}
	command := &registrypb.FoundNetwork{}
	if unreadable == nil {
		unreadable = proto.Unmarshal(b, command)
	}
	const soon = 200 * time.Millisecond
	bootstrapped := false
	return job.Job{
		Name: "founding", Once: true, Retry: job.Backoff{First: soon, Max: 10 * time.Second},
		Failure: job.Alarm(alarm.Failure, "the network cannot be founded yet"),
		Run: func(ctx context.Context) (time.Duration, error) {
			if unreadable != nil {
				n.incidents.Raise(alarm.Failure, "the founding of the network cannot be read", unreadable)
				return 0, job.Final(unreadable)
			}
			if !bootstrapped {
				if err := bootstrap(n.serverID); err != nil && !errors.Is(err, consensus.ErrBootstrapped) {
					return 0, err
				}
				bootstrapped = true
			}
			_, err := n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_FoundNetwork{FoundNetwork: command}})
			if err != nil && !errors.Is(err, registry.ErrFounded) {
				return soon, job.Handled(err) // expected until this node has won its first election
			}
			if err := os.Remove(foundingPath(n.cfg)); err != nil {
				n.log.Warn("founding file stays", "err", err)
			}
			n.log.Info("network founded", "centre", n.serverID)
			return 0, nil
		},
	}
}

// jobs lists everything that a running node does in the background.
func (n *Node) jobs() []job.Job {
	return []job.Job{
		job.Loop("proposals", n.ledger.run), n.clock.job(), job.Loop("inspection", n.desk.run), n.desk.registrationJob(), n.signatory.job(), n.stamper.job(), n.holdings.job(),
		n.revocationsJob(), n.catalogueJob(), n.files.job(), n.foundingJob(n.raft.Bootstrap),
		(&reconciler{ledger: n.ledger, raft: n.raft, peers: n.peers, standing: &n.standing, log: n.log}).job(),
		n.publisher().job(), n.witnesses.job(), n.recheckJob(), n.consultJob(), n.keysJob(),
		job.Loop("replication", n.replicate), n.journal.job(), n.takeCAJob(), n.credentialsJob(), n.voteJob(), n.levelJob(), n.divergenceJob(), n.forgottenJob(), n.unfinishedJob(), n.scrubJob(),
		job.Loop("suspect-files", n.watchSuspects), n.auditJob(), n.drillJob(), n.reinspectJob(), n.declarationJob(), n.silenceJob(), n.deletionJob(),
		job.Loop("audit-log", n.oversight.Run), job.Loop("audit-log-head", n.voucher.Register), job.Loop("audit-log-copies", n.voucher.Copy),
		n.untrustedJob(), n.gossipKeyJob(), n.sessionsJob(), n.alarmsJob(), n.notificationsJob(), n.lagJob(),
	}
}

func (n *Node) jobStatus() (all []*nodepb.JobStatus) {
	for _, s := range n.scheduler.Status() {
		j := &nodepb.JobStatus{
			Name: s.Name, Running: s.Running, LastSuccessMillis: millisOf(s.LastSuccess), LastErrorMillis: millisOf(s.LastFailure), Failures: s.Failures,
		}
		if s.LastError != nil {
			j.LastError = jobErrorText(s.LastError)
		}
		all = append(all, j)
	}
	return all
}

// jobErrorText cuts an error to a length at which those of all jobs fit into one reply.
func jobErrorText(err error) string {
	const maxBytes = 1000
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), maxBytes)], "?")
}
