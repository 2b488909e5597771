// Package search fills the item index in the background and answers searches from it. It decides what each caller may find, and
// withholds the items in whose scans it finds a secrecy mark.
package search

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Centre       string
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Peers        *rpc.Peers
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Lists        *itemlist.Lists
	Index        *itemindex.Index
	Pages        *scantext.Store
	Backups      *scantext.Backups

	// Text and Recognise are [render.Renderer.Extract] and [render.Renderer.Recognise]. Without OCR the second is nil.
	Text      func(ctx context.Context, name string, content io.ReaderAt, size int64, known []render.Scan, part render.Part) (render.Extract, error)
	Recognise func(ctx context.Context, name string, content io.ReaderAt, size int64, known []render.Scan, part render.Part, pages render.PageSink) error
	Readers   int  // calls of Recognise that run at once
	Rereads   bool // Recognise is better than Tesseract, and reads its pages again

	// Busy reports whether deliveries, off-site copies or restores are under way.
	Busy func() bool
}

// Service indexes and searches the items of a centre. It is safe for concurrent use.
type Service struct {
	cfg Config

	blocks     registry.Memo[[]*registrypb.Purge] // that have not ended
	appraisals registry.Memo[bool]                // the index has followed them

	listFailures map[uint64]int // by record; only the job for lists uses it
	lastAdded    atomic.Int64   // when a list was last indexed, in Unix milliseconds

	lastOrders map[string]uint64 // by repository; only the job that drops text uses it

	listsYield, textYield, scansYield yielding
	lastAwaited                       atomic.Int64 // when a search last waited for the index, in Unix milliseconds
	scanPages, scanMillis             atomic.Int64 // what OCR has read since the start, and in what time
	reading                           atomic.Bool  // OCR has more to read
	preferred                         chan itemKey // what people have opened or asked for
	claims                            pageClaims

	events   ledger.SignedEvents[markEvent]
	settling sync.Mutex // held while the index's questions are brought up to date

	volumesSettled atomic.Bool // see settleVolumes
	importsAdded   atomic.Bool // since no list last waited
	changing       sync.Mutex  // held while the settings of OCR are changed

	sharingChanges atomic.Int64 // how often an item that shares a file was withheld or cleared
}

// New returns the service. Nothing is indexed before its jobs are started.
func New(c Config) *Service {
	events := ledger.SignedEvents[markEvent]{Outbox: c.Outbox, Keys: c.Keys, Kind: life.MarkReviewed, Domain: "dengbei/mark/v1"}
	return &Service{cfg: c, events: events, listFailures: map[uint64]int{}, lastOrders: map[string]uint64{}, preferred: make(chan itemKey, maxPreferred)}
}

// IndexOptions lets an index follow a centre's registry.
func IndexOptions(cfg config.Config, l *ledger.Ledger, damaged func(error)) itemindex.Options {
	return itemindex.Options{
		Centre: cfg.Centre, Extraction: fmt.Sprint("OCR ", cfg.Viewer.Tesseract != ""), Damaged: damaged,
		Log:       func() itemindex.Log { return l.State() },
		TakenOver: func() []string { return l.State().Kept(cfg.Centre)[1:] },
		UnitName:  func(unit string) string { return unitName(l, unit) },
	}
}

func unitName(l *ledger.Ledger, unit string) string {
	u, _ := l.State().Unit(unit) // a unit that cannot be looked up has no name
	return u.GetName()
}

// Jobs returns the background jobs of the service. Lists, text and scans have one each, so that none waits behind the next.
func (s *Service) Jobs() []job.Job {
	retry := job.Backoff{First: time.Second, Max: time.Minute}
	return []job.Job{
		{
			Name: "item-index", Every: 2 * time.Second, Pause: 100 * time.Millisecond, Retry: retry,
			Changed: func() <-chan struct{} { return s.cfg.Ledger.State().Changed() },
			Run:     job.Batches(s.IndexLists), Failure: job.Log(slog.LevelError, "items are not indexed"),
		},
		{
			Name: "item-text", Every: 2 * time.Second, Pause: 100 * time.Millisecond, Retry: retry, Changed: s.cfg.Index.Changed,
			Run: s.textJob, Failure: job.Log(slog.LevelError, "the text of items is not indexed"),
		},
		{
			Name: "item-scans", Every: 2 * time.Second, Retry: retry, When: func() bool { return s.cfg.Recognise != nil },
			Run: job.Batches(s.ReadScans), Failure: job.Warn("the text of scans is not read"),
		},
		{
			Name: "item-questions", Every: 5 * time.Second, Retry: retry,
			Run: job.Batches(s.RegisterQuestions), Failure: job.Warn("withheld items wait for the registry"),
		},
		s.backupJob(),
		s.dropTextJob(),
	}
}

// retryAt returns when something that has failed so often is tried again.
func retryAt(failures int) time.Time {
	return time.Now().Add(min(time.Second<<min(failures, 10), 10*time.Minute))
}

// knownAbsent is [storage.KnownAbsent] for the record at a position.
func (s *Service) knownAbsent(seq uint64, err error) bool {
	rec, _ := s.cfg.Ledger.State().RecordBySeq(seq) // then err is reported
	return storage.KnownAbsent(rec, err)
}

// Server answers the calls of the ItemSearch service.
type Server struct {
	*Service
	nodepb.UnimplementedItemSearchServer
}
