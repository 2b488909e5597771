package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/accession/series"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/tick"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
)

// inspectors is how many submissions are inspected at once.
const inspectors = 2

// maxInspectionWorkers bounds the memory of one inspection's decoders, and its connections to the virus scanner.
const maxInspectionWorkers = 4

// An inspection may take inspectionTime, and a second more for so many bytes: far longer than any that was not made to be slow.
const (
	InspectionTime       = time.Hour
	InspectionSecondSize = 5_000_000
)

// Pipeline takes the submissions of this centre from upload to registration: inspection, decision, snapshot, number. What
// a submission has reached is in the quarantine's durable state, so every step can be repeated after a crash.
type Pipeline struct {
	cfg        config.Config
	quarantine *series.Quarantine
	repos      *storage.Repositories
	ledger     *ledger.Ledger
	keys       *keyring.Keys
	docs       *filestore.Documents
	losses     *ledger.Losses
	log        *slog.Logger

	incidents  *incident.Reporter
	outbox     *ledger.Outbox
	files      *filelist.Lists
	lists      *itemlist.Lists
	exclusions *exclusion.Service
	leftovers  *leftover.Service
	amendments *amendment.Service
	continuity *continuity.Service
	restricted func() bool
	waits      func() error

	formats  atomic.Pointer[fournature.Formats] // loaded with the first inspection, dropped when there are none for a while
	lastUsed atomic.Int64                       // when, in milliseconds

	searches   searches
	suspicions sync.Map // by submission, the [suspect.Reason] of a waiting version

	wake chan struct{} // something may be ready for a next step

	InspectionTime time.Duration // the constant, or less in tests
	OCR            OCR           // nil if none is configured
	OCRTurn        time.Duration // ocrTurn, or 0 in tests for one scan
	Audit          func(logbook.Entry) error
	SpoolDir       string // for item lists on their way into a snapshot

	confirming sync.Mutex // held while a report gets an officer's word

	acceptingCases sync.Mutex // held from the search for repeated cases until the acceptance is stored

	useNewKeys func(context.Context) error

	registering sync.Mutex // held while submissions are backed up and registered, and while the centre's repositories are changed otherwise

	mu        sync.Mutex                      // guards the rest, held for an instant
	busy      map[digest.Digest]string        // what is worked at; its registrant if it is being inspected
	retries   map[digest.Digest]*retryState   // what keeps submissions from getting on
	left      map[digest.Digest]string        // inspected submissions and the policy that left them to an officer
	inherited map[digest.Digest]bool          // inspected before this start; true once known to need a recheck
	questions map[digest.Digest]openQuestions // of inspected submissions; see questionsOf
	changed   chan struct{}                   // closed and replaced when a submission's state changed

	// A class that failed stands back until then, so that it holds up no other; guarded by registering.
	backClasses map[string]time.Time
}

// retryState holds the last error of a submission and its next attempt. Other submissions pass it meanwhile.
type retryState struct {
	why *message.Message // for its registrant and for officers

	until   time.Time     // it lets others go first until then
	wait    time.Duration // 0 for what will pass by itself, such as a quorum that is away
	alone   bool          // it goes into a snapshot of its own, which shows whether it is what failed
	anew    bool          // the next snapshot stores all of it: what the repository has of it could not be read
	renewed bool          // that was tried
	undated bool          // it waits for an officer to confirm the date

	lastTurn time.Time // when its last turn at OCR ended
}

// How long a submission or class that failed lets others go first: longer each time, for a submission.
const (
	standBack        = 5 * time.Second
	longestStandBack = 10 * time.Minute
)

