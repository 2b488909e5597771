package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

const (
	// MaxEntryBytes bounds one proposal: a large entry holds up the heartbeats behind it.
	MaxEntryBytes = 4 << 20

	// DefaultTrailingLogs is how many entries stay behind a snapshot, so that a member that was away for a day catches up from the
	// log: some 260 MB at 1 KiB an entry.
	DefaultTrailingLogs = 262_144

	// DefaultMaxLogBytes bounds the entries in the log together, however few they are.
	DefaultMaxLogBytes = 1 << 30

	// logCacheEntries are the newest entries kept in memory for replication; few, because an entry may be large.
	logCacheEntries = 64

	retainSnapshots = 2

	// closeTimeout bounds each step of Close.
	closeTimeout = 10 * time.Second

	// handOverPause is between attempts to hand leadership over that fail at once.
	handOverPause = 50 * time.Millisecond
)

// Config is what a member needs. Listener is closed by the member.
type Config struct {
	// Dir holds the log (see package logstore) and the snapshots (snapshots/). It is made with mode 0700.
	Dir string

	// StateDir is where FSM keeps its files. Its disk is probed like that of Dir, unless it is empty.
	StateDir string

	// ServerID is this member's name and address in Raft, as "330102-3".
	ServerID string

	// FSM is the state machine; [raft.BatchingFSM] is honoured, and [raft.ConfigurationStore] too unless it batches.
	FSM raft.FSM

	// Listener gives connections from members that may speak Raft, already authenticated.
	Listener net.Listener

	// Dial opens an authenticated connection to the member serverID and to nobody else.
	Dial func(ctx context.Context, serverID string) (net.Conn, error)

	// Applied returns the index of the last entry whose effect is in FSM, as FSM itself would find it after a restart. It counts
	// every entry that FSM was handed, configuration entries too if it batches, and is safe for concurrent use.
	Applied func() uint64

	// Replay makes the applied position durable before each batch, and has Start apply the log up to it, so that no crash takes FSM
	// back. Raft hands those entries over once more, and FSM must skip them.
	Replay bool

	// SnapshotApplied returns what Applied will be once the snapshot is restored. A snapshot's own index also counts entries that
	// FSM never sees. Nil means the snapshot's index, which is safe and restores a little too often.
	SnapshotApplied func(meta SnapshotMeta) (uint64, error)

	// Readable returns an error for an entry that FSM cannot apply because a newer build wrote it. Start asks for what FSM has not applied
	// yet, so that it fails instead of FSM. Nil means that FSM reads everything.
	Readable func(entry []byte) error

	// Accept returns an error for an entry that must never be committed, whoever leads. It is asked before what a leader sends is appended;
	// the leader is told the error, and commits nothing from that entry on while a majority refuses it. Nil accepts everything.
	Accept func(entry []byte) error

	// Ask returns how another member says that it is. Without it there is no [Raft.Health].
	Ask func(ctx context.Context, serverID string) (Condition, error)

	// Diverged reports whether FSM's state is known to be wrong. Such a member follows and votes, but neither leads nor sends a snapshot.
	// It must not block. Nil means never.
	Diverged func() bool

	// Stopped reports whether this member must not lead for any other reason. It must not block. Nil means never.
	Stopped func() bool

	// VetSnapshot returns an error if a snapshot from this sender, with these members, must not be installed. It may take long, and
	// is called once at a time. Nil accepts every one.
	VetSnapshot func(ctx context.Context, sender string, servers []Server) error

	// SnapshotRoom returns an error if the disk lacks the bytes that an arriving snapshot still needs. Nil means that it has them.
	SnapshotRoom func(bytes int64) error

	// PaceSnapshot returns once so many bytes of a snapshot may be sent to peer, or received from it. After an error the transfer waits
	// and asks again. It is not asked if the receiver votes or recovers. Nil means no limit.
	PaceSnapshot func(ctx context.Context, peer string, sending bool, bytes int) error

	// Recovering reports whether a member is being rebuilt after a loss. Nil means that none is.
	Recovering func(serverID string) bool

	// Timing defaults to [WAN].
	Timing Timing

	// TrailingLogs defaults to [DefaultTrailingLogs].
	TrailingLogs uint64

	// MaxLogBytes defaults to [DefaultMaxLogBytes]. When the entries in the log come to more, a snapshot is taken and half of that is left.
	MaxLogBytes int64

	// MaxAppendEntries is how many entries travel, and are applied, at once: 1 to 1024, default 256.
	MaxAppendEntries int

	// SnapshotThreshold is after how many entries a snapshot is due, default 65,536; SnapshotInterval how often that is looked at,
	// default 10 min.
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration

	// Logger defaults to none.
	Logger *slog.Logger

	// disk stands between Raft and the log store, in tests of a disk that is slow or fails.
	disk func(raft.LogStore) raft.LogStore

	// Tests replace these too: the store of term and vote, [probeDisk], and the second by which the disk is watched.
	stable func(raft.StableStore) raft.StableStore
	probe  func(dir string) error
	tick   time.Duration

	// fatal is called when a running member needs an entry that is damaged. It ends the process, except in tests.
	fatal func(error)
}

