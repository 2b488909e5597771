// Package offline writes and reads complete offline sets (全套离线备份): media that prove and restore a centre's records by themselves.
// docs/formats/carrier.md describes them. Its runs also write and load the drives that bring an online holder its copy.
//
// What a set lacks follows from the registered reports on its carriers, so a run that was killed is
// simply started again.
package offline

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/config"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Offsite      *offsite.Service
	Whereabouts  *whereabouts.Service
	Info         *recordinfo.Reader
	Retrieval    *retrieval.Service
	Recovery     *recovery.Service
	Audit        func(logbook.Entry) error

	// Export writes a registry snapshot into an empty directory, and returns the size of its log.
	Export func(dir string) (uint64, error)
}

// Service makes offline sets. It is safe for concurrent use.
type Service struct {
	c     Config
	tasks chan func(context.Context)
	done  atomic.Uint64 // bytes of the run

	starting sync.Mutex // held while a run is begun

	mu   sync.Mutex // guards the fields below
	run  *nodepb.OfflineRun
	stop context.CancelFunc // nil unless a run goes on
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service {
	return &Service{c: c, tasks: make(chan func(context.Context), 1), run: &nodepb.OfflineRun{}}
}

// Server answers the calls of the OfflineSets service.
type Server struct {
	nodepb.UnimplementedOfflineSetsServer
	*Service
}

// States of a run. They are public: add, never rename.
const (
	stateWriting = "writing"
	stateReading = "reading"
	stateDone    = "done"
	stateFull    = "full"
	stateDamaged = "damaged"
	stateStopped = "stopped"
	stateFailed  = "failed"
)

// Errors that end a run in a state of its own.
var (
	errFull    = errors.New("no room is left")
	errDamaged = errors.New("it did not read back as written")
)

// Job carries out runs, and cleans up after one that was killed.
func (s *Service) Job() job.Job {
	return job.Loop("offline-sets", func(ctx context.Context) {
		for ctx.Err() == nil {
			var retry <-chan time.Time
			if err := s.cleanUp(ctx); err != nil {
				s.c.Log.Warn("an unfinished offline medium is left", "err", err)
				retry = time.After(time.Minute)
			}
			select {
			case <-ctx.Done():
			case <-retry:
			case task := <-s.tasks:
				task(ctx)
			}
		}
	})
}

// start has the job do work in the name of the caller.
func (s *Service) start(ctx context.Context, run *nodepb.OfflineRun, work func(context.Context) error) (*nodepb.OfflineRun, error) {
	return s.startAfter(ctx, run, func() error { return nil }, work)
}

// startAfter is start with a first step, which is taken only if the run can begin and whose error refuses it.
func (s *Service) startAfter(ctx context.Context, run *nodepb.OfflineRun, first func() error, work func(context.Context) error) (
	*nodepb.OfflineRun, error) {
	s.starting.Lock()
	defer s.starting.Unlock()
	busy := false
	if s.update(func(*nodepb.OfflineRun) { busy = s.stop != nil }); busy {
		return nil, message.New("offline.running").Wrap(rpc.ErrState)
	}
	if err := first(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ctx, stop := context.WithCancel(rpc.WithCaller(context.Background(), rpc.CallerOf(ctx)))
	s.run, s.stop = run, stop
	s.done.Store(0)
	s.tasks <- func(node context.Context) {
		defer stop()
		defer context.AfterFunc(node, stop)()
		err := work(ctx)
		_ = s.cleanUp(node) // the job retries it
		s.update(func(run *nodepb.OfflineRun) {
			switch s.stop = nil; {
			case err == nil:
				run.State = stateDone
			case ctx.Err() != nil:
				run.State = stateStopped
			case errors.Is(err, errFull), errors.Is(err, syscall.ENOSPC):
				run.State = stateFull
			case errors.Is(err, errDamaged):
				run.State, run.Failure = stateDamaged, strings.ToValidUTF8(err.Error(), "?")
			default:
				run.State, run.Failure = stateFailed, strings.ToValidUTF8(err.Error(), "?")
			}
		})
	}
	return proto.CloneOf(run), nil
}

func (s *Service) update(change func(*nodepb.OfflineRun)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s.run)
}

// Run implements [nodepb.OfflineSetsServer].
func (s Server) Run(ctx context.Context, _ *nodepb.ShowOfflineSetsRequest) (run *nodepb.OfflineRun, _ error) {
	if err := call.RequireOwnCentre(ctx, s.c.Node.Centre); err != nil {
		return nil, err
	}
	s.update(func(now *nodepb.OfflineRun) { run = proto.CloneOf(now) })
	run.DoneBytes = s.done.Load()
	return run, nil
}

// Stop implements [nodepb.OfflineSetsServer].
func (s Server) Stop(ctx context.Context, req *nodepb.ShowOfflineSetsRequest) (*nodepb.OfflineRun, error) {
	run, err := s.Run(ctx, req)
	s.update(func(*nodepb.OfflineRun) {
		if err == nil && s.stop != nil {
			s.stop()
		}
	})
	return run, err
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{
		nodepb.OfflineSets_Write_FullMethodName:             call.CheckOf(s.checkWrite),
		nodepb.OfflineSets_WriteTradeSecrets_FullMethodName: call.CheckOf(s.checkTradeSecrets),
		nodepb.OfflineSets_Destroy_FullMethodName: call.CheckOf(func(ctx context.Context, req *nodepb.DestroyCarrierRequest) error {
			_, _, err := s.destructible(ctx, req)
			return err
		}),
	}
}

// Due reminds of a run on a set that has ended unfinished, until the next one begins. Drives for a holder have their own reminders.
func (s *Service) Due() (items []*nodepb.DueItem) {
	s.update(func(run *nodepb.OfflineRun) {
		if state := run.GetState(); run.GetSet() != "" && (state == stateFull || state == stateDamaged || state == stateFailed) {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "offline", Subject: run.GetSet()}, message.New("due.offline_run", "text", run.GetSet())))
		}
	})
	return items
}
