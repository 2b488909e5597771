package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/reading"
)

// inspectors is how many submissions are inspected at once.
const inspectors = 2

// An inspection may take inspectionTime, and a second more for so many bytes: far longer than any that was not made to be slow.
const (
	inspectionTime       = time.Hour
	inspectionSecondSize = 5_000_000
)

// defaultClass is the protection class of a submission that names none.
const defaultClass = "standard"

// desk takes the submissions of this centre from reception to registration: inspection, decision, snapshot, number. What
// a submission has reached is in the quarantine's durable state, so every step can be repeated after a crash.
type desk struct {
	cfg        config.Config
	quarantine *intake.Quarantine
	keeper     *keeper
	ledger     *ledger
	keys       *keys
	docs       *documents
	losses     *losses
	log        *slog.Logger

	// converted is told that a registrant's record has the content of an earlier one in other formats; again after a crash, with the same instant.
	converted func(original, number, by string, at time.Time)

	formats  atomic.Pointer[fournature.Formats] // loaded with the first inspection, dropped when there are none for a while
	lastUsed atomic.Int64                       // when, in milliseconds

	wake chan struct{} // something may be ready for a next step

	inspectionTime time.Duration // the constant, or less in tests

	// registeredCodes returns what an inspection looks archival codes up with.
	registeredCodes func(context.Context, *intake.Submission) func(record int, code string) (number string, err error)

	confirming sync.Mutex // held while a report gets an officer's word

	registering sync.Mutex // held while submissions are backed up and registered, and while the centre's repositories are changed otherwise

	mu      sync.Mutex               // guards the rest, held for an instant
	busy    map[digest.Digest]string // what is worked at; its registrant if it is being inspected
	snags   map[digest.Digest]*snag  // what keeps submissions from getting on
	left    map[digest.Digest]string // inspected submissions and the policy that left them to an officer
	changed chan struct{}            // closed and replaced when a submission's state changed

	// A class that failed stands back until then, so that it holds up no other; for registrationJob alone.
	backClasses map[string]time.Time
}

// snag is what keeps one submission from getting on. Others pass it.
type snag struct {
	text string // for its registrant and for officers

	until   time.Time     // it lets others go first until then
	wait    time.Duration // 0 for what will pass by itself, such as a quorum that is away
	alone   bool          // it goes into a snapshot of its own, which shows whether it is what failed
	anew    bool          // the next snapshot stores all of it: what the repository has of it could not be read
	renewed bool          // that was tried
}

// How long a submission or class that failed lets others go first: longer each time, for a submission.
const (
	standBack        = 5 * time.Second
	longestStandBack = 10 * time.Minute
)

func newDesk(cfg config.Config, q *intake.Quarantine, k *keeper, l *ledger, ks *keys, docs *documents, lost *losses, log *slog.Logger) *desk {
	return &desk{cfg: cfg, quarantine: q, keeper: k, ledger: l, keys: ks, docs: docs, losses: lost, log: log,
		wake: make(chan struct{}, 1), busy: map[digest.Digest]string{}, snags: map[digest.Digest]*snag{}, left: map[digest.Digest]string{}, changed: make(chan struct{}),
		inspectionTime: inspectionTime, backClasses: map[string]time.Time{}}
}

// formatsIdle is after how long without an inspection the signatures of formats, some hundred megabytes, are dropped.
const formatsIdle = 2 * time.Minute

func (d *desk) useFormats() *fournature.Formats {
	d.lastUsed.Store(time.Now().UnixMilli())
	f := d.formats.Load()
	if f == nil {
		f = &fournature.Formats{}
		if !d.formats.CompareAndSwap(nil, f) {
			return d.useFormats()
		}
	}
	return f
}

func (d *desk) dropIdleFormats() {
	if d.formats.Load() != nil && time.Since(time.UnixMilli(d.lastUsed.Load())) > formatsIdle {
		d.formats.Store(nil)
		debug.FreeOSMemory()
	}
}

// poke makes the desk look again.
func (d *desk) poke() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// announce wakes whoever waits for a submission's state.
func (d *desk) announce() {
	d.mu.Lock()
	close(d.changed)
	d.changed = make(chan struct{})
	d.mu.Unlock()
	d.poke()
}

// Changed returns a channel that is closed with the next change of any submission's state.
func (d *desk) Changed() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changed
}

func (d *desk) setState(id digest.Digest, change func(*intake.State) error) error {
	err := d.quarantine.SetState(id, func(s *intake.State) error {
		s.ChangedAt = time.Now().UTC()
		return change(s)
	})
	if err == nil {
		d.noteError(id, nil)
		d.mu.Lock()
		delete(d.left, id)
		d.mu.Unlock()
		d.announce()
	}
	return err
}