func (c Config) withDefaults() (Config, error) {
	switch {
	case c.Dir == "":
		return c, fmt.Errorf("%w: Dir is empty", ErrConfig)
	case c.ServerID == "":
		return c, fmt.Errorf("%w: ServerID is empty", ErrConfig)
	case c.FSM == nil || c.Listener == nil || c.Dial == nil || c.Applied == nil:
		return c, fmt.Errorf("%w: FSM, Listener, Dial and Applied are needed", ErrConfig)
	}
	if c.Timing == (Timing{}) {
		c.Timing = WAN()
	}
	if c.TrailingLogs == 0 {
		c.TrailingLogs = DefaultTrailingLogs
	}
	if c.MaxLogBytes == 0 {
		c.MaxLogBytes = DefaultMaxLogBytes
	}
	if c.MaxAppendEntries == 0 {
		c.MaxAppendEntries = 256
	}
	if c.SnapshotThreshold == 0 {
		c.SnapshotThreshold = 65_536
	}
	if c.SnapshotInterval == 0 {
		c.SnapshotInterval = 10 * time.Minute
	}
	if c.Diverged == nil {
		c.Diverged = func() bool { return false }
	}
	if c.SnapshotRoom == nil {
		c.SnapshotRoom = func(int64) error { return nil }
	}
	if c.PaceSnapshot == nil {
		c.PaceSnapshot = func(context.Context, string, bool, int) error { return nil }
	}
	if c.probe == nil {
		c.probe = probeDisk
	}
	if c.tick == 0 {
		c.tick = time.Second
	}
	if c.fatal == nil {
		c.fatal = exit
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c, nil
}

func (c Config) raftConfig(logger hclog.Logger, notify chan bool) *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = raft.ServerID(c.ServerID)
	rc.HeartbeatTimeout = c.Timing.Heartbeat
	rc.ElectionTimeout = c.Timing.Election
	rc.LeaderLeaseTimeout = c.Timing.LeaderLease
	rc.CommitTimeout = c.Timing.Commit
	rc.MaxAppendEntries = c.MaxAppendEntries
	rc.BatchApplyCh = true // see Raft.Begin
	rc.SnapshotThreshold = c.SnapshotThreshold
	rc.SnapshotInterval = c.SnapshotInterval
	rc.TrailingLogs = c.TrailingLogs
	rc.ShutdownOnRemove = false // a removed centre keeps its replica for reading until it is enrolled anew
	rc.NotifyCh = notify
	rc.NoLegacyTelemetry = true
	rc.Logger = logger
	return rc
}

// SnapshotMeta describes a snapshot; its content is the file snapshots/<ID>/state.bin below [Config.Dir]. Callers name it so that they
// need not import Raft.
type SnapshotMeta = raft.SnapshotMeta

// Raft is a running member. It is safe for concurrent use.
type Raft struct {
	cfg     Config
	raft    *raft.Raft
	fsm     *countingFSM
	store   *checkedStore
	logs    raft.LogStore // store, with its newest entries in memory
	entries *snapshotLog  // logs, as Raft sees them
	snaps   raft.SnapshotStore
	trans   *transport
	streams *streams
	disk    *diskWatch
	commits commitWatch
	vetted  vetted
	awaited atomic.Pointer[raft.InstallSnapshotRequest] // that was offered last

	applied   *appliedFile  // nil without Config.Replay; of the state machine's goroutine
	goal      atomic.Uint64 // the index that the state may have had before this start
	lastPlace atomic.Pointer[logPlace]
	refused   atomic.Pointer[contradiction]

	stop     chan struct{} // ends the watchers
	wg       sync.WaitGroup
	closing  sync.Once
	closeErr error

	readyTerm atomic.Uint64 // newest term in which this node is known to have committed an entry as leader
	reads     readGroup
	voters    *voters
	overseer  *overseer // nil without Config.Ask
}

