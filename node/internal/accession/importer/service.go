// Package importer registers the holdings that an archive already has (存量导入). It has plans made, runs them once two officers have
// approved, and takes officers' answers about items. docs/design/import.md gives the reasons.
//
// Only the registry says what is registered. No item is submitted before the index has caught up with it, and before every submission
// that an earlier attempt left in the quarantine is registered or gone. So an import may be killed at any instant, and its files may be
// lost or outdated.
package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/payload"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// Viewer draws a page of an item that officers are asked about.
type Viewer interface {
	PageOf(ctx context.Context, files *payload.Files, req *nodepb.ImportPageRequest, owner string, ordinal int) (*nodepb.FilePageReply, error)
}

// Config is what a [Service] works with.
type Config struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Accounts     *account.Store
	Ledger       *ledger.Ledger
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Records      *records.Service
	Search       *search.Service
	Units        *units.Service
	Ingest       *ingest.Service
	Exclusions   *exclusion.Service
	Viewer       Viewer
	Scans        *rescan.Service
	Correct      Corrector

	Restricted func() bool           // after a rollback
	FreeBytes  func() (int64, error) // for new submissions
	RoomBytes  func() (int64, error) // for this centre's repositories
	Audit      func(logbook.Entry) error
}

// Service keeps the imports of a centre. It is safe for concurrent use.
type Service struct {
	c         Config
	index     *index
	toPlan    chan struct{} // wakes the job that plans
	toRun     chan struct{}
	running   atomic.Pointer[task]
	answering sync.Mutex // held while an answer is checked and stored

	mu    sync.Mutex // guards tasks, held while one is added
	tasks map[string]*task
}

const importsDir, indexDir = "imports", "index"

// Open returns the service with the imports that the last process left. Nothing runs before its jobs are started.
func Open(c Config) (*Service, error) {
	s := &Service{c: c, index: newIndex(c), toPlan: make(chan struct{}, 1), toRun: make(chan struct{}, 1), tasks: map[string]*task{}}
	entries, err := os.ReadDir(c.Node.Path(importsDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list imports: %w", err)
	}
	for _, e := range entries {
		if e.IsDir() && validID.MatchString(e.Name()) {
			if err := s.load(e.Name()); err != nil {
				c.Incidents.Raise(alarm.Failure, message.New("imports.state_unreadable", "id", e.Name()), err)
			}
		}
	}
	return s, nil
}

// load opens one import. Without a state there is none: it was being added or discarded, or has to be entered again.
func (s *Service) load(id string) error {
	t := s.newTask(id)
	found, err := t.file().Load(&t.now.state)
	if !found && err == nil || errors.Is(err, durable.ErrDamaged) {
		return errors.Join(err, os.RemoveAll(t.dir))
	}
	if err != nil {
		return err
	}
	if !t.now.PlannedAt.IsZero() {
		if t.now.plan, err = importplan.Open(t.planPath()); err != nil {
			s.c.Log.Warn("the plan of an import is made again", "import", id, "err", err)
			t.now.plan, t.now.PlannedAt = nil, time.Time{}
		}
	}
	if a := &t.now.Approval; a.Plan != "" && a.OCR == nil { // this machine has run it so far
		a.OCR = new(s.c.Node.Viewer.Tesseract != "")
	}
	t.limiter.SetRate(t.now.Limits.GetBytesPerSecond())
	s.tasks[id] = t
	return nil
}

// Close closes the files, after the jobs have ended.
func (s *Service) Close() error {
	err := s.index.close()
	for _, t := range s.all() {
		err = errors.Join(err, t.closePlan())
	}
	return err
}

// Jobs returns the background jobs of the service. Each takes one import at a time.
func (s *Service) Jobs() []job.Job {
	retry := job.Backoff{First: time.Second, Max: 15 * time.Second}
	return []job.Job{{
		Name: "import-plans", Every: time.Minute, Changed: func() <-chan struct{} { return s.toPlan }, Retry: retry,
		Failure: job.Warn("the plan of an import waits"), Run: job.Plain(s.PlanAll),
	}, {
		Name: "import", Every: time.Minute, Changed: func() <-chan struct{} { return s.toRun }, Retry: retry,
		Failure: job.Warn("an import waits"), Run: job.Plain(s.RunAll),
	}}
}

// wake has both jobs look at the imports.
func (s *Service) wake() {
	for _, c := range []chan struct{}{s.toPlan, s.toRun} {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// all returns the imports, the oldest first.
func (s *Service) all() []*task {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.tasks), func(a, b *task) int {
		return cmp.Or(a.current().CreatedAt.Compare(b.current().CreatedAt), cmp.Compare(a.id, b.id))
	})
}

// maxImports bounds the open plans, and the profile for a recovery.
const maxImports = 100

// add stores a new import, unless one has its ID.
func (s *Service) add(st state) (*task, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.tasks[st.ID]; t != nil {
		return t, nil
	}
	if len(s.tasks) >= maxImports {
		return nil, message.New("imports.too_many", "n", fmt.Sprint(maxImports)).Wrap(rpc.ErrState)
	}
	t := s.newTask(st.ID)
	if err := t.update(func(next *state) { *next = st }); err != nil {
		return nil, err
	}
	s.tasks[st.ID] = t
	for _, dir := range []string{s.c.Node.Path(importsDir), s.c.Node.DataDir} { // which may be new too
		if err := durable.SyncDir(dir); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// catchUp returns once the index has every imported record that is registered, or could still be by an earlier attempt.
func (s *Service) catchUp(ctx context.Context) error {
	if recovering, err := s.c.Repositories.Recovering(); err != nil {
		return err
	} else if recovering || s.c.Restricted() {
		return message.New("imports.restricted").Wrap(rpc.ErrState)
	}
	for _, id := range s.c.Ingest.PendingImports() {
		if _, err := s.c.Ingest.AwaitImport(ctx, id); err != nil && !errors.Is(err, ingest.ErrImportAgain) {
			return message.New("imports.not_registered").Wrap(err)
		}
	}
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if err := errors.Join(s.c.Exclusions.CatchUp(ctx), s.excludeAll(ctx)); err != nil {
		return err
	}
	if err := s.index.catchUp(ctx); err != nil {
		return err
	}
	return s.index.addAliases(ctx)
}
