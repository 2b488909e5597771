package itemlist

import (
	"slices"
	"sync"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
)

// queue holds the positions of a centre's records whose lists are not registered. It is derived from the registry.
type queue struct {
	cfg    config.Config
	ledger *ledger.Ledger
	wake   chan struct{} // there is something in unmade

	mu      sync.Mutex           // guards the rest; held during a scan of the new registration numbers
	last    registry.Number      // the newest that was looked at
	arrived []uint64             // in the order of the log; their own snapshots may have their lists
	unmade  map[uint64]time.Time // records that must be read again, and from when on
	resumed bool
	savedAt uint64 // size of the log when the progress was saved
}

func newQueue(cfg config.Config, l *ledger.Ledger) *queue {
	return &queue{cfg: cfg, ledger: l, wake: make(chan struct{}, 1), unmade: map[uint64]time.Time{}}
}

// scan takes in the records that were registered since the last scan. q.mu is held.
func (q *queue) scan() error {
	state := q.ledger.State()
	if !q.resumed {
		q.resumed = true
		q.resume(state)
	}
	records, last, err := state.WithoutItemRoot(q.cfg.Centre, q.last)
	q.arrived, q.last = append(q.arrived, records...), last
	if len(records) > 0 { // one whose loss has ended may be there already
		slices.Sort(q.arrived)
		q.arrived = slices.Compact(q.arrived)
	}
	if err == nil && len(records) > 0 {
		q.save(state)
	}
	return err
}

// newest returns at most limit of the records that have arrived. After an upgrade, new records do not wait for the old ones.
func (q *queue) newest(limit int) ([]uint64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	err := q.scan()
	return slices.Clone(q.arrived[max(0, len(q.arrived)-limit):]), err
}

// leave takes records that newest has returned out of those that have arrived.
func (q *queue) leave(records []uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	from, _ := slices.BinarySearch(q.arrived, records[0])
	rest := slices.DeleteFunc(q.arrived[from:], func(seq uint64) bool { return slices.Contains(records, seq) })
	q.arrived = q.arrived[:from+len(rest)]
}

// arrive has a record looked at as if it were new.
func (q *queue) arrive(seq uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.unmade, seq)
	if at, there := slices.BinarySearch(q.arrived, seq); !there {
		q.arrived = slices.Insert(q.arrived, at, seq)
	}
}

// remake has a record read again, unless it waits for that already.
func (q *queue) remake(seq uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, waits := q.unmade[seq]; waits {
		return
	}
	q.unmade[seq] = time.Time{}
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// due returns at most limit records that are to be read again now, in the order of the log.
func (q *queue) due(now time.Time, limit int) []uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	var records []uint64
	for seq, from := range q.unmade {
		if len(records) == limit {
			break
		}
		if !from.After(now) {
			records = append(records, seq)
		}
	}
	slices.Sort(records)
	return records
}

func (q *queue) postpone(seq uint64, until time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.unmade[seq] = until
}

func (q *queue) made(seq uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.unmade, seq)
}

func (q *queue) count() (arrived, unmade int, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	err = q.scan()
	return len(q.arrived), len(q.unmade), err
}
