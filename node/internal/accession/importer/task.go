package importer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/replication"
)

// state is what is stored of an import beside its plan. Its slices, maps and messages are replaced, never written to.
type state struct {
	ID        string                 `json:"id"`
	CreatedAt time.Time              `json:"created_at"`
	Settings  *nodepb.ImportSettings `json:"settings"`
	Limits    *nodepb.ImportLimits   `json:"limits,omitempty"`
	Approval  approval               `json:"approval,omitzero"`
	TakeOver  takeOver               `json:"take_over,omitzero"`
	Answers   map[string]answer      `json:"answers,omitempty"` // by the item's key
	Outcome   outcome                `json:"outcome,omitzero"`
	PlannedAt time.Time              `json:"planned_at,omitzero"` // zero: a plan is to be made, unless that has failed
}

// approval is two officers' word on one plan.
type approval struct {
	Plan  string    `json:"plan"` // digest, hex
	Actor string    `json:"actor"`
	Names []string  `json:"names"`
	At    time.Time `json:"at"`

	// What the officers have relied on.
	OCR         *bool `json:"ocr,omitempty"`          // it reads the scans; release 0.4 did not store it
	MissingKeys int   `json:"missing_keys,omitempty"` // see [exclusion.View]
}

// outcome is what came of the last planning, and of its run.
type outcome struct {
	Failure  *message.Message `json:"failure,omitempty"`
	Epoch    int64            `json:"epoch,omitempty"` // see [epochOf]
	ReadRate float64          `json:"read_rate,omitempty"`
	ending

	Outdated   *message.Message `json:"outdated,omitempty"`   // a catalogue has changed, so the approval no longer holds
	Classified []string         `json:"classified,omitempty"` // numbers of the records that have an item or a file of a classified row

	Changes *nodepb.ImportChangeCounts `json:"changes,omitempty"`
	// NewChanges leaves out the values and files that an item has had before. A plan of an earlier release has none.
	NewChanges *nodepb.ImportChangeCounts `json:"new_changes,omitempty"`

	Reinstated bool `json:"reinstated,omitempty"` // from a lost node, and not planned here yet

	Final *final `json:"final,omitempty"` // of one that had ended on a lost node, until it has a plan again
}

// ending is the end of an import's last run.
type ending struct {
	EndedAt  time.Time `json:"ended_at,omitzero"`
	Totals   string    `json:"totals,omitempty"`   // see [totalsOf]
	Reported bool      `json:"reported,omitempty"` // since it ended
}

// totalsOf returns how many items of a plan are registered, and how many have each kind of problem.
func totalsOf(s *nodepb.ImportStatus) string {
	totals := fmt.Sprint(s.GetSums().GetRegistered().GetItems())
	for _, p := range s.GetProblems() {
		totals += fmt.Sprintf(" %s:%d", p.GetKind(), p.GetCount())
	}
	return totals
}

// An ID begins with a digest of the source as it was first named. So the records of a source are known after its import was discarded.
var validID = regexp.MustCompile(`^[0-9a-f]{12}$`)

func newID(s *nodepb.ImportSettings) string {
	source := fmt.Appendf(nil, "%q %q", filepath.Clean(s.GetFolder()), slices.Sorted(slices.Values(s.GetCatalogues())))
	return digest.Of(source).Hex()[:8] + digest.Of([]byte(rand.Text())).Hex()[:4]
}

func sourceOf(id string) string { return fmt.Sprintf("%.8s", id) }

// task is one import.
type task struct {
	id, dir string
	turn    chan struct{} // has an element while it is planned, run, reported on or discarded
	limiter *replication.Limiter

	mu        sync.Mutex // guards the rest, held while the state is saved
	now       progress
	interrupt context.CancelFunc // ends the planning or the run; may be nil
}

// progress is an import at one instant.
type progress struct {
	state
	plan      *importplan.Plan // nil while there is none
	counted   *nodepb.ImportCount
	holds     int // calls that want the turn, or have it
	discarded bool
	excluded  bool // see [Service.excludeAll]
	reported  reportedFinish

	why        error     // the last attempt has failed
	waits      bool      // nothing was read since then
	stalledAt  time.Time // of the first failure since a record was finished
	yieldingAt time.Time // when it last let a delivery go first
	meter      meter
}

func (s *Service) newTask(id string) *task {
	return &task{id: id, dir: s.c.Node.Path(importsDir, id), turn: make(chan struct{}, 1), limiter: replication.NewLimiter(0)}
}

func (t *task) file() durable.JSONFile[state] {
	return durable.JSONFile[state]{Path: filepath.Join(t.dir, "state.json"), Newline: true, MakeDir: true, Checksum: true}
}

func (t *task) planPath() string { return filepath.Join(t.dir, "plan.db") }

func (t *task) current() progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.now
}

