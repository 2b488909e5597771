package setup

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/superior"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Network      *nodepb.EnrolReply
	Credential   *identity.Current
	Accounts     *account.Store
	Ledger       *ledger.Ledger
	Repositories *storage.Repositories
	Cluster      *cluster.Service
	Offsite      *offsite.Service
	Info         *recordinfo.Reader
	Units        *units.Service
	Offline      *offline.Service
	Recovery     *recovery.Service
	Reinstate    *reinstate.Service
	Superior     *superior.Service
	Shares       replacement.Shares // that the form of a recovery has taken; cleared once they are presented

	Audit    func(logbook.Entry) error
	Rename   func(context.Context, *nodepb.InstitutionNames) error
	Notifies func() bool // somebody is told of alarms
}

// Service finishes a set-up on the running node. It is safe for concurrent use.
type Service struct {
	c       Config
	gate    *gate
	failure atomic.Pointer[string]             // of the job's last attempt
	offered atomic.Pointer[nodepb.SharesReply] // with the superior's officers

	issuing sync.Mutex // held while links are made, so that two open pages do not replace each other's

	mu       sync.Mutex // guards progress, and is held while it is written
	progress *progress  // nil when no set-up is under way; replaced, never changed
}

// action is that of set-up's entries in the audit log, and the account under which it changes the registry.
const action = "setup"

// Open continues the set-up that the data directory holds, if any, and makes the accounts that are missing.
func Open(c Config) (*Service, error) {
	p, err := loadProgress(c.Node)
	if err != nil {
		return nil, err
	}
	s := &Service{c: c, gate: newGate(filepath.Dir(c.Node.File())), progress: p}
	if err := s.splitAgainIfLost(); err != nil {
		return nil, err
	}
	return s, s.issueLinks()
}

// Staffed reports whether a centre got its officers from the set-up pages, and so needs no initial accounts.
func Staffed(accounts *account.Store) bool {
	return slices.ContainsFunc(accounts.List(), func(a account.Account) bool { return a.FromSetup })
}

// LinkPath returns where the web port serves an enrolment link.
func LinkPath(secret string) string { return "/console/enrol/" + secret }

func (s *Service) current() *progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.progress
}

var errFinished = fmt.Errorf("no set-up is under way: %w", rpc.ErrNotFound)

// change has f change a copy of the progress, which counts once it is on disk.
func (s *Service) change(f func(*progress)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.progress == nil {
		return errFinished
	}
	next := *s.progress
	next.Officers = slices.Clone(next.Officers)
	f(&next)
	if err := progressFile(s.c.Node).Save(next); err != nil {
		return err
	}
	s.progress = &next
	return nil
}

func (s *Service) note(reason, object string) error {
	return s.c.Audit(logbook.Entry{Action: action, Outcome: logbook.Done, Reason: reason, Object: object})
}

// issueLinks gives a working link to each officer who has never enrolled: a first one, or one in place of an expired one.
func (s *Service) issueLinks() error {
	s.issuing.Lock()
	defer s.issuing.Unlock()

	p := s.current()
	if p == nil {
		return nil
	}
	for _, o := range p.Officers {
		if !s.c.Accounts.NeedsFirstLink(o.Account, time.Now()) {
			continue
		}

		a, exists := s.c.Accounts.Get(o.Account)
		secret := account.NewLinkSecret()
		err := s.change(func(p *progress) { p.officer(o.Account).Link = secret })
		if err == nil {
			err = s.note("LINK", o.Account)
		}
		if err == nil { // so that the officer can sign in on the command line too
			err = rpc.Target{CredentialDir: datadir.CredentialsDir(s.c.Node), Name: o.Account}.Pin(s.c.Node.Centre, s.c.Credential.Load().CA.Raw)
		}
		if exists { // its roles may have been changed since
			o.Role, o.Further = a.Role, a.Further
		} else if err == nil && o.Further != 0 {
			err = s.c.Accounts.SetStaffing(account.Small)
		}
		if err == nil {
			first := account.Assignment{Name: o.Account, Role: o.Role, Further: o.Further, FullName: o.FullName, Replace: true}
			err = s.c.Accounts.AssignFirst(first, secret, time.Now())
		}
		if err != nil {
			return fmt.Errorf("account %s: %w", o.Account, err)
		}
	}
	return nil
}

// acting returns a context in which set-up is the caller.
func (s *Service) acting(ctx context.Context) context.Context {
	subject := s.c.Cluster.AccountSubject(registry.MemberID(s.c.Network.GetMember()), action, identity.Registrar)
	return rpc.WithCaller(ctx, identity.Peer{Subject: subject, Verified: true})
}

// Job takes the steps that need the registry.
func (s *Service) Job() job.Job {
	if s.current() == nil {
		return job.Job{}
	}
	return job.Loop("setup", func(ctx context.Context) {
		ctx = s.acting(ctx)
		for ctx.Err() == nil {
			wait, err := s.advance(ctx)
			s.failure.Store(nil)
			if err != nil && ctx.Err() == nil {
				s.c.Log.Warn("set-up will try again", "err", err)
				s.failure.Store(new(err.Error()))
			}
			if wait == 0 && err == nil {
				return
			}
			job.Sleep(ctx, max(wait, soon))
		}
	})
}

const (
	soon          = 500 * time.Millisecond
	afterFailure  = 2 * time.Second
	afterRecovery = 20 * time.Second // that failed: each beginning is in the audit log
)

