package centres

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	askEvery = time.Minute

	// A centre that has just failed is asked again after askAgain, until unsettledFor has passed. Most such faults end by themselves.
	askAgain     = 10 * time.Second
	unsettledFor = 2 * grace

	askTimeout = incident.SourceTimeout + 5*time.Second // an answer waits that long for a source of alarms that hangs
	mostAsked  = 16                                     // at a time
)

// Config is what a [Watch] needs.
type Config struct {
	Node      config.Config
	Log       *slog.Logger
	Incidents *incident.Reporter
	Keys      *keyring.Keys
	Ledger    *ledger.Ledger
	Offsite   *offsite.Service
	Dial      func(serverID string) (grpc.ClientConnInterface, error)
}

// Watch asks the lower centres how they are, and remembers it. It is safe for concurrent use.
type Watch struct {
	c       Config
	journal journal

	updating sync.Mutex // held while the next view is made, but not while a centre is asked
	view     atomic.Pointer[view]
}

// view is all that is known at one moment. It is never changed.
type view struct {
	Centres []observation `json:"centres"` // by code
	Silence time.Duration `json:"silence"` // after which a centre is [Silent]

	failure error // of the last attempt to read the registry
}

func (v *view) of(code string) observation {
	if i := slices.IndexFunc(v.Centres, func(o observation) bool { return o.Registered.GetCode() == code }); i >= 0 {
		return v.Centres[i]
	}
	return observation{}
}

// Open returns a watch that knows what was stored last.
func Open(c Config) (*Watch, error) {
	w := &Watch{c: c, journal: journal{cfg: c.Node, incidents: c.Incidents}}
	last, err := w.journal.lastFile().Load()
	if err != nil {
		return nil, fmt.Errorf("last state of the lower centres: %w", err)
	}
	w.view.Store(&last)
	return w, nil
}

// Job keeps the watch up to date. A centre that does not answer is no failure of it.
func (w *Watch) Job() job.Job {
	return job.Job{
		Name: "lower-centres", Every: askAgain, Retry: job.Backoff{First: askAgain, Max: askEvery},
		Failure: job.Warn("the state of the lower centres is not kept up to date"),
		Run:     job.Plain(func(ctx context.Context) error { return w.Round(ctx, time.Now()) }),
		Stop: func() {
			if err := w.journal.flush(); err != nil {
				w.c.Log.Warn("the last answers of the lower centres are not stored", "err", err)
			}
		},
	}
}

// Round asks the centres that are due, and stores what has changed. One call ends before the next begins.
func (w *Watch) Round(ctx context.Context, now time.Time) error {
	members, err := w.lowerMembers()
	if err != nil {
		return w.update(nil, now) // which keeps the failure for the alarms
	}

	known := w.view.Load()
	due := slices.DeleteFunc(slices.Clone(members), func(m *registrypb.Member) bool { return !known.of(m.GetCode()).isDue(now) })
	if len(due) == 0 && len(members) == len(known.Centres) && known.failure == nil {
		return nil
	}

	answers := w.askAll(ctx, due)
	if ctx.Err() != nil { // the centres have not failed: this node stops
		return ctx.Err()
	}
	if err := w.update(answers, now); err != nil {
		return err
	}
	return w.journal.note(w.view.Load(), now)
}

func (o observation) isDue(now time.Time) bool {
	recent := func(since time.Time) bool { return !since.IsZero() && now.Sub(since).Abs() < unsettledFor }

	wait := askEvery
	if recent(o.UnansweredSince) || recent(o.FaultSince) {
		wait = askAgain
	}
	return o.askedAt.IsZero() || now.Sub(o.askedAt).Abs() >= wait
}

// askAll returns the answer of each member by its code, or nil for one that has given none.
func (w *Watch) askAll(ctx context.Context, members []*registrypb.Member) map[string]*nodepb.AlarmCount {
	var mu sync.Mutex // guards answers
	answers := map[string]*nodepb.AlarmCount{}

	var asking errgroup.Group
	asking.SetLimit(mostAsked)
	for _, m := range members {
		asking.Go(func() error {
			answer, err := w.ask(ctx, m)
			if err != nil {
				w.c.Log.Debug("a lower centre does not answer", "centre", m.GetCode(), "err", err)
			}

			mu.Lock()
			defer mu.Unlock()
			answers[m.GetCode()] = answer
			return nil
		})
	}
	_ = asking.Wait() // none returns an error
	return answers
}

func (w *Watch) ask(ctx context.Context, m *registrypb.Member) (*nodepb.AlarmCount, error) {
	if !registry.Active(m) {
		return nil, fmt.Errorf("it waits for a new server: %w", registry.ErrNotMember)
	}
	conn, err := w.c.Dial(registry.MemberID(m))
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	answer, err := nodepb.NewCentresClient(conn).Alarms(ctx, &nodepb.CountAlarmsRequest{}, grpc.MaxCallRecvMsgSize(maxAnswerBytes))
	if err != nil {
		return nil, err
	}
	return impersonal(answer), nil
}

// update makes the next view of the registry, the answers and the last view. If the registry cannot be read, the answers count all the same.
func (w *Watch) update(answers map[string]*nodepb.AlarmCount, now time.Time) error {
	w.updating.Lock()
	defer w.updating.Unlock()

	known := w.view.Load()
	next, err := w.readView()
	if err != nil {
		next = &view{Centres: slices.Clone(known.Centres), Silence: known.Silence, failure: err}
	}

	for i, registered := range next.Centres {
		code := registered.Registered.GetCode()
		o := known.of(code)
		o.Registered, o.Units = registered.Registered, registered.Units
		if answer, asked := answers[code]; asked {
			o.take(answer, now)
		}

		if o.reportedFault() == "" {
			o.FaultSince = time.Time{}
		} else if o.FaultSince.IsZero() || o.FaultSince.After(now) {
			o.FaultSince = now
		}
		next.Centres[i] = o
	}
	w.view.Store(next)
	return err
}

func (w *Watch) readView() (*view, error) {
	members, err := w.lowerMembers()
	if err != nil {
		return nil, err
	}
	rules, err := w.c.Ledger.State().Protection()
	if err != nil {
		return nil, err
	}

	v := &view{Silence: min(time.Duration(rules.GetPatienceSeconds())*time.Second, longestSilence)}
	v.Centres, err = w.readRegistered(members)
	return v, err
}

// take notes an answer, or with nil that there was none.
func (o *observation) take(answer *nodepb.AlarmCount, now time.Time) {
	o.askedAt = now
	switch {
	case answer != nil:
		o.Answer, o.AnsweredAt, o.UnansweredSince = answer, now, time.Time{}
	case o.UnansweredSince.IsZero(), o.UnansweredSince.After(now): // a clock that was set back must not put the alarm off
		o.UnansweredSince = now
	}
}