// noteError says why a submission is not getting on, or with nil that it is.
func (d *desk) noteError(id digest.Digest, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err == nil {
		delete(d.snags, id)
		return
	}
	d.snagOf(id).note(err)
}

// snagOf returns the snag of a submission, made if there is none. d.mu is held.
func (d *desk) snagOf(id digest.Digest) *snag {
	s := d.snags[id]
	if s == nil {
		s = &snag{}
		d.snags[id] = s
	}
	return s
}

func (s *snag) note(err error) {
	s.text = err.Error()
	if isFull(err) {
		s.text += "; free space there, the submission then goes on by itself"
	}
}

func isFull(err error) bool {
	return errors.Is(err, chunkstore.ErrFull) || errors.Is(err, intake.ErrFull)
}

// setBack lets a submission wait for another round, longer each time unless it waits for room, and says why where its
// registrant and the officers see it.
func (d *desk) setBack(id digest.Digest, err error) {
	d.mu.Lock()
	s := d.snagOf(id)
	s.note(err)
	if s.wait = min(max(2*s.wait, standBack), longestStandBack); isFull(err) {
		s.wait = standBack
	}
	s.until = time.Now().Add(s.wait)
	d.mu.Unlock()
	d.log.Error("submission stands back", "submission", id.Hex(), "err", err)
}

// due lists the submissions that a filter selects and that do not stand back, the most urgent first.
func (d *desk) due(f intake.Filter) []intake.Summary {
	now := time.Now()
	all := d.quarantine.List(f)
	newTurns(d.ledger).Sort(all)
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(all, func(s intake.Summary) bool {
		snag := d.snags[s.ID]
		return snag != nil && now.Before(snag.until)
	})
}

// LastError returns why a submission is not getting on, empty if it is.
func (d *desk) LastError(id digest.Digest) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if s := d.snags[id]; s != nil {
		return s.text
	}
	return ""
}

// Stuck says of submissions that a person must look at why they do not get on: of the first ones, where there are many.
func (d *desk) Stuck() []string {
	const most = 20
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []string
	for id, s := range d.snags {
		if s.wait > 0 {
			out = append(out, fmt.Sprintf("submission %s does not get on: %s", id.Hex(), s.text))
		}
	}
	slices.Sort(out)
	if len(out) > most {
		out = append(out[:most], fmt.Sprintf("%d more submissions do not get on: see last_error in `dengbei submission list --json`", len(out)-most))
	}
	return out
}

// run inspects submissions until ctx ends.
func (d *desk) run(ctx context.Context) {
	var wg sync.WaitGroup
	places := make(chan struct{}, inspectors)
	work := func(id digest.Digest) {
		wg.Go(func() {
			if err := d.inspect(ctx, id); err != nil && ctx.Err() == nil {
				d.fault(ctx, id, err)
			}
			d.release(id)
			<-places
		})
	}
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for ctx.Err() == nil {
		if d.dispatch(ctx, places, work) {
			continue
		}
		select {
		case <-ctx.Done():
		case <-d.wake:
		case <-tick.C:
			d.dropIdleFormats()
		}
	}
	wg.Wait()
}

// lookAgain is after how long the inspectors are given what has become more urgent than the rest of a list.
const lookAgain = time.Second