// PipelineConfig is what a pipeline works with.
type PipelineConfig struct {
	Node         config.Config
	Log          *slog.Logger
	Incidents    *incident.Reporter
	Keys         *keyring.Keys
	Ledger       *ledger.Ledger
	Outbox       *ledger.Outbox
	Losses       *ledger.Losses
	Repositories *storage.Repositories
	Documents    *filestore.Documents
	Files        *filelist.Lists
	Lists        *itemlist.Lists
	Exclusions   *exclusion.Service
	Leftovers    *leftover.Service // may be nil
	Amendments   *amendment.Service
	Continuity   *continuity.Service // may be nil
	Quarantine   *intake.Quarantine
	Restricted   func() bool  // reports that the auto-approval policy must not decide; nil: never
	Waits        func() error // says why nothing may be inspected for now; nil: never
	OCR          OCR          // used if the configuration names Tesseract
	Audit        func(logbook.Entry) error

	UseNewKeys func(context.Context) error // is called before a batch is encrypted; may be nil
}

// NewPipeline returns a pipeline that does nothing until its jobs run.
func NewPipeline(c PipelineConfig) *Pipeline {
	d := &Pipeline{
		cfg: c.Node, log: c.Log, incidents: c.Incidents, keys: c.Keys, ledger: c.Ledger, outbox: c.Outbox, losses: c.Losses,
		repos: c.Repositories, docs: c.Documents, files: c.Files, quarantine: series.NewQuarantine(c.Quarantine, c.Repositories), restricted: c.Restricted,
		wake: make(chan struct{}, 1), busy: map[digest.Digest]string{}, retries: map[digest.Digest]*retryState{}, left: map[digest.Digest]string{},
		changed: make(chan struct{}), InspectionTime: InspectionTime, SpoolDir: c.Node.Path(), backClasses: map[string]time.Time{},
		exclusions: c.Exclusions, amendments: c.Amendments, continuity: c.Continuity, waits: c.Waits, Audit: c.Audit, OCRTurn: ocrTurn,
		inherited: map[digest.Digest]bool{}, questions: map[digest.Digest]openQuestions{}, lists: c.Lists, useNewKeys: c.UseNewKeys,
		leftovers: c.Leftovers,
	}
	if c.Node.Viewer.Tesseract != "" {
		d.OCR = c.OCR
	}
	if c.Quarantine != nil {
		for _, s := range c.Quarantine.List(intake.Filter{Phases: inspectedPhases}) {
			d.inherited[s.ID] = false
		}
	}
	return d
}

// RetryNow ends the backoff of every submission and class.
func (d *Pipeline) RetryNow() {
	d.registering.Lock()
	defer d.registering.Unlock()
	clear(d.backClasses)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.retries {
		s.until = time.Time{}
	}
}

// formatsIdle is after how long without an inspection the signatures of formats, some hundred megabytes, are dropped.
const formatsIdle = 2 * time.Minute

// UseFormats returns the signatures of file formats, which stay loaded while they are used.
func (d *Pipeline) UseFormats() *fournature.Formats {
	d.lastUsed.Store(time.Now().UnixMilli())
	f := d.formats.Load()
	if f == nil {
		f = &fournature.Formats{}
		if !d.formats.CompareAndSwap(nil, f) {
			return d.UseFormats()
		}
	}
	return f
}

func (d *Pipeline) dropIdleFormats() {
	if d.formats.Load() != nil && time.Since(time.UnixMilli(d.lastUsed.Load())) > formatsIdle {
		d.formats.Store(nil)
		debug.FreeOSMemory()
	}
}

// Poke makes the pipeline look again.
func (d *Pipeline) Poke() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// announce wakes whoever waits for a submission's state.
func (d *Pipeline) announce() {
	d.mu.Lock()
	close(d.changed)
	d.changed = make(chan struct{})
	d.mu.Unlock()
	d.Poke()
}

// Changed returns a channel that is closed with the next change of any submission's state.
func (d *Pipeline) Changed() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changed
}

