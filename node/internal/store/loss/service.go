// Package loss registers which files and records of this centre no centre has, and which of them are back: see docs/design/loss.md.
//
// It fetches and writes files, and deletes only those that bring destroyed content back. Every step can be repeated: what it wrote and did
// not register is written again.
package loss

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

const (
	searchEvery  = time.Hour        // lost files are asked for again
	silencePause = 30 * time.Second // until a holder that did not answer is asked again

	// maxRounds bounds the commands of one call. A repository has about 25,000 files, and a command names maxFiles.
	maxRounds = 64
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	ServerID     string
	Log          *slog.Logger
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Documents    *filestore.Documents
	Repositories *storage.Repositories
	Holdings     *storage.Holdings
	Storage      *storage.Service
}

// Service registers this centre's losses. It is safe for concurrent use.
type Service struct {
	c            Config
	keylessNoted atomic.Bool // see [Service.noteKeyless]

	working   sync.Mutex            // guards exhausted; held while a repository is looked at
	exhausted map[string]exhaustion // by withheld file

	mu      sync.Mutex          // guards the rest, for an instant
	silent  map[string][]string // by repository: codes of the holders that its loss waits for
	unasked map[string]bool     // repositories of which a holder that did not answer may have a lost file
}

// New returns the service.
func New(c Config) *Service {
	return &Service{c: c, exhausted: map[string]exhaustion{}, silent: map[string][]string{}, unasked: map[string]bool{}}
}

// Jobs returns the background job of the service.
func (s *Service) Jobs() []job.Job {
	return []job.Job{{
		Name: "losses", Delay: time.Second, Every: searchEvery, Retry: job.Backoff{First: 2 * time.Second, Max: time.Minute},
		Version: func() uint64 { return s.c.Repositories.DamageVersion() + s.c.Losses.Version() },
		Failure: job.Warn("a loss is not registered yet"),
		Run: func(ctx context.Context) (time.Duration, error) {
			if err := s.RegisterAll(ctx); ledger.Unavailable(err) { // as after a crash: it does not say that anything is lost
				return 0, job.Handled(err)
			} else if err != nil {
				return 0, err
			}

			s.mu.Lock()
			defer s.mu.Unlock()
			if len(s.unasked) > 0 {
				return silencePause, nil
			}
			return 0, nil
		},
	}}
}

// RegisterAll calls [Service.Register] for each repository with damage or a loss. During a recovery it does nothing.
func (s *Service) RegisterAll(ctx context.Context) error {
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering {
		return err
	}
	if err := s.noteKeyless(ctx); err != nil {
		return err
	}
	ids, err := s.affected()
	if err != nil {
		return err
	}

	var failed []error
	for _, id := range ids {
		err := s.Register(ctx, id)
		if err == nil {
			err = s.rescueStranded(ctx, id)
		}
		failed = append(failed, err)
	}
	return errors.Join(failed...)
}

// affected returns the repositories that are closed, have known damage or a lost record, or were waited for.
func (s *Service) affected() ([]string, error) {
	records, err := s.c.Losses.Records()
	if err != nil {
		return nil, err
	}
	repositories, err := s.c.Ledger.State().Repositories(s.c.Node.Centre)
	if err != nil {
		return nil, err
	}

	var ids []string
	for _, r := range repositories {
		id := r.GetId()
		why, errClosed := s.c.Repositories.Closed(id)
		damaged, errDamage := s.c.Repositories.Damaged(id)
		if err := errors.Join(errClosed, errDamage); err != nil {
			return nil, err
		}
		if why != "" || damaged || slices.ContainsFunc(records, func(rec *registrypb.Record) bool { return rec.GetRepository() == id }) {
			ids = append(ids, id)
		} else {
			s.note(id, nil)
		}
	}
	return ids, nil
}

// Register fetches what a repository of this centre lacks, and registers what no centre has and what is back. The error matches
// [rpc.ErrAway] while a holder does not answer.
func (s *Service) Register(ctx context.Context, id string) (err error) {
	s.working.Lock()
	defer s.working.Unlock()

	var silent []string
	for range maxRounds {
		r := &round{Config: s.c, id: id, waitedFor: s.silentHolders(), exhausted: s.exhausted}
		more, failure := r.run(ctx)
		s.noteUnasked(id, r.unasked)
		if silent, err = r.silent, failure; err != nil || !more {
			break
		}
	}

	if err != nil {
		err = message.New("about.repository", "repository", id).Wrap(err)
	}
	s.note(id, silent)
	return err
}

func (s *Service) noteUnasked(id string, unasked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if delete(s.unasked, id); unasked {
		s.unasked[id] = true
	}
}

func (s *Service) note(id string, silent []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.silent, id)
	if len(silent) > 0 {
		s.silent[id] = silent
	}
}

// silentHolders returns the codes of the holders that some loss waits for, ascending.
func (s *Service) silentHolders() (codes []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, some := range s.silent {
		codes = append(codes, some...)
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

func errSilent(codes []string) error {
	return message.New("data_loss.silent", "centres", strings.Join(codes, ", ")).Wrap(rpc.ErrAway)
}