// Start opens the member's files, brings the state machine to where the snapshot is if it is behind, and runs. It does not wait for a
// leader: a member whose quorum is away starts and keeps trying. A member without any Raft state waits until it is bootstrapped, or
// added by a leader. On an error nothing is left running, and cfg.Listener is closed.
func Start(cfg Config) (*Raft, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		if cfg.Listener != nil {
			err = errors.Join(err, cfg.Listener.Close())
		}
		return nil, err
	}
	r := &Raft{cfg: cfg, stop: make(chan struct{}), voters: newVoters(), disk: newDiskWatch(cfg)}
	r.streams = newStreams(cfg)
	if err := r.open(); err != nil {
		return nil, errors.Join(fmt.Errorf("start consensus in %s: %w", cfg.Dir, err), r.release())
	}
	return r, nil
}

func (r *Raft) open() (err error) {
	cfg, logger := r.cfg, newHCLog(r.cfg.Logger)
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return err
	}
	store, err := openStore(cfg.Dir, 3*time.Second, cfg.Logger) // another process holding it is a mistake to report, not to wait for
	if err != nil {
		return err
	}
	r.store = store
	files, err := raft.NewFileSnapshotStoreWithLogger(cfg.Dir, retainSnapshots, logger)
	if err != nil {
		return err
	}
	snaps := summedSnapshots{files, cfg.Dir}
	r.snaps = snaps
	defer func() {
		if err == nil {
			return
		}
		if _, damage := snaps.check(true); damage != nil {
			err = fmt.Errorf("%w; %s (%w)", damage, snapshotRemedy, err)
		}
	}()
	if _, damage := snaps.check(false); damage != nil {
		return errors.New("a member does not start with a membership that may be wrong")
	}
	if _, _, err := r.history().dropConflicts(store.DeleteRange); err != nil {
		return err
	}
	if err := r.history().check(); err != nil {
		return err
	}
	keep, err := keepsState(cfg, store, snaps)
	if err != nil {
		return err
	}
	if err := checkReadable(cfg, store, snaps); err != nil {
		return err
	}
	metered, err := newMeteredLog(cfg, &guardedLog{checkedStore: store, history: r.history(), cfg: cfg, running: r.streams.ctx})
	if err != nil {
		return err
	}
	if r.logs, err = raft.NewLogCache(logCacheEntries, metered); err != nil {
		return err
	}
	if cfg.disk != nil {
		r.logs = cfg.disk(r.logs)
	}
	r.logs = watchedLog{r.logs, r.disk}
	r.entries = &snapshotLog{LogStore: r.logs, history: r.history()}
	var stable raft.StableStore = store
	if cfg.stable != nil {
		stable = cfg.stable(stable)
	}
	if stable, err = newWatchedStable(r, stable); err != nil {
		return err
	}
	r.fsm = newCountingFSM(cfg.FSM, cfg.Applied)
	if cfg.Replay {
		if err := r.replay(keep); err != nil {
			return err
		}
	}
	r.trans = newTransport(&raft.NetworkTransportConfig{
		Stream: r.streams, MaxPool: 4, Timeout: cfg.Timing.Transport, Logger: logger,
		// Raft's pipeline can lock itself up when a follower refuses an entry or knows a newer term (hashicorp/raft#612): the follower
		// gets nothing more until the leader is restarted, and the leader does not stop.
		MaxRPCsInFlight: 1,
	}, r)
	notify := make(chan bool, 16)
	rc := cfg.raftConfig(logger, notify)
	rc.NoSnapshotRestoreOnStart = keep
	fsm := restoringFSM{watchedFSM{r.fsm, r.disk, r.beforeApply}, r.entries, r.replayRestored}
	if r.raft, err = raft.NewRaft(rc, fsm, r.entries, stable, lazySnapshots{snaps}, r.trans); err != nil {
		return err
	}
	r.trans.member.Store(r.raft)
	r.wg.Go(r.trans.relay)
	r.watchDisk()
	r.every(60, r.removeOvertakenParts)
	r.wg.Go(func() { r.boundLog(metered) })
	if cfg.Ask != nil {
		r.overseer = &overseer{r: r, led: make(chan struct{}, 1), members: map[string]*watched{}}
		r.wg.Go(r.overseer.run)
	}
	r.wg.Go(func() { r.watchLeadership(notify) }) // notify has room for what comes before
	return nil
}