// SetState durably changes the state of a submission, and wakes whoever waits for it.
func (d *Pipeline) SetState(id digest.Digest, change func(*intake.State) error) error {
	var before intake.Phase
	var after *intake.State
	err := d.quarantine.SetState(id, func(s *intake.State) error {
		before, after, s.ChangedAt = s.Phase, s, time.Now().UTC()
		return change(s)
	})
	if err == nil {
		d.auditDecision(before, *after)
		d.noteError(id, nil)
		if after.Phase != intake.Inspected {
			d.suspicions.Delete(id)
		}
		d.mu.Lock()
		delete(d.left, id)
		delete(d.questions, id)
		d.mu.Unlock()
		d.announce()
	}
	return err
}

// noteError says why a submission is not getting on, or with nil that it is.
func (d *Pipeline) noteError(id digest.Digest, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		delete(d.retries, id)
		return
	}
	d.retryOf(id).note(err)
}

// retryOf returns the retry state of a submission, made if there is none. d.mu is held.
func (d *Pipeline) retryOf(id digest.Digest) *retryState {
	s := d.retries[id]
	if s == nil {
		s = &retryState{}
		d.retries[id] = s
	}
	return s
}

func (s *retryState) note(err error) {
	if filestore.IsFull(err) {
		err = fmt.Errorf("%w; %w", err, message.New("submission.free_space"))
	}
	s.why = message.Of(err)
}

// setBack lets a submission wait for another round, longer each time unless it waits for room, and says why where its
// registrant and the officers see it.
func (d *Pipeline) setBack(id digest.Digest, err error) {
	d.mu.Lock()
	s := d.retryOf(id)
	s.note(err)
	s.undated = errors.Is(err, registry.ErrDateUnconfirmed)
	passes := s.undated || filestore.IsFull(err) || errors.Is(err, rpc.ErrVolume) || errors.Is(err, rpc.ErrSigner)
	if s.wait = min(max(2*s.wait, standBack), longestStandBack); passes {
		s.wait = standBack
	}
	s.until = time.Now().Add(s.wait)
	d.mu.Unlock()
	if !errors.Is(err, registry.ErrDateUnconfirmed) { // that has its alarm, and may last for days
		d.log.Error("submission failed and will be retried", "submission", id.Hex(), "err", err)
	}
}

// awaitsDate reports whether a submission stands back for the date. The next batch would only drop its snapshot, and wait as well.
func (d *Pipeline) awaitsDate() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range d.retries {
		if s.undated && time.Now().Before(s.until) {
			return true
		}
	}
	return false
}

// Due lists the submissions that a filter selects and that do not stand back, the most urgent first.
func (d *Pipeline) Due(f intake.Filter) []intake.Summary {
	now := time.Now()
	all := d.quarantine.List(f)
	scheduling.NewPriority(d.ledger).Sort(all)
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(all, func(s intake.Summary) bool {
		retry := d.retries[s.ID]
		return retry != nil && now.Before(retry.until)
	})
}

// Busy reports whether submissions other than those of imports are due to be inspected or registered.
func (d *Pipeline) Busy() bool {
	return len(d.Due(intake.Filter{Phases: []intake.Phase{intake.Received, intake.Accepted}, Except: recordinfo.Importing})) > 0
}

// LastError returns why a submission is not getting on, empty if it is.
func (d *Pipeline) LastError(id digest.Digest) string { return d.lastError(id).Text }

func (d *Pipeline) lastError(id digest.Digest) *message.Message {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.retries[id]; s != nil && s.why != nil {
		return s.why
	}
	return &message.Message{}
}