// dispatch has submissions worked at, the most urgent first, and reports after a while that there may be others. work gives its place back.
func (d *desk) dispatch(ctx context.Context, places chan struct{}, work func(digest.Digest)) (more bool) {
	policy, began := d.policyInForce(), time.Now()
	waiting := d.due(intake.Filter{Phases: []intake.Phase{intake.Received, intake.Inspected}})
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
func (d *desk) policyInForce() string {
	keys, err := d.keys.Deciding()
	if err != nil {
		return ""
	}
	policy, err := loadApproval(d.cfg, keys...)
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
func (d *desk) claim(waiting []intake.Summary, policy string) (id digest.Digest, ok bool) {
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

func (d *desk) release(id digest.Digest) {
	d.mu.Lock()
	delete(d.busy, id)
	d.mu.Unlock()
	d.poke() // an officer may have said something about it meanwhile
}

// inspect runs the inspection if there is no report yet, then decides if a policy covers the result.
func (d *desk) inspect(ctx context.Context, id digest.Digest) error {
	state, err := d.quarantine.Load(id)
	if err != nil {
		return err
	}
	sub, _, err := d.quarantine.Submission(id)
	if err != nil {
		return err
	}
	if state.Phase == intake.Received {
		// What is registered was decided on: its registrant hands in again what was lost.
		o, err := d.ledger.state().Outcome(d.cfg.Centre, id.Bytes())
		if err == nil {
			if err := d.codesAgain(ctx, id, sub); err != nil && ctx.Err() == nil { // the records themselves matter more
				d.log.Warn("archival codes of a lost record do not come back with it", "submission", id.Hex(), "err", err)
			}
			return d.setState(id, func(s *intake.State) error {
				s.Phase, s.DecidedBy, s.Numbers = intake.Accepted, "registry", numbersOf(o)
				return nil
			})
		}
		if !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if returned, err := d.checkForm(id, sub); err != nil || returned {
			return err
		}
		limit := d.timeFor(sub)
		inTime, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		report, err := d.report(inTime, id, sub)
		if err != nil && inTime.Err() != nil && ctx.Err() == nil {
			return d.turnBack(id, "system", intake.Reason{Item: "TIME", Record: -1, Text: fmt.Sprintf("the inspection took longer than %s", limit),
				Way: "hand it in as several smaller deliveries"})
		}
		if err != nil {
			return fmt.Errorf("inspect: %w", err)
		}
		text, err := report.Encode()
		if err != nil {
			return fmt.Errorf("inspect: %w", err)
		}
		sum, err := d.quarantine.PutReport(id, text)
		if err != nil {
			return fmt.Errorf("keep report: %w", err)
		}
		err = d.setState(id, func(s *intake.State) error {
			s.Phase, s.Report, s.Inspection = intake.Inspected, sum, string(report.Overall)
			s.OfficerOnly = s.OfficerOnly || report.Doubted()
			return nil
		})
		if err != nil {
			return fmt.Errorf("keep report: %w", err)
		}
		if state, err = d.quarantine.Load(id); err != nil {
			return err
		}
	}
	if state.Phase != intake.Inspected {
		return nil
	}
	return d.decideByPolicy(id, sub, state)
}

// report inspects a submission.
func (d *desk) report(ctx context.Context, id digest.Digest, sub *intake.Submission) (*fournature.Report, error) {
	scheme, options, err := InspectionOf(d.cfg.Inspection.For(sub.Registrant))
	if err != nil {
		return nil, err
	}
	p, codes, err := d.read(ctx, id, sub)
	if err != nil {
		return nil, err
	}
	if state, err := d.quarantine.Load(id); err != nil {
		return nil, err
	} else if len(state.Carriers) > 0 {
		p.Readings = append(p.Readings, fournature.CarrierReading(state.Carriers))
	}
	p.Registered = d.registeredCodes(ctx, sub)
	options.Now, options.Workers, options.Formats = time.Now().UTC(), 1, d.useFormats()
	if until, ok := ctx.Deadline(); ok {
		options.Patience = time.Until(until) / 2 // so that what was not looked into is left to an officer, and not returned
	}
	report, err := fournature.Inspect(ctx, p, scheme, options)
	if err != nil {
		return nil, err
	}
	return report, d.keepCodes(id, codes)
}

// read returns a submission as inspections see it. Going through its items fills codes with their archival codes, by record.
func (d *desk) read(ctx context.Context, id digest.Digest, sub *intake.Submission) (p fournature.Package, codes [][]string, err error) {
	p = fournature.Package{
		ID:         id,
		Submission: sub,
		Open:       func(record int, path string) (io.ReadCloser, error) { return d.quarantine.Open(id, record, path) },
		Local:      true,
		List:       func(record int) ([]string, error) { return d.quarantine.Paths(id, record) },
	}
	err = reading.Add(ctx, &p)
	return p, gatherCodes(&p), err
}

// errChanged ends a step that was decided on for a state which is past.
var errChanged = errors.New("the submission has changed meanwhile")

func (d *desk) decideByPolicy(id digest.Digest, sub *intake.Submission, state intake.State) error {
	if state.OfficerOnly {
		return nil
	}
	keys, err := d.keys.Deciding()
	if err != nil {
		return err
	}
	policy, err := loadApproval(d.cfg, keys...)
	if err != nil || policy == nil {
		return err
	}
	next, err := life.Next(state.Phase, life.Accept, life.Holds{life.Sound: sound(state.Inspection), life.Disinterested: true})
	if err != nil || !policy.covers(sub, state.Inspection, time.Now()) {
		return nil // it is left to an officer
	}
	err = d.setState(id, func(s *intake.State) error {
		if s.Phase != state.Phase || s.Report != state.Report {
			return errChanged // by an officer
		}
		s.Phase, s.DecidedBy = next, "policy "+policy.Name
		return nil
	})
	if errors.Is(err, errChanged) {
		return nil
	}
	return err
}

// verdicts are the decisions that an officer can take.
var verdicts = map[string]life.Event{"accept": life.Accept, "return": life.Return, "refuse": life.Refuse}

// Decide takes an officer's decision about an inspected submission.
func (d *desk) Decide(id digest.Digest, verdict string, officer identity.Subject, reasons []string) error {
	event, ok := verdicts[verdict]
	if !ok {
		return fmt.Errorf("verdict %q: want accept, return or refuse: %w", verdict, rpc.ErrInvalid)
	}
	d.confirming.Lock() // the report stays as it is
	defer d.confirming.Unlock()
	incomplete, secret := false, event != life.Accept && d.secret(id)
	err := d.setState(id, func(s *intake.State) error {
		incomplete = s.Phase == intake.Announced
		if s.Phase != intake.Inspected && !incomplete { // what is on its way otherwise, the desk itself turns back
			return fmt.Errorf("it is %s, a decision is taken once it is inspected: %w", s.Phase, rpc.ErrState)
		}
		next, err := life.Next(s.Phase, event, life.Holds{
			life.Sound: sound(s.Inspection), life.Reasoned: len(reasons) > 0, life.Disinterested: registrantOf(officer) != s.Registrant,
		})
		if err != nil {
			return fmt.Errorf("%w: %w", rpc.ErrState, err)
		}
		s.Phase, s.DecidedBy, s.Reasons, s.OfficerOnly = next, officer.String(), nil, event != life.Accept
		for _, r := range reasons {
			s.Reasons = append(s.Reasons, intake.Reason{Record: -1, Text: r})
		}
		return nil
	})
	if err == nil && (incomplete || secret) {
		err = d.quarantine.Free(id) // half a delivery is of no use to anybody, and a secret must not lie here
	}
	return err
}

// secret reports whether a submission has a report by which it may be classified.
func (d *desk) secret(id digest.Digest) bool {
	text, err := d.quarantine.Report(id)
	if err != nil {
		return false
	}
	report, err := fournature.ParseReport(text)
	return err == nil && report.Secret()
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

// waiting counts what was received and is neither registered nor closed.
func (d *desk) waiting() int {
	return len(d.quarantine.List(intake.Filter{Phases: waitingPhases()}))
}

// queues says for each scope how many submissions wait to be registered, since when, and how many of the last day's are.
func (d *desk) queues(now time.Time) []*nodepb.QueueStatus {
	units, byScope := newTurns(d.ledger), map[registry.Scope]*nodepb.QueueStatus{}
	var out []*nodepb.QueueStatus
	for _, scope := range registry.Scopes() {
		byScope[scope] = &nodepb.QueueStatus{Scope: string(scope)}
		out = append(out, byScope[scope])
	}
	yesterday := intake.Place{ReceivedAt: now.Add(-24 * time.Hour), ID: digest.Of(nil)}
	all := slices.Concat(d.quarantine.List(intake.Filter{Phases: waitingPhases()}),
		d.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Registered}, After: yesterday})) // not all that ever were
	for _, s := range all {
		scope := units.Scope(s.Registrant)
		q := byScope[scope]
		if q == nil { // of a later build
			q = &nodepb.QueueStatus{Scope: string(scope)}
			byScope[scope], out = q, append(out, q)
		}
		if s.Phase == intake.Registered {
			q.Registered++
		} else if q.Waiting++; q.OldestMillis == 0 { // the list is oldest first
			q.OldestMillis = s.ReceivedAt.UnixMilli()
		}
	}
	return out
}

// isNotExist also matches what the quarantine says.
func isNotExist(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, intake.ErrNotFound)
}

