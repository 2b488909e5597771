package whereabouts

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// lookAgain is how often all orders are searched although the carriers are the same: a manifest may be back, or a restore reported late.
const lookAgain = 10 * time.Minute

// Job evaluates the orders that have no entry, as those of earlier releases, and appends discoveries to all.
func (s *Service) Job() job.Job {
	w := &watcher{Service: s, seen: map[string]uint64{}, current: map[orderKey]bool{}}
	return job.Job{
		Name: "whereabouts", Every: 5 * time.Second, Retry: job.Backoff{First: 5 * time.Second, Max: 5 * time.Minute},
		Failure: job.Warn("the machines and media of a disposal or purge are not registered yet"), Run: job.Plain(w.run),
	}
}

type orderKey struct {
	repository string
	sequence   uint64
}

// inventorySize changes when a carrier becomes known, or a report on one readable.
type inventorySize struct{ carriers, unread int }

type watcher struct {
	*Service
	seen   map[string]uint64 // the last order of each repository
	orders []*registrypb.Release

	applied   uint64 // the log's index at the last run that left nothing to do
	inventory inventorySize
	since     time.Time         // when all orders were last taken up
	current   map[orderKey]bool // orders that were updated since
}

func (w *watcher) run(ctx context.Context) (failed error) {
	applied, due := w.c.Ledger.State().Applied(), time.Since(w.since) >= lookAgain
	if applied == w.applied && !due {
		return nil
	}
	orders, err := w.ordersAfter(w.seen)
	if w.orders = append(w.orders, orders...); err != nil || len(w.orders) == 0 {
		return err
	}
	if recovering, err := w.c.Repositories.Recovering(); recovering || err != nil { // the keys and manifests that it lacks are on their way
		return err
	}
	inventory, err := w.inventorySize()
	if err != nil {
		return err
	}
	if due || inventory != w.inventory {
		w.inventory, w.since = inventory, time.Now()
		clear(w.current)
	}

	w.applied = applied
	for _, order := range w.orders {
		key := orderKey{order.GetRepository(), order.GetManifestSequence()}
		if w.current[key] {
			continue
		}

		err := w.Update(ctx, order)
		if w.current[key] = err == nil; err != nil {
			w.applied = 0
		}
		if ledger.Waits(err) || errors.Is(err, rpc.ErrRecovering) { // so would all the others
			break
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

func (s *Service) inventorySize() (inventorySize, error) {
	all, err := s.c.Offsite.AllCarriers()
	if err != nil {
		return inventorySize{}, err
	}
	unread, err := s.c.Offsite.UnreadReports()
	return inventorySize{len(all.Entries()), len(unread)}, err
}

// ordersAfter returns the orders of this centre that are on a paper, after the last one seen in each repository. It brings seen up to date.
func (s *Service) ordersAfter(seen map[string]uint64) (all []*registrypb.Release, _ error) {
	state := s.c.Ledger.State()
	repositories, err := state.Repositories(s.c.Centre)
	if err != nil {
		return all, err
	}

	for _, r := range repositories {
		orders, err := state.ReleasesAfter(r.GetId(), seen[r.GetId()])
		if err != nil {
			return all, err
		}
		for _, order := range orders {
			if purge := order.GetTerms().GetPurge(); purge != nil {
				earlier, err := EarlierOrders(state, purge.GetSeq())
				if err != nil {
					return all, err
				}
				all = append(all, earlier...)
			}
			if storage.IsDestruction(order) {
				all = append(all, order)
			}
			seen[r.GetId()] = order.GetManifestSequence()
		}
	}
	return all, nil
}

// EarlierOrders returns the disposal or expiry that had taken a purged record's content before. Its holders and media count for the purge.
func EarlierOrders(state *registry.State, seq uint64) ([]*registrypb.Release, error) {
	rec, err := state.RecordBySeq(seq)
	if err != nil {
		return nil, err
	}

	all, err := state.Releases(rec.GetRepository())
	return slices.DeleteFunc(all, func(order *registrypb.Release) bool {
		return order.GetTerms().GetPurge() != nil || !slices.Contains(order.GetRecords(), seq)
	}), err
}