// note changes what is only in memory.
func (t *task) note(change func(*progress)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.now)
}

// update changes the state durably, or not at all.
func (t *task) update(change func(*state)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.updateLocked(change)
}

func (t *task) updateLocked(change func(*state)) error {
	if t.now.discarded {
		return errUnknown(t.id)
	}
	next := t.now.state
	change(&next)
	if err := t.file().Save(next); err != nil {
		return err
	}
	if rate := next.Limits.GetBytesPerSecond(); rate != t.now.Limits.GetBytesPerSecond() {
		t.limiter.SetRate(rate)
		t.now.meter = meter{}
	}
	t.now.state = next
	return nil
}

// updateFor is update for the work of ctx. It changes nothing once that was interrupted.
func (t *task) updateFor(ctx context.Context, change func(*state)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	return t.updateLocked(change)
}

// replan ends the work at an import, and has its plan made again after a change.
func (t *task) replan(change func(*state)) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.updateLocked(func(st *state) {
		change(st)
		st.TakeOver.end(true) // it was approved for the plan that goes
		st.PlannedAt, st.Outcome = time.Time{}, outcome{}
	})
	if err == nil {
		t.now.counted, t.now.why, t.now.stalledAt = nil, nil, time.Time{}
		t.stopLocked()
	}
	return err
}

func (t *task) stopLocked() {
	if t.interrupt != nil {
		t.interrupt()
	}
}

func (t *task) closePlan() error {
	var plan *importplan.Plan
	t.note(func(p *progress) { plan, p.plan = p.plan, nil })
	if plan == nil {
		return nil
	}
	return plan.Close()
}

// inTurn calls f while nobody else works at the import.
func (t *task) inTurn(ctx context.Context, f func() error) error {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// hold interrupts the work at an import for as long as f takes.
func (t *task) hold(ctx context.Context, f func() error) error {
	t.note(func(p *progress) {
		p.holds++
		t.stopLocked()
	})
	defer t.note(func(p *progress) { p.holds-- })
	return t.inTurn(ctx, f)
}

// work calls f if the import is due for it, and notes why it has failed. An interruption is no failure.
func (t *task) work(ctx context.Context, due func(progress) bool, f func(context.Context, *task) error) error {
	if !due(t.current()) {
		return nil
	}
	return t.inTurn(ctx, func() error {
		working, cancel := context.WithCancel(ctx)
		defer cancel()
		t.note(func(*progress) { t.interrupt = cancel })
		if p := t.current(); p.holds > 0 || p.discarded || !due(p) {
			return nil
		}
		err := f(working, t)
		t.note(func(p *progress) {
			switch p.meter.stop(); {
			case working.Err() != nil:
				err = ctx.Err()
			case err == nil:
				p.why, p.waits, p.stalledAt = nil, false, time.Time{}
			case p.stalledAt.IsZero():
				p.stalledAt = time.Now()
				fallthrough
			default:
				p.why, p.waits = err, true
			}
		})
		return err
	})
}

func (p progress) unplanned() bool { return p.PlannedAt.IsZero() && p.Outcome.Failure == nil }

// unattended reports whether nobody has asked for the next plan and looks at its result.
func (p progress) unattended() bool { return p.Approval.Plan != "" || p.Outcome.Reinstated }

func (p progress) planned() bool { return !p.PlannedAt.IsZero() && p.plan != nil }

func (p progress) approved() bool {
	return p.planned() && p.Approval.Plan == p.plan.Digest() && p.Outcome.Outdated == nil && !p.needsPlan()
}

func (p progress) inHours() bool { return config.Link{Hours: p.Limits.GetHours()}.Fits(time.Now()) }

func (p progress) runnable() bool {
	return p.approved() && !p.takingOver() && !p.Limits.GetPaused() && p.inHours() && (p.Outcome.EndedAt.IsZero() || waiting(p.plan.Summary()) > 0)
}

func waiting(s *nodepb.ImportStatus) uint64 { return s.GetSums().GetWaiting().GetItems() }

func errUnknown(id string) error {
	return message.New("imports.unknown", "id", fmt.Sprintf("%.40s", id)).Wrap(rpc.ErrNotFound)
}

// errNoPlan is the refusal of what needs a plan.
func (p progress) errNoPlan() error {
	if p.Outcome.Final != nil {
		return errEndedEarlier.Wrap(rpc.ErrState)
	}
	return message.New("imports.no_plan").Wrap(rpc.ErrState)
}

// each has work done for the imports, the oldest first. One that fails holds up no other.
func (s *Service) each(ctx context.Context, due func(progress) bool, work func(context.Context, *task) error) (failed error) {
	for _, t := range s.all() {
		if err := t.work(ctx, due, work); err != nil {
			failed = errors.Join(failed, fmt.Errorf("import %s: %w", t.id, err))
		}
	}
	return failed
}
