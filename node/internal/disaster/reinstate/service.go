// Package reinstate brings back what a lost centre had beside its records, from a sealed profile that every centre keeps in the registry.
// Submission history, the last conversion run, imports, the audit log with its people's names, the location and what officers have
// restricted return by themselves. Other settings, officers and the auto-approval policy return as proposals.
package reinstate

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	ServerID     string
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Accounts     *account.Store
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Volumes      *volumes.Service
	Pipeline     *ingest.Pipeline
	Ingest       *ingest.Service
	Remains      *remains.Service
	Conversion   *conversion.Service
	Imports      *importer.Service
	Settings     *settings.Server
	Decisions    map[datadir.Store]Decision

	Restricted func() bool // after a rollback
	SignPolicy func(approval.Policy) error
	Audit      func(logbook.Entry) error
	ReadCopy   func(ctx context.Context, holder, serverID string, after, last uint64, f func(lines []byte) error) error

	ReportedNames func(code string) []*nodepb.FormerName // by a centre below this one
}

// Service keeps the profile current, and does the last part of a recovery. It is safe for concurrent use.
type Service struct {
	c        Config
	programs []proposal // in use since the start

	firstEnrolment atomic.Bool // this node is known to replace none

	restoring   sync.Mutex // held while history and audit logs come back
	restricting sync.Mutex // held while restrictions come back
	deciding    sync.Mutex // held while proposals are carried out

	publishing chan struct{} // has an element while the profile is compared and registered; guards the next three
	published  []byte
	last       profile
	runAt      time.Time // when last got its conversion run

	recalling sync.Mutex // guards recalled
	recalled  []byte     // the sealed profile whose volumes were last compared

	naming  sync.Mutex        // guards rosters
	rosters map[uint64]roster // by serial; the profile of a lost enrolment no longer changes

	mu    sync.Mutex // guards state, held while it is saved
	state state
}

// state is what has come back. Without its file the work is repeated. Its slices are replaced, never written to.
type state struct {
	RecoveredAt  time.Time       `json:"recovered_at,omitzero"`
	ProfileFound bool            `json:"profile_found,omitempty"`
	Proposals    []proposal      `json:"proposals,omitempty"`
	Logs         []earlierLog    `json:"logs,omitempty"`
	Receipts     []logbook.Entry `json:"receipts,omitempty"`   // that were lost
	Restricted   []datadir.Store `json:"restricted,omitempty"` // whose restrictions are back
}

// Open returns the service. Nothing runs before its jobs are started.
func Open(c Config) (*Service, error) {
	s := &Service{c: c, programs: programsOf(c.Node), publishing: make(chan struct{}, 1), rosters: map[uint64]roster{}}

	var err error
	if s.state, err = s.stateFile().Load(); err != nil {
		return nil, err
	}
	s.holdSettings(s.state.Proposals)
	c.Volumes.RecallWith(s.recallVolumes)
	return s, s.repairDecisions()
}

func (s *Service) stateFile() datadir.WatchedFile[state] {
	return datadir.WatchedFile[state]{Path: datadir.Proposals.Path(s.c.Node), Incidents: s.c.Incidents, Effect: message.New("store.from_profile")}
}

// Jobs returns the background jobs of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{{
		Name: "recovery-profile", Delay: 5 * time.Second, Every: 5 * time.Second, Run: job.Plain(s.publish),
		Retry: job.Backoff{First: 5 * time.Second, Max: time.Minute}, Failure: job.Log(slog.LevelInfo, "the profile for a recovery is not current"),
	}, {
		Name: "recovery-restrictions", Every: time.Second, When: s.awaitsHistory,
		Run:   job.Plain(func(context.Context) error { return s.restrictEarly() }),
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Warn("restrictions of the lost node do not hold yet"),
	}, {
		Name: "recovery-history", Run: s.resume,
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Log(slog.LevelInfo, "the history of earlier nodes is not checked yet"),
	}}
}

func (s *Service) current() state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *Service) update(change func(*state)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.state
	change(&next)
	err := s.stateFile().Save(next)
	if err == nil {
		s.state = next
	}
	return err
}

// earlier returns the lost enrolments of this centre, oldest first.
func (s *Service) earlier() ([]*registrypb.Member, error) {
	all, err := s.c.Ledger.State().AllMembers()
	return slices.DeleteFunc(all, func(m *registrypb.Member) bool {
		return m.GetCode() != s.c.Node.Centre || registry.MemberID(m) == s.c.ServerID
	}), err
}

// resume finishes what a kill has interrupted, and asks again for audit logs whose holders were away.
func (s *Service) resume(ctx context.Context) (time.Duration, error) {
	if _, err := s.c.Ledger.State().MemberByServerID(s.c.ServerID); err != nil {
		return 2 * time.Second, nil // the replica has not reached this enrolment
	}
	if earlier, err := s.earlier(); err != nil || len(earlier) == 0 {
		return 0, err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return 0, err
	}
	if recovering, err := s.c.Repositories.Recovering(); recovering || err != nil {
		return time.Minute, err
	}
	if err := s.restore(ctx, false); err != nil {
		return 0, err
	}
	if st := s.current(); slices.ContainsFunc(st.Logs, func(l earlierLog) bool { return l.Entries < l.Registered }) {
		return min(max(time.Since(st.RecoveredAt), time.Minute), 24*time.Hour), nil
	}
	return 0, nil
}

// Restore is the last step of a recovery. It may be repeated, and does not fail for a holder of the audit log that is away.
func (s *Service) Restore(ctx context.Context) error { return s.restore(ctx, true) }

func (s *Service) restore(ctx context.Context, newKeys bool) error {
	s.restoring.Lock()
	defer s.restoring.Unlock()
	earlier, err := s.earlier()
	if err != nil || len(earlier) == 0 {
		return err
	}
	if s.current().RecoveredAt.IsZero() {
		if err := s.c.Ledger.Gaps().NoteReplacement(); err != nil {
			return err
		}
	}
	if newKeys || s.current().RecoveredAt.IsZero() {
		if err := s.c.Ingest.RestoreHistory(ctx); err != nil {
			return err
		}
		if err := s.importProfile(earlier[len(earlier)-1]); err != nil {
			return err
		}
	}
	if err := s.restoreLogs(ctx, earlier); err != nil {
		return err
	}
	return s.c.Remains.EraseRestored()
}