// Stuck says of submissions that a person must look at why they do not get on: of the first ones, where there are many.
func (d *Pipeline) Stuck() []error {
	const most = 20
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []error
	for id, s := range d.retries {
		if s.wait > 0 {
			out = append(out, message.New("submission.stuck", "id", id.Hex()).Wrap(s.why))
		}
	}
	slices.SortFunc(out, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	if len(out) > most {
		out = append(out[:most], message.New("submission.more_stuck", "n", fmt.Sprint(len(out)-most)))
	}
	return out
}

// run inspects submissions until ctx ends.
func (d *Pipeline) run(ctx context.Context) {
	var wg sync.WaitGroup
	places := make(chan struct{}, inspectors)
	work := func(id digest.Digest) {
		wg.Go(func() {
			if err := d.Inspect(ctx, id); err != nil && ctx.Err() == nil {
				d.Fault(ctx, id, err)
			}
			d.release(id)
			<-places
		})
	}
	for ctx.Err() == nil {
		if d.dispatch(ctx, places, work) {
			continue
		}
		select {
		case <-ctx.Done():
		case <-d.wake:
		case <-tick.After(2 * time.Second):
			d.dropIdleFormats()
		}
	}
	wg.Wait()
}

// lookAgain is after how long the inspectors are given what has become more urgent than the rest of a list.
const lookAgain = time.Second

// dispatch has submissions worked at, the most urgent first, and reports after a while that there may be others. work gives its place back.
func (d *Pipeline) dispatch(ctx context.Context, places chan struct{}, work func(digest.Digest)) (more bool) {
	policy, began := d.policyInForce(), time.Now()
	waiting := d.toInspect()
	for given := 0; ; given++ {
		select {
		case places <- struct{}{}:
		case <-ctx.Done():
			return false
		}
		if given > 0 && time.Since(began) > lookAgain {
			<-places
			return true
		}
		id, ok := d.claim(waiting, policy)
		if !ok {
			<-places
			return false
		}
		work(id)
	}
}

// policyInForce returns what tells one auto-approval policy from another, empty if none is in force.
func (d *Pipeline) policyInForce() string {
	keys, err := d.keys.Deciding()
	if err != nil || d.isRestricted() {
		return ""
	}
	policy, err := approval.Load(d.cfg, keys...)
	if err != nil {
		d.log.Error("auto-approval policy decides nothing", "err", err)
	}
	if err != nil || policy == nil {
		return ""
	}
	return policy.Signature
}

// claim takes the first submission out of waiting that there is something to do for; false if there is none. A registrant one of whose
// deliveries is being inspected lets all others go first, for deliveries can be made to be slow. What the policy in force has left to an
// officer is not looked at again and again.
func (d *Pipeline) claim(waiting []intake.Summary, policy string) (id digest.Digest, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	inspected := slices.Collect(maps.Values(d.busy))
	next := -1
	for i := range waiting {
		s := &waiting[i]
		_, busy := d.busy[s.ID]
		if busy || s.ID.IsZero() || s.Phase == intake.Inspected && (policy == "" || d.left[s.ID] == policy) {
			continue
		}
		first := s.Phase == intake.Inspected || !slices.Contains(inspected, s.Registrant)
		if first || next < 0 {
			next = i
		}
		if first {
			break
		}
	}
	if next < 0 {
		return id, false
	}
	s := waiting[next]
	waiting[next] = intake.Summary{}
	if s.Phase == intake.Inspected {
		d.left[s.ID], s.Registrant = policy, ""
	}
	d.busy[s.ID] = s.Registrant
	return s.ID, true
}

func (d *Pipeline) release(id digest.Digest) {
	d.mu.Lock()
	delete(d.busy, id)
	d.mu.Unlock()
	d.Poke() // an officer may have said something about it meanwhile
}

// Inspect runs the inspection if there is no report yet, then decides if a policy covers the result. With many scans it takes several calls.
func (d *Pipeline) Inspect(ctx context.Context, id digest.Digest) error {
	err := d.inspect(ctx, id)
	if s, ok := d.quarantine.Summary(id); ok && s.Freed { // it was turned down during a recheck
		return nil
	}
	if !errors.Is(err, errTurnOver) {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.retries[id] = &retryState{lastTurn: time.Now()}
	return nil
}

func (d *Pipeline) inspect(ctx context.Context, id digest.Digest) error {
	if s, here := d.quarantine.Summary(id); !here { // it was erased after it was listed
		return nil
	} else if recordinfo.Importing(&s) { // a crash has left it, or a call of [Service.Import] would hold it
		if accepted, err := d.eraseUnaccepted(id); !accepted {
			return err
		}
	}
	if err := d.cite(id); err != nil { // a policy may be about to accept it
		return err
	}
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}
	if slices.Contains(inspectedPhases, state.Phase) && d.needsRecheck(id) {
		return d.recheck(ctx, id, sub)
	}
	if state.Phase == intake.Received {
		report, err := d.inspectReceived(ctx, id, sub)
		if err != nil || report == nil {
			return err
		}
		_ = os.Remove(d.journalPath(id)) // so that another inspection tries unread scans again
		if err := d.refuseClassified(id, report); err != nil {
			return err
		}
		if state, err = d.quarantine.Load(id); err != nil {
			return err
		}
	}
	if state.Phase != intake.Inspected {
		return nil
	}
	defer d.judgeWaiting(ctx, id, sub)
	return d.DecideByPolicy(id, sub, state)
}

// inspectReceived inspects a submission and stores the report. That is nil if the submission was accepted or returned without one.
func (d *Pipeline) inspectReceived(ctx context.Context, id digest.Digest, sub *intake.Submission) (*fournature.Report, error) {
	// What is registered was decided on: its registrant hands in again what was lost.
	o, err := d.ledger.State().Outcome(d.cfg.Centre, id.Bytes())
	if err == nil {
		if err := d.codesAgain(ctx, id, sub); err != nil && ctx.Err() == nil { // the records themselves matter more
			d.log.Warn("archival codes of a lost record do not come back with it", "submission", id.Hex(), "err", err)
		}
		return nil, d.SetState(id, func(s *intake.State) error {
			s.Phase, s.DecidedBy, s.Numbers = intake.Accepted, "registry", numbersOf(o)
			return nil
		})
	}
	if !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if d.postpone(id) {
		return nil, nil
	}
	if returned, err := d.checkForm(id, sub); err != nil || returned {
		return nil, err
	}
	scans, err := d.readScans(ctx, id, sub)
	if err != nil {
		return nil, fmt.Errorf("read scans: %w", err)
	}
	limit := d.timeFor(sub)
	inTime, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var unsearched []string
	scans.noteUnsearched = func(path string) { unsearched = append(unsearched, path) }
	report, err := d.report(inTime, id, sub, scans)
	if err != nil && inTime.Err() != nil && ctx.Err() == nil {
		return nil, d.TurnBack(id, "system", intake.Reason{Item: "TIME", Record: -1, Text: fmt.Sprintf("the inspection took longer than %s", limit),
			Way: "hand it in as several smaller deliveries"})
	}
	if err != nil {
		return nil, fmt.Errorf("inspect: %w", err)
	}
	text, err := report.Encode()
	if err != nil {
		return nil, fmt.Errorf("inspect: %w", err)
	}
	sum, err := d.quarantine.PutReport(id, text)
	if err != nil {
		return nil, fmt.Errorf("keep report: %w", err)
	}
	if reasons := casesToSplitOff(sub, report, unsearched); len(reasons) > 0 {
		_ = os.Remove(d.journalPath(id))
		return nil, d.split(id, sum, report, reasons)
	}
	err = d.SetState(id, func(s *intake.State) error {
		s.Phase, s.Report, s.Inspection = intake.Inspected, sum, string(report.Overall)
		s.OfficerOnly = s.OfficerOnly || report.Doubted() || len(keptOutQuestions(report)) > 0
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("keep report: %w", err)
	}
	return report, nil
}

// report inspects a submission.
func (d *Pipeline) report(ctx context.Context, id digest.Digest, sub *intake.Submission, scans scanFindings) (*fournature.Report, error) {
	scheme, options, err := inspection.OfUnit(d.cfg.Current().Inspection, sub.Registrant)
	if err != nil {
		return nil, err
	}
	if isOwn(sub) { // the unit's rules are for what the unit submits
		options.Metadata = nil
	}
	p, codes, err := d.read(ctx, id, sub)
	if err == nil {
		err = d.noteDroppedMapping(ctx, &p)
	}
	if err != nil {
		return nil, err
	}
	if state, err := d.quarantine.Load(id); err != nil {
		return nil, err
	} else if len(state.Carriers) > 0 {
		p.Readings = append(p.Readings, fournature.CarrierReading(state.Carriers))
	}
	if recordinfo.IsImport(sub.Batch) || recordinfo.IsRemainder(sub.Batch) {
		dropArtefacts(p.Readings)
	}
	p.OCR, p.Scans, p.ScanPages, p.ScanSearched = d.usesOCR(sub), scans.held, scans.pages, scans.coverage.searched
	if p.KeptOut, err = d.keptOut(ctx, id, sub); err != nil {
		return nil, err
	}
	p.Continued, p.Unsearched = append(d.continuedItems(ctx, id, sub), d.repeatedCases(ctx, id, sub)...), scans.noteUnsearched
	if p.Shortened, err = d.shortenedItems(ctx, id, sub); err != nil {
		return nil, err
	}
	p.Registered = d.files.Registered(ctx, sub)
	options.Now, options.Workers, options.Formats = time.Now().UTC(), d.inspectionWorkers(), d.UseFormats()
	options.CaseYears, options.NameUnread = d.cfg.CaseDeadlineYears, true
	options.NamedScans = recordinfo.IsImport(sub.Batch) || recordinfo.IsScan(sub.Batch)
	if until, ok := ctx.Deadline(); ok {
		options.Patience = time.Until(until) / 2 // so that what was not looked into is left to an officer, and not returned
	}
	report, err := fournature.Inspect(ctx, p, scheme, options)
	if err != nil {
		return nil, err
	}
	report.Cite(d.statement())
	return report, d.keepCodes(id, codes)
}

// inspectionWorkers is how many files an inspection that begins now reads at once: its share of the processors.
func (d *Pipeline) inspectionWorkers() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	share := runtime.GOMAXPROCS(0) / max(len(d.busy), 1)
	return min(max(share, 1), maxInspectionWorkers)
}

// read returns a submission as inspections see it. Going through its items fills codes with their archival codes, by record.
func (d *Pipeline) read(ctx context.Context, id digest.Digest, sub *intake.Submission) (p fournature.Package, codes [][]string, err error) {
	p = fournature.Package{
		ID:         id,
		Submission: sub,
		Open:       func(record int, path string) (io.ReadCloser, error) { return d.quarantine.Open(id, record, path) },
		Local:      true,
		Received:   true,
		Checksums:  d.quarantine.Checksums(id),
		List:       func(record int) ([]string, error) { return d.quarantine.Paths(id, record) },
	}
	err = d.searches.take(id, sub).Add(ctx, &p)
	return p, gatherCodes(&p), err
}

// errChanged ends a step that was decided on for a state which is past.
var errChanged = errors.New("the submission has changed meanwhile")

// DecideByPolicy accepts an inspected submission if the auto-approval policy covers it.
func (d *Pipeline) DecideByPolicy(id digest.Digest, sub *intake.Submission, state intake.State) error {
	if recordinfo.IsRemainder(sub.Batch) {
		return d.acceptRemainder(id, state)
	}
	if state.OfficerOnly || d.isRestricted() || isOwn(sub) {
		return nil
	}
	keys, err := d.keys.Deciding()
	if err != nil {
		return err
	}
	policy, err := approval.Load(d.cfg, keys...)
	if err != nil || policy == nil {
		return err
	}

	// This is no term of the policy, so it also holds for one that an earlier release has signed. A report that cannot be read is made
	// anew before the registration.
	if report := d.storedReport(id); report != nil && report.UnsearchedScans() {
		return nil
	}

	if err = d.acceptUnder(policy, id, sub, state); err == nil {
		return nil
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.left, id)                               // the policy has not decided yet
	if errors.Is(err, filelist.ErrCodesIncomplete) { // it passes by itself, and needs no alarm
		d.retries[id] = &retryState{why: message.Of(err), until: time.Now().Add(standBack)}
		return nil
	}
	return err
}

// acceptUnder accepts an inspected submission if a policy covers it.
func (d *Pipeline) acceptUnder(policy *approval.Policy, id digest.Digest, sub *intake.Submission, state intake.State) error {
	next, err := life.Next(state.Phase, life.Accept, life.Holds{life.Sound: sound(state.Inspection), life.Disinterested: true})
	if err != nil || d.isRestricted() || !policy.Covers(sub, state.Inspection, time.Now()) {
		return nil // it is left to an officer
	}

	err = d.accept(id, sub, "", func() error {
		return d.SetState(id, func(s *intake.State) error {
			if s.Phase != state.Phase || s.Report != state.Report {
				return errChanged // by an officer
			}
			s.Phase, s.DecidedBy = next, "policy "+policy.Name
			return nil
		})
	})
	if errors.Is(err, errChanged) || errors.Is(err, rpc.ErrState) {
		return nil
	}
	return err
}

// verdicts are the decisions that an officer can take.
var verdicts = map[string]life.Event{"accept": life.Accept, "return": life.Return, "refuse": life.Refuse}

// secret reports whether a submission has a report by which it may be classified.
func (d *Pipeline) secret(id digest.Digest) bool {
	report := d.storedReport(id)
	return report != nil && report.Secret()
}

// sound reports whether what was inspected with this result may be accepted.
func sound(result string) bool {
	return result != string(fournature.Fail) && result != string(fournature.Pending)
}

func numbersOf(r registry.Result) []string {
	var out []string
	for _, x := range r.Records {
		out = append(out, x.Number)
	}
	return out
}

// Waiting counts what was received and is neither registered nor closed. Unlike [Pipeline.Queues] it counts those of imports.
func (d *Pipeline) Waiting() int {
	return len(d.quarantine.List(intake.Filter{Phases: recordinfo.WaitingPhases()}))
}

// Queues says for each scope how many submissions wait to be registered, since when, and how many of the last day's are.
func (d *Pipeline) Queues(now time.Time) []*nodepb.QueueStatus {
	units, byScope := scheduling.NewPriority(d.ledger), map[registry.Scope]*nodepb.QueueStatus{}
	var out []*nodepb.QueueStatus
	for _, scope := range registry.Scopes() {
		byScope[scope] = &nodepb.QueueStatus{Scope: string(scope)}
		out = append(out, byScope[scope])
	}
	queue := func(registrant string) *nodepb.QueueStatus {
		scope := units.Scope(registrant)
		if byScope[scope] == nil { // of a later build
			byScope[scope] = &nodepb.QueueStatus{Scope: string(scope)}
			out = append(out, byScope[scope])
		}
		return byScope[scope]
	}
	for _, s := range d.quarantine.List(intake.Filter{Phases: recordinfo.WaitingPhases(), Except: recordinfo.Importing}) {
		q := queue(s.Registrant)
		if q.Waiting++; q.OldestMillis == 0 { // the list is oldest first
			q.OldestMillis = s.ReceivedAt.UnixMilli()
		}
	}
	yesterday := intake.Place{ReceivedAt: now.Add(-24 * time.Hour), ID: digest.Of(nil)}
	for registrant, n := range d.quarantine.Count(intake.Filter{Phases: []intake.Phase{intake.Registered}, After: yesterday}) {
		queue(registrant).Registered += uint64(n)
	}
	return out
}

// timeFor returns how long a look at a submission may take.
func (d *Pipeline) timeFor(sub *intake.Submission) time.Duration {
	_, sizeBytes := sub.Totals()
	return d.InspectionTime + time.Duration(sizeBytes/InspectionSecondSize)*time.Second
}
