package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// task is a recovery that officers have begun. It is stored after the keys, holds no secret, and is removed once somebody has the report.
// Its slices and maps are replaced, never written to.
type task struct {
	By      string            `json:"by"`
	Without []string          `json:"without,omitempty"` // codes of the holders that two officers have given up
	NoKey   map[string]string `json:"no_key,omitempty"`  // see [Session.NoKey]
	Split   uint64            `json:"split,omitempty"`
	Splits  uint64            `json:"splits,omitempty"`
	Tally   tally             `json:"tally,omitzero"`

	// Ended says that the job has nothing left to do. The report names files of records, so it is not stored: after a restart, the
	// records are compared again when somebody asks for it.
	Ended bool `json:"ended,omitempty"`
}

// attempt is one run of the job. Its result may be read once done is closed.
type attempt struct {
	requested bool               // by a caller, and not by the job's schedule
	cancel    context.CancelFunc // nil until it runs
	done      chan struct{}

	report *nodepb.RecoveryReport
	err    error
}

// jobState is what the job shares with those who begin and follow it.
type jobState struct {
	wake     chan struct{}
	requests atomic.Uint64 // unlike wake, it ends a backoff

	mu      sync.Mutex // guards the rest, held while the task is saved
	task    *task      // nil if there is none
	attempt *attempt   // one that is requested, runs or has succeeded; else nil
}

const (
	// followEvery is how often a follower looks at the progress.
	followEvery = 100 * time.Millisecond

	// maxFaults is how many attempts may end with a fault of the node before a follower is told. It could only ask again, and a fault
	// that passes leaves nothing to decide. The job logs each.
	maxFaults = 3
)

var (
	errSuperseded = errors.New("the recovery goes on with other keys or holders")
	errNotBegun   = fmt.Errorf("no recovery has begun: %w", rpc.ErrState)
)

func (s *Service) taskFile() datadir.WatchedFile[task] {
	return datadir.WatchedFile[task]{Path: datadir.RecoveryTask.Path(s.cfg), Incidents: s.incidents, Effect: message.New("store.recovery_stopped")}
}

// LoadTask reads the recovery that the last process left. Call it before the jobs start.
func (s *Service) LoadTask() error {
	t, err := s.taskFile().Load()
	if err != nil || t.By == "" {
		return err
	}

	s.job.task = &t
	if !t.Ended {
		s.offsite.NoteRecovery(&nodepb.RecoveryProgress{Phase: "state"})
		s.catalogue.Refill() // the last process may have ended before it did so
	}
	return nil
}

// Begun reports whether there is a recovery to follow: one that goes on, or whose report nobody has taken.
func (s *Service) Begun() bool { return s.currentTask() != nil }

// UnderWay reports whether a recovery goes on by itself.
func (s *Service) UnderWay() bool {
	t := s.currentTask()
	return t != nil && !t.Ended
}

func (s *Service) currentTask() *task {
	s.job.mu.Lock()
	defer s.job.mu.Unlock()
	return s.job.task
}

// Begin stores the keys, drops the presented shares, and leaves the rest of a recovery to the job. On nil that survives power loss.
// The arguments are those of [Service.Recover].
func (s *Service) Begin(ctx context.Context, secret *identity.Secret, without []string, tell Progress) error {
	t, err := s.prepare(ctx, secret, without, s.noting(tell))
	if err == nil {
		err = s.assign(t)
	}
	if err != nil {
		if !s.UnderWay() {
			s.noteEnd(nil, err)
		}
		return err
	}

	s.ForgetShares()
	return nil
}

// continueWithout has the recovery that has begun give up further holders.
func (s *Service) continueWithout(ctx context.Context, without []string) error {
	begun := s.currentTask()
	if begun == nil {
		return errNotBegun
	}
	if err := s.giveUpHolders(ctx, without); err != nil {
		return err
	}

	t := *begun
	t.Without, t.Ended = without, false
	return s.assign(t)
}

// assign stores a task, and has the job leave the previous one for it.
func (s *Service) assign(t task) error {
	j := &s.job
	j.mu.Lock()
	defer j.mu.Unlock()

	if j.task != nil && !j.task.Ended {
		t.Without = slices.Compact(slices.Sorted(slices.Values(slices.Concat(j.task.Without, t.Without))))
		t.Tally = j.task.Tally
	}
	if err := s.taskFile().Save(t); err != nil {
		return fmt.Errorf("store that a recovery has begun: %w", err)
	}
	j.task = &t

	if j.attempt != nil && j.attempt.cancel != nil {
		j.attempt.cancel()
		j.attempt = nil
	}
	s.requestLocked()
	return nil
}

// requestLocked returns the current attempt, and asks the job for one if there is none.
func (s *Service) requestLocked() *attempt {
	j := &s.job
	if j.attempt == nil {
		j.attempt = &attempt{requested: true, done: make(chan struct{})}
		j.requests.Add(1)
		select {
		case j.wake <- struct{}{}:
		default:
		}
	}
	return j.attempt
}