// advance takes the steps that are left. It returns how long to wait before the next call, or 0 when all are done.
func (s *Service) advance(ctx context.Context) (time.Duration, error) {
	p := s.current()
	if p == nil {
		return 0, nil
	}
	if p.Escrowed { // until the sheet is confirmed, it may have to split again
		return soon, s.splitAgainIfLost()
	}
	if !p.Examined {
		return soon, s.examine(ctx)
	}
	if p.recovering() {
		if err := s.recoverCentre(ctx); err != nil {
			return afterRecovery, err
		}
		return soon, nil
	}
	if len(p.Officers) == 0 {
		return soon, nil
	}
	s.restoreNames(ctx, p)
	if err := s.registerArchive(ctx, p.Archive); err != nil {
		return afterFailure, fmt.Errorf("register the archive as a unit: %w", err)
	}
	if p.choosing() {
		return afterFailure, s.askSuperior(ctx)
	}
	if err := s.escrow(ctx, p); err != nil {
		return afterFailure, fmt.Errorf("escrow: %w", err)
	}
	return soon, nil
}

// examine asks the registry whether this centre was lost, whichever way was chosen in the form.
func (s *Service) examine(ctx context.Context) error {
	if err := s.c.Ledger.AwaitFounded(ctx); err != nil {
		return err
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	lost, err := s.c.Repositories.Recovering()
	if err != nil {
		return err
	}

	if err := s.c.Ledger.Gaps().NoteReplacement(); err != nil {
		return err
	}

	// Before the officers are asked for: the old keys open their accounts and roles.
	var refusal string
	if given := s.c.Shares.Of(s.c.Network.GetNetwork(), s.c.Node.Centre); lost && len(given) > 0 {
		if err := s.c.Recovery.PresentFromSetup(given); err != nil {
			refusal = err.Error()
		}
	}
	clear(s.c.Shares)

	return s.change(func(p *progress) { p.Examined, p.Lost, p.SharesRefused = true, lost, refusal })
}

// mostDetails bounds the problems of a recovery that the page lists.
const mostDetails = 50

// recoverCentre begins the recovery once enough officers have presented their shares, and follows it.
func (s *Service) recoverCentre(ctx context.Context) error {
	secret, errShares := s.c.Recovery.PresentedSecret()
	begun, last, media := s.c.Recovery.Begun(), s.c.Offsite.RecoveryProgress(), s.current().Media

	switch {
	case begun && errShares != nil:
		return s.c.Recovery.Follow(ctx, recovery.Unobserved, s.noteRecovered)
	case !begun && last.GetPhase() == "done": // the operator has taken the report, perhaps after giving up a holder
		return s.change(func(p *progress) { p.Recovered = &recovered{Problems: last.GetLost()} })
	case !begun && media.Used():
		return s.recoverFromSet(ctx, media)
	case errors.Is(errShares, identity.ErrTooFewShares):
		return nil
	case errShares != nil:
		return errShares
	}
	return s.recoverWith(ctx, &secret)
}

// recoverWith begins the recovery and follows it. secret is nil if the keys are back already.
func (s *Service) recoverWith(ctx context.Context, secret *identity.Secret) error {
	if err := s.note("RECOVER", s.c.Node.Centre); err != nil {
		return err
	}
	if err := s.c.Recovery.Begin(ctx, secret, nil, recovery.Unobserved); err != nil {
		return err
	}
	return s.c.Recovery.Follow(ctx, recovery.Unobserved, s.noteRecovered)
}

func (s *Service) noteRecovered(report *nodepb.RecoveryReport) error {
	s.c.Recovery.ForgetShares() // any that were presented meanwhile
	problems := slices.Concat(report.GetLost(), report.GetMismatches())
	return s.change(func(p *progress) {
		p.Recovered = &recovered{report.GetRecords(), report.GetFiles(), uint64(len(problems)), problems[:min(len(problems), mostDetails)]}
	})
}

// archiveUnit is the short name of the unit as which the archive submits its own holdings.
const archiveUnit = recordinfo.ArchiveUnit

// registerArchive enters that unit, unless it is there. It gets no key here: a registrar enrols its first browser, as for any unit.
func (s *Service) registerArchive(ctx context.Context, name string) error {
	id := s.c.Node.Centre + "/" + archiveUnit
	if _, err := s.c.Ledger.State().Unit(id); !errors.Is(err, registry.ErrNotFound) {
		return err
	} else if name == "" { // the recovery sheet asks for it
		return nil
	}
	if err := s.note("UNIT", id); err != nil {
		return err
	}
	return s.c.Units.NameArchive(ctx, name)
}

// complete reports whether only the recovery sheet is left. An officer whose account was closed is not waited for.
func (s *Service) complete(p *progress) bool {
	shares, err := s.c.Recovery.Shares()
	waits := func(holder string) bool {
		a, _ := s.c.Accounts.Get(holder)
		return holder != recovery.Envelope && !a.Closed && s.shareState(p, holder) == "ready"
	}
	return err == nil && p.Escrowed && recovery.Held(shares.GetCentre()) && !slices.ContainsFunc(p.holders(), waits) && !s.sharesLost(p)
}

// finish ends the set-up, and with it the node's copy of the shares.
func (s *Service) finish() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.progress == nil || !s.complete(s.progress) {
		return fmt.Errorf("not every officer has saved a share: %w", rpc.ErrState)
	}
	if err := s.note("CONFIRMED", s.c.Node.Centre); err != nil {
		return err
	}
	if err := s.c.Recovery.DropShares(time.Now()); err != nil {
		return err
	}
	if err := os.Remove(progressFile(s.c.Node).Path); err != nil {
		return err
	}
	s.progress = nil
	return errors.Join(durable.SyncDir(s.c.Node.DataDir), s.gate.remove())
}
