package imports

import (
	"fmt"
	"strconv"
	"strings"

	"dengbei/node/console/internal/routine"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

const megabyte = 1e6

type statusPage struct {
	Frame
	*nodepb.ImportStatus
	Review *nodepb.Review // of its start, while that waits for the second officer

	Cancellation, TakeOverReview *nodepb.Review // likewise

	FirstChanges []*nodepb.ImportProblem
}

// status shows an import. A failure stands above the page's buttons.
func (r *Request) status(failed error) (Reply, error) {
	if err := r.blame("action", failed); err != nil {
		return Reply{}, err
	}
	s, err := r.show(r.ID)
	if err != nil {
		return Reply{}, err
	}
	changes, err := r.firstChanges(s)
	if err != nil {
		return Reply{}, err
	}
	p := statusPage{Frame: r.frame(stepRun), ImportStatus: s, FirstChanges: changes}
	switch s.GetState() {
	case "planning", "failed", "planned":
		p.Step = stepPlan
	case "done":
		p.Step = stepReport
	}
	if s.GetState() == "planned" && r.May("Reviews/List") {
		reviews, err := r.Reviews.List(r.Ctx, &nodepb.ListReviewsRequest{})
		if err != nil {
			return Reply{}, err
		}
		for _, x := range reviews.GetReviews() {
			if x.GetMethod() == "Imports/Start" && x.GetState() == "waiting" && strings.Contains(x.GetRequest(), s.GetId()) {
				p.Review, p.Step = x, stepApproval
			}
		}
	}
	if p.Cancellation, err = r.waitingReview("ImportChecks/Cancel", asked); err != nil {
		return Reply{}, err
	}
	if p.TakeOverReview, err = r.waitingReview("ImportChanges/TakeOver", askedToTakeOver); err != nil {
		return Reply{}, err
	}
	if !r.Values.Has("from") {
		from, until := 0, 24
		_, _ = fmt.Sscanf(s.GetLimits().GetHours(), "%d-%d", &from, &until) // without hours it is the whole day
		r.Values.Set("from", strconv.Itoa(from))
		r.Values.Set("until", strconv.Itoa(until))
		r.Values.Set("rate", decimal(float64(s.GetLimits().GetBytesPerSecond())/megabyte))
	}
	return r.page("import", p)
}

// Stage changes when the page needs other buttons, and is loaded again.
func (p statusPage) Stage() string {
	if p.Running() {
		return fmt.Sprint("running ", p.GetLimits().GetPaused())
	}
	return fmt.Sprint(p.GetState(), p.Step, p.GetPlannedAtMillis())
}

// Running reports whether the plan is approved and not worked off.
func (p statusPage) Running() bool { return p.Step == stepRun }

// HasPlan reports whether the sums are those of a whole plan.
func (p statusPage) HasPlan() bool { return p.GetPlan() != "" && p.GetState() != "planning" }

// Live reports whether the page changes by itself.
func (p statusPage) Live() bool { return p.Running() || p.Review != nil || p.GetState() == "planning" }

// Mood colours a state.
func (Frame) Mood(state string) string {
	switch state {
	case "done":
		return "good"
	case "failed":
		return "bad"
	case "planned", "paused", "waiting":
		return "look"
	}
	return "info"
}

// Number groups the digits of a count.
func (Frame) Number(n uint64) string {
	s := strconv.FormatUint(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Percent is the part of the bytes to register that is registered.
func (p statusPage) Percent() int64 {
	done := p.GetSums().GetRegistered().GetSizeBytes()
	return done * 100 / max(1, done+p.GetSums().GetWaiting().GetSizeBytes())
}

// Left says how long the rest takes.
func (p statusPage) Left() string { return p.r.Span(float64(p.GetSecondsLeft())) }

// Tight reports whether the repositories lack room for what waits.
func (p statusPage) Tight() bool {
	return p.GetFreeBytes() >= 0 && p.GetNeededBytes() > p.GetFreeBytes()
}

// sum is a row of the table that divides the source.
type sum struct {
	Key   string
	Count *nodepb.ImportCount
}

// Parts returns the rows of that table, with the total last.
func (p statusPage) Parts() []sum {
	s := p.GetSums()
	return []sum{
		{"imports.registered", s.GetRegistered()}, {"imports.waiting", s.GetWaiting()}, {"imports.set_aside", s.GetSetAside()},
		{"imports.missing", s.GetMissing()}, {"imports.total", s.GetTotal()},
	}
}

// Hour returns the field for one end of the hours.
func (p statusPage) Hour(name, label string, first int) routine.Field {
	f := p.Field("select", name, label)
	for h := first; h < first+24; h++ {
		f.Choices = append(f.Choices, routine.Choice{Value: strconv.Itoa(h), Text: fmt.Sprintf("%02d:00", h), Chosen: strconv.Itoa(h) == f.Value})
	}
	return f
}

// limits returns those of an import with the changes of a form: a pause, or the hours and the rate.
func (r *Request) limits(s *nodepb.ImportStatus) *nodepb.ImportLimits {
	if r.Values.Has("pause") {
		return &nodepb.ImportLimits{Hours: s.GetLimits().GetHours(), BytesPerSecond: s.GetLimits().GetBytesPerSecond(), Paused: r.value("pause") != ""}
	}
	l := &nodepb.ImportLimits{BytesPerSecond: r.amount("rate", megabyte, 0.01, 1e5), Paused: s.GetLimits().GetPaused()}
	if from, until := r.amount("from", 1, 1, 23), r.amount("until", 1, 1, 24); from == until {
		r.fault("until", r.Text("imports.no_hours"))
	} else if from != until%24 {
		l.Hours = fmt.Sprint(from, "-", until)
	}
	return l
}

// change makes a call with the limits of the form, unless they are wrong.
func (r *Request) change(call func(*nodepb.ImportStatus, *nodepb.ImportLimits) error) (Reply, error) {
	s, err := r.show(r.ID)
	if err != nil {
		return Reply{}, err
	}
	l := r.limits(s)
	if len(r.faults) > 0 {
		return r.status(nil)
	}
	return r.then(call(s, l))
}

// then leads to the import's page, which also says that a second officer is awaited.
func (r *Request) then(err error) (Reply, error) {
	if err != nil && rpc.Reason(err) != "REVIEW" {
		return r.status(err)
	}
	return Reply{Redirect: address(r.ID)}, nil
}

func limit(r *Request) (Reply, error) {
	return r.change(func(_ *nodepb.ImportStatus, l *nodepb.ImportLimits) error {
		_, err := r.Imports.Limit(r.Ctx, &nodepb.LimitImportRequest{Id: r.ID, Limits: l})
		return err
	})
}

func start(r *Request) (Reply, error) {
	return r.change(func(s *nodepb.ImportStatus, l *nodepb.ImportLimits) error {
		l.Paused = false
		_, err := r.Imports.Start(r.Ctx, &nodepb.StartImportRequest{
			Id: r.ID, Plan: r.value("plan"), Limits: l, Name: s.GetSettings().GetName(), Folder: s.GetSettings().GetFolder(), Sums: s.GetSums(),
			Readings: s.GetReadings(), ToConfirm: s.GetToConfirm(),
		})
		return err
	})
}

func planAgain(r *Request) (Reply, error) {
	_, err := r.Imports.Plan(r.Ctx, &nodepb.PlanImportRequest{Id: r.ID})
	return r.then(err)
}

func discard(r *Request) (Reply, error) {
	if r.value("sure") == "" {
		r.fault("sure", r.Text("imports.tick"))
		return r.status(nil)
	}
	if _, err := r.Imports.Discard(r.Ctx, &nodepb.ImportRequest{Id: r.ID}); err != nil {
		return r.status(err)
	}
	return Reply{Redirect: "imports"}, nil
}