// recordJSON is the content of dengbei/record.json in a bag: what the public log hides about the record, kept in the
// package itself so that a lost catalogue can be rebuilt from it.
type recordJSON struct {
	Format     string           `json:"format"` // dengbei/record/v1
	Submission string           `json:"submission"`
	Ordinal    int              `json:"ordinal"`
	Registrant string           `json:"registrant"`
	Title      string           `json:"title"`
	Opening    string           `json:"opening,omitempty"`
	Secrecy    string           `json:"secrecy,omitempty"`
	Amends     string           `json:"amends,omitempty"`
	Converts   string           `json:"converts,omitempty"`
	Batch      string           `json:"batch,omitempty"`
	Case       string           `json:"case,omitempty"`
	Agencies   []string         `json:"agencies,omitempty"`
	Metadata   []intake.Element `json:"metadata,omitempty"`
	Report     string           `json:"report"`
	OpenSeed   []byte           `json:"open_seed"`
	HiddenSeed []byte           `json:"hidden_seed,omitempty"`
}

func (r recordJSON) encode() ([]byte, error) {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("record.json: %w", err)
	}
	return append(b, '\n'), nil
}

// timeFor returns how long a look at a submission may take.
func (d *desk) timeFor(sub *intake.Submission) time.Duration {
	_, sizeBytes := sub.Totals()
	return d.inspectionTime + time.Duration(sizeBytes/inspectionSecondSize)*time.Second
}
