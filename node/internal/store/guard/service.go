// Package guard is the officers' side of the deletion guard (删除保护): it registers their decisions, and tells them of requests and of
// unusual orders. The registry and package storage enforce the guard.
package guard

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Config is what a [Service] works with.
type Config struct {
	Node      config.Config
	Log       *slog.Logger
	Incidents *incident.Reporter
	Keys      *keyring.Keys
	Ledger    *ledger.Ledger
	Storage   *storage.Service

	// PresentAccount returns the account that an officer has here, if she had another on an earlier server.
	PresentAccount func(id string, atMillis int64) (string, error)
}

// Service is safe for concurrent use.
type Service struct {
	c        Config
	approved registry.Memo[[]*registrypb.Purge]
	stepping sync.Mutex // held while a step is numbered and proposed
}

// New returns the service. Nothing runs before its job is started.
func New(c Config) *Service { return &Service{c: c} }

// notes is the job's file. Without it officers are told again.
type notes struct {
	Told map[string]int64  `json:"told,omitempty"` // by repository: when the newest order that was looked at was registered
	Read map[string]uint64 `json:"read,omitempty"` // by repository: the last manifest that was looked at
}

// Job turns the guard on by default, and watches what guarded centres do to their copies here.
func (s *Service) Job() job.Job {
	const pause = 2 * time.Second
	return job.Job{
		Name: "deletion-guard", Changed: s.c.Ledger.Changed, Pause: pause, Retry: job.Backoff{First: pause, Max: time.Minute},
		Failure: job.Warn("the deletion guard looks again later"),
		Run:     job.Plain(func(ctx context.Context) error { return errors.Join(s.watch(), s.takeDefaults(ctx)) }),
	}
}

func (s *Service) watch() error {
	var n notes
	if err := datadir.LoadProgress(s.c.Node, s.c.Log, datadir.GuardProgress, "", &n); err != nil {
		return err
	}

	changed, err := s.tell(&n)
	if changed {
		err = errors.Join(err, datadir.SaveProgress(s.c.Node, datadir.GuardProgress, "", n))
	}
	return err
}

// tell raises an alarm once for each unusual order, and for each manifest that drops files.
func (s *Service) tell(n *notes) (changed bool, _ error) {
	held, errHeld := s.c.Storage.Held()
	waiting, err := s.guardedOrders()
	if err := errors.Join(errHeld, err); err != nil {
		return false, err
	}
	told, read := map[string]int64{}, map[string]uint64{}
	for _, w := range waiting {
		id := w.GetRepository()
		// Once earlier orders are obeyed, later ones are the first, which is nothing new.
		if w.GetUnusualAtMillis() > n.Told[id] {
			s.c.Incidents.Raise(alarm.Deletion, message.New("deletion.unusual", "centre", w.GetCentre()), message.New("about.repository", "repository", id))
		}
		told[id] = max(n.Told[id], w.GetLastAtMillis())
		changed = changed || told[id] != n.Told[id]
	}
	n.Told = told
	for _, r := range held {
		id := r.GetId()
		if g, err := s.c.Ledger.State().Guard(r.GetOwner()); err != nil {
			return changed, err
		} else if !registry.Guarded(g) {
			continue
		}
		drops, last, err := s.c.Storage.DropsFiles(id, n.Read[id])
		if err != nil {
			return changed, err
		}
		if drops {
			s.c.Incidents.Raise(alarm.Forged, message.New("deletion.dropped", "repository", id), message.New("about.centre", "centre", r.GetOwner()))
		}
		read[id], changed = last, changed || last != n.Read[id]
	}
	n.Read = read
	return changed, nil
}

// guardedOrders returns the waiting orders of guarded centres.
func (s *Service) guardedOrders() (all []*nodepb.WaitingOrders, _ error) {
	waiting, err := s.c.Storage.Waiting()
	for _, w := range waiting {
		if g, err := s.c.Ledger.State().Guard(w.GetCentre()); err != nil {
			return nil, err
		} else if registry.Guarded(g) {
			all = append(all, w)
		}
	}
	return all, err
}

func command(c *registrypb.GuardStep) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_PutGuardStep{PutGuardStep: c}}
}

// take numbers, signs and registers a step of this centre.
func (s *Service) take(ctx context.Context, c *registrypb.GuardStep) error {
	return s.takeIf(ctx, func() (*registrypb.GuardStep, error) { return c, nil })
}

// takeIf takes the step, if any, that next returns once this replica is up to date.
func (s *Service) takeIf(ctx context.Context, next func() (*registrypb.GuardStep, error)) error {
	s.stepping.Lock()
	defer s.stepping.Unlock()
	if err := s.c.Ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	c, err := next()
	if err != nil || c == nil {
		return err
	}

	state := s.c.Ledger.State()
	g, err := state.Guard(c.GetCentre())
	if err != nil {
		return err
	}
	c.By, c.Number = s.c.Node.Centre, 1
	for _, last := range g.GetLast() {
		if last.GetBy() == c.GetBy() {
			c.Number += last.GetNumber()
		}
	}
	if c.Signature, err = s.c.Keys.SignNow(state, func(origin string) []byte { return registry.GuardStatement(origin, c) }); err != nil {
		return err
	}
	_, err = s.c.Ledger.ProposeOne(ctx, command(c))
	return err
}