// checkReadable asks Config.Readable for the entries that neither the state nor a snapshot holds.
func checkReadable(cfg Config, logs raft.LogStore, snaps raft.SnapshotStore) error {
	if cfg.Readable == nil {
		return nil
	}
	metas, err := snaps.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	first, err := logs.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	last, err := logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read the log: %w", err)
	}
	from := max(first, cfg.Applied()+1)
	if len(metas) > 0 {
		from = max(from, metas[0].Index+1)
	}
	for i := max(from, 1); i <= last; i++ {
		var entry raft.Log
		if err := logs.GetLog(i, &entry); err != nil {
			return fmt.Errorf("read entry %d: %w", i, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := cfg.Readable(entry.Data); err != nil {
			return fmt.Errorf("entry %d of the log: %w", i, err)
		}
	}
	return nil
}

// keepsState decides whether the state machine keeps its state instead of being restored from the newest snapshot.
func keepsState(cfg Config, logs raft.LogStore, snaps raft.SnapshotStore) (bool, error) {
	last, err := logs.LastIndex()
	if err != nil {
		return false, fmt.Errorf("read the log: %w", err)
	}
	metas, err := snaps.List()
	if err != nil {
		return false, fmt.Errorf("list snapshots: %w", err)
	}
	applied := cfg.Applied()
	var snapIndex, want uint64
	if len(metas) > 0 {
		snapIndex = metas[0].Index
		want = snapIndex
		if cfg.SnapshotApplied != nil {
			if want, err = cfg.SnapshotApplied(*metas[0]); err != nil {
				return false, fmt.Errorf("read snapshot %s: %w", metas[0].ID, err)
			}
		}
	}
	if reached := max(last, snapIndex); applied > reached {
		return false, fmt.Errorf("%w: the state has applied entry %d, log and snapshots end at %d: the log in %s was lost or put back "+
			"from a backup; move the node's data aside and enrol this centre again, or, if it is the only voter, keep its disks and recover it as a lost centre",
			ErrStateAhead, applied, reached, cfg.Dir)
	}
	return applied >= want, nil
}

// Close hands leadership over if this node leads and others vote, then stops. Both are bounded by 10 s. Later calls return the first's
// result.
func (r *Raft) Close() error {
	r.closing.Do(func() {
		r.handOver()
		r.closeErr = r.release()
	})
	return r.closeErr
}

// Abort stops without handing leadership over, as a crash would, but leaves nothing running.
func (r *Raft) Abort() error {
	r.closing.Do(func() { r.closeErr = r.release() })
	return r.closeErr
}

// handOver tries until it leads no more: one attempt gives up after an election's time, and the heir may just be busy.
func (r *Raft) handOver() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	for r.IsLeader() && r.otherVoters() {
		if ctx.Err() != nil {
			r.cfg.Logger.Warn("leadership was not handed over before closing", "centre", r.cfg.ServerID)
			return
		}
		started := time.Now()
		if err := r.TransferLeadership(ctx, ""); err != nil && time.Since(started) < handOverPause {
			time.Sleep(handOverPause) // refused at once: the heir is not caught up, say
		}
	}
}

func (r *Raft) otherVoters() bool {
	servers, err := r.Servers()
	if err != nil {
		return false
	}
	for _, s := range servers {
		if s.Voter && s.ID != r.cfg.ServerID {
			return true
		}
	}
	return false
}

func (r *Raft) release() error {
	var errs []error
	r.reads.mu.Lock()
	r.reads.closed = true
	r.reads.mu.Unlock()
	// The network first: Raft's own routines may sit in a call to a silent peer and would keep Shutdown waiting for its deadline.
	if r.trans != nil {
		errs = append(errs, r.trans.Close())
	}
	errs = append(errs, r.streams.Close())
	stopped := true
	if r.raft != nil {
		if err := waitFuture(r.raft.Shutdown(), closeTimeout); err != nil {
			stopped = !errors.Is(err, errTimeout)
			errs = append(errs, fmt.Errorf("stop raft: %w", err))
		}
	}
	close(r.stop)
	r.wg.Wait()
	if r.store != nil && stopped { // Raft that still runs must not find its log closed
		errs = append(errs, r.store.Close())
	}
	if r.applied != nil && stopped {
		errs = append(errs, r.applied.file.Close())
	}
	return errors.Join(errs...)
}

var errTimeout = errors.New("timed out")

func waitFuture(f raft.Future, limit time.Duration) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	t := time.NewTimer(limit)
	defer t.Stop()
	select {
	case err := <-done:
		return err
	case <-t.C:
		return errTimeout
	}
}