// Follow waits for the recovery that has begun, and gives its report to deliver. Once that has succeeded, another recovery needs the shares
// again. The errors are those of [Service.Recover]; neither they nor the end of ctx stop the job.
func (s *Service) Follow(ctx context.Context, tell Progress, deliver func(*nodepb.RecoveryReport) error) error {
	for faults := 0; ; {
		a, err := s.join()
		if err != nil {
			return err
		}
		if err := s.await(ctx, a, tell); err != nil {
			return err
		}

		if a.err == nil {
			if err := deliver(a.report); err != nil {
				return err
			}
			return s.removeTask(a)
		}
		if !a.requested || errors.Is(a.err, errSuperseded) { // it has not waited for silent holders
			continue
		}

		isFault := status.Code(rpc.ToStatus(a.err)) == codes.Internal
		if faults++; !isFault || faults == maxFaults {
			return a.err
		}
		if err := tell("state", 0, 0); err != nil {
			return err
		}
	}
}

// join returns the attempt to follow.
func (s *Service) join() (*attempt, error) {
	j := &s.job
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.task == nil {
		return nil, errNotBegun
	}

	if j.attempt != nil && j.attempt.report != nil {
		if recovering, err := s.repos.Recovering(); err != nil || recovering { // a password was lost since, so the report is outdated
			j.attempt = nil
		}
	}
	return s.requestLocked(), nil
}

// await polls the progress, so that a stalled terminal cannot hold up the job.
func (s *Service) await(ctx context.Context, a *attempt, tell Progress) error {
	tick := time.NewTicker(followEvery)
	defer tick.Stop()

	var told *nodepb.RecoveryProgress
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-a.done:
			return nil
		case <-tick.C:
		}

		if p := s.offsite.RecoveryProgress(); p != told && p.GetPhase() != "done" && p.GetPhase() != "failed" {
			told = p
			if err := tell(p.GetPhase(), p.GetDone(), p.GetTotal()); err != nil {
				return err
			}
		}
	}
}

// removeTask forgets the task of an attempt, unless another has taken its place.
func (s *Service) removeTask(a *attempt) error {
	j := &s.job
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.attempt != a {
		return nil
	}

	if err := os.RemoveAll(s.taskFile().Path); err != nil {
		return err
	}
	j.task, j.attempt = nil, nil
	return durable.SyncDir(s.cfg.DataDir)
}

// RecoveryJob returns the job that continues a recovery.
func (s *Service) RecoveryJob() job.Job {
	return job.Job{
		Name: "recovery", Changed: func() <-chan struct{} { return s.job.wake }, Version: s.job.requests.Load, Run: s.runAttempt,
		Retry: job.Backoff{First: time.Second, Max: 5 * time.Minute}, Failure: job.Warn("the recovery waits, and goes on by itself"),
	}
}

func (s *Service) runAttempt(ctx context.Context) (time.Duration, error) {
	if !s.Begun() {
		return 0, nil
	}
	if !s.recoverMu.TryLock() { // a carrier is being read
		return time.Second, nil
	}
	defer s.recoverMu.Unlock()

	running, cancel := context.WithCancel(ctx)
	defer cancel()
	a, t := s.startAttempt(cancel)
	if a == nil {
		return 0, nil
	}

	r := s.sessionOf(t, s.noting(Unobserved), s.saveTally)
	if !a.requested {
		r.Patience = 0 // the job retries, and carriers can return lost files meanwhile
	}
	report, err := r.run(running)
	if ctx.Err() != nil && err != nil {
		err = fmt.Errorf("the node is stopping, and continues the recovery at its next start: %w", rpc.ErrAway)
	}

	if err = s.endAttempt(a, r.compared, report, err); ledger.Unavailable(err) { // as in the first seconds after a start
		err = job.Handled(err)
	}
	return 0, err
}

// saveTally stores what the attempts have done so far. A failure must not stop the files from coming back.
func (s *Service) saveTally(done tally) {
	j := &s.job
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.task == nil {
		return
	}

	counted := *j.task
	counted.Tally, j.task = done, &counted
	if err := s.taskFile().Save(counted); err != nil {
		s.log.Warn("after a restart the recovery's report may count too little", "err", err)
	}
}

// startAttempt returns nil if there is nothing to do.
func (s *Service) startAttempt(cancel context.CancelFunc) (*attempt, task) {
	j := &s.job
	j.mu.Lock()
	defer j.mu.Unlock()

	if j.attempt == nil && j.task != nil && !j.task.Ended {
		j.attempt = &attempt{done: make(chan struct{})}
	}
	if j.attempt == nil || j.attempt.cancel != nil {
		return nil, task{}
	}
	j.attempt.cancel = cancel
	return j.attempt, *j.task
}

// endAttempt publishes a result. The task ends once the records are compared: the centre's history has a job of its own, and
// its failure must not have every record read again.
func (s *Service) endAttempt(a *attempt, compared bool, report *nodepb.RecoveryReport, err error) error {
	j := &s.job
	j.mu.Lock()
	defer j.mu.Unlock()
	defer close(a.done)
	if j.attempt != a {
		a.err = errSuperseded
		return nil
	}

	if a.report, a.err = report, err; err != nil {
		j.attempt = nil
	}
	s.noteEnd(report, err)
	if !compared {
		return err
	}

	ended := *j.task
	ended.Ended, j.task = true, &ended
	return errors.Join(err, s.taskFile().Save(ended))
}
