package rollback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
)

// Action is the audit log's action for what the node does by itself after a rollback.
const Action = "rollback"

// Config is what a [Service] works with.
type Config struct {
	Centre    string
	ServerID  string
	Log       *slog.Logger
	Alarms    *alarm.Board
	Store     *Store
	Accounts  *account.Store
	Logbook   *logbook.Book
	Oversight *oversight.Oversight
	Ledger    *ledger.Ledger
	Pipeline  *ingest.Pipeline

	Quarantine *intake.Quarantine
	Witnessing *witnessing.Service

	Members  func() (serverIDs []string, err error)
	Digest   func(kind, id string) string // of an object, for the audit log
	ReadCopy func(ctx context.Context, holder, serverID string, after, last uint64, f func(lines []byte) error) error
}

// Service examines, reports and releases a rollback. It is safe for concurrent use.
type Service struct{ cfg Config }

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service { return &Service{c} }

// Job finds out what a rollback has lost, for as long as the node is restricted.
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "rollback", Every: time.Second, Restless: true, Retry: job.Backoff{First: 2 * time.Second, Max: time.Minute},
		Failure: job.Log(slog.LevelInfo, "what the rollback has lost is not fully known"), Run: job.Plain(s.examine),
	}
}

// copyTimeout bounds reading one copy of the audit log.
const copyTimeout = 5 * time.Minute

func (s *Service) examine(ctx context.Context) error {
	r, restricted := s.cfg.Store.Current()
	if !restricted {
		return nil
	}
	s.dropRepairAlarms(r)
	if r.Lost.Complete || r.Head.Entries == 0 {
		return nil
	}
	if err := s.cfg.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if err := s.cfg.Pipeline.AdoptRegistered(); err != nil {
		s.cfg.Log.Warn("submissions that were registered before the rollback still wait here", "err", err) // the release tries again
	}
	members, err := s.cfg.Members()
	if err != nil {
		return err
	}
	failures := []error{errors.New("no copy of the audit log reaches the registered head")}
	own := func(after, last uint64, f func([]byte) error) error {
		return logbook.Read(s.cfg.Logbook.Dir(), after, last, f)
	}
	for _, holder := range vouch.Holders(s.cfg.ServerID, members) {
		lost, err := r.Compare(s.cfg.ServerID, own, func(after, last uint64, f func([]byte) error) error {
			ctx, cancel := context.WithTimeout(ctx, copyTimeout)
			defer cancel()
			return s.cfg.ReadCopy(ctx, holder, s.cfg.ServerID, after, last, f)
		})
		switch {
		case err != nil: // also from an earlier build, which gives no centre the copy of its own log
			failures = append(failures, fmt.Errorf("copy at %s: %w", holder, err))
		case lost.Complete: // only a verified copy may suspend anybody
			if err := s.suspendAgain(lost.Suspended()); err != nil {
				return err
			}
			return s.cfg.Store.SetLost(r.ID, lost)
		case lost.Through > r.Lost.Through:
			r.Lost, failures = lost, append(failures, s.cfg.Store.SetLost(r.ID, lost))
		}
	}
	return errors.Join(failures...)
}

// dropRepairAlarms removes the alarms about files that were fetched back from the holders after a rollback. They would blame the disk, and
// they stay in the node's log. Fetching begins shortly before the rollback is detected.
func (s *Service) dropRepairAlarms(r State) {
	for _, a := range s.cfg.Alarms.Incidents() {
		if a.Cause == alarm.Refetched && a.Since.After(r.Detected.Add(-time.Minute)) {
			s.cfg.Alarms.Acknowledge(a.ID())
		}
	}
}

// suspendAgain repeats the suspensions that a rollback has undone.
func (s *Service) suspendAgain(names []string) error {
	for _, name := range names {
		if a, _ := s.cfg.Accounts.Get(name); !a.Active() {
			continue
		}
		e := logbook.Entry{Action: Action, Outcome: logbook.Done, Reason: "SUSPENDED", Object: name, Before: s.cfg.Digest(oversight.Account, name)}
		if err := s.cfg.Accounts.Suspend(name); errors.Is(err, account.ErrConflict) { // the only auditor that this directory knows
			e.Outcome, e.Reason = logbook.Failed, rpc.ReasonOf(err)
		} else if err != nil {
			return err
		}
		e.After = s.cfg.Digest(oversight.Account, name)
		if err := s.cfg.Oversight.Note(e); err != nil {
			return err
		}
	}
	return nil
}

// lostReceipts returns the receipts whose submissions are still missing, at most limit.
func (s *Service) lostReceipts(r State, limit int) (missing []logbook.Entry) {
	for _, e := range r.Lost.Receipts {
		if len(missing) == limit {
			break
		}
		if id, err := call.ParseID(e.Object); err == nil && !s.cfg.Pipeline.Has(id) {
			missing = append(missing, e)
		}
	}
	return missing
}

// Alarms returns the text of the one alarm about a rollback, or none.
func (s *Service) Alarms() []error {
	const named = 10
	r, restricted := s.cfg.Store.Current()
	if !restricted {
		return nil
	}
	var what error = message.New("rollback.detected", "rollback", r.ID)
	var receipts []string
	for _, e := range s.lostReceipts(r, named) {
		receipts = append(receipts, e.Object+" of "+e.Actor)
	}
	if len(receipts) > 0 {
		what = fmt.Errorf("%w; %w", what, message.New("rollback.receipts_lost", "list", strings.Join(receipts, ", ")))
	}
	if !r.Lost.Complete {
		what = fmt.Errorf("%w; %w", what, message.New("rollback.audit_log_incomplete"))
	}
	return []error{what}
}

// maxLostEntries keeps each list of a reply within a message. The state file has all entries.
const maxLostEntries = 5000

func (s *Service) view(r State) *nodepb.RollbackReply {
	view := func(entries []logbook.Entry) (all []*nodepb.LostEntry) {
		for _, e := range entries[:min(len(entries), maxLostEntries)] {
			all = append(all, &nodepb.LostEntry{Number: e.Number, AtMillis: call.MillisOf(e.Time()), Actor: e.Actor, Action: access.Short(e.Action), Object: e.Object})
		}
		return all
	}
	return &nodepb.RollbackReply{
		Id: r.ID, DetectedAtMillis: call.MillisOf(r.Detected), Complete: r.Lost.Complete,
		Receipts: view(s.lostReceipts(r, maxLostEntries)), Changes: view(r.Lost.Changes),
	}
}

// Server answers the calls of the Rollbacks service.
type Server struct {
	nodepb.UnimplementedRollbacksServer
	*Service
}

// Show implements [nodepb.RollbacksServer].
func (s Server) Show(ctx context.Context, _ *nodepb.RollbackRequest) (_ *nodepb.RollbackReply, err error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	state, _ := s.cfg.Store.Current()
	reply := s.view(state)
	if w := s.cfg.Witnessing; w.Stopped() == nil {
		reply.Unconfirmed, reply.Diverged = w.Unconfirmed(), w.Diverged()
		reply.Unwitnessed, reply.SeenLaterBy = w.Unwitnessed()
		reply.AbsentSinceMillis = w.AbsentSince()
		reply.ContradictedByPaper = w.ContradictedByPaper()
	}
	reply.PutBack, err = s.putBackView(ctx)
	return reply, err
}

// Preconditions returns the checks of the methods that need two officers.
func (s *Service) Preconditions() call.Checks {
	return call.Checks{nodepb.Rollbacks_Release_FullMethodName: call.CheckOf(func(_ context.Context, req *nodepb.ReleaseNodeRequest) error {
		_, err := s.cfg.Store.Check(req.GetRollback())
		return err
	})}
}

// Release implements [nodepb.RollbacksServer].
func (s Server) Release(ctx context.Context, req *nodepb.ReleaseNodeRequest) (*nodepb.RollbackReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	state, err := s.cfg.Store.Check(req.GetRollback())
	if err != nil {
		return nil, err
	}
	if err := s.cfg.Pipeline.AdoptRegistered(); err != nil { // else an officer could refuse what is registered
		return nil, err
	}
	if err := s.noteGap(state); err != nil {
		return nil, err
	}
	if err := s.cfg.Store.Release(state.ID); err != nil {
		return nil, err
	}
	s.cfg.Witnessing.DropQuestion() // the gap asks it
	s.dropRepairAlarms(state)
	s.cfg.Pipeline.Poke()
	return s.view(state), nil
}

// noteGap asks for the decisions since the copy was taken. Those without a quorum were only on the disk.
func (s *Service) noteGap(r State) error {
	own, err := s.cfg.Ledger.State().MemberByServerID(s.cfg.ServerID)
	if err != nil {
		return err
	}

	now := time.Now().UnixMilli()
	gap := ledger.Gap{Cause: fmt.Sprint("release ", now), SinceMillis: own.GetEnrolledAtMillis(), UntilMillis: now}
	if r.Shared > 0 {
		// An unreadable entry only leaves the gap longer.
		_ = logbook.Read(s.cfg.Logbook.Dir(), r.Shared-1, r.Shared, func(line []byte) error {
			e, err := logbook.Parse(bytes.TrimSuffix(line, []byte("\n")))
			if err == nil {
				gap.SinceMillis = e.Time().UnixMilli()
			}
			return err
		})
	}
	return s.cfg.Ledger.Gaps().Note(gap)
}
